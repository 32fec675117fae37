//! Datasets: their homes, and the measurements of their copies.

pub(crate) mod copies;
pub(crate) mod positions;
pub(crate) mod record;
pub(crate) mod state;
pub(crate) mod stops;

pub use self::copies::*;
pub use self::positions::{Comparison, Reading};
pub use self::state::*;
