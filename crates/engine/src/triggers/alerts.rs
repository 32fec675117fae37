//! Alerts that fire, and those that were resolved a moment ago. An alert is recognized by its labels.
//!
//! Stored in the snapshot since cluster version 3: append only.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::stored::{since_4, since_5};
use serde::{Deserialize, Serialize};

use crate::sabotage::{self, Bug};

const MAX_ALERTS: usize = 10_000;
/// An alert that nobody repeats for this long is over.
const REPEATED_WITHIN_MS: u64 = 24 * 3_600_000;
/// How long an event lasts that has no end.
const EVENT_LASTS_MS: u64 = 900_000;
/// How long a resolved alert is remembered. A person's "no" is valid for as long.
pub(crate) const REMEMBERED_MS: u64 = 600_000;
/// A start that is held for no longer than this needs no second message.
const FRESH_MS: u64 = 5000;
/// A message about a resolved alert may be this late.
const LATE_WITHIN_MS: u64 = 300_000;

/// The labels of an alert.
pub(crate) type Labels = BTreeMap<String, String>;

/// An alert, or an event without an end.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Alert {
    /// What came from whom.
    pub(crate) cause: String,
    /// Its labels.
    pub(crate) labels: Arc<Labels>,
    /// It has no end, so each is an alert of its own.
    pub(crate) is_event: bool,
    /// When the last message about it came, in cluster time.
    pub(crate) heard_ms: u64,
    /// When it is forgotten, in cluster time.
    pub(crate) until_ms: u64,
    /// When it was over, by its sender's clock.
    pub(crate) resolved_wall_ms: Option<i64>,
    /// The triggers that have acted on it, each with the run.
    pub(crate) acted: BTreeMap<String, Option<String>>,
    /// When it began to fire, by its sender's clock if that is known.
    pub(crate) began_wall_ms: Option<i64>,
    /// When Baton heard that it fires, in cluster time.
    #[serde(with = "since_4")]
    pub(crate) began_ms: Option<u64>,
    /// Who sent its first message.
    #[serde(with = "since_4")]
    pub(crate) sender: Option<String>,
    /// Its latest start, exactly as it was sent.
    #[serde(with = "since_5")]
    sent_start_ms: Option<i64>,
}

/// What a message says about an alert.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AlertUpdate {
    /// The alert begins. It has this number.
    Begins(u64),
    /// Nothing new.
    Repeated,
    /// There are too many alerts to keep this one.
    TooMany,
}

/// All alerts that a trigger or a drill names.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Alerts {
    by_number: BTreeMap<u64, Alert>,
    /// By labels: whether it is an event, and the number.
    by_labels: BTreeSet<(Arc<Labels>, bool, u64)>,
    /// When each is forgotten.
    until: BTreeSet<(u64, u64)>,
    last: u64,
}

impl Alerts {
    /// The alert of this number, while it fires.
    pub(crate) fn firing(&self, number: u64, now_ms: u64) -> Option<&Alert> {
        self.by_number.get(&number).filter(|alert| alert.fires(now_ms))
    }

    /// All alerts that fire.
    pub(crate) fn all_firing(&self, now_ms: u64) -> impl Iterator<Item = (u64, &Alert)> {
        let firing = self.by_number.iter().filter(move |(_, alert)| alert.fires(now_ms));
        firing.map(|(number, alert)| (*number, alert))
    }

    /// Applies a message that an alert fires. `since_wall_ms` is its start by the sender's clock, and `None` for an
    /// event without an end.
    pub(crate) fn receive_firing(
        &mut self,
        now_ms: u64,
        labels: &Labels,
        cause: &str,
        since_wall_ms: Option<i64>,
    ) -> AlertUpdate {
        self.forget(now_ms);
        let labels = Arc::new(labels.clone());
        let (Some(since_wall_ms), Some(number)) = (since_wall_ms, self.find_by_labels(&labels)) else {
            return self.add(now_ms, labels, cause, since_wall_ms.is_none());
        };
        let Some(alert) = self.by_number.get_mut(&number) else { return AlertUpdate::Repeated };
        let is_late = now_ms.saturating_sub(alert.heard_ms) <= LATE_WITHIN_MS;
        alert.heard_ms = now_ms;
        if alert.resolved_wall_ms.is_some_and(|over_ms| since_wall_ms <= over_ms && is_late) {
            self.keep_until(number, now_ms + REMEMBERED_MS);
            return AlertUpdate::Repeated;
        }
        let begins = alert.resolved_wall_ms.take().is_some() || sabotage::planted(Bug::RepeatedAlert);
        self.keep_until(number, now_ms + REPEATED_WITHIN_MS);
        if begins { AlertUpdate::Begins(number) } else { AlertUpdate::Repeated }
    }

    /// The number and the start of the alert with these labels, unless it is resolved.
    pub(crate) fn sent_start(&self, labels: &Labels) -> Option<(u64, i64)> {
        let number = self.find_by_labels(&Arc::new(labels.clone()))?;
        let alert = self.by_number.get(&number).filter(|alert| alert.resolved_wall_ms.is_none())?;
        Some((number, alert.sent_start_ms?))
    }

    pub(crate) fn note_sent_start(&mut self, labels: &Labels, start_ms: i64, update: AlertUpdate) {
        let number = self.find_by_labels(&Arc::new(labels.clone()));
        if let Some(alert) = number.and_then(|number| self.by_number.get_mut(&number)) {
            alert.sent_start_ms =
                alert.sent_start_ms.filter(|_| update == AlertUpdate::Repeated).or(Some(start_ms));
        }
    }

    /// Ends an alert at its last message. Alertmanager does not report the end of an alert that is silenced.
    pub(crate) fn end_unresolved(&mut self, number: u64) {
        if let Some(alert) = self.by_number.get_mut(&number) {
            alert.resolved_wall_ms = Some(i64::MIN);
            let until_ms = alert.heard_ms + REMEMBERED_MS;
            self.keep_until(number, until_ms);
        }
    }

    /// Whether an alert may have ended unreported, because it was not sent again, or not lately.
    pub(crate) fn may_be_over(&self, number: u64, now_ms: u64) -> bool {
        self.firing(number, now_ms).is_none_or(|alert| {
            let trusted_ms = if alert.began_ms == Some(alert.heard_ms) { FRESH_MS } else { LATE_WITHIN_MS };
            alert.heard_ms + trusted_ms < now_ms
        })
    }

    pub(crate) fn set_beginning(
        &mut self,
        number: u64,
        wall_ms: i64,
        began_ms: Option<u64>,
        sender: Option<String>,
    ) {
        if let Some(alert) = self.by_number.get_mut(&number) {
            alert.began_wall_ms = Some(wall_ms);
            alert.began_ms = began_ms;
            alert.sender = sender;
        }
    }

    /// Takes a message that an alert is over, and was since this time by the sender's clock. Returns its number.
    pub(crate) fn resolve(
        &mut self,
        now_ms: u64,
        labels: &Labels,
        cause: &str,
        over_wall_ms: Option<i64>,
    ) -> Option<u64> {
        self.forget(now_ms);
        let labels = Arc::new(labels.clone());
        let events = (Arc::clone(&labels), true, 0)..=(Arc::clone(&labels), true, u64::MAX);
        let events: Vec<_> = self.by_labels.range(events).map(|(_, _, number)| *number).collect();
        events.into_iter().for_each(|number| self.remove(number));
        let known = self.find_by_labels(&labels);
        let number = match (known, over_wall_ms) {
            (Some(number), _) => number,
            // The message that it fires may still arrive.
            (None, Some(_)) => match self.add(now_ms, labels, cause, false) {
                AlertUpdate::Begins(number) => number,
                AlertUpdate::Repeated | AlertUpdate::TooMany => return None,
            },
            (None, None) => return None,
        };
        if let Some(alert) = self.by_number.get_mut(&number) {
            alert.heard_ms = now_ms;
            alert.resolved_wall_ms = alert.resolved_wall_ms.max(Some(over_wall_ms.unwrap_or(i64::MIN)));
        }
        self.keep_until(number, now_ms + REMEMBERED_MS);
        Some(number)
    }

    /// The triggers that have started or asked for a run because of an alert, each with the run.
    pub(crate) fn runs_for(&self, number: u64) -> Vec<(String, String)> {
        let acted = self.by_number.get(&number).into_iter().flat_map(|alert| &alert.acted);
        acted.filter_map(|(trigger, run)| Some((trigger.clone(), run.clone()?))).collect()
    }

    /// Notes that a trigger has acted on an alert, with the run.
    pub(crate) fn note(&mut self, number: u64, trigger: &str, run: Option<&str>) {
        if let Some(alert) = self.by_number.get_mut(&number) {
            alert.acted.insert(trigger.to_owned(), run.map(str::to_owned));
        }
    }

    /// Forgets which triggers acted on an alert that fires anew, except for those in `except`.
    pub(crate) fn forget_actions(&mut self, number: u64, except: &BTreeSet<String>) {
        if let Some(alert) = self.by_number.get_mut(&number) {
            alert.acted.retain(|trigger, _| except.contains(trigger));
        }
    }

    /// The number of the alert with these labels that has an end.
    fn find_by_labels(&self, labels: &Arc<Labels>) -> Option<u64> {
        let range = (Arc::clone(labels), false, 0)..=(Arc::clone(labels), false, u64::MAX);
        self.by_labels.range(range).next().map(|(_, _, number)| *number)
    }

    fn add(&mut self, now_ms: u64, labels: Arc<Labels>, cause: &str, is_event: bool) -> AlertUpdate {
        if self.by_number.len() >= MAX_ALERTS {
            return AlertUpdate::TooMany;
        }
        self.last += 1;
        let until_ms = now_ms + if is_event { EVENT_LASTS_MS } else { REPEATED_WITHIN_MS };
        self.by_labels.insert((Arc::clone(&labels), is_event, self.last));
        self.until.insert((until_ms, self.last));
        let alert = Alert {
            cause: cause.to_owned(),
            labels,
            is_event,
            heard_ms: now_ms,
            until_ms,
            ..Alert::default()
        };
        self.by_number.insert(self.last, alert);
        AlertUpdate::Begins(self.last)
    }

    fn keep_until(&mut self, number: u64, until_ms: u64) {
        if let Some(alert) = self.by_number.get_mut(&number) {
            self.until.remove(&(alert.until_ms, number));
            alert.until_ms = until_ms;
            self.until.insert((until_ms, number));
        }
    }

    fn forget(&mut self, now_ms: u64) {
        while let Some((_, number)) = self.until.first().copied().filter(|(until_ms, _)| *until_ms <= now_ms)
        {
            self.remove(number);
        }
    }

    fn remove(&mut self, number: u64) {
        if let Some(alert) = self.by_number.remove(&number) {
            self.until.remove(&(alert.until_ms, number));
            self.by_labels.remove(&(alert.labels, alert.is_event, number));
        }
    }
}

impl Alert {
    fn fires(&self, now_ms: u64) -> bool {
        self.resolved_wall_ms.is_none() && now_ms < self.until_ms
    }
}

#[cfg(test)]
mod tests {
    use super::AlertUpdate::{Begins, Repeated, TooMany};
    use super::*;

    const MINUTE: u64 = 60_000;

    fn labels(service: &str) -> Labels {
        BTreeMap::from([("service".to_owned(), service.to_owned())])
    }

    fn fire(alerts: &mut Alerts, now_ms: u64, service: &str, since_wall_ms: Option<i64>) -> AlertUpdate {
        alerts.receive_firing(now_ms, &labels(service), "", since_wall_ms)
    }

    #[test]
    fn an_alert_begins_once_until_it_is_resolved() {
        let alerts = &mut Alerts::default();
        assert_eq!(fire(alerts, 0, "shop", Some(12_500)), Begins(1));
        assert_eq!(fire(alerts, 1, "shop", Some(3_100)), Repeated, "its start was corrected");
        assert_eq!(fire(alerts, 1, "cart", Some(3_100)), Begins(2));
        alerts.resolve(MINUTE, &labels("shop"), "", Some(50_000));
        assert!(alerts.firing(1, MINUTE).is_none() && alerts.firing(2, MINUTE).is_some());
        assert_eq!(fire(alerts, 2 * MINUTE, "shop", Some(3_100)), Repeated, "it is late");
        assert_eq!(fire(alerts, 3 * MINUTE, "shop", Some(60_000)), Begins(1));
        alerts.resolve(4 * MINUTE, &labels("shop"), "", Some(70_000));
        assert_eq!(fire(alerts, 10 * MINUTE, "shop", Some(3_100)), Begins(1), "no message is so late");
    }

    #[test]
    fn an_end_that_comes_before_the_beginning_counts() {
        let alerts = &mut Alerts::default();
        alerts.resolve(0, &labels("shop"), "", Some(20));
        assert_eq!(fire(alerts, 1, "shop", Some(10)), Repeated);
    }

    #[test]
    fn an_event_is_an_alert_of_its_own_for_a_while() {
        let alerts = &mut Alerts::default();
        assert_eq!(fire(alerts, 0, "shop", None), Begins(1));
        assert_eq!(fire(alerts, 0, "shop", None), Begins(2));
        assert_eq!(fire(alerts, 0, "shop", Some(1)), Begins(3));
        assert_eq!(alerts.all_firing(EVENT_LASTS_MS).count(), 1);
        alerts.resolve(1, &labels("shop"), "", None);
        assert_eq!(alerts.all_firing(2).count(), 0);
    }

    #[test]
    fn forgetting_alerts_makes_room_for_new_ones() {
        let alerts = &mut Alerts::default();
        for number in 0..MAX_ALERTS {
            fire(alerts, 0, &number.to_string(), Some(0));
        }
        assert_eq!(fire(alerts, 1, "shop", Some(0)), TooMany);
        assert_eq!(fire(alerts, 1, "7", Some(0)), Repeated);
        assert!(matches!(fire(alerts, REPEATED_WITHIN_MS, "shop", Some(0)), Begins(_)));
        assert_eq!((alerts.by_number.len(), alerts.by_labels.len(), alerts.until.len()), (2, 2, 2));
    }
}
