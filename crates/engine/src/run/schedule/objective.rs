//! Decides whether a run keeps the recovery time objective of its plan.

use crate::log::Event;
use crate::run::forecast::Objective;
use crate::run::schedule::transition::Transition;
use crate::run::step::Status;

impl Transition<'_> {
    /// Decides about the objective once the recovery, or the time for it, is over.
    pub(crate) fn check_objective(&mut self) {
        if !self.rules.has_forecasts() || !self.run.objective.is_open() {
            return;
        }
        let plan = &self.version(0).plan;
        let Some(objective_ms) = plan.recovery.rto_ms() else { return };
        let stop = plan.recovery.stop().map(|stop| self.run.steps[stop].status);
        let is_over = matches!(stop, Some(Status::Succeeded | Status::Skipped));
        let late_ms = self.run.counts_from_ms().saturating_add(objective_ms).saturating_add(1);
        let late_ms = late_ms.saturating_sub(self.run.outages_ms(self.at.index));
        if !is_over && self.now_ms() < late_ms {
            return self.alarm_at(late_ms);
        }
        if self.run.recovery(plan, self.now_ms()).elapsed_ms <= objective_ms {
            self.run.objective = Objective::Kept;
        } else {
            self.run.objective = Objective::Missed;
            self.record(Event::ObjectiveMissed { objective_ms });
        }
    }
}
