//! Deadlines: the time for all attempts of a step together, with the pauses between them.

use baton_plan::plan::StepIndex;

use crate::log::Direction;
use crate::run::scope::deadline_ms;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Notes when the first attempt of a step with a deadline begins.
    pub(super) fn start_deadline(&mut self, index: StepIndex) {
        let now_ms = self.now_ms();
        let state = &self.run.steps[index];
        let counts = state.direction == Direction::Do && state.first_ms.is_none();
        if counts && self.step(index).deadline_ms.0.is_some() {
            self.state(index).first_ms = Some(now_ms);
        }
    }

    /// Fails a step that waits for another attempt, if no time is left for one that begins in `after_ms`. True if it did.
    pub(super) fn ends_by_deadline(&mut self, index: StepIndex, after_ms: u64) -> bool {
        let Some(until_ms) = deadline_ms(self.run, self.plans, index) else { return false };
        if self.now_ms() + after_ms < until_ms {
            self.alarm_at(until_ms);
            return false;
        }
        let stored = self.step(index).deadline_ms.0.unwrap_or_default();
        let whole = self.rules.describe_duration(self.duration_ms(index, stored));
        let last = self.run.steps[index].reason.as_ref().map(|reason| format!("; before, {reason}"));
        let last = last.unwrap_or_default();
        self.fail(index, format!("its deadline of {whole} does not allow another attempt{last}"));
        true
    }
}
