//! Keeps the records of services in step with the attempts of a run.

use std::collections::BTreeSet;

use baton_plan::plan::{Action, StepIndex};
use baton_plan::service::lock_of_service;
use baton_plan::size::MAX_NAME_BYTES;

use crate::access::name_matching;
use crate::log::{Direction, Event, Outcome, RunStatus};
use crate::plans::versions::Plans;
use crate::regions::isolating;
use crate::run::reason::Reason;
use crate::run::schedule::transition::Transition;
use crate::run::scope::{OuterScope, RunScope};
use crate::run::state::Run;
use crate::run::step::{Attempt, Status};
use crate::services::intent::Intent;
use crate::services::state::{Activation, Activity, Doubt, Move, Side};

/// A change that a step makes in its current direction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Change {
    pub(crate) service: String,
    /// Empty if its references have no value.
    pub(crate) region: String,
    pub(crate) activates: bool,
}

/// Whether any plan of the run changes a service.
pub(crate) fn can_change_services(run: &Run, plans: &Plans) -> bool {
    isolating::versions(run, plans).any(|version| !version.changing.is_empty())
}

/// The services that the plans of the run change.
pub(crate) fn changed_services<'a>(run: &'a Run, plans: &'a Plans) -> BTreeSet<&'a str> {
    let versions = isolating::versions(run, plans).filter(|version| !version.changing.is_empty());
    versions.flat_map(|version| version.plan.changed_services()).collect()
}

impl Transition<'_> {
    /// The changes of a step, or of its undo, whether or not its present work makes them.
    fn declared_changes(&self, index: StepIndex) -> Vec<Change> {
        let scope = RunScope { run: self.run, plans: self.plans, index };
        let changes = self.step(index).service_changes.0.iter().map(|change| {
            let region = change.region.render_start(&OuterScope(&scope), MAX_NAME_BYTES).unwrap_or_default();
            Change {
                service: change.service.clone(),
                region: name_matching::normalize(&region),
                activates: change.activates == (self.direction(index) == Direction::Do),
            }
        });
        changes.collect()
    }

    /// The changes that the present work of a step makes. A `noop` makes none, and neither does the stand-in of a drill.
    pub(crate) fn service_changes(&self, index: StepIndex) -> Vec<Change> {
        let step = self.step(index);
        let stands_in = || self.run.drill && step.has_stand_in();
        let acts =
            || matches!(self.work(index).action, Action::Command(_) | Action::Manual(_)) && !stands_in();
        if !step.service_changes.0.is_empty() && acts() { self.declared_changes(index) } else { Vec::new() }
    }

    /// Brings the records of services up to date with the steps and the isolations of the run.
    pub(crate) fn follow_services(&mut self) {
        if !can_change_services(self.run, self.plans) {
            return;
        }
        for index in isolating::listed_steps(self.run, self.plans, |version| &version.changing) {
            if !self.is_group(index) {
                self.follow_step(index);
                self.follow_late_stop(index);
            }
        }
        if self.run.drill {
            return;
        }
        for index in self.isolating_steps() {
            if let Some(region) = self.isolates(index).filter(|region| self.isolation_holds(index, region)) {
                let confirmed = self.run.steps[index].probing.as_ref().map_or(0, |asked| asked.asked_at);
                self.note_isolation(&region, confirmed);
            }
        }
    }

    /// Lets an isolation of the run count for the services that the run activates. Its probe was asked in the entry `confirmed`.
    fn note_isolation(&mut self, region: &str, confirmed: u64) {
        let steps = isolating::versions(self.run, self.plans).flat_map(|version| &version.plan.steps);
        for change in steps.flat_map(|step| &step.service_changes.0).filter(|change| change.activates) {
            let side = self.services.side(&change.service, region);
            let is_new =
                |side: &Side| side.isolated_by.as_ref() != Some(&self.run.id) && side.activated < confirmed;
            if side.is_some_and(is_new)
                && let Some(record) = self.services.get_mut(&change.service)
            {
                record.change(self.at, region, Some(&self.run.id), |side| {
                    (side.isolated_by, side.is_isolated) = (Some(self.run.id.clone()), true);
                });
            }
        }
    }

    fn follow_step(&mut self, index: StepIndex) {
        let state = &self.run.steps[index];
        let direction = state.direction;
        let done = matches!(state.status, Status::Succeeded | Status::Undone).then_some(direction);
        let mut progress = self.run.service_progress.get(&index).cloned().unwrap_or_default();
        if done.is_some() && progress.done != done {
            progress.attempts = state.attempts.len();
            let mut earlier = progress.before.take().into_iter().flat_map(|(_, before)| before);
            for change in self.service_changes(index) {
                self.complete_change(index, change, earlier.next().flatten());
            }
        } else if done.is_none() {
            match (
                self.may_have_changed(index, progress.attempts, progress.before.is_some()),
                progress.before.take(),
            ) {
                (true, None) => progress.before = self.open_changes(index).map(|before| (direction, before)),
                (true, before) => progress.before = before,
                (false, Some((_, before))) => self.take_back_changes(index, before),
                (false, None) => {}
            }
        }
        progress.done = done;
        if progress != Default::default() || self.run.service_progress.contains_key(&index) {
            self.run.service_progress.insert(index, progress);
            self.update_doubts(index);
        }
    }

    /// Remembers a stop that this entry has given up, if its agent was allowed to begin it.
    fn follow_late_stop(&mut self, index: StepIndex) {
        let is_given_up = |attempt: &&Attempt| {
            attempt.ended == Some(self.at)
                && attempt.lapsed
                && !attempt.gone
                && attempt.begun.is_some_and(|begun| begun != attempt.granted)
                && !matches!(attempt.cause().as_deref(), Some(Reason::ReportedLate(_)))
        };
        let attempt = self.run.steps[index].attempts.iter().rfind(is_given_up);
        let Some(attempt) = attempt.filter(|_| self.rules.judges_serving() && !self.work(index).fenced)
        else {
            return;
        };
        let is_reversed = attempt.direction != self.direction(index);
        for change in self.service_changes(index).iter().filter(|change| change.activates == is_reversed) {
            let is_new = |side: &Side| !side.history.late_stops.contains_key(&attempt.token);
            if self.services.side(&change.service, &change.region).is_some_and(is_new)
                && let Some(history) = self.services.history_mut(&change.service, &change.region)
            {
                history.late_stops.insert(attempt.token, attempt.instance.agent.clone());
            }
        }
    }

    /// Whether the step may have acted since it had made this many attempts. `was_open` is the last answer.
    fn may_have_changed(&self, index: StepIndex, accounted: usize, was_open: bool) -> bool {
        let state = &self.run.steps[index];
        let by_hand = matches!(self.work(index).action, Action::Manual(_))
            && match state.status {
                Status::AwaitingApproval => !self.is_asked_by_guard(index),
                Status::Failed | Status::Canceled => was_open && !self.was_declined(index),
                _ => false,
            };
        by_hand
            || state.attempts.iter().skip(accounted).any(|attempt| !self.is_without_effect(index, attempt))
    }

    /// Whether an attempt never started, or an exit code, the probe or a person said that it did not happen.
    fn is_without_effect(&self, index: StepIndex, attempt: &Attempt) -> bool {
        let state = &self.run.steps[index];
        let is_late = matches!(attempt.cause().as_deref(), Some(Reason::ReportedLate(Some(_))));
        let is_denied = || {
            let is_decided =
                state.reason.as_ref().is_some_and(|reason| matches!(*reason.cause(), Reason::Decided(_)));
            state.status == Status::Failed && is_decided && state.attempt() == Some(attempt)
        };
        let says_nothing_happened = |code: i32| {
            attempt.direction == state.direction && self.work(index).no_effect.contains(&code) || is_denied()
        };
        let has_failed_without_effect =
            || attempt.exit_code.map_or(!attempt.cut_short && !is_late, says_nothing_happened);
        attempt.begun.is_none()
            || attempt.had_no_effect
            || attempt.outcome == Some(Outcome::Failed) && has_failed_without_effect()
    }

    fn doubt(&self, index: StepIndex) -> Activity {
        let state = &self.run.steps[index];
        let can_act = |attempt: &Attempt| !attempt.gone && !self.is_without_effect(index, attempt);
        let may_act =
            state.status.is_open() && state.status != Status::InDoubt || state.attempts.iter().any(can_act);
        Activity::Unknown(Doubt::Attempt { run: self.run.id.clone(), step: index, may_act })
    }

    /// Makes the regions unknown that the step changes, and returns their earlier values.
    fn open_changes(&mut self, index: StepIndex) -> Option<Vec<Option<Activity>>> {
        let mut before = Vec::new();
        for change in self.service_changes(index) {
            before
                .push(self.services.side(&change.service, &change.region).map(|side| side.activity.clone()));
            self.set_activity(&change, self.doubt(index));
            if self.rules.judges_serving() && !change.activates {
                let is_intended = self.run.trigger().is_none()
                    && Intent::of_run(self.run, self.plans, self.rules)
                        .activations(&change.service)
                        .next()
                        .is_none();
                if let Some(history) = self.services.history_mut(&change.service, &change.region) {
                    history.is_stopped_on_purpose = is_intended;
                }
            }
            if let Some(record) = self.services.get_mut(&change.service).filter(|_| change.activates) {
                record.change(self.at, &change.region, None, |side| side.activate(self.at));
            }
        }
        (!before.is_empty()).then_some(before)
    }

    fn take_back_changes(&mut self, index: StepIndex, before: Vec<Option<Activity>>) {
        for (change, before) in self.declared_changes(index).into_iter().zip(before) {
            if let Some(before) = before.filter(|_| self.awaits_step(&change, index)) {
                self.set_activity(&change, before);
            }
        }
    }

    /// Notes whether the step can still act. A new attempt also outdates what a person or a check has said meanwhile.
    fn update_doubts(&mut self, index: StepIndex) {
        let doubt = self.doubt(index);
        let has_begun = |attempt: &Attempt| attempt.is_under_way() && attempt.begun == Some(self.at);
        let is_new =
            self.run.steps[index].current().is_some_and(has_begun) && !self.service_changes(index).is_empty();
        for change in self.declared_changes(index) {
            let Some(side) = self.services.side(&change.service, &change.region) else { continue };
            if side.activity != doubt && (is_new || side.activity.awaits(&self.run.id, index)) {
                self.set_activity(&change, doubt.clone());
            }
        }
    }

    fn awaits_step(&self, change: &Change, index: StepIndex) -> bool {
        self.services
            .side(&change.service, &change.region)
            .is_some_and(|side| side.activity.awaits(&self.run.id, index))
    }

    fn complete_change(&mut self, index: StepIndex, change: Change, before: Option<Activity>) {
        let Some(side) = self.services.side(&change.service, &change.region) else { return };
        let before = before.unwrap_or_else(|| side.activity.clone());
        let is_manual_stop = !change.activates && matches!(self.work(index).action, Action::Manual(_));
        let is_fenced_by_hand =
            is_manual_stop && (before != Activity::Inactive || side.history.is_fenced_by_hand);
        if self.rules.judges_serving()
            && let Some(history) = self.services.history_mut(&change.service, &change.region)
        {
            history.note_change(self.at, Some(&self.run.id), &before, change.activates);
            history.is_fenced_by_hand = is_fenced_by_hand;
        }
        // The stop of a side that has returned can go past the lock of a move.
        let holder = self.locks.holder(self.rules, &lock_of_service(&change.service));
        let is_aside =
            self.rules.judges_serving() && holder.is_some_and(|lock| lock.owner.run != self.run.id);
        self.set_activity(&change, Activity::of(change.activates));
        let Change { service, region, activates } = change;
        if let Some(record) =
            self.services.get_mut(&service).filter(|_| self.run.yields_to_real_run.is_none() && !is_aside)
        {
            let Run { id, number, .. } = &*self.run;
            record.last_move =
                Some(Move { run: id.clone(), number: *number, index: self.at.index, is_complete: false });
        }
        if activates {
            let by = Some((self.run.id.clone(), index));
            self.services.activations.push(Activation {
                service: service.clone(),
                region: region.clone(),
                by,
            });
        }
        self.record(Event::ServiceChanged { service, region, active: activates });
    }

    fn set_activity(&mut self, change: &Change, activity: Activity) {
        if let Some(record) = self.services.get_mut(&change.service) {
            record.change(self.at, &change.region, Some(&self.run.id), |side| side.activity = activity);
        }
    }

    /// Notes whether the moves of a run that ends are complete. A drill that is undone has left nothing half done.
    pub(crate) fn end_moves(&mut self, status: RunStatus) {
        self.follow_services();
        let is_complete = status == RunStatus::Succeeded || self.run.drill && status == RunStatus::Undone;
        for index in Vec::from_iter(self.run.service_progress.keys().copied()) {
            for change in &self.step(index).service_changes.0 {
                let last =
                    self.services.get_mut(&change.service).and_then(|record| record.last_move.as_mut());
                if let Some(last) = last.filter(|last| last.run == self.run.id) {
                    last.is_complete = is_complete;
                }
            }
            let has_activated = self.run.steps[index].status == Status::Succeeded;
            for change in
                self.service_changes(index).iter().filter(|change| has_activated && change.activates)
            {
                let history = self.services.history_mut(&change.service, &change.region);
                if let Some(activation) = history.and_then(|history| history.activation.as_mut()) {
                    // In a parent plan, only the end of the service's own plan counts.
                    let frame = self.run.frame(index);
                    let is_finished = is_complete
                        || frame.parent.is_some_and(|step| self.run.steps[step].status == Status::Succeeded);
                    activation.is_unfinished = !is_finished
                        && (activation.is_unfinished || activation.run.as_ref() == Some(&self.run.id));
                }
            }
        }
        self.services.changed.extend(changed_services(self.run, self.plans).into_iter().map(str::to_owned));
    }
}
