//! The register of triggers, notifications, drills and datasets. Their rules are in their own folders.

pub(crate) mod preview;
pub(crate) mod state;

pub use self::preview::would_fire;
pub use self::state::*;
pub use crate::triggers::firing::{Firing, FiringEnd, FiringResult};
pub use crate::triggers::state::TriggerState;
