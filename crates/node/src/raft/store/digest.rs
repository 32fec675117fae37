//! Digests of the state. Every member makes them after the same log entries, so that they can be compared.

use std::collections::VecDeque;
use std::hash::Hasher as _;
use std::sync::{Arc, Mutex};

use baton_api::StateDigest;
use baton_engine::State;
use baton_engine::chain::Fnv;
use baton_storage::codec;

use super::formats::SnapshotState;
use crate::blocking::run_blocking;
use crate::locks::lock;

/// In a busy cluster, a digest is made every this many entries, because it costs as much as writing a snapshot to
/// memory.
const ENTRIES_PER_DIGEST: u64 = 1 << 14;
/// How many of the newest digests are kept, because members are not at the same entry at the same time.
const MAX_DIGESTS: usize = 16;

/// Whether a digest is made after this entry.
pub(crate) fn is_due(index: u64) -> bool {
    index.is_multiple_of(ENTRIES_PER_DIGEST)
}

/// The newest digests of a member's state, each with the entry after which it was made.
#[derive(Clone, Default)]
pub(crate) struct Digests(Arc<Mutex<VecDeque<(u64, u64)>>>);

impl Digests {
    /// Makes a digest in the background.
    pub(crate) fn take(&self, (index, state): (u64, State)) {
        let digests = self.clone();
        drop(run_blocking(move || digests.store(index, digest(state))));
    }

    fn store(&self, index: u64, digest: u64) {
        let mut kept = lock(&self.0);
        if !kept.iter().any(|(known, _)| *known == index) {
            kept.push_back((index, digest));
        }
        if kept.len() > MAX_DIGESTS {
            kept.pop_front();
        }
    }

    /// The digests as other members get them.
    pub(crate) fn to_wire(&self) -> Vec<StateDigest> {
        let kept = lock(&self.0);
        kept.iter().map(|(index, digest)| StateDigest { index: *index, digest: *digest }).collect()
    }

    /// The first entry after which another member has another state; `None` if they agree, or have no entry in common
    /// yet.
    pub(crate) fn first_difference(&self, other: &[StateDigest]) -> Option<u64> {
        let kept = lock(&self.0);
        let own = |index| kept.iter().find(|(known, _)| *known == index).map(|(_, digest)| *digest);
        let differing = other.iter().filter(|other| own(other.index).is_some_and(|own| own != other.digest));
        differing.map(|other| other.index).min()
    }
}

fn digest(state: State) -> u64 {
    let mut hasher = Fnv::default();
    match codec::hash(&SnapshotState(state), &mut hasher) {
        Ok(()) => hasher.finish(),
        Err(error) => unreachable!("a state that can be applied can be written: {error}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_differ_if_one_index_has_two_digests() {
        let digests = Digests::default();
        digests.store(5, 50);
        digests.store(9, 90);
        let digest_at = |index, digest| StateDigest { index, digest };
        assert_eq!(digests.first_difference(&[digest_at(5, 50), digest_at(7, 1), digest_at(9, 90)]), None);
        assert_eq!(digests.first_difference(&[digest_at(5, 50), digest_at(9, 91)]), Some(9));
        assert_eq!(digests.to_wire(), [digest_at(5, 50), digest_at(9, 90)]);
    }

    #[test]
    fn the_oldest_digests_are_dropped() {
        let digests = Digests::default();
        (0..100).for_each(|index| digests.store(index, index));
        assert_eq!(digests.to_wire().len(), MAX_DIGESTS);
        assert_eq!(digests.to_wire()[0].index, 100 - MAX_DIGESTS as u64);
    }
}
