//! Applies `baton run retry --from-start`: repeats a failed step together with its branch.

use std::collections::BTreeSet;

use baton_plan::plan::StepIndex;
use baton_plan::shell::quoted;

use crate::log::{Direction, Rejection};
use crate::run::step::Status;
use crate::run::step_decision::StepDecision;
use crate::run::view::summary::listed;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Repeats a failed step and the steps that only it needs. For a child plan, that includes all of its steps. A run
    /// that has failed is reopened.
    pub(super) fn decide_repeat(
        &mut self,
        index: StepIndex,
        decision: &StepDecision<'_>,
        despite_effects: bool,
        awaits_drills: Vec<String>,
    ) -> Result<(), Rejection> {
        let has_ended = self.run.status.has_ended();
        let state = &self.run.steps[index];
        if state.direction != Direction::Do || state.status != Status::Failed {
            let status = state.status.word();
            let why =
                format!("its status is {status}, and only a step that failed is repeated with its branch");
            return Err(decision.refused(&why));
        }
        if has_ended {
            self.check_still_needed(index, decision)?
        } else {
            self.check_decidable(index, decision)?
        }
        let stands =
            |index: &StepIndex| matches!(self.run.steps[*index].status, Status::Running | Status::Failed);
        if let Some(around) = self.run.chain(index).skip(1).find(|index| !stands(index)) {
            let name = self.name(around);
            let status = self.run.steps[around].status.word();
            return Err(decision.refused(&format!("it belongs to `{name}`, whose status is {status}")));
        }
        let branch = self.branch(index);
        if let Some(open) = branch.iter().find(|step| self.run.open.contains(step)) {
            return Err(decision.refused(&format!("step `{}` of its branch is under way", self.name(*open))));
        }
        // The step itself said that it failed. Its own probe is asked first, if it has one.
        let mut others: BTreeSet<_> =
            branch.iter().copied().filter(|step| *step != index || self.is_group(index)).collect();
        if has_ended && self.rules.repeats_undone_work() {
            others.extend(self.run.undone_work(self.plans, 0..self.version(0).plan.steps.len()));
        }
        let irreversible = self.run.irreversible(self.plans, self.rules, &others);
        if !irreversible.is_empty() && !despite_effects {
            let names: Vec<_> = irreversible.into_iter().map(|step| self.name(step)).collect();
            return Err(decision.refused(&format!(
                "this would happen twice, and has no undo: {}; if it may, say so with `baton run retry {} {} --from-start \
                 --despite-effects --reason \"…\"`",
                listed(&names, ", "),
                decision.run,
                quoted(decision.step)
            )));
        }
        self.record_decision(index, decision);
        self.repeat(&branch);
        if has_ended {
            self.reopen(decision.request, decision.reason, awaits_drills);
        }
        Ok(())
    }
}
