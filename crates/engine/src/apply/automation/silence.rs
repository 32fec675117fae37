//! Fires triggers when a region falls silent or returns, and sets the alarm for all automations.

use std::collections::BTreeMap;
use std::sync::Arc;

use baton_plan::automation::{Kind, NotificationEvent, When};
use baton_plan::plan::RegionLoss;
use baton_plan::stored::Since;
use baton_plan::{Automation, since};

use super::fire::Cause;
use super::notify::NotificationMessage;
use crate::log::{Moment, Signal};
use crate::state::State;
use crate::state::automations::{REGION_SILENT, ReceivedSignal, Registered};
use crate::state::contacts::ASKED_EVERY_MS;
use crate::state::held_starts::Condition;

/// The silence after which people are notified.
const SILENCE_TO_NOTIFY: RegionLoss = RegionLoss { after_ms: 10_000, agree: 2, witnesses: Since(None) };

/// How soon to check again whether the runs that isolated a region have ended.
const RECHECK_MS: u64 = 5000;

impl State {
    /// Lets triggers fire whose region has been silent for long enough, tells people, and begins drills and watches
    /// whose time has come. Sets when to look again.
    pub(in crate::apply) fn watch_silence(&mut self, at: Moment) {
        let (now_ms, lasts) = (at.stamp.time_ms, self.version.0 >= since::LASTING_CONDITIONS);
        let mut next: Option<u64> = None;
        let mut later = |at_ms: u64| next = Some(next.map_or(at_ms, |known_ms| known_ms.min(at_ms)));
        let (mut fell_silent, mut due) = (Vec::new(), Vec::new());
        let regions: Vec<_> = self.contacts.0.by_region.keys().cloned().collect();
        for region in regions {
            let from_ms = self.silent_from(&region, SILENCE_TO_NOTIFY);
            let is_silent = from_ms.is_some_and(|from_ms| from_ms <= now_ms);
            from_ms.filter(|from_ms| *from_ms > now_ms).into_iter().for_each(&mut later);
            let contact = self.contacts.0.by_region.entry(region.clone()).or_default();
            if std::mem::replace(&mut contact.is_silent, is_silent) != is_silent && is_silent {
                fell_silent.push(region);
            }
        }
        for (name, one) in self.automations.0.enabled(Kind::Trigger) {
            let Automation::Trigger(trigger) = &one.automation else { continue };
            let (When::Region { region, .. } | When::Returned { region, .. }) = &trigger.when else {
                continue;
            };
            match self.holds_from(at, &trigger.when) {
                Some(from_ms) if from_ms > now_ms => later(from_ms),
                Some(_) if !one.has_fired => due.push((name.clone(), region.clone(), true)),
                None if one.has_fired && self.is_over(&trigger.when, one) => {
                    due.push((name.clone(), region.clone(), false));
                }
                _ => {}
            }
        }
        let drills = self.begin_due_drills(at);
        let watches = self.begin_watches(at);
        self.automations.0.alarm_ms = next.into_iter().chain(drills).chain(watches).min();
        for region in fell_silent {
            let contact = &self.contacts.0.by_region[&region];
            let observers: Vec<_> = contact.unanswered.keys().cloned().collect();
            let reason = format!("region {region} does not answer {}", observers.join(", "));
            let signal = Signal {
                name: REGION_SILENT.into(),
                labels: self.labels_of_silence(at, &region),
                source: "Baton".into(),
                resolved: false,
            };
            self.automations.0.keep(ReceivedSignal { at, signal });
            let next = "baton region list".to_owned();
            let message = NotificationMessage::of(NotificationEvent::RegionSilent, &region);
            self.notify(at, &NotificationMessage { region, reason, next, ..message });
        }
        for (name, region, fires) in due {
            if !fires && lasts {
                let asked = self.automations.0.get(Kind::Trigger, &name).and_then(|one| one.last_run());
                if let Some(run) = asked.map(str::to_owned) {
                    let again = if self.is_about_return(&name) { "silent" } else { "heard" };
                    self.withdraw_question(at, &run, &format!("region {region} is {again} again"));
                }
            }
            if let Some(one) = self.automations.0.get_mut(Kind::Trigger, &name) {
                one.has_fired = fires;
                if !fires && lasts {
                    one.heard_again_ms.0 = Some(now_ms);
                }
            }
            let cause = self.cause_of(at, &name, &region);
            match fires {
                true if !lasts => self.fire(at, &name, &cause),
                true if !self.is_silence_declined(at, &name) => {
                    self.fire_or_hold(at, &name, Condition::Silence, &cause);
                }
                _ => {}
            }
        }
        if lasts {
            self.report_held_starts(at);
            self.try_held_starts(at);
        }
    }

    /// What a trigger about a region acts on.
    pub(super) fn cause_of(&self, at: Moment, trigger: &str, region: &str) -> Cause {
        if self.is_about_return(trigger) {
            let labels = BTreeMap::from([("region".to_owned(), region.to_owned())]);
            return Cause { text: format!("region {region} has returned"), labels, began_wall_ms: None };
        }
        let (labels, began_ms) = (self.labels_of_silence(at, region), self.silence_began_ms(at, region));
        Cause { text: format!("region {region} is silent"), labels, began_wall_ms: Some(began_ms) }
    }

    /// Whether the condition that fired a trigger is over, so that it may fire again. A silence does not end when fewer
    /// coordinators report it, because one of them may be restarting. Once a person has answered the question about a
    /// return, only another loss of the region counts.
    fn is_over(&self, when: &When, one: &Registered) -> bool {
        match when {
            When::Region { region, .. } => self.version.0 < since::LASTING_CONDITIONS || self.answers(region),
            When::Returned { region, .. } => {
                !self.answers(region) && one.last_run().is_some_and(|run| self.is_open_question(run))
            }
            When::Signal { .. } | When::Probe { .. } => false,
        }
    }

    /// A region is lost again, so its next return is another one.
    pub(in crate::apply) fn forget_return(&mut self, region: &str) {
        self.contacts.0.returned.0.remove(region);
        for one in self.automations.0.by_name.values_mut() {
            if one.has_fired && one.automation.awaited_return() == Some(region) {
                Arc::make_mut(one).has_fired = false;
            }
        }
    }

    fn is_about_return(&self, trigger: &str) -> bool {
        self.registered(Kind::Trigger, trigger).is_ok_and(|one| one.automation.awaited_return().is_some())
    }

    /// The cluster time from which a region has been back for this long. Runs that isolated it must have ended, because they
    /// may still move services away.
    fn returned_from(&self, at: Moment, region: &str, after_ms: u64) -> Option<u64> {
        let known = self.contacts.0.returned.0.get(region)?;
        let from_ms = known.since_ms?.saturating_add(after_ms);
        match known.runs.iter().any(|run| self.active.contains(run)) {
            _ if !self.answers(region) => None,
            true => Some(from_ms.max(at.stamp.time_ms + RECHECK_MS)),
            false => Some(from_ms),
        }
    }

    /// Whether the condition of a trigger about a region holds, for as long as the trigger asks.
    pub(super) fn holds_for(&self, at: Moment, when: &When) -> bool {
        self.holds_from(at, when).is_some_and(|from_ms| from_ms <= at.stamp.time_ms)
    }

    /// The cluster time from which the condition has held for as long as the trigger requires.
    fn holds_from(&self, at: Moment, when: &When) -> Option<u64> {
        match when {
            When::Region { region, .. } => when.region_loss().and_then(|loss| self.silent_from(region, loss)),
            When::Returned { region, after_ms } => self.returned_from(at, region, *after_ms),
            When::Signal { .. } | When::Probe { .. } => None,
        }
    }

    /// What a trigger can tell its plan about a silence: the region, and the wall time of its loss in seconds, at the latest.
    pub(super) fn labels_of_silence(&self, at: Moment, region: &str) -> BTreeMap<String, String> {
        let began_ms = self.silence_began_ms(at, region);
        let since = format!("{}.{:03}", began_ms / 1000, began_ms % 1000);
        BTreeMap::from([("region".to_owned(), region.to_owned()), ("since".to_owned(), since)])
    }

    /// The wall time of the first question that a silent region did not answer, at the latest.
    fn silence_began_ms(&self, at: Moment, region: &str) -> i64 {
        let last_answer =
            self.contacts.0.by_region.get(region).and_then(|contact| contact.last_answer_wall_ms);
        let lost = last_answer.map(|wall_ms| wall_ms.saturating_add_unsigned(ASKED_EVERY_MS));
        lost.unwrap_or(at.stamp.wall_ms).clamp(0, at.stamp.wall_ms.max(0))
    }

    /// Checks the triggers again after an agent has joined or expired. That matters only if the region's coordinators
    /// do not answer.
    pub(in crate::apply) fn recheck_silence(&mut self, at: Moment, region: &str) {
        if self.contacts.0.by_region.get(region).is_some_and(|contact| !contact.unanswered.is_empty()) {
            self.watch_silence(at);
        }
    }

    /// The cluster time from which a region counts as silent. One with a live agent never does.
    pub(in crate::apply) fn silent_from(&self, region: &str, loss: RegionLoss) -> Option<u64> {
        let from_ms = self.contacts.0.silent_from(region, loss)?;
        (!self.agents.has_live_in(region)).then_some(from_ms)
    }
}
