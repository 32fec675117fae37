//! Which host runs `maintain`, and which sides that concerns.

use baton_plan::managed::Job;

use super::ManagedService;
use crate::agents::state::Agent;
use crate::services::standing::Records;

/// The id of a host includes the agent's directory, and that of a boot does not. Regions on one machine are only for practice.
fn share_host(one: &Agent, other: &Agent) -> bool {
    one.join.region == other.join.region && one.join.boot == other.join.boot
}

impl<'a> Records<'a> {
    pub(super) fn maintainer(&self) -> Option<&'a Agent> {
        let (service, state) = self.find(self.services.maintained.as_ref()?)?;
        let region = state.managed()?.restart.as_ref()?.maintained_side(self.now.time_ms)?;
        self.regions.agents.by_name.get(&service.managed.as_ref()?.side(region)?.agent)
    }

    /// The agent whose host is about to run `maintain`, or runs it.
    fn next_maintainer(&self) -> Option<&'a Agent> {
        let service = self.managed(self.maintained_service()?)?;
        let side = &service.record.open_restart()?.turn.as_ref()?.side;
        service.agent(side).filter(|_| service.record.is_leaving(side))
    }

    /// Whether a restart of this service or of a neighbour is taking a side away.
    pub(crate) fn is_leaving(&self, service: &ManagedService<'_>, region: &str) -> bool {
        let agents = self.next_maintainer().zip(service.agent(region));
        service.record.is_leaving(region)
            || service.is_maintained(region)
            || agents.is_some_and(|(next, own)| share_host(next, own))
    }

    /// Whether `maintain` has failed on the host of a side, and no person has continued or canceled.
    pub(crate) fn is_unrepaired(&self, service: &ManagedService<'_>, region: &str) -> bool {
        let has_failed_there = |one: &ManagedService<'_>| {
            let agent = one.agent(&one.record.restart.as_ref()?.failed_turn()?.side)?;
            Some(share_host(agent, service.agent(region)?))
        };
        let latest = self.services.maintained.as_ref().and_then(|name| self.managed(name));
        has_failed_there(service) == Some(true) || latest.as_ref().and_then(has_failed_there) == Some(true)
    }

    /// The service that maintains its hosts now.
    pub(crate) fn maintained_service(&self) -> Option<&'a str> {
        let service = self.managed(self.services.maintained.as_ref()?)?;
        let goes_on = service.record.open_restart().is_some_and(|restart| restart.maintains);
        (goes_on || service.maintainer.is_some()).then_some(service.name)
    }

    /// The other managed services with a side on the host of this side.
    pub(crate) fn neighbours(&self, service: &ManagedService<'_>, region: &str) -> Vec<ManagedService<'a>> {
        let all = self.automations.services().filter_map(|other| self.managed(&other.about.name));
        let is_there = |other: &ManagedService<'_>| {
            other.agent(region).zip(service.agent(region)).is_some_and(|(one, own)| share_host(one, own))
        };
        all.filter(|other| other.name != service.name && is_there(other)).collect()
    }
}

impl ManagedService<'_> {
    pub(super) fn is_held(&self, agent: &Agent) -> bool {
        self.maintainer.is_some_and(|maintainer| share_host(maintainer, agent))
    }

    /// Whether the host of a side runs `maintain`, for any service.
    pub fn is_maintained(&self, region: &str) -> bool {
        self.agent(region).is_some_and(|agent| self.is_held(agent))
    }

    /// Whether a side is the primary, or a run is about to make it that.
    pub fn relies_on(&self, region: &str) -> bool {
        let mut tasks = self.record.tasks.values();
        self.primary() == Some(region) || tasks.any(|task| task.job == Job::Move && task.side == region)
    }
}
