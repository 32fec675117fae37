//! Keeps the records of services in step with the attempts of a run.

use baton_plan::plan::{Action, ServiceChange, StepIndex};
use baton_plan::service::lock_of_service;
use baton_plan::size::MAX_NAME_BYTES;

use crate::access::name_matching;
use crate::log::{Direction, Event, Outcome, RunStatus};
use crate::run::intent::{can_activate, can_change_services, changed_services};
use crate::run::isolating;
use crate::run::reason::Reason;
use crate::run::scope::{OuterScope, RunScope};
use crate::run::step::{Attempt, Status};
use crate::schedule::transition::Transition;
use crate::services::intent::Change;
use crate::services::standing::{Records, Regions};
use crate::services::state::{Activity, Doubt, LateStop};

impl Transition<'_> {
    /// The changes of a step, or of its undo, whether or not its present work makes them.
    fn declared_changes(&self, index: StepIndex) -> Vec<Change> {
        self.step(index).activity_changes().map(|change| self.render_change(index, change)).collect()
    }

    pub(super) fn render_change(&self, index: StepIndex, change: &ServiceChange) -> Change {
        let scope = RunScope { run: self.run, plans: self.plans, index };
        let region = change.region.render_start(&OuterScope(&scope), MAX_NAME_BYTES).unwrap_or_default();
        Change {
            service: change.service.clone(),
            region: name_matching::normalize(&region),
            activates: change.activates == (self.direction(index) == Direction::Do),
        }
    }

    /// Whether the present work of a step makes its changes. A `noop` makes none, and neither does the stand-in of a drill.
    pub(super) fn changes_services(&self, index: StepIndex) -> bool {
        let step = self.step(index);
        !step.service_changes.0.is_empty()
            && matches!(self.work(index).action, Action::Command(_) | Action::Manual(_))
            && !(self.run.drill && step.has_stand_in())
    }

    /// The changes that the present work of a step makes.
    pub(crate) fn service_changes(&self, index: StepIndex) -> Vec<Change> {
        if self.changes_services(index) { self.declared_changes(index) } else { Vec::new() }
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
            self.services.note_isolation(self.at, (&change.service, region), &self.run.id, confirmed);
        }
    }

    fn follow_step(&mut self, index: StepIndex) {
        let state = &self.run.steps[index];
        let direction = state.direction;
        let done = matches!(state.status, Status::Succeeded | Status::Undone).then_some(direction);
        let mut progress = self.run.services.progress().get(&index).cloned().unwrap_or_default();
        if done.is_some() && progress.done != done {
            progress.attempts = state.attempts.len();
            let mut earlier = progress.before.take().into_iter().flat_map(|(_, before)| before);
            for change in self.service_changes(index) {
                self.complete_change(index, change, earlier.next().flatten());
            }
            self.complete_lease_changes(index);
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
        if progress != Default::default() || self.run.services.progress().contains_key(&index) {
            self.run.services.set_progress(index, progress);
            self.update_doubts(index);
        }
    }

    /// Remembers a stop that this entry has given up, if its agent was allowed to begin it.
    fn follow_late_stop(&mut self, index: StepIndex) {
        let is_given_up = |attempt: &&Attempt| {
            attempt.ended == Some(self.at)
                && attempt.lapsed
                && !attempt.gone
                && attempt.has_begun_since_grant()
                && !matches!(attempt.cause().as_deref(), Some(Reason::ReportedLate(_)))
        };
        let Some(attempt) = self.run.steps[index].attempts.iter().rfind(is_given_up) else { return };
        if !self.rules.judges_serving() || self.work(index).fenced {
            return;
        }
        let is_reversed = attempt.direction != self.direction(index);
        for change in self.service_changes(index).iter().filter(|change| change.activates == is_reversed) {
            let late = LateStop { instance: (*attempt.instance).clone(), host: attempt.host.to_string() };
            self.services.note_late_stop(change, attempt.token, late);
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
    pub(super) fn is_without_effect(&self, index: StepIndex, attempt: &Attempt) -> bool {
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
        // Its agent never reports a stop that was given up before it could ask to begin. The check must then decide.
        let is_void = |attempt: &Attempt| {
            self.rules.judges_serving()
                && !attempt.is_under_way()
                && attempt.idempotent
                && attempt.is_assumed_begun()
                && self
                    .step(index)
                    .activity_changes()
                    .all(|change| change.activates != (attempt.direction == Direction::Do))
        };
        let can_act =
            |attempt: &Attempt| !attempt.gone && !is_void(attempt) && !self.is_without_effect(index, attempt);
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
            self.services.set_by_run(self.at, &change, &self.run.id, self.doubt(index));
            if self.rules.judges_serving() && !change.activates {
                let is_intended = self.run.trigger().is_none()
                    && !self.run.drill
                    && !can_activate(self.run, self.plans, &change.service);
                self.services.note_purpose(&change, is_intended);
            }
            if change.activates {
                self.services.begin_activation(self.at, &change);
            }
        }
        (!before.is_empty()).then_some(before)
    }

    fn take_back_changes(&mut self, index: StepIndex, before: Vec<Option<Activity>>) {
        for (change, before) in self.declared_changes(index).into_iter().zip(before) {
            if let Some(before) = before
                && self.awaits_step(&change, index)
            {
                self.services.set_by_run(self.at, &change, &self.run.id, before);
                self.services.restore_permit(self.at, &change.service);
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
                self.services.set_by_run(self.at, &change, &self.run.id, doubt.clone());
            }
        }
    }

    pub(super) fn awaits_step(&self, change: &Change, index: StepIndex) -> bool {
        self.services
            .side(&change.service, &change.region)
            .is_some_and(|side| side.activity.awaits(&self.run.id, index))
    }

    fn complete_change(&mut self, index: StepIndex, change: Change, before: Option<Activity>) {
        if self.services.side(&change.service, &change.region).is_none() {
            return;
        }
        if self.rules.judges_serving() {
            let is_manual =
                matches!(self.work(index).action, Action::Manual(_)) && !self.is_revocation(index);
            self.services.note_success(self.at, &change, &self.run.id, before, is_manual);
        }
        // The stop of a side that has returned can go past the lock of a move.
        let holder = self.locks.holder(self.rules, &lock_of_service(&change.service));
        let is_aside =
            self.rules.judges_serving() && holder.is_some_and(|lock| lock.owner.run != self.run.id);
        self.services.set_by_run(self.at, &change, &self.run.id, Activity::of(change.activates));
        let Change { service, region, activates } = change;
        if !self.run.precedence.yields() && !is_aside {
            self.services.note_move(self.at, &service, &self.run.id, self.run.number);
        }
        if activates {
            self.services.note_activation((&service, &region), Some((self.run.id.clone(), index)));
        }
        self.record(Event::ServiceChanged { service, region, active: activates });
    }

    /// Notes whether the moves of a run that ends are complete. A drill that is undone has left nothing half done.
    pub(crate) fn end_moves(&mut self, status: RunStatus) {
        self.follow_services();
        let is_complete = status == RunStatus::Succeeded || self.run.drill && status == RunStatus::Undone;
        for index in Vec::from_iter(self.run.services.progress().keys().copied()) {
            for change in &self.step(index).service_changes.0 {
                self.services.end_move(&change.service, &self.run.id, is_complete);
            }
            let has_succeeded = |step: StepIndex| self.run.steps[step].status == Status::Succeeded;
            // In a parent plan, only the end of the service's own plan counts.
            let is_finished = is_complete || self.run.frame(index).parent.is_some_and(has_succeeded);
            for change in &self.service_changes(index) {
                match (change.activates, self.run.steps[index].status) {
                    (true, Status::Succeeded) => {
                        self.services.end_activation(change, &self.run.id, is_finished)
                    }
                    (false, Status::Succeeded) if is_finished => self.services.finish_stop(change),
                    (false, Status::Undone) => self.services.finish_stop(change),
                    _ => {}
                }
            }
        }
        for name in changed_services(self.run, self.plans) {
            if self
                .locks
                .holder(self.rules, &lock_of_service(name))
                .is_none_or(|lock| lock.owner.run == self.run.id)
            {
                self.services.restore_permit(self.at, name);
            }
        }
        self.services.mark_changed(changed_services(self.run, self.plans).into_iter().map(str::to_owned));
    }
}

impl Transition<'_> {
    pub(crate) fn records(&self) -> Records<'_> {
        let Transition { automations, services, locks, datasets, .. } = self;
        Records {
            automations,
            services,
            regions: self.regions(),
            locks,
            datasets,
            rules: self.rules,
            now: self.at.stamp,
        }
    }

    pub(crate) fn regions(&self) -> Regions<'_> {
        let restored = self.reconciliation.began.index;
        Regions { lost: self.lost, contacts: self.contacts, agents: self.agents, restored }
    }
}
