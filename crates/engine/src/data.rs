//! Datasets: their homes, and the measurements of their copies.

pub(crate) mod copies;
pub(crate) mod datasets;
pub(crate) mod positions;
pub(crate) mod state;

pub use self::copies::*;
pub use self::datasets::Datasets;
pub use self::positions::{Comparison, Reading};
pub use self::state::*;
