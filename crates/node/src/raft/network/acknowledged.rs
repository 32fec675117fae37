//! What this leader's followers have acknowledged. It serves to detect a follower that has forgotten it, because Raft
//! itself would continue to rely on it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use baton_storage::position::{Position, Vote};

use crate::locks::lock;
use crate::raft::store::formats::{Append, AppendAnswer};

/// A request to append, without the entries: enough to understand the answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SentAppend {
    pub(crate) vote: Vote,
    pub(crate) after: Option<Position>,
    /// The last entry; without entries, the same as `after`.
    pub(crate) through: Option<Position>,
    /// How far the member had acknowledged the log to this leader when the request was sent.
    pub(crate) acknowledged: Option<u64>,
}

impl SentAppend {
    pub(crate) fn of(append: &Append) -> Self {
        let through = append.entries.last().map(|entry| entry.at).or(append.after);
        Self { vote: append.vote, after: append.after, through, acknowledged: None }
    }
}

/// How far each member has acknowledged the log, and to which leader. A clone is another handle to the same data.
#[derive(Clone, Default)]
pub(crate) struct Acknowledged(Arc<Mutex<BTreeMap<u64, (Vote, u64)>>>);

impl Acknowledged {
    /// Describes a request to a member, with what the member has acknowledged so far.
    pub(crate) fn ask(&self, member: u64, append: &Append) -> SentAppend {
        let acknowledged = index_under(&lock(&self.0), member, append.vote);
        SentAppend { acknowledged, ..SentAppend::of(append) }
    }

    /// Notes a member's answer. Returns whether it denies an entry that the member had acknowledged to the same leader
    /// before the request was sent. What it acknowledged to another leader does not count, because it may have had to
    /// truncate entries since. What it acknowledged later does not count either, because requests on two connections
    /// can be answered out of order.
    pub(crate) fn record_answer(&self, member: u64, asked: &SentAppend, answer: &AppendAnswer) -> bool {
        match (answer, asked.after) {
            (AppendAnswer::Conflict, Some(after)) => {
                asked.acknowledged.is_some_and(|known| after.index <= known)
            }
            (AppendAnswer::Taken, _) => {
                let mut members = lock(&self.0);
                let known = index_under(&members, member, asked.vote);
                if let Some(last) = asked.through.filter(|last| known < Some(last.index)) {
                    members.insert(member, (asked.vote, last.index));
                }
                false
            }
            _ => false,
        }
    }
}

/// How far a member has acknowledged the log to the leader with this vote.
fn index_under(members: &BTreeMap<u64, (Vote, u64)>, member: u64, vote: Vote) -> Option<u64> {
    members.get(&member).filter(|(known, _)| *known == vote).map(|(_, index)| *index)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn heartbeat(term: u64, after: u64) -> Append {
        let vote = Vote { term, node: 1, committed: true };
        let after = Some(Position { term, index: after });
        Append { vote, after, entries: Vec::new(), committed: None }
    }

    #[test]
    fn only_what_was_acknowledged_under_this_leadership_counts() {
        let acknowledged = Acknowledged::default();
        let answers = |member, append: Append, answer| {
            acknowledged.record_answer(member, &acknowledged.ask(member, &append), &answer)
        };
        assert!(!answers(2, heartbeat(1, 9), AppendAnswer::Conflict));
        assert!(!answers(2, heartbeat(1, 7), AppendAnswer::Taken));
        assert!(!answers(2, heartbeat(1, 5), AppendAnswer::Taken));
        assert!(!answers(2, heartbeat(1, 8), AppendAnswer::Conflict));
        assert!(!answers(3, heartbeat(1, 7), AppendAnswer::Conflict));
        assert!(!answers(2, heartbeat(2, 7), AppendAnswer::Conflict));
        assert!(answers(2, heartbeat(1, 7), AppendAnswer::Conflict));
    }

    /// The member answered a heartbeat before the entries replaced its own log, and that answer arrives after the
    /// other.
    #[test]
    fn a_late_answer_does_not_count_as_lost_entries() {
        let acknowledged = Acknowledged::default();
        let (early, entries) = (heartbeat(1, 7), heartbeat(1, 8));
        let [early, entries] = [early, entries].map(|append| acknowledged.ask(2, &append));
        assert!(!acknowledged.record_answer(2, &entries, &AppendAnswer::Taken));
        assert!(!acknowledged.record_answer(2, &early, &AppendAnswer::Conflict));
    }
}
