//! Elects a new leader as soon as a dead leader's lease is over. When a process dies, the system closes all its
//! connections, so its followers notice at once. If the lease then expires without another message, the members stand
//! for election one after the other. They need not wait for the random timeouts with which Raft avoids a split vote.
//! Raft still decides the election. No leader is challenged during its lease, so a connection that broke for another
//! reason changes nothing.

use std::sync::atomic::Ordering;
use std::time::Duration;

use baton_plan::since;
use futures::FutureExt as _;
use tokio::runtime::Handle;
use tokio::time::sleep;

use crate::raft::cluster::Cluster;
use crate::raft::leadership::Leadership;

/// No other leader has been heard.
pub(crate) const NEVER: u64 = u64::MAX;

/// A connection on which a leader's entries arrive. It is dropped when the connection closes.
pub(crate) struct LeaderConnection {
    cluster: Cluster,
    /// The sender, once something has arrived.
    from: Option<u64>,
}

impl LeaderConnection {
    /// A connection on which nothing has arrived yet.
    pub(crate) fn new(cluster: Cluster) -> Self {
        Self { cluster, from: None }
    }

    /// Notes the sender.
    pub(crate) fn heard(&mut self, from: u64) {
        self.from = Some(from);
        let inner = &self.cluster.0;
        let now_ms = u64::try_from(inner.started.elapsed().as_millis()).unwrap_or(NEVER);
        inner.leader_heard_ms.store(now_ms, Ordering::Relaxed);
        inner.leader_gone.store(NEVER, Ordering::Relaxed);
    }
}

impl Drop for LeaderConnection {
    fn drop(&mut self) {
        let leadership = self.cluster.leadership().borrow().clone();
        // A runtime that is ending drops connections too, and must not start an election.
        if let (Some((leader, _)), Ok(runtime)) = (&leadership.leader, Handle::try_current())
            && self.from == Some(*leader)
        {
            self.cluster.0.leader_gone.store(*leader, Ordering::Relaxed);
            runtime.spawn(stand_for_election(self.cluster.clone(), *leader, leadership).boxed());
        }
    }
}

impl Cluster {
    /// Whether this leader's connection has closed, and it was not heard since. Another one will probably be elected soon.
    pub(crate) fn is_disconnected(&self, leader: u64) -> bool {
        self.0.leader_gone.load(Ordering::Relaxed) == leader
    }

    /// Returns how long ago another leader was last heard, and resets that, so that a re-election does not count as a
    /// takeover.
    pub(crate) fn take_time_since_last_leader(&self) -> Option<Duration> {
        let heard_ms = self.0.leader_heard_ms.swap(NEVER, Ordering::Relaxed);
        (heard_ms != NEVER).then(|| self.0.started.elapsed().saturating_sub(Duration::from_millis(heard_ms)))
    }
}

/// Stands for election at each of this member's turns, until the leadership changes.
async fn stand_for_election(cluster: Cluster, leader: u64, before: Leadership) {
    let (first, each) = turns(&cluster, leader);
    let mut leadership = cluster.leadership();
    for turn in 0..since::TURNS {
        tokio::select! {
            () = sleep(if turn == 0 { first } else { each }) => {}
            // Another member leads, or this one is ending.
            _ = leadership.wait_for(|now| *now != before) => return,
        }
        if cluster.may_stand() {
            // An error means that Raft has ended, and it reports that itself.
            let _ = cluster.raft().trigger().elect(true).await;
        }
    }
}

/// How long until the lease is over at all members and this member's first turn comes, and the time between its turns.
fn turns(cluster: &Cluster, leader: u64) -> (Duration, Duration) {
    let (config, members) = (&cluster.0.config, cluster.membership());
    let others: Vec<u64> = members.voter_ids().filter(|id| *id != leader).collect();
    let before = others.iter().filter(|id| **id < config.id).count();
    let heartbeat = Duration::from_millis(config.heartbeat_ms);
    let heartbeats = |count: usize| heartbeat * u32::try_from(count).unwrap_or(u32::MAX);
    let lease = Duration::from_millis(config.election_ms.1);
    (lease + heartbeat / 5 + heartbeats(before), heartbeats(others.len()))
}

#[cfg(test)]
#[path = "fast_election_tests.rs"]
mod tests;
