//! Datasets: their homes, and the measurements of their copies.

pub(crate) mod copies;
pub(crate) mod record;
pub(crate) mod state;

pub use self::copies::*;
pub use self::state::*;
