//! Barriers: steps that wait for a number of other steps.

use baton_plan::plan::{Action, StepIndex};

use crate::log::RunStatus;
use crate::schedule::transition::Transition;
use crate::wording::Phrase;

impl Transition<'_> {
    /// Ends barriers once enough of the steps that they need are done, or can no longer be.
    pub(super) fn check_barriers(&mut self) {
        for index in self.run.barriers.clone() {
            if self.is_going_forward(index) && self.run.status == RunStatus::Running {
                self.check_barrier(index);
            }
        }
    }

    fn check_barrier(&mut self, index: StepIndex) {
        let Action::Barrier(barrier) = &self.step(index).work.action else { return };
        let needs = || self.needs(index).map(|need| &self.run.steps[need]);
        let done = needs().filter(|need| need.done).count();
        let over = needs().filter(|need| !need.done && need.status.is_settled()).count();
        let all = needs().count();
        let wanted = self.number(index, barrier.at_least, all) as usize;
        // The number came from a parameter; others were checked with the plan.
        if wanted > all {
            return self
                .fail(index, format!("`atLeast` asks for {wanted} steps, and it needs no more than {all}"));
        }
        if done >= wanted {
            let reason =
                (done < all).then(|| format!("{done} of {all} are done, {wanted} are enough").into());
            return self.succeed(index, reason);
        }
        if all - over < wanted {
            return self.fail(index, format!("{over} of {all} did not succeed, and {wanted} are needed"));
        }
        let Some(timeout_ms) = barrier.timeout_ms else { return };
        let timeout_ms = self.duration_ms(index, timeout_ms);
        let Some(since_ms) = needs().filter_map(|need| need.runnable_ms).min() else { return };
        // The time starts again with a plan that is tried again.
        let began_ms = self.run.frame(index).started_ms;
        let since_ms = if self.rules.restarts_barrier_timeouts() { since_ms.max(began_ms) } else { since_ms };
        let mut end_ms = since_ms + timeout_ms;
        if end_ms <= self.now_ms() && self.rules.restarts_barrier_timeouts() {
            // Nothing could get done while the run was paused.
            end_ms += self.run.paused_ms(since_ms);
        }
        if end_ms > self.now_ms() {
            return self.alarm_at(end_ms);
        }
        let reason = format!("{} with {done} of {all} done", Phrase::BarrierTimedOut.text(self.rules));
        if barrier.proceed { self.succeed(index, Some(reason.into())) } else { self.fail(index, reason) }
    }
}
