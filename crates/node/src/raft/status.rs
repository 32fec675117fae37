//! What a member reports of itself and of the others, and how it hands leadership over.

use std::time::Duration;

use baton_api::{ClusterStatus, Identity, Known, MemberView};
use baton_plan::stored;
use baton_storage::position::Position;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use openraft::async_runtime::WatchReceiver;
use tokio::time::Instant;

use super::cluster::Cluster;
use super::members::quorum::{Quorum, staying_voters};
use super::store::convert;
use super::types::*;
use super::warnings::{self, is_able};
use crate::clock::wall_ms;

/// How long a member may take to answer before it counts as unreachable: this long, or `REACH_TIMEOUT_HEARTBEATS`
/// heartbeats if that is longer, for members that are far apart.
const REACH_TIMEOUT: Duration = Duration::from_millis(400);
const REACH_TIMEOUT_HEARTBEATS: u64 = 3;
/// Pause before a member that lacks entries is asked again.
const CATCH_UP_INTERVAL: Duration = Duration::from_millis(20);
/// How long a leader that stops looks for a successor.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(3);
/// How many entries may still be on their way to a successor. It waits for them before it stands for election, and the
/// leader accepts no more during the handover. Under load there are always some.
const MAX_SUCCESSOR_LAG: u64 = 8;

/// A member that could lead in the preferred region.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Candidate {
    pub(crate) id: u64,
    /// Whether it answers and has almost all of the log.
    pub(crate) fit: bool,
    /// How long its process has been running, as the member itself reports.
    pub(crate) running: Duration,
}

impl Cluster {
    /// This member's identity and condition, as other members ask for it.
    pub(crate) async fn introduce(&self) -> Identity {
        let formed = self.is_formed().await.unwrap_or(false);
        let metrics = self.raft().metrics().borrow_watched().clone();
        let known = |(id, member): (&u64, &Member)| Known {
            id: *id,
            incarnation: member.incarnation.clone(),
            address: member.address.clone(),
            region: member.region.clone(),
        };
        let membership = metrics.membership_config.membership();
        let last = self.0.store.last();
        Identity {
            id: self.0.config.id,
            region: self.0.config.region.clone(),
            incarnation: self.identity().incarnation().to_owned(),
            cluster: if formed { self.identity().cluster() } else { String::new() },
            members: membership.nodes().map(known).collect(),
            last_log: last.map_or(0, |last| last.index),
            last_term: last.map_or(0, |last| last.term),
            cannot_write: self.cannot_write().unwrap_or_default(),
            applied: metrics.last_applied.map_or(0, |last| last.index),
            remembered: None,
            cannot_call_back: false,
            earlier_silence: Some(self.earlier_silence()),
            retired: self.removed_ids().into_iter().collect(),
            running_ms: u64::try_from(self.uptime().as_millis()).unwrap_or(u64::MAX),
            release: baton_api::RELEASE.to_owned(),
            newest_version: stored::NEWEST,
            digests: self.machine().digests().to_wire(),
            drills: self.0.config.drills,
            wall_ms: wall_ms(),
            contacts: self.own_contacts(),
            console: self.0.config.console.clone().unwrap_or_default(),
        }
    }

    /// The cluster as this member sees it, after asking every other member. The caller adds the agents.
    pub async fn status(&self) -> ClusterStatus {
        let (mut members, misplaced) = tokio::join!(self.examine(self.members()), self.placement_warning());
        let leadership = self.leadership().borrow().clone();
        let quorum = Quorum::of(&self.membership());
        let leader = leadership.leader_id().filter(|leader| leads(*leader, &quorum, &members));
        for member in members.iter_mut().filter(|member| Some(member.id) == leader) {
            member.role = "leader".into();
        }
        let mut warnings = warnings::of(&members, &quorum, &self.quorum_during_change());
        warnings.extend(self.waits_for());
        warnings.extend(misplaced);
        ClusterStatus {
            warnings,
            leader,
            term: leadership.term,
            members,
            agents: Vec::new(),
            cluster: self.identity().cluster(),
            answered_by: self.0.config.id,
            preferred_region: self.read(|state| state.preferred_region.clone()),
            runs_kept_days: None,
        }
    }

    /// A warning, if the cluster cannot lose any one of its members.
    pub(crate) async fn quorum_warning(&self) -> Option<String> {
        let members = self.examine(self.members()).await;
        warnings::quorum_warning(&members, &Quorum::of(&self.membership()), &self.quorum_during_change())
    }

    /// Asks these members whether they could help to commit something. The leader is shown as a follower.
    pub(super) async fn examine(&self, members: Vec<(u64, Member)>) -> Vec<MemberView> {
        let (membership, digests) = (self.membership(), self.machine().digests());
        let applied = self.raft().metrics().borrow_watched().last_applied.map(convert::position);
        let views = members.into_iter().map(async |(id, member)| {
            let answer = self.reach_caught_up(id, &member, applied).await;
            let answer = answer.as_ref();
            MemberView {
                id,
                region: member.region,
                address: member.address,
                role: if is_voter(&membership, id) { "follower" } else { "learner" }.into(),
                reachable: answer.is_some(),
                last_log: answer.map(|answer| answer.last_log),
                applied: answer.map(|answer| answer.applied),
                cannot_write: answer.and_then(|answer| write_blocker(answer, applied)),
                console: answer.map(|answer| answer.console.clone()).unwrap_or_default(),
                differs_at: answer.and_then(|answer| digests.first_difference(&answer.digests)),
            }
        });
        futures::future::join_all(views).await
    }

    /// As [`Cluster::reach`], but a member that lacks a committed entry gets a moment to receive it.
    async fn reach_caught_up(&self, id: u64, member: &Member, entry: Option<Position>) -> Option<Identity> {
        let deadline = Instant::now() + self.reach_timeout();
        let mut answer = self.reach(id, member).await?;
        while answer.cannot_write.is_empty() && lacks(&answer, entry) {
            let again = async {
                tokio::time::sleep(CATCH_UP_INTERVAL).await;
                self.reach(id, member).await
            };
            let Ok(newer) = tokio::time::timeout_at(deadline, again).await else { break };
            answer = newer?;
        }
        Some(answer)
    }

    /// Hands over leadership, if this member leads: to the first follower that answers and has almost all of the log.
    /// Returns when another member leads, when none can, or after three seconds.
    pub async fn hand_over(&self) {
        let handing = async {
            while self.leadership().borrow().leads {
                match self.successor().await {
                    Some(successor) if self.raft().trigger().transfer_leader(successor).await.is_ok() => {
                        tracing::info!(successor, "handing over leadership");
                        self.wait_for_other_leader().await;
                    }
                    Some(_) => return,
                    None if self.is_alone().await => return,
                    None => tokio::time::sleep(Duration::from_millis(20)).await,
                }
            }
        };
        if tokio::time::timeout(HAND_OVER_TIMEOUT, handing).await.is_err() {
            tracing::warn!("no follower took over leadership; the others will elect one");
        }
    }

    /// The members with a vote in a region that have almost all of the log, and whether each could take over.
    pub(crate) async fn candidates(&self, region: &str) -> Vec<Candidate> {
        let there = self.caught_up().into_iter().filter(|(_, member)| member.region == region);
        let seen = there.map(async |(id, member)| {
            let answer = self.reach_writable(id, &member).await;
            let running_ms = answer.as_ref().map_or(0, |answer| answer.running_ms);
            // Otherwise, leadership would come back as soon as a step waits for a region that only this leader hears.
            let fit = answer.is_some() && self.contacts().successors(self.uptime()).contains_key(&id);
            let fit = fit && self.can_connect_to(&member).await;
            Candidate { id, fit, running: Duration::from_millis(running_ms) }
        });
        futures::future::join_all(seen).await
    }

    /// Whether a majority would go on writing while these members are away.
    pub(crate) async fn can_spare(&self, away: &std::collections::BTreeSet<u64>) -> bool {
        let others: Vec<_> = self.successors().collect().await;
        let able = others.into_iter().flatten().chain([self.0.config.id]);
        able.filter(|id| !away.contains(id)).count() > self.voters().len() / 2
    }

    /// Whether a member could take over now.
    pub(super) async fn can_succeed(&self, id: u64) -> bool {
        id == self.0.config.id || self.successors().any(|found| std::future::ready(found == Some(id))).await
    }

    /// The first follower to answer among those that have almost all of the log.
    pub(super) async fn successor(&self) -> Option<u64> {
        self.successors().filter_map(std::future::ready).next().await
    }

    /// Asks all followers that have almost all of the log. Each result is ready as soon as that follower answers or
    /// fails to.
    fn successors(&self) -> FuturesUnordered<impl Future<Output = Option<u64>>> {
        let members = self.caught_up().into_iter();
        members
            .map(|(id, member)| async move { self.reach_writable(id, &member).await.map(|_| id) })
            .collect()
    }

    /// The other members that keep their vote and have almost all of this leader's log.
    fn caught_up(&self) -> Vec<(u64, Member)> {
        let metrics = self.raft().metrics().borrow_watched().clone();
        let membership = metrics.membership_config.membership();
        let replication = metrics.replication.unwrap_or_default();
        // A follower further behind could not win, and the cluster would wait in vain.
        let least = metrics.last_log_index.unwrap_or(0).saturating_sub(MAX_SUCCESSOR_LAG);
        let has_log = |id| replication.get(&id).copied().flatten().is_some_and(|at| at.index >= least);
        let voters = staying_voters(membership, &self.retired());
        members_where(membership, |id| id != self.0.config.id && voters.contains(&id) && has_log(id))
    }

    /// For how long the processes of the members that answer have been running.
    pub(crate) async fn member_uptimes(&self) -> Vec<Duration> {
        let answers = self.reach_all(&self.members()).await.into_iter().flatten();
        answers.map(|answer| Duration::from_millis(answer.running_ms)).collect()
    }

    /// Whether no other member answers, because they are stopping as well or are gone.
    async fn is_alone(&self) -> bool {
        self.reach_all(&self.other_members()).await.iter().all(Option::is_none)
    }

    pub(super) async fn wait_for_other_leader(&self) {
        let own = self.0.config.id;
        let patience = Duration::from_millis(2 * self.0.config.election_ms.1);
        let mut leadership = self.leadership();
        let another = leadership.wait_for(|seen| !seen.leads && seen.leader_id().is_some_and(|id| id != own));
        // After a timeout the caller checks again who leads.
        let _ = tokio::time::timeout(patience, another).await;
    }

    /// Asks a member for its identity. Returns `None` if it does not answer, or has another data folder than the
    /// membership says.
    pub(crate) async fn reach(&self, id: u64, member: &Member) -> Option<Identity> {
        if id == self.0.config.id {
            return Some(self.introduce().await);
        }
        let answer = self.identify(&member.address, self.reach_timeout()).await;
        answer.filter(|answer| answer.incarnation == member.incarnation)
    }

    /// As [`Cluster::reach`], for all these members at once.
    pub(super) async fn reach_all(&self, members: &[(u64, Member)]) -> Vec<Option<Identity>> {
        let asked: Vec<_> = members.iter().map(|(id, member)| self.reach(*id, member)).collect();
        futures::future::join_all(asked).await
    }

    /// Asks who is at an address; `None` if there is no answer in time.
    pub(super) async fn identify(&self, address: &str, within: Duration) -> Option<Identity> {
        self.0.peers.identify(self.0.identity.introduction(), address, within).await
    }

    /// How long a member may take to answer.
    pub(super) fn reach_timeout(&self) -> Duration {
        REACH_TIMEOUT.max(Duration::from_millis(REACH_TIMEOUT_HEARTBEATS * self.0.config.heartbeat_ms))
    }

    /// As [`Cluster::reach`], but `None` also for a member that accepts no writes.
    pub(super) async fn reach_writable(&self, id: u64, member: &Member) -> Option<Identity> {
        self.reach(id, member).await.filter(|answer| answer.cannot_write.is_empty())
    }
}

/// Whether the leader that this member knows really leads: it must answer, and a majority must be able to follow it.
/// Otherwise the status would name an old leader in the very outage that it is asked about.
fn leads(leader: u64, quorum: &Quorum, members: &[MemberView]) -> bool {
    is_able(members, leader) && quorum.is_met(|id| is_able(members, id))
}

/// Why a member that answers could not help to commit the entry after this committed one.
fn write_blocker(answer: &Identity, entry: Option<Position>) -> Option<String> {
    if !answer.cannot_write.is_empty() {
        return Some(answer.cannot_write.clone());
    }
    let entry = entry.filter(|_| lacks(answer, entry))?;
    Some(format!("it has not caught up: it has applied {} of {} log entries", answer.applied, entry.index))
}

/// Whether a member lacks a committed entry. An older release does not report the term of its last entry.
fn lacks(answer: &Identity, entry: Option<Position>) -> bool {
    entry.is_some_and(|entry| {
        answer.applied < entry.index && (answer.last_term, answer.last_log) < (entry.term, entry.index)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_that_lacks_a_committed_entry_takes_no_writes() {
        let blocker = |last_term: u64, last_log: u64, applied: u64| {
            let answer = Identity { last_term, last_log, applied, ..Identity::default() };
            write_blocker(&answer, Some(Position { term: 3, index: 20 }))
        };
        assert_eq!(blocker(3, 19, 7).unwrap(), "it has not caught up: it has applied 7 of 20 log entries");
        assert!(blocker(2, 25, 7).is_some(), "these are the entries of an old leader");
        assert_eq!((blocker(3, 20, 7), blocker(0, 20, 20)), (None, None));
    }
}
