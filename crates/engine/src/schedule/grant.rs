//! Begins a runnable step: with an agent, with people, or in the engine itself.

use baton_plan::plan::{Action, StepIndex};

use crate::run::reason::Reason;
use crate::run::scope;
use crate::schedule::blocker::Blocker;
use crate::schedule::transition::Transition;

impl<'a> Transition<'a> {
    /// Grants a runnable step, or says what hinders it.
    pub(crate) fn grant(&mut self, index: StepIndex) -> Result<(), Blocker> {
        let state = &self.run.steps[index];
        if state.not_before_ms > self.now_ms() {
            return Err(Blocker::Until(state.not_before_ms));
        }
        if self.ends_by_deadline(index, 0) {
            return Ok(());
        }
        if !self.is_wanted(index)? {
            return Ok(());
        }
        if self.is_managed() && !self.obey(index, self.guard(index))? {
            return Ok(());
        }
        if let Err(reason) = self.check_step_size(index) {
            self.fail(index, reason);
            return Ok(());
        }
        if self.fans_out(index) {
            self.fan_out(index);
            return Ok(());
        }
        if !self.is_agent_checked_first(index) {
            self.available().check_fan_out_limit(index)?;
        }
        if !self.admit_isolation(index)? {
            return Ok(());
        }
        match &self.work(index).action {
            Action::Approval(approval) => self.ask_people(index, &approval.message, approval.timeout_ms),
            Action::Manual(_) if !self.obey(index, self.guard(index))? || !self.revoke(index)? => {}
            Action::Manual(manual) => {
                self.ask_people(index, &manual.instructions, manual.timeout_ms);
                self.follow_services();
            }
            Action::Gate(gate) => self.pass_gate(index, gate)?,
            Action::Barrier(_) => self.succeed(index, None),
            Action::Child(_) if !self.admit_child(index)? => {}
            Action::Child(child) => {
                self.lock(index)?;
                self.begin_child(index, child);
            }
            Action::WaitFor(wait_ms) => self.begin_wait(index, *wait_ms),
            // The step is a no-op only in this variant. It needs no agent, and there may be none.
            Action::Noop if self.step(index).work.action != Action::Noop => self.succeed(index, None),
            Action::Command(_) | Action::Noop | Action::WaitUntil { .. } | Action::WaitStable { .. } => {
                self.grant_to_agent(index)?;
            }
        }
        Ok(())
    }

    /// Whether the step's agent is checked before everything else that it needs.
    pub(super) fn is_agent_checked_first(&self, index: StepIndex) -> bool {
        self.rules.takes_turns() && self.available().is_done_by_agent(index)
    }

    /// Whether the step's mode and condition allow it, or the condition of its fan-out the item. If not, it is skipped.
    fn is_wanted(&mut self, index: StepIndex) -> Result<bool, Blocker> {
        let is_item = self.run.steps[index].origin.item.is_some();
        let is_in_mode = is_item || scope::is_in_mode(self.run, self.plans, index, self.rules);
        let reason = match self.run.steps[index].when {
            _ if !is_in_mode => Reason::NotInMode,
            _ if !self.has_condition(index) => return Ok(true),
            None => return Err(Blocker::Condition),
            Some(true) => return Ok(true),
            Some(false) if is_item => "the condition leaves the item out".into(),
            Some(false) => Reason::ConditionFalse,
        };
        self.skip(index, reason);
        Ok(false)
    }
}
