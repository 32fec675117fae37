//! Guard rule 7: nobody waits in silence. A recovery that cannot continue needs a person.

use baton_plan::plan::StepIndex;

use crate::effect::evaluation::needs_evaluation;
use crate::guard::state::Stall;
use crate::log::{Mode, RunStatus};
use crate::plans::kind::PlanKind;
use crate::restore::state::is_withheld;
use crate::run::isolating;
use crate::schedule::transition::Transition;

/// How long a recovery or a trigger may be unable to act before it needs a person.
pub(crate) const PATIENCE_MS: u64 = 30_000;

impl Transition<'_> {
    /// Notes since when a recovery has been unable to start a step, and whether that is too long.
    pub(crate) fn note_stall(&mut self) {
        let stall = (self.rules.guards_steps() && self.is_stalled()).then(|| {
            let since_ms = self.run.guard.stall().map_or(self.now_ms(), |stall| stall.since_ms);
            Stall { since_ms, is_overdue: since_ms + PATIENCE_MS <= self.now_ms() }
        });
        if let Some(Stall { since_ms, is_overdue: false }) = stall {
            self.alarm_at(since_ms + PATIENCE_MS);
        }
        if self.run.guard.stall() != stall {
            // A question that follows the wait is news.
            self.run.people_notified &= !self.run.guard.stall().is_some_and(|stall| stall.is_overdue);
            self.run.guard.set_stall(stall);
            self.run.changed = self.at.index;
        }
    }

    fn is_stalled(&self) -> bool {
        let run = &*self.run;
        let is_recovery = || {
            run.guard.confirmed_at().is_none()
                || run.kind() == PlanKind::Finally
                || run.mode == Mode::Ungraceful && isolating::can_isolate(run, self.plans)
        };
        let pauses = |index: &StepIndex| run.steps[*index].not_before_ms > self.now_ms();
        !run.drill
            && is_recovery()
            && matches!(run.kind(), PlanKind::Registered | PlanKind::Finally)
            && matches!(run.status, RunStatus::Running | RunStatus::Unwinding)
            && run.is_due(self.at.stamp.wall_ms)
            && !run.expects_isolation
            && run.services.wait().is_none()
            && !self.is_progressing()
            && !run.runnable.iter().map(|(_, index)| index).chain(&run.open).any(pauses)
    }

    /// Whether a step is at work. A process with `lasts` only waits for others, and no person can hasten an evaluation.
    fn is_progressing(&self) -> bool {
        if !self.rules.notifies_each_question() {
            return self.run.is_working_apart_from(is_withheld);
        }
        self.run.is_working_apart_from(|state| is_withheld(state) || state.is_holding())
            || needs_evaluation(self.run, self.plans, self.rules)
    }
}
