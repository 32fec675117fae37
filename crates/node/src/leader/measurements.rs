//! The newest measurements of the copies of datasets, as one leader knows them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use baton_engine::data::CopyState;

/// A dataset and the region of one of its copies.
pub(super) type CopyId = (String, String);
/// What this leader knows of a copy, with the generation of its dataset. It is locked during a measurement.
type Slot = Arc<tokio::sync::Mutex<Option<(u64, CopyState)>>>;

pub(super) type Measurements = Mutex<BTreeMap<CopyId, Slot>>;
