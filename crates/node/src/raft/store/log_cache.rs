//! The log since the last purge, in memory. The newest entries are kept decoded, because they are about to be applied
//! or sent. The others are kept as the bytes on disk, which need a fraction of the memory and one allocation each.

use std::collections::BTreeMap;
use std::io;
use std::ops::RangeBounds;

use baton_storage::codec;
use baton_storage::position::Position;

use super::convert;
use super::formats::Payload;
use crate::raft::types::*;

/// How many bytes of the newest entries are kept decoded as well.
const MAX_DECODED_BYTES: usize = 128 * 1024;

/// Entries by index.
#[derive(Default)]
pub(crate) struct LogCache {
    entries: BTreeMap<u64, Cached>,
    /// All entries from this index on are decoded.
    decoded_from: u64,
    decoded_bytes: usize,
}

struct Cached {
    at: Position,
    body: Box<[u8]>,
    decoded: Option<Entry>,
}

impl Cached {
    fn entry(&self) -> io::Result<Entry> {
        match &self.decoded {
            Some(entry) => Ok(entry.clone()),
            None => read(self.at, &self.body).map_err(|error| {
                io::Error::new(io::ErrorKind::InvalidData, format!("an entry of the log: {error}"))
            }),
        }
    }
}

fn read(at: Position, body: &[u8]) -> Result<Entry, codec::Error> {
    convert::entry(at, codec::decode::<Payload>(body)?)
}

fn decoded_bytes(entries: &BTreeMap<u64, Cached>) -> usize {
    entries.values().filter(|cached| cached.decoded.is_some()).map(|cached| cached.body.len()).sum()
}

impl LogCache {
    /// Adds an entry that was found on disk.
    ///
    /// # Errors
    /// Bytes that cannot be decoded.
    pub(crate) fn load(&mut self, at: Position, body: Vec<u8>) -> Result<(), codec::Error> {
        let entry = read(at, &body)?;
        self.add(entry, body.into());
        Ok(())
    }

    /// Adds an entry at the end; `body` has its encoded bytes.
    pub(crate) fn add(&mut self, entry: Entry, body: Box<[u8]>) {
        let at = convert::position(entry.log_id);
        self.decoded_bytes += body.len();
        let before = self.entries.insert(at.index, Cached { at, body, decoded: Some(entry) });
        self.decoded_bytes -=
            before.filter(|before| before.decoded.is_some()).map_or(0, |before| before.body.len());
        while self.decoded_bytes > MAX_DECODED_BYTES && self.decoded_from < at.index {
            let next = self.entries.range_mut(self.decoded_from..).next();
            let Some((index, cached)) = next.filter(|(index, _)| **index < at.index) else { break };
            self.decoded_bytes -= cached.body.len();
            cached.decoded = None;
            self.decoded_from = index + 1;
        }
    }

    /// The entries of a range.
    ///
    /// # Errors
    /// Only if memory was damaged, because every entry was decoded once before.
    pub(crate) fn range(&self, range: impl RangeBounds<u64>) -> io::Result<Vec<Entry>> {
        self.entries.range(range).map(|(_, cached)| cached.entry()).collect()
    }

    /// As [`LogCache::range`], but stops after `most` bytes. Returns at least one entry.
    pub(crate) fn first_of(&self, range: impl RangeBounds<u64>, most: usize) -> io::Result<Vec<Entry>> {
        let (mut entries, mut bytes) = (Vec::new(), 0);
        for (_, cached) in self.entries.range(range) {
            entries.push(cached.entry()?);
            bytes += cached.body.len();
            if bytes >= most {
                break;
            }
        }
        Ok(entries)
    }

    /// The newest entries first.
    pub(crate) fn newest_first(&self) -> impl Iterator<Item = io::Result<Entry>> {
        self.entries.values().rev().map(Cached::entry)
    }

    /// The position of the entry with this index, if it is here.
    pub(crate) fn at(&self, index: u64) -> Option<Position> {
        self.entries.get(&index).map(|cached| cached.at)
    }

    /// The size of all entries on disk.
    pub(crate) fn bytes(&self) -> usize {
        self.entries.values().map(|cached| cached.body.len()).sum()
    }

    /// The id of the last entry.
    pub(crate) fn last(&self) -> Option<LogId> {
        self.entries.values().next_back().map(|cached| convert::log_id(cached.at))
    }

    /// Drops all entries from `first` on.
    pub(crate) fn truncate(&mut self, first: u64) {
        self.decoded_bytes -= decoded_bytes(&self.entries.split_off(&first));
        self.decoded_from = self.decoded_from.min(first);
    }

    /// Drops all entries before `first`, and returns them, because freeing thousands takes a moment.
    pub(crate) fn purge(&mut self, first: u64) -> impl Send + use<> {
        let kept = self.entries.split_off(&first);
        let purged = std::mem::replace(&mut self.entries, kept);
        self.decoded_bytes -= decoded_bytes(&purged);
        purged
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use baton_engine::{Batch, Command, Stamp};
    use openraft::EntryPayload;

    use super::*;

    /// An entry of about a kilobyte.
    fn entry(index: u64) -> (Entry, Box<[u8]>) {
        let stamp = Stamp { time_ms: index, wall_ms: 0 };
        let commands = vec![Command::BeginTerm { node: index }; 512];
        let payload = Payload::Batch(Arc::new(Batch { stamp, term: 1, commands }), Default::default());
        let body = codec::encode(&payload);
        (convert::entry(Position { term: 1, index }, payload).unwrap(), body.into())
    }

    fn filled(count: u64) -> LogCache {
        let mut cache = LogCache::default();
        for (entry, body) in (1..=count).map(entry) {
            cache.add(entry, body);
        }
        cache
    }

    fn count_decoded_bytes(cache: &LogCache) -> usize {
        let bytes = decoded_bytes(&cache.entries);
        assert_eq!(cache.decoded_bytes, bytes);
        bytes
    }

    #[test]
    fn all_entries_are_readable_and_few_stay_decoded() {
        let cache = filled(4000);
        assert!(count_decoded_bytes(&cache) <= MAX_DECODED_BYTES);
        assert!(cache.entries.values().next_back().is_some_and(|last| last.decoded.is_some()));
        let read = cache.range(1..=4000).unwrap();
        assert_eq!(read.len(), 4000);
        for (index, read) in (1..).zip(read) {
            let (EntryPayload::Normal(read), EntryPayload::Normal(expected)) =
                (read.payload, entry(index).0.payload)
            else {
                panic!("a batch was put in")
            };
            assert_eq!(read.batch, expected.batch);
        }
        assert_eq!(cache.last().map(|last| last.index), Some(4000));
        assert!(cache.first_of(1..4000, 3000).unwrap().len() < 8);
        assert_eq!(cache.first_of(7..4000, 0).unwrap().len(), 1);
    }

    #[test]
    fn dropped_entries_are_not_counted() {
        let mut cache = filled(4000);
        cache.truncate(3990);
        count_decoded_bytes(&cache);
        drop(cache.purge(3980));
        count_decoded_bytes(&cache);
        assert_eq!(cache.range(..).unwrap().len(), 10);
        for (entry, body) in (3990..7000).map(entry) {
            cache.add(entry, body);
        }
        assert!(count_decoded_bytes(&cache) <= MAX_DECODED_BYTES);
        drop(cache.purge(7000));
        assert_eq!(count_decoded_bytes(&cache), 0);
    }
}
