//! The cluster's members, and how they change while it runs. The leader makes one change at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use baton_api::MemberView;
use baton_plan::stored;
use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ClientWriteError, RaftError};
use tokio::time::timeout;

use super::quorum::{Quorum, staying_voters};
use crate::raft::cluster::Cluster;
use crate::raft::types::*;
use crate::raft::warnings::is_able;

/// How long a new member may take to identify itself.
const IDENTIFY_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a change may take before its outcome counts as unknown.
pub(super) const CHANGE_TIMEOUT: Duration = Duration::from_secs(8);

/// Why the members were not changed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ChangeError {
    #[error("this coordinator does not lead")]
    NotLeader,
    #[error("{0}")]
    NotFound(String),
    #[error("{0}")]
    Refused(String),
    #[error("no quorum has answered: {0}")]
    Unknown(String),
}

pub(super) type ChangeResult = Result<(), ChangeError>;

fn refused(text: String) -> ChangeResult {
    Err(ChangeError::Refused(text))
}

impl Cluster {
    /// Adds a coordinator as a learner, which gets the log but has no vote. If it is a member already, notes where it is now.
    pub(crate) async fn add_member(&self, id: u64, region: String, address: String) -> ChangeResult {
        let _one_at_a_time = self.0.changing.lock().await;
        if self.read(|state| state.retired.contains(&id)) {
            return refused(format!(
                "id {id} was removed from this cluster once, and is never used again: choose another"
            ));
        }
        let Some(found) = self.identify(&address, IDENTIFY_TIMEOUT).await else {
            return refused(format!(
                "no coordinator answers at {address}: start it there first, with `baton server --id {id} --region \
                 {region} --listen {address} --join {} --data-dir FOLDER`",
                self.0.config.advertise
            ));
        };
        if (found.id, &found.region) != (id, &region) {
            return refused(format!(
                "the coordinator at {address} is {} in region {}, not {id} in {region}",
                found.id, found.region
            ));
        }
        let (knows, version) = (found.newest_version.max(stored::FIRST), self.version());
        if knows < version {
            return refused(format!(
                "coordinator {id} knows cluster versions up to {knows}, and this cluster has version {version}: install the \
                 newer Baton there"
            ));
        }
        let member = Member { address, region, incarnation: found.incarnation };
        match self.settle_membership().await?.get_node(&id) {
            Some(known) if *known == member => return Ok(()),
            Some(known) if known.incarnation == member.incarnation => {
                return self.change(ChangeMembers::SetNodes([(id, member)].into())).await;
            }
            Some(known) => {
                return refused(format!(
                    "id {id} belongs to the member at {} with another data folder: choose another id",
                    known.address
                ));
            }
            None => {}
        }
        let own = self.identity().cluster();
        if !found.cluster.is_empty() && found.cluster != own {
            return refused(format!(
                "the data folder of coordinator {id} belongs to the cluster {}, and this is {own}: start it with an \
                 empty one",
                found.cluster
            ));
        }
        let changed = timeout(CHANGE_TIMEOUT, self.raft().add_learner(id, member, false)).await;
        outcome(changed)
    }

    /// A message, if the cluster has this member in another region, or reaches it where it does not answer.
    pub(crate) async fn placement_warning(&self) -> Option<String> {
        let (config, membership) = (&self.0.config, self.membership());
        let (id, region) = (config.id, &config.region);
        let known = membership.get_node(&id)?;
        let listens = config.listen.to_string();
        let address = if config.advertise == known.address { &listens } else { &config.advertise };
        let found = self.identify(&known.address, IDENTIFY_TIMEOUT).await;
        let is_found = found.is_some_and(|found| found.incarnation == known.incarnation);
        let address = if is_found { &known.address } else { address };
        let add = format!("baton cluster add --id {id} --region {region} --address {address}");
        if known.region != *region {
            return Some(format!(
                "coordinator {id} was started for region {region}, and the cluster has it in {}. If that is right, tell the cluster: \
                 `{add}`",
                known.region
            ));
        }
        (!is_found).then(|| {
            format!(
                "the cluster looks for coordinator {id} at {}, where it does not answer. If {address} is its new address, tell the \
                 cluster: `{add}`",
                known.address
            )
        })
    }

    /// Gives votes to learners that answer and have caught up. A membership counts as soon as it is appended, so one
    /// without a majority could not even be taken back.
    pub(crate) async fn promote_members(&self, ids: BTreeSet<u64>) -> ChangeResult {
        let _one_at_a_time = self.0.changing.lock().await;
        let membership = self.settle_membership().await?;
        if let Some(id) =
            ids.iter().find(|id| membership.get_node(id).is_none() || self.retired().contains(id))
        {
            return Err(not_found(*id));
        }
        if ids.iter().all(|id| is_voter(&membership, *id)) {
            return Ok(());
        }
        let voters: BTreeSet<u64> = membership.voter_ids().chain(ids.clone()).collect();
        let members = self.examine(members_where(&membership, |other| voters.contains(&other))).await;
        if let Some(learner @ MemberView { id, .. }) =
            members.iter().find(|member| ids.contains(&member.id) && !is_able(&members, member.id))
        {
            return refused(format!(
                "member {id} could not help to commit anything: {}; `baton cluster status` shows when it takes writes",
                learner.cannot_write.as_deref().unwrap_or("it does not answer")
            ));
        }
        let named = Vec::from_iter(ids.iter().map(u64::to_string)).join(" and ");
        require_majority(&format!("with member {named}"), voters, &members)?;
        self.change(ChangeMembers::AddVoterIds(ids)).await
    }

    /// Checks that a member can be removed without losing the quorum. If this member is to be removed, it hands over
    /// leadership first.
    pub(crate) async fn check_removable(&self, id: u64) -> ChangeResult {
        self.check_quorum_without(id).await?;
        if id == self.0.config.id && self.membership().get_node(&id).is_some() {
            self.transfer(None).await?;
            return Err(ChangeError::NotLeader);
        }
        Ok(())
    }

    pub(crate) async fn check_quorum_without(&self, id: u64) -> ChangeResult {
        let (membership, retired) = (self.membership(), self.retired());
        if membership.get_node(&id).is_none() {
            return if retired.contains(&id) { Ok(()) } else { Err(not_found(id)) };
        }
        let mut rest = staying_voters(&membership, &retired);
        rest.remove(&id);
        if rest.is_empty() {
            return refused(format!(
                "member {id} is the only one with a vote: add and promote another first"
            ));
        }
        let members = self.examine(members_where(&membership, |other| rest.contains(&other))).await;
        require_majority(&format!("without member {id}"), rest, &members)
    }

    /// Hands leadership over, to one member or to the first that can take over, and waits until another leads.
    pub(crate) async fn transfer(&self, to: Option<u64>) -> ChangeResult {
        let membership = self.membership();
        let to = match to {
            Some(id) if membership.get_node(&id).is_none() => return Err(not_found(id)),
            Some(id) if !is_voter(&membership, id) => {
                return refused(format!("member {id} is a learner, which cannot lead: promote it first"));
            }
            Some(id) if !self.can_succeed(id).await => {
                return refused(format!(
                    "member {id} does not answer, takes no writes, or does not have all of the log yet"
                ));
            }
            Some(id) => id,
            None => {
                let nobody = "no other member answers and has all of the log, so none can take over";
                self.successor().await.ok_or_else(|| ChangeError::Refused(nobody.into()))?
            }
        };
        if to == self.0.config.id {
            return Ok(());
        }
        let asked = self.raft().trigger().transfer_leader(to).await;
        asked.map_err(|error| ChangeError::Unknown(error.to_string()))?;
        self.wait_for_other_leader().await;
        match self.leadership().borrow().leads {
            true => refused(format!("member {to} did not take over; this one is still the leader")),
            false => Ok(()),
        }
    }

    /// Writes a change. A member that loses its vote does not stay as a learner.
    pub(super) async fn change(&self, change: ChangeMembers<u64, Member>) -> ChangeResult {
        outcome(timeout(CHANGE_TIMEOUT, self.raft().change_membership(change, false)).await)
    }

    /// The members' addresses, for clients that look for the leader.
    pub(crate) fn addresses(&self) -> Vec<String> {
        self.members().into_iter().map(|(_, member)| member.address).collect()
    }

    /// Waits until the members' addresses differ from these, and returns them.
    pub(crate) async fn changed_addresses(&self, known: &[String]) -> Vec<String> {
        let mut metrics = self.0.raft.server_metrics();
        loop {
            let config = metrics.borrow_watched().membership_config.clone();
            let addresses = || config.membership().nodes().map(|(_, member)| &member.address);
            if !addresses().eq(known) {
                return addresses().cloned().collect();
            }
            if metrics.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }

    /// Whether these are the members, and their addresses.
    pub(crate) fn has_members_at(&self, peers: &BTreeMap<u64, String>) -> bool {
        self.membership().nodes().map(|(id, member)| (id, &member.address)).eq(peers)
    }

    /// Waits until this member has been removed from its cluster, and returns the message about it.
    pub(crate) async fn removed(&self) -> anyhow::Error {
        let id = self.0.config.id;
        loop {
            tokio::time::sleep(Duration::from_secs(1)).await;
            // A new member reads the log from its beginning, where the membership does not name it yet. So only the
            // retired id counts.
            if self.removed_ids().contains(&id) || self.is_retired_elsewhere(&self.membership()).await {
                return anyhow::anyhow!(
                    "member {id} has been removed from the cluster, and its id is never used again: to bring the machine \
                     back, start it with another --id, an empty --data-dir and --join"
                );
            }
        }
    }

    /// Asks the others whether this member was removed, because it does not learn that from the log if it was away.
    async fn is_retired_elsewhere(&self, membership: &Membership) -> bool {
        // Only `leads` is checked, because a removed member gets no messages and may still believe in an old leader.
        if self.leadership().borrow().leads {
            return false;
        }
        let (own, cluster) = (self.0.config.id, self.identity().cluster());
        let others = membership.nodes().filter(|(id, _)| **id != own);
        let asked = others.map(async |(_, member)| self.identify(&member.address, IDENTIFY_TIMEOUT).await);
        let answers = futures::future::join_all(asked).await;
        answers.into_iter().flatten().any(|other| {
            let member = other.members.iter().any(|known| known.id == own);
            other.cluster == cluster && !member && other.retired.contains(&own)
        })
    }
}

/// Refuses a change after which these voters could commit nothing.
fn require_majority(change: &str, voters: BTreeSet<u64>, members: &[MemberView]) -> ChangeResult {
    let (all, able) = (voters.len(), voters.iter().filter(|id| is_able(members, **id)).count());
    if Quorum::new([voters]).is_met(|id| is_able(members, id)) {
        return Ok(());
    }
    refused(format!(
        "{change}, {able} of the {all} members with a vote would answer and take writes, which is not a majority: bring \
         back or replace another first; `baton cluster status` says what each of them lacks"
    ))
}

fn not_found(id: u64) -> ChangeError {
    ChangeError::NotFound(format!("the cluster has no member {id}; `baton cluster status` shows them"))
}

fn outcome<T>(
    changed: Result<Result<T, RaftError<Types, ClientWriteError<Types>>>, tokio::time::error::Elapsed>,
) -> ChangeResult {
    match changed {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(RaftError::APIError(ClientWriteError::ForwardToLeader(_)))) => Err(ChangeError::NotLeader),
        Ok(Err(RaftError::APIError(ClientWriteError::ChangeMembershipError(error)))) => {
            refused(format!("this change of members is not possible now: {error}"))
        }
        Ok(Err(error)) => Err(ChangeError::Unknown(error.to_string())),
        Err(_) => Err(ChangeError::Unknown(format!("within {} s", CHANGE_TIMEOUT.as_secs()))),
    }
}
