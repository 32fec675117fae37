//! Asks the other members after a start, and then lets this one vote and stand for election by the rules of
//! [`super::first_vote`].

use std::time::Duration;

use baton_api::Identity;
use baton_storage::position::Position;
use tokio::time::Instant;

use super::first_vote::{PeerLog, Votes, may_vote};
use super::stale_data;
use crate::locks::lock;
use crate::raft::cluster::Cluster;
use crate::raft::network::peers::{NoAnswer, Purpose};
use crate::raft::types::Member;
use crate::tasks::spawn;

const POLL_TIMEOUT: Duration = Duration::from_millis(500);
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// How many elections the member with the longest log may lose before another one may win.
const MAX_LOST_ELECTIONS: u32 = 10;

impl Cluster {
    /// Whether this member may stand for election.
    pub(crate) fn may_stand(&self) -> bool {
        !self.is_low_on_disk()
            && self.lost_entries_reason().is_none()
            && *lock(&self.0.first_vote.0) != Votes::Held
    }

    /// Why this member does not vote yet for a candidate whose log ends at `last`.
    pub(crate) fn vote_blocker(&self, last: Option<Position>) -> Option<&'static str> {
        self.0.first_vote.blocker(last, Instant::now())
    }

    /// Asks the others until each has answered or counts as absent. Then this member may vote.
    pub(crate) fn ask_before_voting(&self, others: Vec<(u64, Member)>) {
        let (cluster, began, ended) = (self.clone(), Instant::now(), self.stopped());
        spawn(async move {
            let asked = async {
                let mut peer_logs = vec![PeerLog::Absent; others.len()];
                loop {
                    let asked = others.iter().zip(&peer_logs).map(async |((_, member), log)| match log {
                        PeerLog::EndsAt(_) => *log,
                        PeerLog::Absent | PeerLog::Silent => cluster.peer_log(member).await,
                    });
                    peer_logs = futures::future::join_all(asked).await;
                    if may_vote(began.elapsed(), peer_logs.iter().copied()) {
                        return peer_logs;
                    }
                    tokio::time::sleep(RETRY_INTERVAL).await;
                }
            };
            tokio::select! { () = ended => {}, peer_logs = asked => cluster.enable_voting(&peer_logs) }
        });
    }

    async fn peer_log(&self, member: &Member) -> PeerLog {
        let asker = self.0.identity.introduction();
        match self.0.peers.ask(Purpose::Heartbeat, asker, &member.address, POLL_TIMEOUT).await {
            Ok(answer) => {
                stale_data::exit_if_behind(&self.0.identity, answer.id, answer.remembered);
                PeerLog::EndsAt(last_of(&answer).filter(|_| answer.incarnation == member.incarnation))
            }
            Err(NoAnswer::Timeout) => PeerLog::Silent,
            Err(NoAnswer::Unreachable) => PeerLog::Absent,
        }
    }

    fn enable_voting(&self, answers: &[PeerLog]) {
        let ends =
            answers.iter().filter_map(|answer| if let PeerLog::EndsAt(last) = answer { *last } else { None });
        let patience = Duration::from_millis(self.0.config.election_ms.1) * MAX_LOST_ELECTIONS;
        *lock(&self.0.first_vote.0) = match ends.max() {
            Some(longest) => Votes::From(longest, Instant::now() + patience),
            None => Votes::Free,
        };
        self.0.raft.runtime_config().elect(self.may_stand());
    }
}

/// The end of a member's log; `None` from an older release, which does not report it.
fn last_of(answer: &Identity) -> Option<Position> {
    (answer.last_term > 0).then_some(Position { term: answer.last_term, index: answer.last_log })
}
