//! The services on which a managed service depends.

use baton_engine::services::ManagedService;
use baton_plan::managed::Job;

use crate::facts::Facts;

impl<'a> Facts<'a> {
    /// A service that it needs, and that does not serve or is being moved.
    pub(crate) fn missing_need(&self) -> Option<&'a str> {
        let mut needs = self.state.service(self.service.name)?.0.needs.iter();
        // Without a lease, the record counts a side as serving until its whole region is silent.
        let is_down = |need: &str| {
            let facts = Facts::of(self.state, need, self.service.now);
            facts.is_some_and(|need| {
                !need.has_data() && need.has_primary() && need.condition.needs_successor()
            })
        };
        needs
            .find(|need| self.state.serves(need) != Some(true) || self.state.is_moving(need) || is_down(need))
            .map(String::as_str)
    }

    /// The part of its outage in which it has not waited for a managed service that it needs. That one calls people itself.
    pub(crate) fn own_outage_ms(&self) -> u64 {
        let record = |need: &str| self.state.service(need)?.1.managed();
        if self.missing_need().and_then(record).is_some() {
            return 0;
        }
        let needs = self.state.service(self.service.name).into_iter().flat_map(|(file, _)| &file.needs);
        let ended = needs.filter_map(|need| record(need)).flat_map(|need| &need.ended);
        let moved_ms = ended.filter(|one| one.task.job == Job::Move).map(|one| one.ended_ms).max();
        self.outage_ms().min(self.now_ms.saturating_sub(moved_ms.unwrap_or(0)))
    }

    /// For how long no service that it needs has had an outage. Such an outage explains its errors, and calls people itself.
    pub(crate) fn needs_served_for_ms(&self) -> u64 {
        let needs = self.state.service(self.service.name).into_iter().flat_map(|(file, _)| &file.needs);
        let outages = needs.filter_map(|need| self.state.service(need)?.1.clients().outages.back());
        let lengths =
            outages.map(|last| last.ended.map_or(0, |ended| self.now_ms.saturating_sub(ended.time_ms)));
        lengths.min().unwrap_or(u64::MAX)
    }

    /// The region in which the service named by `beside` serves, if this one has a side there.
    pub(crate) fn beside(&self) -> Option<&'a str> {
        let other = self.service.file.beside.as_ref().filter(|_| self.missing_need().is_none())?;
        self.regions().find(|region| self.state.serves_in(other, region))
    }

    /// The service named by `beside`, and a region that is fit for both. Only a person moves data for this service's sake.
    pub(crate) fn refuge(&self) -> Option<(&'a str, &'a str)> {
        let name = self.service.file.beside.as_deref().filter(|_| self.beside() == Some(self.primary))?;
        let other =
            self.state.managed(name, self.service.now).filter(|other| other.record.pause.is_none())?;
        let is_fit = |region: &&str| {
            let is_ready = |service: &ManagedService<'_>| {
                service.file.side(region).is_some()
                    && service.obstacle(region).is_none()
                    && service.objection(region).is_none()
                    && service.stranding(region).is_none()
                    && !matches!(service.spare_result(region), Some(Err(_)))
            };
            is_ready(&self.service) && is_ready(&other) && other.file.beside.is_none()
        };
        Some((name, self.others().find(is_fit)?))
    }
}
