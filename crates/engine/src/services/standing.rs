//! What the record of a service counts as now. An isolation or a silence is checked each time that it is used.

use baton_plan::Automation;
use baton_plan::automation::Kind;
use baton_plan::service::Service;

use crate::agents::state::Agents;
use crate::automations::state::Automations;
use crate::regions::state::{Contacts, Lost, LostRegions};
use crate::run::schedule::transition::Transition;
use crate::services::state::{Activity, ServiceState, Services, Side};
use crate::state::State;

/// The facts about regions on which the count of a service depends.
pub(crate) struct Regions<'a> {
    lost: &'a LostRegions,
    contacts: &'a Contacts,
    agents: &'a Agents,
    /// The log entry of the last restore.
    restored: u64,
}

impl Regions<'_> {
    /// Whether the region was declared lost, its machines are off, or the isolation for this service holds.
    pub(crate) fn is_isolated(&self, region: &str, side: &Side) -> bool {
        let holds = |lost: &Lost| {
            let has_lapsed = match lost.isolated_by {
                None => !self.contacts.is_still_declared(region, lost),
                Some(_) => lost.at.index <= self.restored,
            };
            !has_lapsed && lost.at.index > side.activated
        };
        let is_isolated_by = |run: &String| {
            self.contacts.isolated.get(&(region.to_owned(), run.clone())).is_some_and(holds)
                || self.contacts.confirmed.iter().any(|(new, _)| new.region == region && new.run == *run)
        };
        self.lost.get(region).is_some_and(holds) || side.isolated_by.as_ref().is_some_and(is_isolated_by)
    }

    /// The value that counts.
    pub(crate) fn activity<'a>(&self, region: &str, side: &'a Side) -> &'a Activity {
        if self.is_isolated(region, side) { &Activity::Inactive } else { &side.activity }
    }

    /// Whether the region has stopped answering. A region without any process of Baton is never silent.
    pub(crate) fn is_silent(&self, region: &str) -> bool {
        let is_known =
            self.contacts.by_region.contains_key(region) || self.agents.in_region(region).next().is_some();
        is_known && !self.contacts.is_heard(region) && !self.agents.has_live_in(region)
    }
}

/// The file and the record of a service.
pub(crate) fn find<'a>(
    automations: &'a Automations,
    services: &'a Services,
    name: &str,
) -> Option<(&'a Service, &'a ServiceState)> {
    let state = services.by_name.get(name)?;
    match &automations.get(Kind::Service, name)?.automation {
        Automation::Service(service) => Some((service, state)),
        _ => None,
    }
}

impl State {
    /// The file and the record of a service.
    pub fn service(&self, name: &str) -> Option<(&Service, &ServiceState)> {
        find(&self.automations, &self.services, name)
    }

    /// The names of all services, in order.
    pub fn service_names(&self) -> impl Iterator<Item = &str> {
        self.services.by_name.keys().map(String::as_str)
    }

    pub(crate) fn regions(&self) -> Regions<'_> {
        let restored = self.reconciliation.began.index;
        Regions { lost: &self.lost, contacts: &self.contacts, agents: &self.agents, restored }
    }
}

impl Transition<'_> {
    pub(crate) fn regions(&self) -> Regions<'_> {
        let restored = self.reconciliation.began.index;
        Regions { lost: self.lost, contacts: self.contacts, agents: self.agents, restored }
    }
}
