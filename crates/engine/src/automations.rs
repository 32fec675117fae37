//! The register of triggers, notifications, drills and datasets. Their rules are in their own folders.

pub(crate) mod register;
pub(crate) mod review;
pub(crate) mod state;
pub(crate) mod switch;

pub use self::state::*;
