//! Alerts stop drills, and keep them from beginning.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::Automation;
use baton_plan::automation::Kind;

use crate::log::{Moment, Rejection};
use crate::plans::kind::PlanKind;
use crate::state::State;

impl State {
    /// Refuses a drill while an alert fires that would stop it.
    pub(crate) fn require_no_stopping_alert(&self, at: Moment, plan: &str) -> Result<(), Rejection> {
        let Some(name) = PlanKind::Drill.file(plan) else { return Ok(()) };
        let Ok(one) = self.registered(Kind::Drill, name) else { return Ok(()) };
        let Automation::Drill(drill) = &one.automation else { return Ok(()) };
        let mut firing = self.alerts.all_firing(at.stamp.time_ms);
        match firing.find(|(_, alert)| drill.is_stopped_by(&alert.labels)) {
            None => Ok(()),
            Some((_, alert)) => Err(Rejection::Refused(format!(
                "drill `{name}` cannot begin, because an alert fires that would stop it: {}; start it again once the alert \
                 is resolved",
                alert.cause
            ))),
        }
    }

    /// Stops drills that a signal stops. What they did is undone.
    pub(crate) fn stop_drills_by_signal(
        &mut self,
        at: Moment,
        labels: &BTreeMap<String, String>,
        spared_plans: &BTreeSet<String>,
    ) {
        let stopped = self.automations.drills_stopped_by(labels);
        let stopped = stopped.filter(|(_, drill)| !spared_plans.contains(&drill.target));
        let plans: Vec<_> = stopped.map(|(name, _)| PlanKind::Drill.plan(name)).collect();
        let runs = self.active_ids(|run| plans.contains(&run.plan));
        runs.iter().for_each(|run| self.cancel_unasked(at, run, true, "a signal stops the drill"));
    }
}
