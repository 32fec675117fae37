//! Guard rule 9: a step begins only if it keeps its services within their limits, or a person has overridden them.

use std::collections::BTreeMap;

use baton_plan::plan::{Action, StepIndex};

use crate::log::Direction;
use crate::run::isolating;
use crate::run::reason::Reason;
use crate::run::step::{Attempt, Signoff, Status, StepState};
use crate::schedule::blocker::Blocker;
use crate::schedule::guard::protection::depends_on;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;
use crate::services::intent::Change;
use crate::services::state::{Activity, Doubt};
use crate::services::warning::{Breach, LimitWarning};

impl Transition<'_> {
    /// Objects if the step, or its undo, could break a limit of a service.
    pub(super) fn judge_limits(&self, index: StepIndex) -> Option<Verdict> {
        let mut changes = self.service_changes(index);
        changes.extend(self.returning_sides(index));
        // The record may be an old copy too.
        if !changes.is_empty() && self.reconciliation.unconfirmed.is_some() {
            return Some(Verdict::Wait(Blocker::Guard(Reason::DataConfirmation)));
        }
        changes.iter().find_map(|change| {
            let breach = self.breach(index, change, &changes);
            // Two attempts in one region could end in either order. One elsewhere may settle the question.
            let matters = |region: &str| breach.is_some() || region == change.region;
            let is_short = self.rules.judges_serving() && matches!(breach, Some(Breach::TooFew { .. }));
            let coming = || is_short.then(|| self.coming_activation(index, change)).flatten();
            if let Some(other) = self.step_changing(&change.service, index, matters).or_else(coming) {
                let reason = format!("it waits until {} has changed {}", self.name(other), change.service);
                return Some(Verdict::Wait(Blocker::Guard(reason.into())));
            }
            self.ask_unless_overridden(index, LimitWarning::new(&change.service, &change.region, breach?))
        })
    }

    /// Asks a person, unless one has overridden this warning since the last restore.
    pub(super) fn ask_unless_overridden(&self, index: StepIndex, warning: LimitWarning) -> Option<Verdict> {
        let question = Reason::ServiceLimit(Box::new(warning));
        let accepts =
            |said: &Signoff| said.reason.is(&question) && said.at.index > self.reconciliation.began.index;
        let is_overridden = self.run.steps[index].approvals.iter().any(accepts);
        (!is_overridden).then_some(Verdict::Ask { question, about: index })
    }

    /// The services that can act again in a region once the undo of its isolation has succeeded.
    fn returning_sides(&self, index: StepIndex) -> Vec<Change> {
        let ends_isolation = self.direction(index) == Direction::Undo
            && self.work(index).action != Action::Noop
            && !self.run.drill;
        let Some(region) = ends_isolation.then(|| self.isolates(index)).flatten() else { return Vec::new() };
        let returning = self.services.by_name().iter().filter(|(_, record)| {
            record.sides.get(&region).is_some_and(|side| {
                let was_off = side.is_isolated || side.activity == Activity::Unknown(Doubt::Returned);
                let is_covered = side.isolated_by.as_ref() == Some(&self.run.id)
                    || self.step(index).stops_machines.0 && was_off;
                is_covered && side.activity != Activity::Inactive
            })
        });
        returning
            .map(|(name, _)| Change { service: name.clone(), region: region.clone(), activates: true })
            .collect()
    }

    /// The limit that one of a step's changes would break. A change that makes no count worse breaks none.
    fn breach(&self, index: StepIndex, change: &Change, all: &[Change]) -> Option<Breach> {
        let found = self.records().find(&change.service);
        let Some((service, record)) = found.filter(|(_, record)| record.sides.contains_key(&change.region))
        else {
            return Some(Breach::NoSuchSide);
        };
        let regions = self.regions();
        let mut sides: BTreeMap<&str, &Activity> =
            record.sides.iter().map(|(region, side)| (&**region, regions.activity(region, side))).collect();
        let now = self.earlier_activity(index, change, all).unwrap_or(sides[&*change.region]);
        for other in all.iter().filter(|other| other.service == change.service) {
            sides
                .insert(&other.region, if other.activates { &Activity::Active } else { &Activity::Inactive });
        }
        sides.remove(&*change.region);
        let named = |wanted: fn(&Activity) -> bool| {
            sides.iter().filter(move |(_, side)| wanted(side)).map(|(region, _)| (*region).to_owned())
        };
        let active = named(|side| *side == Activity::Active);
        if change.activates {
            let (active, unknown) =
                (Vec::from_iter(active), Vec::from_iter(named(|side| matches!(side, Activity::Unknown(_)))));
            let most = service
                .at_most
                .filter(|most| *now != Activity::Active && active.len() + unknown.len() >= *most as usize)?;
            return Some(Breach::TooMany { most, active, unknown });
        }
        let serving = Vec::from_iter(active.filter(|region| !regions.is_silent(region)));
        let may_serve = *now != Activity::Inactive && !regions.is_silent(&change.region);
        let least = service.at_least.filter(|least| may_serve && serving.len() < *least as usize)?;
        Some(Breach::TooFew { least, serving })
    }

    /// The value that the step has replaced, if its own attempts in this direction keep the region unknown.
    pub(super) fn earlier_activity(
        &self,
        index: StepIndex,
        change: &Change,
        all: &[Change],
    ) -> Option<&Activity> {
        let (direction, before) = self.run.services.progress().get(&index)?.before.as_ref()?;
        let side = self.services.side(&change.service, &change.region)?;
        let is_own = self.regions().activity(&change.region, side).awaits(&self.run.id, index);
        if !is_own || *direction != self.direction(index) {
            return None;
        }
        before.get(all.iter().position(|other| other == change)?)?.as_ref()
    }

    /// A step that will activate a side which is inactive now, and for which the run is working, as in a rolling restart.
    fn coming_activation(&self, index: StepIndex, stop: &Change) -> Option<StepIndex> {
        // The activation may be waiting only because this stop was granted. Taking the stop back would grant it again.
        let is_granted = self.run.steps[index].current().is_some_and(Attempt::is_under_way);
        if is_granted && self.rules.keeps_granted_stops() {
            return None;
        }
        let is_coming = |other: &StepIndex| {
            let restores = |change: &Change| {
                let side = self.services.side(&change.service, &change.region);
                change.activates
                    && change.service == stop.service
                    && side.is_some_and(|side| !side.may_be_active())
            };
            matches!(self.run.steps[*other].status, Status::Waiting | Status::Running)
                && self.service_changes(*other).iter().any(restores)
                && !depends_on(self.run, self.plans, *other, index)
        };
        let can_begin = |other: StepIndex| other != index && !self.run.steps[other].cannot_begin;
        let changing = isolating::listed_steps(self.run, self.plans, |version| &version.changing);
        let coming = changing.into_iter().find(is_coming)?;
        let is_working = self.run.is_working_apart_from(StepState::is_holding)
            || self.run.runnable.iter().any(|(_, other)| can_begin(*other));
        is_working.then_some(coming)
    }

    /// Another step of the run whose attempt is changing the service in a region that `matters`.
    fn step_changing(
        &self,
        service: &str,
        index: StepIndex,
        matters: impl Fn(&str) -> bool,
    ) -> Option<StepIndex> {
        let sides = self.services.by_name().get(service)?.sides.iter();
        sides.filter(|(region, _)| matters(region)).find_map(|(_, side)| match &side.activity {
            Activity::Unknown(Doubt::Attempt { run, step, .. }) if *run == self.run.id && *step != index => {
                let state = &self.run.steps[*step];
                let is_moving = matches!(state.status, Status::Running | Status::Undoing | Status::Probing)
                    && !state.idle;
                is_moving.then_some(*step)
            }
            _ => None,
        })
    }
}
