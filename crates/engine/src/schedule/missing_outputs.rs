//! Steps that took effect, but whose outputs did not all arrive. Such a step has not failed. It has not succeeded
//! either, because the steps that need it would work with values that are missing.

use baton_plan::plan::StepIndex;

use crate::legacy::Worded;
use crate::log::{AttemptResult, Direction, Outcome};
use crate::run::reason::Reason;
use crate::run::scope;
use crate::run::step::Status;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Why some of an attempt's outputs are missing, if anybody needs them. Nobody needs those of an undo.
    pub(crate) fn missing_outputs(&self, index: StepIndex, ending: &AttemptResult) -> Option<String> {
        let counts = self.rules.checks_outputs() && self.direction(index) == Direction::Do;
        if counts { ending.lacks.clone() } else { None }
    }

    /// Handles a step that took effect without all of its outputs. An idempotent step is repeated while it has attempts
    /// left. An optional one fails, and a person decides about any other. If the run is not going forward, nobody needs
    /// the outputs, and the step succeeds.
    pub(crate) fn handle_missing_outputs(&mut self, index: StepIndex, why: &str) {
        if let Some(attempt) = self.attempt(index) {
            (attempt.outcome, attempt.lacks_outputs) = (Some(Outcome::Succeeded), true);
        }
        let reason = Reason::OutputsMissing(why.to_owned());
        let work = self.work(index);
        if !self.is_going_forward(index) {
            return self.succeed(index, Some(reason));
        }
        let optional = scope::is_optional(self.run, self.plans, index);
        if !work.idempotent && !optional {
            return self.leave_in_doubt(index, reason);
        }
        self.state(index).failures += 1;
        if !work.idempotent || self.run.steps[index].failures >= self.retries(index).attempts {
            return self.fail(index, reason);
        }
        self.drop_probing(index);
        self.retry(index, reason.sentence(self.rules));
    }

    /// Settles a step that waits for a decision about its outputs, once the run ends or is undone and needs none.
    pub(super) fn forgo_outputs(&mut self, index: StepIndex) {
        let state = &self.run.steps[index];
        if state.status == Status::InDoubt && state.lacks_outputs() && !self.is_going_forward(index) {
            let reason = state.reason_text().map(Reason::Text);
            self.succeed(index, reason);
        }
    }
}
