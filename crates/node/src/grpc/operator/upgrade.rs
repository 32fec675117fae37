//! Shows the versions of members and agents, and raises the cluster's version.

use baton_api as api;
use baton_engine::Command;
use baton_engine::command::AdminAction;
use baton_identity::accept::Caller;
use baton_plan::{since, stored};
use tonic::Status;

use super::{Handled, OperatorService};
use crate::leader::console;
use crate::raft::upgrade::hindrances;

/// What Baton may do without a person while the cluster version is lower.
const OLD_VERSION_RISKS: [(u32, &str); 7] = [
    (
        since::DOUBTED_SILENCE,
        "a restarted agent or the failure of a single machine can count as the loss of its region",
    ),
    (
        since::OWN_ISOLATIONS,
        "an isolation counts for all runs, although steps of other plans may still act in the region",
    ),
    (
        since::STEPS_FOLLOW_MODE,
        "a run that becomes ungraceful leaves out steps that only its earlier mode had left out",
    ),
    (since::LASTING_CONDITIONS, "a start that `hold` prevents is forgotten, although the alert still fires"),
    (since::GRACEFUL_CANCEL, "`run cancel` ends steps half-way that must not be repeated"),
    (since::OUTAGES, "after all machines were restored from snapshots, steps can be repeated"),
    (since::SIZE_LIMITS, "a run with very long texts can take most of a coordinator's memory"),
];

impl OperatorService {
    pub(super) async fn handle_get_upgrade(&self, _: api::GetUpgradeRequest) -> Handled<api::Upgrade> {
        let leader_term = self.require_leader()?;
        let revision = self.linearize().await?;
        let members = self.cluster.releases().await;
        let (cluster_version, agents) = self.cluster.read(|state| {
            let agents = state.agents.by_name.values().map(|agent| api::AgentRelease {
                name: agent.join.instance.agent.clone(),
                region: agent.join.region.clone(),
                release: leader_term.sessions().release(&agent.join.instance.agent),
            });
            (state.version.0, agents.collect())
        });
        let is_newest = cluster_version == stored::NEWEST;
        let waits_for = if is_newest { Vec::new() } else { hindrances(&members, cluster_version + 1) };
        let newest_version = stored::NEWEST;
        let dangers = OLD_VERSION_RISKS.iter().filter(|(fixed_in, _)| cluster_version < *fixed_in);
        let dangers = dangers.map(|(_, danger)| (*danger).to_owned()).collect();
        Ok(api::Upgrade { cluster_version, newest_version, members, agents, waits_for, revision, dangers })
    }

    /// Raises the cluster's version to the newest one. Does nothing if the cluster already has it.
    pub(super) async fn handle_finalize_upgrade(
        &self,
        _: api::FinalizeUpgradeRequest,
        caller: &Caller,
    ) -> Handled<api::Upgrade> {
        loop {
            let upgrade = self.handle_get_upgrade(api::GetUpgradeRequest {}).await?;
            if upgrade.cluster_version == upgrade.newest_version {
                self.audit(caller, AdminAction::FinalizeUpgrade(upgrade.cluster_version)).await;
                console::announce(&self.config, &self.cluster, &self.require_leader()?.proposer).await;
                return Ok(upgrade);
            }
            if !upgrade.waits_for.is_empty() {
                return Err(Status::aborted(format!(
                    "version {} cannot be finalized yet:\n{}",
                    upgrade.cluster_version + 1,
                    upgrade.waits_for.join("\n")
                )));
            }
            self.propose(Command::RaiseVersion { to: upgrade.cluster_version + 1 }).await?;
        }
    }
}
