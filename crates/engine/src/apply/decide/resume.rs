//! Applies `baton run resume`: continues a paused run.

use baton_plan::plan::{OnFailure, StepIndex};
use baton_plan::shell::quoted;

use crate::log::{Event, Moment, Rejection, Reply, Request, RunStatus, decided};
use crate::run::state::Heading;
use crate::run::step::Status;
use crate::schedule::transition::Transition;
use crate::state::State;

impl State {
    /// Resumes a paused run. If a failure paused it, somebody must decide about that failure first: resuming would
    /// otherwise skip it without anybody saying so.
    pub(crate) fn resume_run(&mut self, at: Moment, request: &Request, id: &str, reason: &str) -> Reply {
        let run = self.run(id)?;
        // It continues already, or has succeeded: there is nothing to decide.
        if run.is_on_course() || run.status == RunStatus::Succeeded {
            return decided(id);
        }
        if run.status != RunStatus::Paused {
            return Err(Rejection::Refused(format!(
                "the status of run `{id}` is {}; only a paused one can be resumed",
                run.status_text()
            )));
        }
        if let Some(other) = self.run_doing_the_same(run) {
            return Err(Rejection::Refused(format!(
                "run `{id}` cannot begin: {other} does the same work; wait for its end with `baton run wait {other}`"
            )));
        }
        self.clear_drills_for(at, id);
        self.transition_and_wake(at, id, |transition| {
            if let Some(index) = transition.undecided_failure() {
                let name = transition.name(index);
                let step = quoted(&name);
                return Err(Rejection::Refused(format!(
                    "step `{name}` has failed; decide it first with `baton run retry {id} {step}`, `baton run skip {id} \
                     {step} --reason \"…\"` or `baton run resolve {id} {step} --as succeeded --reason \"…\"`, or end the run \
                     with `baton run cancel {id}`"
                )));
            }
            transition.end_restore_pause();
            transition.resume(request.operator.clone(), reason.to_owned());
            decided(id)
        })
    }
}

impl Transition<'_> {
    pub(crate) fn resume(&mut self, operator: String, reason: String) {
        if self.run.status != RunStatus::Paused || self.reconciliation.paused.contains(&self.run.id) {
            return;
        }
        let is_unwinding = self.run.heading() == Heading::Unwinding;
        self.run.status = if is_unwinding { RunStatus::Unwinding } else { RunStatus::Running };
        self.run.reason = self.run.frames[0].reason.clone().filter(|_| self.rules.pauses_restored_runs());
        self.run.paused_by = None;
        self.record(Event::RunResumed { operator, reason });
    }

    /// A failed step that pauses the run until somebody decides about it.
    pub(super) fn undecided_failure(&self) -> Option<StepIndex> {
        let mut failed = self.run.steps_in(Status::Failed);
        failed.find(|index| {
            let state = &self.run.steps[*index];
            let in_play = state.origin.item.is_none() && !state.done && self.is_going_forward(*index);
            in_play
                && !self.run.frames[state.origin.frame].ended
                && self.step(*index).on_failure == OnFailure::Pause
        })
    }
}
