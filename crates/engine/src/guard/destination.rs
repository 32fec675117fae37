//! Whether the records of services show the work of a plan as done.

use baton_lease::Ports;
use baton_plan::service::lock_of_service;

use crate::services::intent::{Intent, Planned};
use crate::services::standing::Records;
use crate::services::state::Activity;

impl Records<'_> {
    /// A service of a plan that would change nothing. The lock and the moves of the run `own` do not count.
    pub(crate) fn find_unchanged<'a>(&self, intent: &'a Intent, own: &str) -> Option<&'a str> {
        let first = intent.changes.iter().find(|one| !one.has_condition)?;
        let activates = intent.has_activation();
        let is_true = |Planned { change, .. }: &Planned| {
            let Some(side) = self.services.side(&change.service, &change.region) else { return false };
            // An isolation makes a second failover needless, but not the deactivation that outlasts it.
            let activity =
                if activates { self.regions.activity(&change.region, side) } else { &side.activity };
            *activity == Activity::of(change.activates) && self.is_settled(&change.service, own)
        };
        intent.changes.iter().all(is_true).then_some(&first.change.service)
    }

    /// Whether no other run holds the service, its last move has succeeded, and it is active in regions that answer.
    pub(crate) fn is_settled(&self, name: &str, own: &str) -> bool {
        let mut active = self.active(name).peekable();
        let last_move = self.find(name).and_then(|(_, record)| record.last_move.as_ref());
        last_move.is_none_or(|last| last.is_complete || last.run == own)
            && self.locks.holder(self.rules, &lock_of_service(name)).is_none_or(|lock| lock.owner.run == own)
            && active.peek().is_some()
            && active.all(|region| !self.regions.is_silent(region))
    }

    /// Why a trigger need not start a plan. `lost` is the region that its condition is about.
    pub(crate) fn explain_needless(&self, intent: &Intent, lost: Option<&str>) -> Option<String> {
        let reasons = intent.services().into_iter().map(|name| self.explain_in_place(name, intent, lost));
        let reasons: Vec<String> = reasons.collect::<Option<_>>()?;
        if intent.is_certain() { reasons.into_iter().next() } else { None }
    }

    fn explain_in_place(&self, name: &str, intent: &Intent, lost: Option<&str>) -> Option<String> {
        let (service, record) = self.find(name)?;
        let stops = intent.stops(name);
        let mut targets = intent.activations(name).map(|one| &*one.change.region).peekable();
        let activates = targets.peek().is_some();
        let serving = Vec::from_iter(self.serving(name));
        let serves = || format!("{name} serves in {}", serving.join(", "));
        if let Some((lost, side)) = lost.and_then(|lost| record.sides.get_key_value(lost)) {
            // The other keeper may hear a side that no coordinator hears.
            let is_heard = side.history.health == Ports::Serving;
            if activates
                && service.at_most == Some(1)
                && serving.iter().any(|other| other != lost || is_heard)
            {
                return Some(serves());
            }
            let was_last =
                activates && self.active(name).next().is_none() && record.last_active.contains(lost);
            return (side.activity == Activity::Inactive && !was_last)
                .then(|| format!("{name} is inactive in {lost}"));
        }
        let is_stopped =
            |region: &&str| record.sides.get(*region).is_some_and(|side| side.activity == Activity::Inactive);
        if activates {
            (targets.all(|region| serving.contains(&region))
                && !serving.iter().any(|region| stops.contains(region)))
            .then(serves)
        } else {
            stops
                .iter()
                .all(is_stopped)
                .then(|| format!("{name} is inactive in {}", Vec::from_iter(stops).join(", ")))
        }
    }
}
