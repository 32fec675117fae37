//! Guard rule 11: a move has a destination. Work that the record of a service shows as done is not repeated.

use baton_plan::plan::{Action, StepIndex};
use baton_plan::service::lock_of_service;

use crate::guard::verdict::Verdict;
use crate::log::{Direction, ProbeAnswer};
use crate::run::schedule::blocker::Blocker;
use crate::run::schedule::transition::Transition;
use crate::services::intent::{Intent, Planned};
use crate::services::standing::Records;
use crate::services::state::{Activity, Doubt};
use crate::services::steps::Change;
use crate::services::warning::{Breach, LimitWarning};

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
    pub(super) fn is_settled(&self, name: &str, own: &str) -> bool {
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
        reasons.into_iter().next().filter(|_| intent.is_certain())
    }

    fn explain_in_place(&self, name: &str, intent: &Intent, lost: Option<&str>) -> Option<String> {
        let (service, record) = self.find(name)?;
        let stops = intent.stops(name);
        let mut targets = intent.activations(name).map(|one| &*one.change.region).peekable();
        let activates = targets.peek().is_some();
        let serving = Vec::from_iter(self.serving(name));
        let serves = || format!("{name} serves in {}", serving.join(", "));
        if let Some((lost, side)) = lost.and_then(|lost| record.sides.get_key_value(lost)) {
            if activates && service.at_most == Some(1) && serving.iter().any(|other| other != lost) {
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

impl Transition<'_> {
    /// Objects if the step must not be repeated, and activates a side that this run did not make active.
    pub(super) fn judge_repeated_activation(&self, index: StepIndex) -> Option<Verdict> {
        let work = self.work(index);
        if work.idempotent || !matches!(work.action, Action::Command(_)) {
            return None;
        }
        let changes = self.service_changes(index);
        let is_repeated = |change: &&Change| {
            self.services.side(&change.service, &change.region).is_some_and(|side| {
                let is_active = matches!(
                    self.earlier_activity(index, change, &changes).unwrap_or(&side.activity),
                    Activity::Active
                        | Activity::Unknown(
                            Doubt::Drift { found_active: true } | Doubt::Restored { was_active: Some(true) }
                        )
                );
                change.activates && is_active && !side.is_activated_by(&self.run.id)
            })
        };
        let Change { service, region, .. } = changes.iter().find(is_repeated)?;
        let ask =
            self.ask_unless_overridden(index, LimitWarning::new(service, region, Breach::AlreadyActive))?;
        if work.probe.is_none() || self.direction(index) == Direction::Undo {
            return Some(ask);
        }
        Some(match self.run.steps[index].probing.as_ref().map(|asked| asked.answer) {
            None => Verdict::Probe(index),
            Some(None) => Verdict::Wait(awaits_own_probe()),
            Some(Some(ProbeAnswer::Happened)) => Verdict::Confirmed,
            Some(Some(_)) => ask,
        })
    }
}

pub(super) fn awaits_own_probe() -> Blocker {
    Blocker::Guard("its probe is asked first, because the service is active there already".into())
}
