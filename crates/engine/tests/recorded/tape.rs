//! Collects the batches that states apply. `scripts/record-release` adds this module to a copy of a release's engine.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use crate::Batch;

/// The tapes of each thread, by its name. A state that continues from an older copy begins another tape.
pub static TAPES: Mutex<BTreeMap<String, Vec<Tape>>> = Mutex::new(BTreeMap::new());

/// The batches that led to a state, each with the cluster version before it and its log index.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Tape(pub Vec<Arc<(u32, u64, Batch)>>);

impl Tape {
    pub(crate) fn push(&mut self, version: u32, index: u64, batch: &Batch) {
        let mut all = TAPES.lock().unwrap();
        let tapes = all.entry(std::thread::current().name().unwrap().to_owned()).or_default();
        tapes.retain(|tape| tape.0.last().map(Arc::as_ptr) != self.0.last().map(Arc::as_ptr));
        self.0.push(Arc::new((version, index, batch.clone())));
        tapes.push(self.clone());
    }
}
