//! Finishes changes of members. A change takes up to three log entries, and its caller or its leader can disappear
//! after each. The log alone says what is left to do, so every leader does it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver;

use super::membership::{CHANGE_TIMEOUT, ChangeError, ChangeResult};
use super::quorum::Quorum;
use crate::raft::cluster::Cluster;
use crate::raft::types::*;

/// How often a leader looks for a change that was begun.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

impl Cluster {
    /// Finishes every change that was begun. A leader runs this during its whole term.
    pub(crate) async fn finish_changes(&self) {
        loop {
            if let Err(reason) = self.finish_change().await {
                tracing::debug!(%reason, "a change of members cannot be finished yet");
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    /// Leaves a joint configuration, and removes the members whose ids are retired.
    pub(crate) async fn finish_change(&self) -> ChangeResult {
        let _one_at_a_time = self.0.changing.lock().await;
        let membership = self.settle_membership().await?;
        let leaving = self.retired().into_iter().filter(|id| membership.get_node(id).is_some());
        let (voters, learners): (BTreeSet<u64>, BTreeSet<u64>) =
            leaving.partition(|id| is_voter(&membership, *id));
        if !learners.is_empty() {
            self.change(ChangeMembers::RemoveNodes(learners)).await?;
        }
        for id in &voters {
            self.check_removable(*id).await?;
        }
        if !voters.is_empty() {
            self.change(ChangeMembers::RemoveVoters(voters)).await?;
        }
        Ok(())
    }

    /// Returns the membership once it is committed and has a single set of voters.
    pub(super) async fn settle_membership(&self) -> Result<Membership, ChangeError> {
        loop {
            let wait = self.raft().wait(Some(CHANGE_TIMEOUT));
            let is_committed = |seen: &openraft::RaftMetrics<Types>| {
                !seen.state.is_leader()
                    || seen.committed_membership_config.log_id() == seen.membership_config.log_id()
            };
            let seen = wait.metrics(is_committed, "the membership is committed").await;
            let seen = seen.map_err(|_| ChangeError::Unknown("an earlier change is still open".into()))?;
            if !seen.state.is_leader() {
                return Err(ChangeError::NotLeader);
            }
            let membership = seen.membership_config.membership();
            if membership.get_joint_config().len() == 1 {
                return Ok(membership.clone());
            }
            tracing::info!("finishing a change of members that was interrupted");
            // The last half needs no member that the joint membership did not need, so no check comes first.
            self.change(ChangeMembers::AddVoterIds(BTreeSet::new())).await?;
        }
    }

    /// What writes may need until the change in progress, if any, has ended.
    pub(crate) fn quorum_during_change(&self) -> Quorum {
        let [committed, newest] = self.memberships();
        Quorum::during_change(committed.membership(), newest.membership(), &self.retired())
    }

    /// The ids whose removal has begun or ended.
    pub(crate) fn retired(&self) -> BTreeSet<u64> {
        self.read(|state| state.retired.clone())
    }

    /// The ids whose removal has ended. Until then a majority may need the member, so it must neither be refused nor
    /// exit.
    pub(crate) fn removed_ids(&self) -> BTreeSet<u64> {
        let mut ids = self.retired();
        ids.retain(|id| self.memberships().iter().all(|known| known.membership().get_node(id).is_none()));
        ids
    }

    /// The committed membership, and the newest one.
    fn memberships(&self) -> [Arc<StoredMembership>; 2] {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        [metrics.committed_membership_config.clone(), metrics.membership_config.clone()]
    }
}
