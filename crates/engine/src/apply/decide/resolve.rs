//! Applies `baton run resolve`: a person states the outcome of a step.

use baton_plan::plan::StepIndex;

use crate::log::{Direction, Rejection, Resolution};
use crate::run::step::Status;
use crate::run::step_decision::StepDecision;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Applies a person's decision about a step that is in doubt or has failed.
    pub(crate) fn resolve(
        &mut self,
        index: StepIndex,
        decision: &StepDecision<'_>,
        resolution: Resolution,
    ) -> Result<(), Rejection> {
        let state = &self.run.steps[index];
        let status = state.status;
        if !matches!(status, Status::InDoubt | Status::Failed | Status::UndoFailed) {
            let why = format!(
                "its status is {}; only a step in doubt, or one that failed, can be resolved",
                status.word()
            );
            return Err(decision.refused(&why));
        }
        if status != Status::InDoubt && resolution == Resolution::Failed {
            return Err(decision.refused("it has failed already"));
        }
        if status == Status::Failed && (self.is_going_forward(index) || state.done) {
            self.check_decidable(index, decision)?;
            self.check_not_undone(index, decision)?;
        }
        if status == Status::Failed && self.depends_on_undone(index) {
            return Err(decision.refused("a step that it needs is being undone"));
        }
        if status == Status::UndoFailed {
            self.require_open_undo(index, decision)?;
        }
        if status == Status::Failed && resolution == Resolution::Retry {
            return self.decide_retry(index, decision);
        }
        if resolution == Resolution::Succeeded {
            self.check_bypass(index, decision)?;
        }
        self.record_decision(index, decision);
        if status == Status::InDoubt && resolution == Resolution::Retry && self.can_contradict(index) {
            self.mark_without_effect(index);
            self.drop_probing(index);
            self.decide_doubt(index);
            return Ok(());
        }
        if status == Status::UndoFailed && resolution == Resolution::Succeeded {
            self.mark_undone(index, Some(decision.recorded_reason()));
            return Ok(());
        }
        // If the step must be undone: a success still needs its undo, a failure does not.
        let state = &self.run.steps[index];
        let unwinding =
            state.unwind && state.direction == Direction::Do && resolution == Resolution::Succeeded;
        if resolution == Resolution::Succeeded {
            self.accept_isolation(index, decision);
        }
        self.apply_resolution(index, resolution, decision.recorded_reason());
        if unwinding {
            self.await_undo(index);
        }
        Ok(())
    }

    /// Whether the probe can still say that the step took effect. A step that lacks outputs did, and is meant to be
    /// repeated.
    pub(super) fn can_contradict(&self, index: StepIndex) -> bool {
        let state = &self.run.steps[index];
        let work = self.work(index);

        self.rules.probes_resolutions()
            && !work.idempotent
            && work.probe.is_some()
            && !state.lacks_outputs()
            && self.probe_agent(index).is_some()
    }
}
