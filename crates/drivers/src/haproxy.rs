//! The driver `haproxy`, and the template `haproxy-shift`.

mod driver;
mod shares;
mod shift;
pub mod socket;
mod stage;
pub mod state;

pub use driver::operate;
pub use shift::shift;
#[cfg(feature = "fuzzing")]
pub use stage::receive_from_balancer;
