//! Fires triggers when a region falls silent or returns.

use std::collections::BTreeMap;

use baton_plan::automation::{Kind, NotificationEvent, When};

use crate::automations::state::{REGION_SILENT, ReceivedSignal, Registered};
use crate::log::{Moment, SYSTEM_OPERATOR, Signal};
use crate::regions::state::ASKED_EVERY_MS;
use crate::state::State;
use crate::triggers::firing::Cause;
use crate::triggers::held_starts::Condition;
use crate::triggers::message::NotificationMessage;

/// How soon to check again whether the runs that isolated a region have ended.
const RECHECK_MS: u64 = 5000;

/// The condition of a trigger about a region has begun or ended.
pub(crate) struct ConditionChange {
    trigger: String,
    region: String,
    holds: bool,
}

impl State {
    /// The triggers about regions whose condition has begun or ended, and when the next one may begin.
    pub(crate) fn changed_conditions(&self, at: Moment) -> (Vec<ConditionChange>, Option<u64>) {
        let mut changes = Vec::new();
        let mut later = Vec::new();
        for (name, one) in self.automations.enabled(Kind::Trigger) {
            let Some(when) = one.trigger().map(|trigger| &trigger.when) else { continue };
            let (When::Region { region, .. } | When::Returned { region, .. }) = when else { continue };
            let change = |holds| ConditionChange { trigger: name.clone(), region: region.clone(), holds };
            match self.holds_from(at, when) {
                Some(from_ms) if from_ms > at.stamp.time_ms => later.push(from_ms),
                Some(_) if !one.state.has_fired() => changes.push(change(true)),
                None if one.state.has_fired() && self.is_over(when, one) => changes.push(change(false)),
                _ => {}
            }
        }
        (changes, later.into_iter().min())
    }

    /// Keeps the silence of a region among the signals, and notifies people.
    pub(crate) fn report_silence(&mut self, at: Moment, region: String) {
        let observers: Vec<_> = self.contacts.by_region()[&region].unanswered.keys().cloned().collect();
        let reason = format!("region {region} does not answer {}", observers.join(", "));
        let labels = self.labels_of_silence(at, &region);
        let signal =
            Signal { name: REGION_SILENT.into(), labels, source: SYSTEM_OPERATOR.into(), resolved: false };
        self.automations.keep(ReceivedSignal { at, signal });
        self.expect_return(&region);
        let message = NotificationMessage::of(NotificationEvent::RegionSilent, &region);
        self.notify(at, &NotificationMessage { region, reason, next: "baton region list".into(), ..message });
    }

    /// Whether `region_silent` tells people about a region, so that other notifications need not.
    pub(crate) fn is_silence_reported(&self, region: &str) -> bool {
        self.rules().notifies_silence_once()
            && self.contacts.is_falling_silent(region, self.stamp.time_ms)
            && !self.agents.has_live_in(region)
            && self.has_subscriber(NotificationEvent::RegionSilent)
    }

    /// A warning, if people get pages but not `region_silent`, which replaces the page about a pooler or balancer.
    pub fn silence_warning(&self) -> Option<String> {
        if self.has_subscriber(NotificationEvent::RegionSilent)
            || !self.has_subscriber(NotificationEvent::NeedsPerson)
        {
            return None;
        }
        let has_proxy = |name: &&str| {
            let all = self.managed(name, self.stamp).map(|service| service.entry_points());
            !self.is_watched(name) && all.iter().flatten().any(|(entry_point, _)| entry_point.is_proxy())
        };
        let name = self.service_names().find(has_proxy)?;
        Some(format!(
            "nobody is notified if a pooler or balancer of {name} misses a failover in an unreachable region; \
             add the event `region_silent` to a notification"
        ))
    }

    fn has_subscriber(&self, event: NotificationEvent) -> bool {
        !self.subscribers(event, |_| true).is_empty()
    }

    /// Notes that people must be notified when the region is heard again.
    pub(crate) fn expect_return(&mut self, region: &str) {
        if self.rules().notifies_returns() {
            self.contacts.expect_return(region);
        }
    }

    /// Notifies people of the regions that were silent or isolated, and are heard again.
    pub(crate) fn report_returns(&mut self, at: Moment) {
        for region in self.contacts.take_returns(at, self.rules()) {
            self.forget_problems_in(&region);
            self.shared_questions.end_loss(&region);
            let message =
                NotificationMessage::of(NotificationEvent::RegionReturned, &format!("{region}/{}", at.index));
            let reason = format!("region {region} answers again");
            self.notify(
                at,
                &NotificationMessage { region, reason, next: "baton region list".into(), ..message },
            );
        }
    }

    /// Fires a trigger whose condition has begun, or withdraws the question of one whose condition has ended.
    pub(crate) fn follow_condition(&mut self, at: Moment, change: &ConditionChange) {
        let ConditionChange { trigger, region, holds } = change;
        let lasts = self.rules().has_lasting_conditions();
        let Some(one) = self.automations.state_mut(Kind::Trigger, trigger) else { return };
        one.set_fired(*holds);
        if !holds && lasts {
            one.note_heard(at);
            if let Some(run) = one.last_run().map(str::to_owned) {
                let again = if self.is_about_return(trigger) { "silent" } else { "heard" };
                self.withdraw_question(at, &run, &format!("region {region} is {again} again"));
            }
        }
        let cause = self.cause_of(at, trigger, region);
        if *holds && !lasts {
            self.fire(at, trigger, &cause);
        } else if *holds && !self.is_silence_declined(at, trigger, &cause) {
            self.fire_or_hold(at, trigger, Condition::Silence, &cause);
        }
    }

    /// What a trigger about a region acts on.
    pub(crate) fn cause_of(&self, at: Moment, trigger: &str, region: &str) -> Cause {
        if self.is_about_return(trigger) {
            let labels = BTreeMap::from([("region".to_owned(), region.to_owned())]);
            return Cause {
                text: format!("region {region} has returned"),
                labels,
                began_wall_ms: None,
                began_ms: None,
            };
        }
        let labels = self.labels_of_silence(at, region);
        let began_wall_ms = Some(self.silence_began_ms(at, region));
        let began_ms = self.contacts.by_region().get(region).and_then(|contact| contact.silent_since(1));
        Cause { text: format!("region {region} is silent"), labels, began_wall_ms, began_ms }
    }

    /// Whether the condition that fired a trigger is over, so that it may fire again. A silence does not end when fewer
    /// coordinators report it, because one of them may be restarting. Once a person has answered the question about a
    /// return, only another loss of the region counts.
    fn is_over(&self, when: &When, one: &Registered) -> bool {
        match when {
            When::Region { region, .. } => !self.rules().has_lasting_conditions() || self.answers(region),
            When::Returned { region, .. } => {
                !self.answers(region) && one.state.last_run().is_some_and(|run| self.is_open_question(run))
            }
            When::Signal { .. } | When::Probe { .. } | When::Service(_) => false,
        }
    }

    /// A region is lost again, so its next return is another one.
    pub(crate) fn forget_return(&mut self, region: &str) {
        self.contacts.forget_return(region);
        self.automations.forget_return(region);
    }

    fn is_about_return(&self, trigger: &str) -> bool {
        self.registered(Kind::Trigger, trigger).is_ok_and(|one| one.automation.awaited_return().is_some())
    }

    /// The cluster time from which a region has been back for this long. Runs that isolated it must have ended, because they
    /// may still move services away.
    fn returned_from(&self, at: Moment, region: &str, after_ms: u64) -> Option<u64> {
        let known = self.contacts.returned().get(region)?;
        let from_ms = known.since_ms?.saturating_add(after_ms);
        let is_moving = known.runs.iter().any(|run| self.active.contains(run));
        self.answers(region).then_some(if is_moving {
            from_ms.max(at.stamp.time_ms + RECHECK_MS)
        } else {
            from_ms
        })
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
            When::Signal { .. } | When::Probe { .. } | When::Service(_) => None,
        }
    }

    /// What a trigger can tell its plan about a silence: the region, and the wall time of its loss in seconds, at the latest.
    fn labels_of_silence(&self, at: Moment, region: &str) -> BTreeMap<String, String> {
        let began_ms = self.silence_began_ms(at, region);
        let since = format!("{}.{:03}", began_ms / 1000, began_ms % 1000);
        BTreeMap::from([("region".to_owned(), region.to_owned()), ("since".to_owned(), since)])
    }

    /// The wall time of the first question that a silent region did not answer, at the latest.
    fn silence_began_ms(&self, at: Moment, region: &str) -> i64 {
        let last_answer =
            self.contacts.by_region().get(region).and_then(|contact| contact.last_answer_wall_ms);
        let lost = last_answer.map(|wall_ms| wall_ms.saturating_add_unsigned(ASKED_EVERY_MS));
        lost.unwrap_or(at.stamp.wall_ms).clamp(0, at.stamp.wall_ms.max(0))
    }

    /// Checks the triggers again after an agent has joined or expired. That matters only if the region's coordinators
    /// do not answer.
    pub(crate) fn recheck_silence(&mut self, at: Moment, region: &str) {
        if self.contacts.by_region().get(region).is_some_and(|contact| !contact.unanswered.is_empty()) {
            self.review_automations(at);
        }
    }
}
