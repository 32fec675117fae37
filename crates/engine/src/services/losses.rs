//! What a side would lose of its service's datasets, if it were activated now.

use baton_lease::Ports;
use baton_plan::dataset::Dataset;
use baton_plan::params::is_in_site;
use baton_plan::service::Service;

use crate::data::copies::CopyRef;
use crate::data::state::DatasetState;
use crate::log::{RunStatus, Stamp};
use crate::services::standing::{Records, file};
use crate::services::warning::{Breach, LimitWarning, Loss};

impl<'a> Records<'a> {
    /// The file and the state of a dataset.
    pub(crate) fn dataset(&self, name: &str) -> Option<(&'a Dataset, &'a DatasetState)> {
        let state = self.datasets.get(name)?;
        Some((self.automations.dataset(name)?, state))
    }

    /// The service that a dataset follows.
    pub(crate) fn service_of(&self, data: &str) -> Option<&'a str> {
        // Most datasets have the name of their service.
        let mut services = file(self.automations, data).into_iter().chain(self.automations.services());
        let service = services.find(|service| service.data.iter().any(|own| own == data))?;
        Some(&service.about.name)
    }

    /// The copies of a dataset outside of its current home.
    pub(crate) fn copies(&self, name: &str) -> Vec<CopyRef<'a>> {
        let Some((dataset, state)) = self.dataset(name) else { return Vec::new() };
        let (home, service) = (&state.home, self.service_of(name));
        let closed = service.and_then(|service| self.closed_at((service, home)));
        let home_stopped = service.and_then(|service| self.services.side(service, home)?.history.stopped);
        let home_lost_wall_ms = closed.map(|at| at.wall_ms).or_else(|| self.regions.lost_since_wall_ms(home));
        let silent_ms =
            self.regions.contacts.by_region().get(home).and_then(|contact| contact.last_answer_ms);
        let home_lost_ms = closed
            .map(|at| at.time_ms)
            .or(silent_ms)
            .or_else(|| Some(self.regions.lost.get(home)?.at.stamp.time_ms));
        let copies = dataset.copies.iter().filter(|(region, _)| *region != home);
        copies
            .map(|(region, copy)| CopyRef {
                dataset,
                state,
                region,
                copy,
                home_lost_wall_ms,
                home_lost_ms,
                is_home_closed: closed.is_some(),
                home_stopped,
            })
            .collect()
    }

    pub(crate) fn copy(&self, name: &str, region: &str) -> Option<CopyRef<'a>> {
        self.copies(name).into_iter().find(|copy| copy.region == region)
    }

    /// When its lease closed a side.
    pub(crate) fn closed_at(&self, key: (&str, &str)) -> Option<Stamp> {
        let (lease, side) = self.services.lease(key)?;
        if !matches!(lease.health(side), Ports::RunOut | Ports::Closed) || lease.coverage(side).has_gap() {
            return None;
        }
        let time_ms = lease.closed_ms(side)?;
        let wall_ms = self.now.wall_ms.saturating_sub_unsigned(self.now.time_ms.saturating_sub(time_ms));
        Some(Stamp { time_ms, wall_ms })
    }

    /// What a copy would lose now; `None` if that is unknown. A home that is only revoked may have written until it closed.
    pub(crate) fn loss_ms(&self, data: &str, region: &str, is_revoked: bool) -> Option<u64> {
        let copy = self.copy(data, region)?;
        let loss_ms = copy.status(self.now.wall_ms).loss_ms?;
        Some(if is_revoked { loss_ms.max(copy.loss_if_writing_ms(Some(self.now))?) } else { loss_ms })
    }

    /// How much an activation may lose without a question. The present home has no limit.
    pub(crate) fn loss_limit_ms(&self, data: &str, region: &str) -> Option<u64> {
        let (dataset, state) = self.dataset(data)?;
        if state.home == region { None } else { dataset.loss_limit_ms(region) }
    }

    /// The warning about a side whose loss is unknown, or beyond its limit.
    pub(crate) fn find_loss(
        &self,
        (service, region): (&str, &str),
        data: &str,
        is_revoked: bool,
    ) -> Option<LimitWarning> {
        let limit_ms = self.loss_limit_ms(data, region)?;
        let loss_ms = self.loss_ms(data, region, is_revoked);
        let loss = Loss { data: data.to_owned(), limit_ms, is_known: loss_ms.is_some(), is_revoked };
        loss_ms.is_none_or(|ms| ms > limit_ms).then(|| LimitWarning::new(service, region, Breach::Loss(loss)))
    }

    /// The region that is best fit to take over from another, outside its site. If each has a flaw, the run's guard names that of the first.
    pub(crate) fn best_successor(&self, name: &str, from: &str, site: &str) -> Option<&'a String> {
        let (service, record) = self.find(name)?;
        let others = service.regions.iter().filter(|region| *region != from && !self.regions.is_gone(region));
        let others = others.filter(|region| !is_in_site(site, region));
        others.min_by_key(|region| {
            let has_agent =
                self.regions.agents.in_region(region).any(|agent| agent.live && !agent.is_drained());
            // A side that a failed move may have activated must not get a rival.
            (
                self.active(name).any(|active| active == *region),
                !record.sides[*region].may_be_active(),
                !has_agent,
                !service.data.iter().all(|data| self.datasets.can_take_over(data, region, false)),
                self.rules.guards_losses().then(|| self.rank_by_loss(service, from, region)),
            )
        })
    }

    /// Sides within their objectives come first. Among these, an outage tries another one than that of its failed move.
    fn rank_by_loss(&self, service: &Service, from: &str, region: &str) -> (bool, bool, u64) {
        let (mut misses_objective, mut worst_s) = (false, 0);
        for (dataset, _) in service
            .data
            .iter()
            .filter_map(|data| self.dataset(data))
            .filter(|(_, state)| state.home != region)
        {
            let status = self
                .copy(&dataset.about.name, region)
                .map(|copy| copy.status(self.now.wall_ms))
                .unwrap_or_default();
            misses_objective |=
                status.loss_ms.is_none_or(|ms| dataset.rpo_ms.is_some_and(|rpo_ms| ms > rpo_ms));
            // A current copy that is away for a moment beats an old backup. Whole seconds keep the choice steady.
            worst_s = worst_s.max(status.loss_ms.or(status.behind_ms).map_or(u64::MAX, |ms| ms / 1000));
        }
        let name = &service.about.name;
        let has_failed = self.services.newest_move(name).is_some_and(|newest| {
            (newest.from.as_deref(), newest.to.as_deref()) == (Some(from), Some(region))
                && matches!(newest.end, Some((RunStatus::Failed | RunStatus::Undone, _)))
        });
        (misses_objective, !misses_objective && has_failed && self.is_still_down(name, from), worst_s)
    }
}
