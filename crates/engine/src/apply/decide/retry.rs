//! Applies `baton run retry` to one step: attempts it again, or asks its probe again.

use baton_plan::plan::StepIndex;

use crate::log::{Choice, Direction, Rejection};
use crate::run::step::Status;
use crate::run::step_decision::StepDecision;
use crate::schedule::doubt::must_probe_first;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Attempts a failed step again, or ends the pause before its next attempt. In a group, repeats the failed members.
    pub(super) fn decide_retry(
        &mut self,
        index: StepIndex,
        decision: &StepDecision<'_>,
    ) -> Result<(), Rejection> {
        let state = &self.run.steps[index];
        if decision.choice == Choice::Ask && state.status != Status::InDoubt {
            return Err(decision.refused(&format!("its status is {}", state.status.word())));
        }
        match (state.status, state.direction) {
            (Status::Failed, Direction::Do) => self.retry_failed(index, decision),
            (Status::UndoFailed, _) => {
                self.require_open_undo(index, decision)?;
                if !state.awaits_override()
                    && state.reason.as_ref().is_some_and(|reason| reason.cause().is_warning())
                {
                    self.accept_warning(index, decision);
                }
                self.attempt_or_ask(index, decision)
            }
            _ if self.rules.guards_steps() && self.is_asked_by_guard(index) => {
                self.retry_condition(index, decision)
            }
            (Status::Waiting | Status::Undoing, _) if state.not_before_ms > self.now_ms() => {
                self.record_decision(index, decision);
                self.state(index).not_before_ms = 0;
                Ok(())
            }
            (Status::AwaitingApproval, _) if self.run.steps[index].gate == Some(false) => {
                self.record_decision(index, decision);
                self.start_over(index);
                Ok(())
            }
            (Status::InDoubt, _) if state.lacks_outputs() => Err(decision.missing_outputs_refusal()),
            (Status::InDoubt, _) if self.work(index).probe.is_some() => {
                self.check_probe_agent(index, decision)?;
                // A step in doubt is not repeated, only its probe, so the decision is recorded as `Ask`.
                self.record_decision(index, &StepDecision { choice: Choice::Ask, ..*decision });
                self.drop_probing(index);
                Ok(())
            }
            (Status::InDoubt, _) => Err(decision.in_doubt_refusal()),
            (status, _) => Err(decision.refused(&format!("its status is {}", status.word()))),
        }
    }

    fn retry_failed(&mut self, index: StepIndex, decision: &StepDecision<'_>) -> Result<(), Rejection> {
        self.check_decidable(index, decision)?;
        self.check_not_undone(index, decision)?;
        if self.is_group(index) && !self.run.steps[index].members.is_empty() {
            self.record_decision(index, decision);
            self.reopen_group(index);
            return Ok(());
        }
        self.attempt_or_ask(index, decision)
    }

    /// Attempts a failed step, or its undo, again. If it has a probe that can tell whether it took effect after all,
    /// the probe is asked first, when it is the step's turn. After `resolve --as retry`, which says that it had no effect,
    /// it is asked only if somebody can ask it now.
    fn attempt_or_ask(&mut self, index: StepIndex, decision: &StepDecision<'_>) -> Result<(), Rejection> {
        if decision.choice != Choice::Retry {
            if !self.can_contradict(index) {
                self.mark_without_effect(index);
            }
        } else if must_probe_first(self.work(index), &self.run.steps[index]) {
            self.check_probe_agent(index, decision)?;
        }
        self.record_decision(index, decision);
        self.attempt_again(index, decision.recorded_reason());
        Ok(())
    }

    /// Refuses the decision if no live agent can ask the step's probe.
    fn check_probe_agent(&self, index: StepIndex, decision: &StepDecision<'_>) -> Result<(), Rejection> {
        if self.probe_agent(index).is_some() {
            return Ok(());
        }
        let region = self.run.steps[index].region.as_deref().unwrap_or_default();
        let nobody = self.available().no_agent_for_step(index, region);
        Err(decision.refused(&format!("nobody can ask its probe: {nobody}")))
    }

    /// Refuses the decision if it could not change anything for the run.
    pub(super) fn check_decidable(
        &self,
        index: StepIndex,
        decision: &StepDecision<'_>,
    ) -> Result<(), Rejection> {
        self.check_still_needed(index, decision)?;
        decision.refuse_if(!self.is_going_forward(index), "its plan is stopping or being undone")
    }

    /// Refuses the decision if the run went on without the step.
    pub(super) fn check_still_needed(
        &self,
        index: StepIndex,
        decision: &StepDecision<'_>,
    ) -> Result<(), Rejection> {
        decision.refuse_if(self.run.went_past(index), "the run went on without it")
    }

    /// Refuses the decision if what was done for the step has been undone.
    pub(super) fn check_not_undone(
        &self,
        index: StepIndex,
        decision: &StepDecision<'_>,
    ) -> Result<(), Rejection> {
        let is_undone = self.run.branch_was_undone(self.plans, self.rules, index);
        decision.refuse_if(is_undone, "its branch was undone; start the run again")
    }

    /// Whether a step that this one needs is being undone, or has been.
    pub(super) fn depends_on_undone(&self, index: StepIndex) -> bool {
        self.needs(index).any(|need| self.direction(need) == Direction::Undo)
    }

    /// Refuses the decision if the failed undo has already been skipped.
    pub(super) fn require_open_undo(
        &self,
        index: StepIndex,
        decision: &StepDecision<'_>,
    ) -> Result<(), Rejection> {
        decision.refuse_if(!self.run.undoing.contains(&index), "its undo was left out already")
    }
}
