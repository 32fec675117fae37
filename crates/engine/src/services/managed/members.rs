//! Which member of a side takes its clients, and which one runs its verbs. A side without members has one server for both.

use baton_lease::{Side, member_name};
use baton_plan::managed::{Managed, ManagedSide};
use baton_plan::service::Service;

use super::ManagedService;
use crate::agents::state::Agent;
use crate::managed::Role;

/// The name of a server in its lease.
pub fn lease_name(file: &Managed, server: &ManagedSide) -> String {
    if file.has_members() { member_name(&server.region, &server.agent) } else { server.region.clone() }
}

/// The names of all servers in the lease of a service.
pub(crate) fn lease_names(service: &Service) -> Vec<String> {
    match service.managed.as_deref().filter(|file| file.has_members()) {
        Some(file) => file.members.iter().map(|member| lease_name(file, member)).collect(),
        None => service.regions.clone(),
    }
}

impl<'a> ManagedService<'a> {
    /// The server of a side to which clients connect. Of several members, it is the last known leader.
    pub fn server(&self, region: &str) -> Option<&'a ManagedSide> {
        let leader = self.record.cluster(region).map(|cluster| &cluster.leader);
        self.file.servers_in(region).min_by_key(|server| Some(&server.agent) != leader)
    }

    /// The server whose agent runs the verbs of a side: the leader, or else another member.
    pub fn actor(&self, region: &str) -> Option<&'a ManagedSide> {
        let leader = self.server(region)?;
        self.file
            .servers_in(region)
            .min_by_key(|server| (!self.can_act(server), server.agent != leader.agent))
    }

    /// The agent of a server, if it has ever joined in that region.
    pub fn agent_of(&self, server: &ManagedSide) -> Option<&'a Agent> {
        self.regions.agents.by_name.get(&server.agent).filter(|agent| agent.join.region == server.region)
    }

    /// Whether the agent of a server takes steps.
    pub fn can_act(&self, server: &ManagedSide) -> bool {
        self.agent_of(server).is_some_and(|agent| self.is_able(agent))
    }

    /// The place of a server in the lease.
    pub fn place_of(&self, server: &ManagedSide) -> Option<Side> {
        self.lease?.named(&lease_name(self.file, server))
    }

    /// The keeper of a server, if it is bound and heard.
    pub fn keeper_of(&self, server: &ManagedSide) -> Option<&'a baton_lease::Status> {
        self.lease?.member_keeper(self.place_of(server)?)
    }

    /// The time that a side may need to get another leader by itself.
    pub fn healing_ms(&self, region: &str) -> Option<u64> {
        Some(self.record.cluster(region)?.healing_ms)
    }

    /// The member that has begun to change a side, and whose agent is unreachable.
    pub fn lost_actor(&self, region: &str) -> Option<&'a ManagedSide> {
        let agent = self.record.sides.get(region)?.lost_actor.as_ref()?;
        self.file.servers_in(region).find(|server| server.agent == *agent)
    }

    /// Whether `start` would mend a side that runs: a copy that looks for the primary elsewhere first, or a primary whose leader is fenced.
    pub fn needs_start(&self, region: &str) -> bool {
        if self.primary() == Some(region) {
            return self.next_leader().is_some();
        }
        let is_copy = self.role(region) == Some(Role::Standby) && self.record.has_lineage(region);
        is_copy && self.record.cluster(region).is_some_and(|cluster| cluster.needs_start)
    }

    /// A member that clients could reach, while the leader of the primary runs and has no keeper that lets them in.
    pub(crate) fn next_leader(&self) -> Option<&'a ManagedSide> {
        let primary = self.primary().filter(|primary| self.role(primary) == Some(Role::Primary))?;
        let is_open = |server: &ManagedSide| self.keeper_of(server).is_some_and(|keeper| keeper.is_open);
        let cluster = self.record.cluster(primary).filter(|_| !self.server(primary).is_some_and(is_open))?;
        let follows =
            |server: &ManagedSide| cluster.members.iter().any(|one| one.agent == server.agent && one.follows);
        self.file.servers_in(primary).find(|server| is_open(server) && follows(server))
    }
}
