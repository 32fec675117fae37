//! Lets a new leader commit its first entry in one round trip. Raft searches for the end of a follower's log by
//! bisection, with a round trip for each try. But each voter has named that end in its vote, so the leader answers the
//! tries itself.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use baton_storage::position::Position;

use crate::locks::lock;
use crate::raft::store::convert;
use crate::raft::store::formats::VoteAnswer;
use crate::raft::store::log_store::LogStore;
use crate::raft::types::{AppendRequest, LogId};

/// Where the logs of this member's voters end. A clone is another handle to the same data.
#[derive(Clone)]
pub(crate) struct LogEnds {
    store: LogStore,
    /// For each member, the term in which it voted and the end of its log.
    ends: Arc<Mutex<BTreeMap<u64, (u64, Position)>>>,
}

impl LogEnds {
    pub(crate) fn new(store: LogStore) -> Self {
        Self { store, ends: Arc::default() }
    }

    pub(super) fn record_vote(&self, member: u64, answer: &VoteAnswer) {
        if let Some(last) = answer.last.filter(|_| answer.granted) {
            lock(&self.ends).insert(member, (answer.vote.term, last));
        }
    }

    /// The last entry of this request that the member is known to have.
    ///
    /// Such entries are of earlier terms, so the answer commits nothing. But Raft also takes it as a sign that the member
    /// still follows. It is therefore given only before the term's first commit, and reads begin after that.
    pub(super) fn last_known(&self, member: u64, request: &AppendRequest) -> Option<LogId> {
        let (term, end) = *lock(&self.ends).get(&member)?;
        let has_committed = self.store.committed().is_some_and(|committed| committed.term >= term);
        if term != request.vote.leader_id.term || has_committed || !self.store.contains(end) {
            return None;
        }
        request.entries.iter().map(|entry| entry.log_id).rfind(|id| *id <= convert::log_id(end))
    }
}

#[cfg(test)]
mod tests {
    use baton_storage::position::Vote;
    use openraft::storage::{RaftLogStorage as _, RaftLogStorageExt as _};

    use super::*;
    use crate::raft::store::formats::{Append, Payload, WireEntry};

    const VOTE: Vote = Vote { term: 2, node: 1, committed: true };

    /// The log has 100 entries of term 1, and then entries of term 2.
    fn at(index: u64) -> Position {
        Position { term: if index <= 100 { 1 } else { 2 }, index }
    }

    fn request(after: u64, through: u64) -> AppendRequest {
        let entries = (after + 1..=through).map(|index| WireEntry { at: at(index), payload: Payload::Blank });
        let append =
            Append { vote: VOTE, after: Some(at(after)), entries: entries.collect(), committed: None };
        convert::append_request(append).unwrap()
    }

    #[tokio::test]
    async fn a_vote_answers_for_old_entries_until_the_first_commit() {
        let folder = tempfile::tempdir().unwrap();
        let mut store = LogStore::open(folder.path(), 1, Arc::new(|_: &std::io::Error| {})).unwrap().store;
        store.blocking_append(request(0, 105).entries).await.unwrap();
        let ends = LogEnds::new(store.clone());
        let known_after_vote = |term, granted, last| {
            ends.record_vote(2, &VoteAnswer { vote: Vote { term, ..VOTE }, granted, last: Some(last) });
            ends.last_known(2, &request(50, 58)).map(|id| id.index)
        };
        assert_eq!(known_after_vote(2, false, at(100)), None);
        assert_eq!(known_after_vote(1, true, at(100)), None);
        assert_eq!(known_after_vote(2, true, at(100)), Some(58));
        assert_eq!(known_after_vote(2, true, at(53)), Some(53));
        assert_eq!(known_after_vote(2, true, at(50)), None);
        assert_eq!(known_after_vote(2, true, Position { term: 1, index: 103 }), None, "its log differs");
        store.save_committed(Some(convert::log_id(at(101)))).await.unwrap();
        assert_eq!(known_after_vote(2, true, at(100)), None);
    }
}
