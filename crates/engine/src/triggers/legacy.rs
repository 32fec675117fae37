//! Triggers in older cluster versions: version 2 knew no lasting alerts, and before version 4 only the texts of a run told
//! of its trigger.

use std::collections::BTreeSet;

use crate::automations::state::ReceivedSignal;
use crate::log::{ALERTMANAGER, Answer, Event, Moment, Reply, Signal};
use crate::run::state::{Run, Starter};
use crate::state::State;
use crate::triggers::alerts::AlertUpdate;
use crate::triggers::fire::Cause;
use crate::triggers::signal::cause;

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
        let cause = Cause { text: cause(signal), labels, began_wall_ms };
        for name in self.triggers_matching(&signal.labels) {
            self.fire(at, &name, &cause);
        }
        Ok(Answer::Done)
    }

    /// Called when the version is raised to lasting alerts. Alerts that already fire start nothing.
    pub(crate) fn adopt_alerts(&mut self) {
        let now_ms = self.stamp.time_ms;
        let signals = self.automations.signals.clone();
        for ReceivedSignal { signal, .. } in signals.iter().map(|received| &**received) {
            if signal.source != ALERTMANAGER || !self.is_signal_used(&signal.labels) {
                continue;
            }
            let waiting = self.triggers_matching(&signal.labels);
            let alerts = &mut self.automations.alerts;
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

impl Run {
    /// The trigger that started the run.
    pub(crate) fn trigger(&self) -> Option<&str> {
        match &self.starter {
            Starter::Unrecorded => self.operator.strip_prefix("trigger "),
            Starter::Trigger(name) => Some(name),
            Starter::Other => None,
        }
    }

    /// The question whether the run shall begin, without a `warning` that was added later.
    pub(super) fn plain_question(&self, warning: &str) -> &str {
        let asked = self.timeline.iter().find_map(|entry| match &entry.event {
            Event::RunPaused { reason } if self.starter != Starter::Unrecorded => Some(reason.as_str()),
            _ => None,
        });
        asked.or_else(|| self.reason.as_deref()?.split(warning).next()).unwrap_or_default()
    }
}
