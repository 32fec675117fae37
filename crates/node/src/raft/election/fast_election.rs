//! Elects a new leader as soon as a majority has lost the old one, without waiting for Raft's lease and its random
//! timeouts. No guarantee depends on those: reads ask a quorum.
//!
//! A member that suspects the loss asks the other voters for a pre-vote. A voter grants it only if it has lost the leader
//! itself, and is not the better candidate. With a majority and no refusal, the member stands as if the leader had handed
//! over to it. A pre-vote changes nothing, so one member alone cannot depose a leader. If no round succeeds, Raft's
//! own timeouts elect a leader.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::future::pending;
use std::time::Duration;

use baton_storage::position::{Position, Vote};
use futures::future::join_all;
use openraft::raft::TransferLeaderRequest;
use tokio::time::{sleep, timeout};

use super::leader_watch::Exit;
use crate::raft::cluster::Cluster;
use crate::raft::leadership::Leadership;
use crate::raft::members::quorum::Quorum;
use crate::raft::store::convert;
use crate::raft::store::formats::{VoteAnswer, VoteRequestRecord};
use crate::raft::types::is_voter;
use crate::tasks::spawn;

/// How many rounds follow each other closely. A round fails if a log grows between a request and its answer.
const QUICK_ROUNDS: u32 = 5;

/// Orders candidates: by the end of the log, then those that can stand, then the lowest id.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank(Option<Position>, bool, Reverse<u64>);

impl Cluster {
    /// Watches each leader that this member follows, and replaces it when it is lost.
    pub(crate) fn watch_leaders(&self) {
        let cluster = self.clone();
        spawn(async move {
            let mut leadership = cluster.leadership();
            loop {
                let current = leadership.borrow_and_update().clone();
                cluster.0.leader_watch.reset();
                cluster.0.network.mute_heartbeats(false);
                tokio::select! {
                    never = cluster.watch_leader(current) => never,
                    changed = leadership.changed() => if changed.is_err() { return },
                }
            }
        });
    }

    async fn watch_leader(&self, Leadership { term, leader, leads }: Leadership) -> ! {
        if leads {
            self.fall_silent_without_quorum().await;
        }
        let Some((id, member)) = leader.filter(|(id, _)| *id != self.0.config.id) else {
            pending::<!>().await;
        };
        tokio::select! {
            never = self.0.leader_watch.follow(&self.0.peers, &member.address) => never,
            never = self.replace_when_lost(Vote { term, node: id, committed: true }) => never,
        }
    }

    /// Stands for election whenever a majority agrees that the leader with this vote is lost.
    async fn replace_when_lost(&self, leader: Vote) -> ! {
        let (config, watch) = (&self.0.config, &self.0.leader_watch);
        loop {
            for _ in 0..QUICK_ROUNDS {
                // The pre-votes travel while all members check their suspicion.
                watch.wait_for_loss(Exit::Suspected).await;
                if self.is_eligible()
                    && tokio::join!(self.wins_pre_vote(leader), self.confirms_loss()).0
                    && watch.is_lost()
                {
                    tracing::info!(
                        leader = leader.node,
                        "a majority has lost the leader; standing for election"
                    );
                    let request = TransferLeaderRequest::new(convert::vote(leader), config.id, None);
                    // Raft ignores this if the term has changed, and reports its own end.
                    let _ = self.raft().handle_transfer_leader(request).await;
                }
                sleep(Duration::from_millis(config.heartbeat_ms) / QUICK_ROUNDS).await;
            }
            sleep(Duration::from_millis(config.election_ms.1)).await;
        }
    }

    async fn wins_pre_vote(&self, leader: Vote) -> bool {
        let own = self.0.config.id;
        let vote = Vote { term: leader.term + 1, node: own, committed: false };
        let request = VoteRequestRecord { vote, last: self.0.store.last(), transfer: true };
        let within = Duration::from_millis(self.0.config.election_ms.0);
        let voters = self.voters();
        let others = voters.iter().filter(|(id, _)| ![own, leader.node].contains(id));
        let asked = others.map(async |(id, member)| {
            let answer = self.0.network.ask_for_pre_vote(*id, member, &request, within).await?;
            Some((*id, answer.granted))
        });
        let answers: BTreeMap<u64, bool> = join_all(asked).await.into_iter().flatten().collect();
        // A member that refuses still hears the leader, or stands itself, and two candidates would split the vote.
        answers.values().all(|granted| *granted)
            && Quorum::of(&self.membership()).is_met(|id| id == own || answers.contains_key(&id))
    }

    /// Answers the pre-vote of a member that has lost the leader.
    pub(crate) async fn answer_takeover(&self, request: &VoteRequestRecord) -> VoteAnswer {
        let is_lost = self.confirms_loss().await;
        let Leadership { term, leads, .. } = *self.0.leadership.borrow();
        let (own, last) = (self.0.config.id, self.0.store.last());
        let is_better = Rank(request.last, true, Reverse(request.vote.node))
            > Rank(last, self.is_eligible(), Reverse(own));
        let granted = is_lost && !leads && request.vote.term > term && is_better;
        VoteAnswer { vote: request.vote, granted, last }
    }

    /// Whether this member has lost the leader too. Members notice a loss up to a heartbeat apart.
    async fn confirms_loss(&self) -> bool {
        let heartbeat = Duration::from_millis(self.0.config.heartbeat_ms);
        timeout(heartbeat, self.0.leader_watch.wait_for_loss(Exit::Confirmed)).await.is_ok()
    }

    fn is_eligible(&self) -> bool {
        self.may_stand() && is_voter(&self.membership(), self.0.config.id)
    }
}

#[cfg(test)]
#[path = "fast_election_tests.rs"]
mod tests;
