//! Checks the steps under way.

use baton_plan::plan::StepIndex;

use crate::restore::state::is_withheld;
use crate::run::step::{Attempt, Status};
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Decides doubts, and ends waits and questions whose time is over. True if a free slot would help.
    pub(super) fn check_open_steps(&mut self) -> bool {
        self.pass.begin_open();
        let mut is_blocked = false;
        let mut next = 0;
        while let Some(index) = self.run.dirty_steps.next_open(next) {
            next = index + 1;
            if self.pass.was_open(index, self.run.open.contains(&index)) {
                is_blocked |= self.check_open_step(index);
            }
            if !self.run.open.contains(&index) || self.is_quiet(index) {
                self.run.dirty_steps.clear(index);
            }
        }
        is_blocked
    }

    fn check_open_step(&mut self, index: StepIndex) -> bool {
        let state = &self.run.steps[index];
        if state.status == Status::AwaitingApproval {
            // A keeper may return while a person is asked to replace it.
            if !self.confirm_by_declaration(index)
                && (self.is_asked_by_guard(index) || self.revoke(index) != Ok(false))
            {
                self.review_question(index);
                self.check_approval_deadline(index);
            }
        } else if !state.members.is_empty() || self.is_group(index) {
            if self.fans_out(index) && state.status == Status::Running {
                self.conclude_fan_out(index);
            }
        } else if state.current().is_some() {
            return self.check_attempt(index);
        } else if state.status == Status::Running {
            self.check_wait(index);
        }
        false
    }

    fn check_attempt(&mut self, index: StepIndex) -> bool {
        self.supersede_if_lost(index);
        self.explain_withheld(index);
        if self.is_lasting(index) {
            self.check_lasting(index);
            return false;
        }
        self.decide_doubt(index);
        self.confirm_isolation(index);
        self.forgo_outputs(index);
        let state = &self.run.steps[index];
        let lapsed = state.attempt().is_some_and(|attempt| attempt.lapsed);
        if lapsed {
            self.give_up_optional(index);
        }
        lapsed || self.run.steps[index].status == Status::InDoubt
    }

    /// Whether an agent has the step and nothing is unusual, or it waits for its undo or for its child plan. Then only a
    /// command about this very step, the undo, or the end of the child plan can change it.
    fn is_quiet(&self, index: StepIndex) -> bool {
        let state = &self.run.steps[index];
        if self.is_group(index) && !self.fans_out(index) {
            return state.status != Status::AwaitingApproval;
        }
        let is_well = |attempt: &Attempt| attempt.is_under_way() && !attempt.lapsed;
        matches!(state.status, Status::Running | Status::Undoing)
            && state.members.is_empty()
            && !self.is_group(index)
            && (state.idle && state.status == Status::Undoing || state.current().is_some_and(is_well))
            && !is_withheld(state)
            && !self.is_lasting(index)
            && self.reconciliation.is_irrelevant_to(self.run)
    }
}
