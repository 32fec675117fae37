//! The format of recorded logs.

use std::collections::BTreeMap;
use std::hash::Hasher;

use baton_engine::State;
use baton_engine::event::Event;
use baton_plan::stored::in_version;
use baton_storage::codec::{self, Record};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
pub(super) struct Log {
    pub(super) name: String,
    pub(super) first_version: u32,
    pub(super) entries: Vec<Entry>,
    pub(super) final_state: Bytes,
}

/// A batch, and what the release computed from it.
#[derive(Serialize, Deserialize)]
pub(super) struct Entry {
    pub(super) index: u64,
    pub(super) batch_version: u32,
    pub(super) batch: Bytes,
    /// The cluster version after the batch. Replies, events and the state are written in it.
    pub(super) version: u32,
    pub(super) replies: Vec<Bytes>,
    /// The new events with the ids of their runs, sorted by run.
    pub(super) events: Vec<(String, Bytes)>,
    pub(super) state_checksum: [u8; 4],
}

/// Returns the events after those that `seen` counts for each run.
pub(super) fn new_events(state: &State, seen: &mut BTreeMap<String, usize>) -> Vec<(String, Event)> {
    let mut events = Vec::new();
    for (id, run) in &state.runs {
        let before = seen.insert(id.clone(), run.timeline.len()).unwrap_or(0);
        events.extend(run.timeline[before..].iter().map(|entry| (id.clone(), entry.event.clone())));
    }
    events
}


/// A stored value without its envelope.
#[derive(Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Bytes(#[serde(with = "codec::bytes")] pub(super) Vec<u8>);

/// Collects the body that [`codec::hash`] writes.
impl Hasher for Bytes {
    fn write(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    fn finish(&self) -> u64 {
        unreachable!("only the bytes are used")
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct Stored<T>(pub(super) T);

impl<T: Serialize + DeserializeOwned> Record for Stored<T> {
    const MAGIC: u8 = 0;
    const VERSION: u16 = 0;
}

pub(super) fn encode(version: u32, record: &impl Record) -> Bytes {
    let mut bytes = Bytes::default();
    in_version(version, || codec::hash(record, &mut bytes)).unwrap();
    bytes
}

pub(super) fn decode<T: DeserializeOwned>(version: u32, bytes: &Bytes) -> T {
    in_version(version, || codec::decode_body(&bytes.0)).expect("bytes of a release are readable")
}
