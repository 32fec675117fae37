//! Pausing and canceling: takes back what has not begun.

use baton_plan::plan::StepIndex;

use crate::log::{Direction, Event, Outcome, RunStatus};
use crate::run::reason::Reason;
use crate::run::step::Status;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Pauses the run. Nothing new starts until an operator resumes it.
    pub(crate) fn pause(&mut self, reason: String) {
        if self.run.status != RunStatus::Running {
            return;
        }
        self.run.status = RunStatus::Paused;
        self.run.reason = Some(reason.clone());
        self.record(Event::RunPaused { reason });
        self.withdraw_unbegun(0, "the run is paused");
    }

    /// Cancels the steps of a frame that have not begun, its waits, and its questions to people. Agents end the rest.
    pub(crate) fn cancel_pending(&mut self, frame: usize) {
        self.withdraw_unbegun(frame, "the run starts nothing new");
        for index in 0..self.run.steps.len() {
            let state = &self.run.steps[index];
            let pending = match state.status {
                Status::Waiting | Status::AwaitingApproval => true,
                Status::Running => state.current().is_none() && !self.is_group(index),
                _ => false,
            };
            if pending && self.run.is_within(index, frame) {
                self.cancel_step(index);
            }
        }
    }

    /// Cancels the step, unless it was begun in the lost time and must be decided first.
    pub(crate) fn cancel_step(&mut self, index: StepIndex) {
        if self.was_begun_in_lost_time(index) {
            return;
        }
        self.release_step(index);
        let reason = self.run.frame(index).reason.clone();
        self.set_status(index, Status::Canceled, reason.or(self.run.reason.clone()).map(Reason::Text));
        self.record(Event::StepCanceled { step: self.name(index) });
    }

    /// Takes back every attempt of a frame that has provably not started (rule R2).
    fn withdraw_unbegun(&mut self, frame: usize, reason: &str) {
        for index in self.run.open.clone() {
            let state = &self.run.steps[index];
            let unbegun = state.direction == Direction::Do
                && state.current().is_some_and(|attempt| attempt.is_under_way() && attempt.begun.is_none());
            if unbegun && self.run.is_within(index, frame) {
                self.withdraw(index, reason);
            }
        }
    }

    /// Takes back an attempt that has provably not started. Its Begin is refused from here on.
    pub(crate) fn withdraw(&mut self, index: StepIndex, reason: &str) {
        let (step, number) =
            self.end_attempt(index, Outcome::Failed, Some(format!("never started: {reason}").into()));
        self.mark_without_effect(index);
        let direction = self.direction(index);
        self.record(Event::AttemptWithdrawn { step, attempt: number, reason: reason.to_owned(), direction });
        self.release_step(index);
        self.unlock(index);
        self.state(index).idle = true;
        self.set_status(index, self.idle_status(index), None);
    }

    /// Notes that the newest attempt had no effect, so its probe need not be asked. This does not apply to idempotent
    /// steps: they have no probe, and an earlier attempt may have had an effect.
    pub(crate) fn mark_without_effect(&mut self, index: StepIndex) {
        if let Some(attempt) = self.attempt(index) {
            attempt.had_no_effect |= !attempt.idempotent;
        }
    }
}
