//! Lets only one measurement of a copy run at a time.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

/// A dataset and the region of one of its copies.
pub(super) type CopyId = (String, String);

/// The right to measure one copy.
#[derive(Default)]
pub(super) struct Turn {
    pub(super) lock: tokio::sync::Mutex<()>,
    /// Tells a regular measurement to give up, because a run needs a new one.
    pub(super) wanted: tokio::sync::Notify,
}

pub(super) type Measurements = Mutex<BTreeMap<CopyId, Arc<Turn>>>;
