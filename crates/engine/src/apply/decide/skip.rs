//! Applies `baton run skip`: continues without a step, or without its undo.

use baton_plan::plan::StepIndex;

use crate::legacy::Worded;
use crate::log::{Direction, Rejection};
use crate::run::step::Status;
use crate::run::step_decision::StepDecision;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Lets the run continue without the step, or without its undo.
    pub(super) fn decide_skip(
        &mut self,
        index: StepIndex,
        decision: &StepDecision<'_>,
    ) -> Result<(), Rejection> {
        let state = &self.run.steps[index];
        match (state.status, state.direction) {
            (Status::Waiting | Status::Failed | Status::AwaitingApproval, Direction::Do) => {
                decision.refuse_if(state.unwind, "its branch was undone; start the run again")?;
                self.check_decidable(index, decision)?;
                self.check_bypass(index, decision)?;
                self.record_decision(index, decision);
                self.skip(index, decision.recorded_reason());
            }
            (Status::UndoFailed, _) => {
                self.require_open_undo(index, decision)?;
                self.leave_not_undone(index, decision);
            }
            (Status::InDoubt, _) if state.lacks_outputs() => return Err(decision.missing_outputs_refusal()),
            (Status::InDoubt, _) => return Err(decision.in_doubt_refusal()),
            (status, _) => return Err(decision.refused(&format!("its status is {}", status.word()))),
        }
        Ok(())
    }

    /// Leaves the effect in place, by a person's decision. The steps that it needed may then be undone.
    fn leave_not_undone(&mut self, index: StepIndex, decision: &StepDecision<'_>) {
        self.record_decision(index, decision);
        self.run.exceptions += 1;
        self.end_undo(index);
        self.set_reason(index, format!("not undone: {}", decision.recorded_reason().sentence(self.rules)));
    }
}
