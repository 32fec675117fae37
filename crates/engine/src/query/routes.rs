//! Which sides of services load balancers should use.

use baton_plan::service::lock_of_service;

use crate::log::Mode;
use crate::services::intent::Intent;
use crate::services::state::{Activity, Doubt, Side};
use crate::state::State;

/// What balancers are told about one side.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Route<'a> {
    /// The region of the side.
    pub region: &'a str,
    /// `None` leaves the last answer. A doubt is no reason to move clients, and a backup may name the wrong side.
    pub is_used: Option<bool>,
    /// A run that changes this side is under way, or has ended between two stages.
    pub is_moving: bool,
}

impl State {
    /// The route to each side of a service.
    pub fn routes(&self, name: &str) -> Vec<Route<'_>> {
        let Some((service, record)) = self.service(name) else { return Vec::new() };
        let records = self.records();
        let is_full = || service.at_most.is_some_and(|most| records.active(name).count() >= most as usize);
        let holder = self.locks.holder(self.rules(), &lock_of_service(name));
        let run = holder.and_then(|lock| self.runs.get(&lock.owner.run));
        let planned =
            run.map(|run| Intent::of_run(run, &self.plans, self.rules()).changes).unwrap_or_default();
        let is_between_stages = |region: &String, side: &Side| {
            let is_entered = records.halfway_move(name).is_some_and(|one| one.to.as_ref() == Some(region));
            let is_drained_at_once = self
                .services
                .newest_move(name)
                .is_some_and(|one| one.from.as_ref() == Some(region) && one.mode == Mode::Ungraceful);
            let is_left = side.history.unfinished_stop.is_some()
                && side.activity == Activity::Inactive
                && !is_drained_at_once;
            service.at_most.is_none() && (is_entered || is_left && !records.regions.is_gone(region))
        };
        let routes = record.sides.iter().map(|(region, side)| Route {
            region,
            is_used: match records.regions.activity(region, side) {
                Activity::Active => Some(true),
                Activity::Inactive | Activity::Unknown(Doubt::Returned) => Some(false),
                Activity::Unknown(_) => is_full().then_some(false),
            },
            is_moving: planned.iter().any(|one| one.change.service == name && one.change.region == *region)
                || is_between_stages(region, side),
        });
        routes.collect()
    }
}
