//! What this member knows of the others, in memory. [`super::remembered_peers`] keeps it through restarts.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use baton_storage::peer_memory::{PeerMemoryFile, StoredPeerMemory};
use baton_storage::position::{Position, Reach};
use baton_transport::names;
use tokio::sync::Notify;

use crate::locks::lock;

#[derive(Default)]
pub(crate) struct PeerMemory {
    reached: Mutex<BTreeMap<String, Reach>>,
    /// The last committed entry that the file had when this member started.
    committed: Option<Position>,
    pub(super) changed: Notify,
}

impl PeerMemory {
    /// Starts with the file's content.
    pub(crate) fn of(remembered: StoredPeerMemory) -> Self {
        let StoredPeerMemory { reached, committed, addresses, .. } = remembered;
        names::restore_addresses(addresses);
        Self { reached: Mutex::new(reached.into_iter().collect()), committed, changed: Notify::new() }
    }

    /// An entry that was committed before this member started, if it knows one.
    pub(crate) fn committed(&self) -> Option<Position> {
        self.committed
    }

    /// Notes how far a data folder was seen to reach.
    pub(crate) fn note(&self, incarnation: &str, reach: Reach) {
        let mut reached = lock(&self.reached);
        match reached.get_mut(incarnation) {
            Some(known) if *known >= reach => return,
            Some(known) => *known = reach,
            None => drop(reached.insert(incarnation.to_owned(), reach)),
        }
        drop(reached);
        self.changed.notify_one();
    }

    /// The highest reach that was seen of a data folder.
    pub(crate) fn recall(&self, incarnation: &str) -> Option<Reach> {
        lock(&self.reached).get(incarnation).copied()
    }

    /// The file's next content. The highest reaches come last, because the file drops the first ones.
    pub(super) fn record(&self, owner: &str, committed: Option<Position>) -> StoredPeerMemory {
        let mut reached: Vec<_> =
            lock(&self.reached).iter().map(|(folder, reach)| (folder.clone(), *reach)).collect();
        reached.sort_by_key(|(_, reach)| *reach);
        let committed = committed.max(self.committed);
        let (owner, addresses) = (owner.to_owned(), names::cached_addresses());
        StoredPeerMemory { seq: 0, owner, committed, reached, addresses }
    }
}

/// The file; `None` once this member has ended.
pub(crate) type PeerMemoryStore = Arc<Mutex<Option<PeerMemoryFile>>>;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn peer_memory_survives_a_restart_and_never_shrinks() {
        let memory = PeerMemory::default();
        let at = |term, index| Reach { term, index };
        memory.note("two", at(2, 9));
        memory.note("two", at(2, 4));
        memory.note("three", at(1, 5));
        let committed = Some(Position { term: 2, index: 8 });
        let again = PeerMemory::of(memory.record("one", committed));
        assert_eq!((again.recall("two"), again.recall("three")), (Some(at(2, 9)), Some(at(1, 5))));
        assert_eq!(again.committed(), committed);
        // A member that has applied nothing yet still knows what was committed before.
        assert_eq!(again.record("one", None).committed, committed);
        assert_eq!(again.record("one", None).reached[0].0, "three");
    }
}
