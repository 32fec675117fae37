//! The steps with which a registered drill checks the system: `steady-during`, `expect` and `recovery`.

use baton_plan::automation::Drill;
use baton_plan::plan::{Action, StepIndex};

use crate::log::Outcome;
use crate::run::state::{Heading, Run};
use crate::run::step::Status;
use crate::schedule::transition::Transition;

/// A check of the steady state may be this late, in addition to its timeout. After that, the drill stops.
const MAX_CHECK_DELAY_MS: u64 = 30_000;
/// The pause between two checks is at least the drill's age divided by this. That limits the timeline of a long drill.
const AGE_PER_PAUSE: u64 = 1000;

impl Transition<'_> {
    /// The index of one of the steps of the plan that carries out the drill.
    pub(super) fn drill_step(&self, name: &str) -> Option<StepIndex> {
        self.run.drill_checks.as_ref()?;
        self.version(0).plan.steps.iter().position(|step| step.name == name)
    }

    /// Whether the step checks the steady state again and again.
    pub(crate) fn is_steady_check(&self, index: StepIndex) -> bool {
        self.drill_step(Drill::DURING_STEP) == Some(index)
    }

    /// Schedules the next check after one has succeeded. False if the step is not the check of a drill that continues.
    pub(crate) fn repeat_steady_check(&mut self, index: StepIndex) -> bool {
        if !self.is_steady_check(index) || !self.is_going_forward(index) {
            return false;
        }
        let now_ms = self.now_ms();
        let interval_ms = self.run.drill_checks.as_ref().and_then(|checks| checks.interval_ms()).unwrap_or(0);
        let pause_ms = interval_ms.max(self.run.elapsed_ms(now_ms) / AGE_PER_PAUSE);
        self.release_step(index);
        let state = self.state(index);
        (state.failures, state.losses, state.idle, state.not_before_ms) = (0, 0, true, now_ms + pause_ms);
        let found = if self.rules.limits_claims() { "the check has passed" } else { "the system is steady" };
        let reason = format!("{found}; checked again after {}", self.rules.describe_duration(pause_ms));
        self.set_status(index, Status::Waiting, Some(reason.into()));
        true
    }

    /// Ends the repeated check when the drill's work is done, and fails it when nobody can make it.
    pub(crate) fn follow_steady_check(&mut self) {
        let Some(index) = self.drill_step(Drill::DURING_STEP) else { return };
        let state = &self.run.steps[index];
        let is_active = matches!(state.status, Status::Waiting | Status::Running) && state.unmet == 0;
        if !is_active || self.run.queued || self.run.heading() != Heading::Through {
            return;
        }
        let has_held = state.attempt().is_some_and(|attempt| attempt.outcome == Some(Outcome::Succeeded));
        let mut work =
            [Drill::PLAN_STEP, Drill::RECOVERY_STEP].into_iter().filter_map(|name| self.drill_step(name));
        if has_held && work.all(|index| self.run.steps[index].done) {
            let reason = match state.attempt().map(|attempt| attempt.number) {
                _ if !self.rules.limits_claims() => "the system stayed steady".to_owned(),
                Some(1) => "its only check passed; a `canary` would show the time around it".to_owned(),
                _ => "its checks passed; a `canary` would show the time between them".to_owned(),
            };
            return self.succeed(index, Some(reason.into()));
        }
        let due_ms = state.not_before_ms.max(state.runnable_ms.unwrap_or(self.run.started.stamp.time_ms));
        let patience_ms = self.duration_ms(index, self.work(index).timeout_ms) + MAX_CHECK_DELAY_MS;
        if self.now_ms() < due_ms + patience_ms {
            return self.alarm_at(due_ms + patience_ms);
        }
        let reason = format!(
            "the steady state could not be checked for {}",
            self.rules.describe_duration(patience_ms)
        );
        if state.status == Status::Running {
            self.end_attempt(index, Outcome::Unknown, Some(reason.clone().into()));
        }
        self.fail(index, reason);
    }

    /// Decides `expect` and `recovery`, which fail when their time is over. False if the step is another wait.
    pub(crate) fn check_expectation(&mut self, index: StepIndex) -> bool {
        let is_step = |name: &str| self.drill_step(name) == Some(index);
        if !is_step(Drill::EXPECT_STEP) && !is_step(Drill::RECOVERY_STEP) {
            return false;
        }
        let Some(checks) = self.run.drill_checks.clone() else { return false };
        let Action::WaitFor(wait_ms) = &self.work(index).action else { return false };
        let plan = checks.expected_plan().unwrap_or_default();
        let limit = self.rules.describe_duration(*wait_ms);
        let until_ms = self.run.steps[index].not_before_ms;
        match (checks.recovery(), checks.outcome()) {
            (Some(run), Some(Ok(()))) => self.succeed(index, Some(format!("{run} succeeded").into())),
            (Some(run), Some(Err(why))) => self.fail(index, format!("{run} {why}")),
            _ if self.now_ms() < until_ms => self.alarm_at(until_ms),
            (Some(run), None) => self.fail(index, format!("{run} did not end within {limit}")),
            (None, _) => self.fail(index, format!("no trigger started plan {plan} within {limit}")),
        }
        true
    }

    /// Ends `expect`, because a trigger has started this run.
    pub(crate) fn meet_expectation(&mut self, recovery: &Run) {
        let waits = |index: &StepIndex| self.run.steps[*index].status == Status::Running;
        let Some(index) = self.drill_step(Drill::EXPECT_STEP).filter(waits) else { return };
        let began_ms = self.run.steps[index].times().0.map_or(0, |began| began.time_ms);
        let after = self.rules.describe_duration(self.now_ms().saturating_sub(began_ms));
        if let Some(checks) = &mut self.run.drill_checks {
            checks.note_recovery(&recovery.id);
        }
        let outputs = [("run".to_owned(), recovery.id.clone()), ("plan".to_owned(), recovery.plan.clone())];
        self.state(index).outputs.extend(outputs);
        self.succeed(
            index,
            Some(format!("{} started {} after {after}", recovery.operator, recovery.id).into()),
        );
    }

    /// Stops the attempts of a drill after this step has failed, if it is one of the drill's checks. Without this, the undo
    /// would wait until they end by themselves.
    pub(crate) fn stop_after_failed_check(&mut self, index: StepIndex) {
        let checks = [Drill::DURING_STEP, Drill::EXPECT_STEP, Drill::RECOVERY_STEP];
        if checks.into_iter().any(|name| self.drill_step(name) == Some(index)) {
            self.stop_open_attempts();
        }
    }
}
