//! Measures the state as it is stored, without building its bytes.

use std::hash::Hasher;

use baton_storage::codec;

use super::formats::SnapshotState;

impl SnapshotState {
    /// The size of the record's body.
    pub(crate) fn bytes(&self) -> usize {
        let mut counter = ByteCounter(0);
        // A state that cannot be written is too large.
        codec::hash(self, &mut counter).map_or(codec::BODY_LIMIT, |()| counter.0)
    }
}

struct ByteCounter(usize);

impl Hasher for ByteCounter {
    fn write(&mut self, bytes: &[u8]) {
        self.0 += bytes.len();
    }

    fn finish(&self) -> u64 {
        self.0 as u64
    }
}
