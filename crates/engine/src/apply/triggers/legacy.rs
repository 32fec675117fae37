//! Triggers in older cluster versions: version 2 knew no lasting alerts, and before version 4 only the texts of a run told
//! of its trigger.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::Automation;
use baton_plan::automation::Trigger;

use crate::apply::triggers::signal::cause;
use crate::automations::state::{ReceivedSignal, Registered};
use crate::log::{ALERTMANAGER, Answer, Moment, Reply, Signal};
use crate::schedule::guard::repeated_work::RESOLVED_WITHIN_MS;
use crate::state::State;
use crate::triggers::alerts::AlertUpdate;
use crate::triggers::firing::{Cause, Firing, FiringEnd};

impl State {
    /// Keeps a signal, and lets the triggers fire that wait for it. The end of an alert starts nothing.
    pub(crate) fn receive_signal(&mut self, at: Moment, signal: &Signal) -> Reply {
        self.automations.keep(ReceivedSignal { at, signal: signal.clone() });
        if signal.resolved {
            return Ok(Answer::Done);
        }
        self.stop_drills_by_signal(at, &signal.labels, &BTreeSet::new());
        let labels = signal.labels.clone();
        let began_wall_ms = Some(at.stamp.wall_ms);
        let cause = Cause { text: cause(signal), labels, began_wall_ms, began_ms: None };
        for name in self.triggers_matching(&signal.labels) {
            self.fire(at, &name, &cause);
        }
        Ok(Answer::Done)
    }

    /// A run of the same plan with the same parameters that another trigger started, and that has just ended. Alerts and
    /// silences often report one failure minutes apart.
    pub(super) fn recent_run_of_another(
        &self,
        at: Moment,
        trigger: &Trigger,
        params: &BTreeMap<String, String>,
    ) -> Option<&str> {
        let starts_same_plan = |one: &&Arc<Registered>| {
            matches!(&one.automation, Automation::Trigger(other)
                if other.then.plan == trigger.then.plan && other.about.name != trigger.about.name)
        };
        let is_recent = |firing: &&Firing| match firing.ended {
            Some(FiringEnd::Done(at_ms)) => at.stamp.time_ms < at_ms + RESOLVED_WITHIN_MS,
            _ => false,
        };
        let firings =
            self.automations.by_name().values().filter(starts_same_plan).flat_map(|one| one.state.firings());
        firings.filter(is_recent).find(|firing| firing.params == *params)?.result.run()
    }

    /// Called when the version is raised to lasting alerts. Alerts that already fire start nothing.
    pub(crate) fn adopt_alerts(&mut self) {
        let now_ms = self.stamp.time_ms;
        let signals = self.automations.signals().clone();
        for ReceivedSignal { signal, .. } in signals.iter().map(|received| &**received) {
            if signal.source != ALERTMANAGER || !self.is_signal_used(&signal.labels) {
                continue;
            }
            let waiting = self.triggers_matching(&signal.labels);
            let alerts = &mut self.alerts;
            if signal.resolved {
                alerts.resolve(now_ms, &signal.labels, "", None);
            } else if let AlertUpdate::Begins(number) =
                alerts.receive_firing(now_ms, &signal.labels, &cause(signal), Some(i64::MAX))
            {
                waiting.iter().for_each(|name| alerts.note(number, name, None));
            }
        }
    }
}
