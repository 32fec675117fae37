//! Tracks alerts as signals arrive, and fires each matching trigger once for each alert.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::Automation;
use baton_plan::automation::{Kind, When};

use crate::automations::state::{ReceivedSignal, matches_signal};
use crate::log::{Answer, Moment, Reply, Request, Signal};
use crate::state::State;
use crate::triggers::alerts::AlertUpdate;
use crate::triggers::firing::{Cause, FiringResult};
use crate::triggers::held_starts::Condition;

/// Senders with different clocks disagree on the start of one alert.
const MAX_START_SKEW_MS: i64 = 5_000;

fn is_later(wall_ms: i64, other_wall_ms: i64) -> bool {
    wall_ms.saturating_sub(other_wall_ms) > MAX_START_SKEW_MS
}

impl State {
    /// Applies a signal. Senders repeat an alert while it fires, so a known alert may arrive under a new request id,
    /// and a known request id may carry an unknown alert.
    pub(crate) fn apply_alert_signal(
        &mut self,
        at: Moment,
        request: &Request,
        signal: &Signal,
        since_wall_ms: Option<i64>,
        spared_plans: &BTreeSet<String>,
    ) -> Reply {
        let is_repeated = self.requests.receipt(&request.id).is_some();
        self.apply_once(at, request, &("signal", signal), |state| {
            state.automations.keep(ReceivedSignal { at, signal: signal.clone() });
            Ok(Answer::Done)
        })?;
        if is_repeated && since_wall_ms.is_none() || !self.is_signal_used(&signal.labels) {
            return Ok(Answer::Done);
        }
        let now_ms = at.stamp.time_ms;
        let cause = cause(signal);
        let began_ms = self.rules().guards_steps().then_some(now_ms);
        let sender = self.rules().counts_initiators().then(|| signal.source.clone());
        let sent_wall_ms = since_wall_ms.filter(|_| self.rules().restarts_alerts());
        match sent_wall_ms.zip(self.alerts.sent_start(&signal.labels)) {
            // This is the end of an earlier alert with the same labels.
            Some((over_ms, (_, start_ms)))
                if signal.resolved && over_ms > 0 && is_later(start_ms, over_ms) =>
            {
                return Ok(Answer::Done);
            }
            Some((since_ms, (number, start_ms))) if !signal.resolved && is_later(since_ms, start_ms) => {
                for (_, run) in self.alerts.runs_for(number) {
                    self.withdraw_question(at, &run, "a later alert has replaced it");
                }
                self.alerts.end_unresolved(number);
            }
            _ => {}
        }
        let alerts = &mut self.alerts;
        if signal.resolved {
            let over = alerts.resolve(now_ms, &signal.labels, &cause, since_wall_ms);
            let asked = over.map(|number| alerts.runs_for(number)).unwrap_or_default();
            for (_, run) in asked {
                self.withdraw_question(at, &run, "the alert is resolved");
            }
            return Ok(Answer::Done);
        }
        let update = alerts.receive_firing(now_ms, &signal.labels, &cause, since_wall_ms);
        if let Some(start_ms) = sent_wall_ms {
            alerts.note_sent_start(&signal.labels, start_ms, update);
        }
        match update {
            AlertUpdate::Repeated => {}
            AlertUpdate::Begins(number) => {
                let now_wall_ms = at.stamp.wall_ms;
                let since_wall_ms = since_wall_ms.filter(|since| (1..now_wall_ms).contains(since));
                alerts.set_beginning(number, since_wall_ms.unwrap_or(now_wall_ms), began_ms, sender);
                self.begin_alert(at, (number, spared_plans), &signal.labels, &cause, is_repeated);
            }
            AlertUpdate::TooMany => {
                for name in self.triggers_matching(&signal.labels) {
                    let why = "more alerts fire than Baton keeps".to_owned();
                    let cause = Cause {
                        text: cause.clone(),
                        labels: signal.labels.clone(),
                        began_wall_ms: None,
                        began_ms: None,
                    };
                    self.note_firing(at, &name, &cause, FiringResult::Held(why));
                }
            }
        }
        Ok(Answer::Done)
    }

    fn begin_alert(
        &mut self,
        at: Moment,
        (number, spared_plans): (u64, &BTreeSet<String>),
        labels: &BTreeMap<String, String>,
        cause: &str,
        was_unnamed: bool,
    ) {
        self.stop_drills_by_signal(at, labels, spared_plans);
        let acted = self.alerts.runs_for(number);
        let declined = acted.into_iter().filter(|(trigger, run)| self.is_declined(trigger, run));
        let declined: BTreeSet<_> = declined.map(|(trigger, _)| trigger).collect();
        self.alerts.forget_actions(number, &declined);
        for name in self.triggers_matching(labels) {
            if self.plan_of(&name).is_some_and(|plan| spared_plans.contains(&plan)) {
                continue;
            }
            let alert = self.alerts.firing(number, at.stamp.time_ms);
            let began_wall_ms = alert.and_then(|alert| alert.began_wall_ms);
            let began_ms = alert.and_then(|alert| alert.began_ms);
            if alert.is_none_or(|alert| alert.acted.contains_key(&name)) {
                continue;
            }
            // It fired before a trigger named it, so the work may be done.
            if was_unnamed {
                self.ask_later(at, &name, Condition::Alert(number));
                continue;
            }
            let cause = Cause { text: cause.to_owned(), labels: labels.clone(), began_wall_ms, began_ms };
            self.fire_or_hold(at, &name, Condition::Alert(number), &cause);
        }
    }

    /// The enabled triggers that wait for a signal with these labels.
    pub(super) fn triggers_matching(&self, labels: &BTreeMap<String, String>) -> Vec<String> {
        let triggers = self.automations.enabled(Kind::Trigger);
        let waiting =
            triggers.filter(|(_, one)| one.trigger().is_some_and(|one| matches_signal(&one.when, labels)));
        waiting.map(|(name, _)| name.clone()).collect()
    }

    /// The plan that a trigger starts.
    fn plan_of(&self, trigger: &str) -> Option<String> {
        Some(self.automations.get(Kind::Trigger, trigger)?.trigger()?.then.plan.clone())
    }

    /// The plans that triggers start for a signal with these labels, and those whose drills it stops.
    pub fn plans_affected_by(&self, labels: &BTreeMap<String, String>) -> BTreeSet<String> {
        let plans = self.triggers_matching(labels).into_iter().filter_map(|name| self.plan_of(&name));
        let drills = self.automations.drills_stopped_by(labels).map(|(_, drill)| drill.target.clone());
        plans.chain(drills).collect()
    }

    /// Whether a trigger or a drill names a signal with these labels.
    pub(super) fn is_signal_used(&self, labels: &BTreeMap<String, String>) -> bool {
        self.automations.by_name().values().any(|one| match &one.automation {
            Automation::Trigger(trigger) => matches_signal(&trigger.when, labels),
            Automation::Drill(drill) => drill.is_stopped_by(labels),
            Automation::Notification(_) | Automation::Dataset(_) | Automation::Service(_) => false,
        })
    }

    /// Lets a newly registered or enabled trigger ask a person if its condition holds already. It starts no run by
    /// itself, because the work may be done.
    pub(crate) fn ask_if_condition_holds(&mut self, at: Moment, name: &str) {
        let Ok(one) = self.registered(Kind::Trigger, name).cloned() else { return };
        let Automation::Trigger(trigger) = &one.automation else { return };
        let conditions: Vec<_> = match &trigger.when {
            When::Signal { .. } => {
                let firing = self.alerts.all_firing(at.stamp.time_ms);
                let missed = firing.filter(|(_, alert)| {
                    matches_signal(&trigger.when, &alert.labels) && !alert.acted.contains_key(name)
                });
                missed.map(|(number, _)| Condition::Alert(number)).collect()
            }
            When::Region { .. } if !one.state.has_fired() && self.holds_for(at, &trigger.when) => {
                if let Some(one) = self.automations.state_mut(Kind::Trigger, name) {
                    one.set_fired(true);
                }
                vec![Condition::Silence]
            }
            When::Service(_) => {
                self.take_new_conditions(at, name).into_iter().map(|(condition, _)| condition).collect()
            }
            When::Region { .. } | When::Probe { .. } | When::Returned { .. } => Vec::new(),
        };
        for condition in conditions {
            self.ask_later(at, name, condition);
        }
    }
}

/// Describes a signal for people.
pub(crate) fn cause(signal: &Signal) -> String {
    format!("signal {} came from {}", signal.name, signal.source)
}
