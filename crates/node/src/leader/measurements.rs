//! Lets only one measurement of a copy run at a time.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

/// A dataset and the region of one of its copies.
pub(super) type CopyId = (String, String);

/// A lock for each copy.
pub(super) type Measurements = Mutex<BTreeMap<CopyId, Arc<tokio::sync::Mutex<()>>>>;
