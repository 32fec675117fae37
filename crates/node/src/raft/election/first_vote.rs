//! A member that has just started first asks the others what they know: about its own data, which may have been set
//! back, and about their logs. Before that it neither votes nor stands for election. Otherwise, when all start at once,
//! as after a power cut, two members with old data could elect one of them before the member with the newest log has
//! answered.

use std::sync::Mutex;
use std::time::Duration;

use baton_storage::position::Position;
use tokio::time::Instant;

use crate::locks::lock;

/// How long to wait for a member that cannot be reached. It may be about to start, because the machines of a cluster do
/// not start at the same instant.
const ABSENT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long to wait for a member that accepts connections but does not answer. It may be reading its data, hang, or be
/// cut off.
const SILENT_TIMEOUT: Duration = Duration::from_secs(3);

/// What is known of another member since this one started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PeerLog {
    /// It cannot be reached.
    Absent,
    /// It can be reached, and has not answered.
    Silent,
    /// It has answered, with the end of its log.
    EndsAt(Option<Position>),
}

/// Whether this member may vote, when `after` has passed since its start.
pub(super) fn may_vote(after: Duration, peer_logs: impl IntoIterator<Item = PeerLog>) -> bool {
    peer_logs.into_iter().all(|log| match log {
        PeerLog::Absent => after >= ABSENT_TIMEOUT,
        PeerLog::Silent => after >= SILENT_TIMEOUT,
        PeerLog::EndsAt(_) => true,
    })
}

/// Whether this member holds its votes back after its start.
#[derive(Debug, Default)]
pub(crate) struct FirstVote(pub(super) Mutex<Votes>);

#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(super) enum Votes {
    /// The others are being asked.
    #[default]
    Held,
    /// Until this time, no vote for a candidate whose log ends before this position, because a reachable member has
    /// more.
    From(Position, Instant),
    Free,
}

impl FirstVote {
    /// Why a candidate whose log ends at `last` gets no vote yet.
    pub(super) fn blocker(&self, last: Option<Position>, now: Instant) -> Option<&'static str> {
        match *lock(&self.0) {
            Votes::Held => Some("this coordinator has just started, and asks the others before it votes"),
            Votes::From(longest, until) if now < until && last < Some(longest) => {
                Some("another coordinator has a longer log, and should lead first")
            }
            Votes::From(..) | Votes::Free => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_votes_only_after_the_reachable_members_have_answered() {
        let (answer, start) = (PeerLog::EndsAt(None), Duration::ZERO);
        assert!(may_vote(start, [answer, answer]) && may_vote(start, []));
        assert!(!may_vote(start, [answer, PeerLog::Absent]));
        assert!(may_vote(ABSENT_TIMEOUT, [answer, PeerLog::Absent]));
        assert!(!may_vote(ABSENT_TIMEOUT, [answer, PeerLog::Silent]));
        assert!(may_vote(SILENT_TIMEOUT, [PeerLog::Silent, PeerLog::Absent]));
    }

    #[test]
    fn the_longest_log_is_preferred_for_a_limited_time() {
        let (now, later) = (Instant::now(), Instant::now() + SILENT_TIMEOUT);
        let at = |index| Some(Position { term: 2, index });
        let vote = FirstVote::default();
        assert!(vote.blocker(at(9), now).is_some());
        *lock(&vote.0) = Votes::From(Position { term: 2, index: 7 }, later);
        assert!(vote.blocker(at(6), now).is_some() && vote.blocker(None, now).is_some());
        assert_eq!(vote.blocker(at(7), now), None);
        assert_eq!(vote.blocker(at(6), later), None);
    }
}
