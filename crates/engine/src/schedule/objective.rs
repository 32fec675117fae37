//! Decides whether a run keeps the recovery time objective of its plan.

use crate::log::Event;
use crate::run::forecast::Objective;
use crate::run::step::Status;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Decides about the objective once the recovery, or the time for it, is over.
    pub(super) fn check_objective(&mut self) {
        if !self.rules.has_forecasts() || !self.run.objective.is_open() {
            return;
        }
        let Some(objective_ms) = self.run.objective_ms(self.plans) else { return };
        let Some((from_ms, earlier_outages_ms)) = self.run.recovery_start() else { return };
        let stop = self.run.recovery_stop(self.plans).map(|stop| self.run.steps[stop].status);
        let is_over = matches!(stop, Some(Status::Succeeded | Status::Skipped));
        let late_ms = from_ms.saturating_add(objective_ms).saturating_add(1 + earlier_outages_ms);
        let late_ms = late_ms.saturating_sub(self.run.outages_ms(self.at.index));
        if !is_over && self.now_ms() < late_ms {
            return self.alarm_at(late_ms);
        }
        if self.run.recovery(self.plans, self.now_ms()).elapsed_ms <= objective_ms {
            self.run.objective = Objective::Kept;
        } else {
            self.run.objective = Objective::Missed;
            self.record(Event::ObjectiveMissed { objective_ms });
        }
    }
}
