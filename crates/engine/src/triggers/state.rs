//! The state of one trigger. A scheduled drill has one too: its condition is a time.
//!
//! Stored in the snapshot since cluster version 2: append only.

use std::collections::{BTreeMap, VecDeque};

use baton_plan::since::Rules;
use baton_plan::stored::{since_3, since_4, since_5, since_6};
use serde::{Deserialize, Serialize};

use crate::log::Moment;
use crate::triggers::firing::{Firing, FiringEnd};
use crate::triggers::held_starts::{Condition, HeldStarts};

/// How many firings are kept.
const MAX_FIRINGS: usize = 100;
const HOUR_MS: u64 = 3_600_000;
/// How many held starts of a trigger are reported singly in an hour.
const MAX_REPORTED_SINGLY: u32 = 10;

/// What a trigger has done, and what it does next.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct TriggerState {
    /// A trigger for a silent region has fired, and the region was not heard since.
    has_fired: bool,
    /// The wall time at which a drill begins next; 0 if none does. Before cluster version 4, also the watch of a trigger.
    due_wall_ms: i64,
    /// What it did, oldest first.
    firings: VecDeque<Firing>,
    /// The random request with which it was registered. It makes the requests of its steps unique among clusters.
    salt: String,
    /// What people were told about starts that were held back.
    #[serde(with = "since_3")]
    held_reports: HeldReports,
    /// When the region of a trigger was heard again last, in cluster time.
    #[serde(with = "since_3")]
    heard_again_ms: Option<u64>,
    /// The call for a person that follows a held start.
    #[serde(with = "since_4")]
    held_page: Option<HeldPage>,
    /// A person was called because its region does not answer and does not count as silent.
    #[serde(with = "since_4")]
    is_silence_reported: bool,
    /// The cluster time at which the watch of a trigger begins next.
    #[serde(with = "since_4")]
    watch_from_ms: u64,
    /// For a trigger that watches a service, by the position of a side: when the condition began on which it last fired.
    #[serde(with = "since_5")]
    fired_sides: BTreeMap<usize, u64>,
    /// By the region of a side that is still down: how its runs for that outage have ended.
    #[serde(with = "since_6")]
    failures: BTreeMap<String, Failures>,
}

/// The runs that have not ended an outage.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Failures {
    pub(crate) count: u32,
    /// The log entry in which the last one ended.
    pub(crate) index: u64,
    /// When the trigger fires again, in cluster time. `None` if it has, or if a person must act.
    pub(crate) repeat_ms: Option<u64>,
}

/// A call for a person, unless the start that was held back happens before.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HeldPage {
    pub(crate) condition: Condition,
    pub(crate) reason: String,
    /// When it is sent, in cluster time.
    pub(crate) due_ms: u64,
}

/// How many starts were held back within an hour.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
struct HeldReports {
    /// When the hour ends, in cluster time.
    until_ms: u64,
    /// How many were reported singly.
    told: u32,
    /// How many others will be reported as one number.
    others: u32,
}

impl TriggerState {
    /// The state for a new file. It keeps the firings of the `known` one; without that, it begins with `has_fired`.
    pub(crate) fn new(
        known: Option<&TriggerState>,
        has_fired: bool,
        due_wall_ms: i64,
        salt: String,
    ) -> TriggerState {
        let TriggerState { has_fired, firings, fired_sides, failures, .. } =
            known.cloned().unwrap_or_else(|| TriggerState { has_fired, ..TriggerState::default() });
        TriggerState {
            has_fired,
            due_wall_ms,
            firings,
            salt,
            fired_sides,
            failures,
            ..TriggerState::default()
        }
    }

    /// What it did, oldest first.
    pub fn firings(&self) -> &VecDeque<Firing> {
        &self.firings
    }

    /// The wall time at which a drill begins next; 0 if none does.
    pub fn due_wall_ms(&self) -> i64 {
        self.due_wall_ms
    }

    pub(crate) fn schedule(&mut self, due_wall_ms: i64) {
        self.due_wall_ms = due_wall_ms;
    }

    pub(crate) fn salt(&self) -> &str {
        &self.salt
    }

    pub(crate) fn has_fired(&self) -> bool {
        self.has_fired
    }

    pub(crate) fn set_fired(&mut self, has_fired: bool) {
        self.has_fired = has_fired;
    }

    /// Whether it has fired for the condition that began on a side at this time.
    pub(crate) fn has_fired_for(&self, side: usize, since_ms: u64) -> bool {
        self.fired_sides.get(&side) == Some(&since_ms)
    }

    pub(crate) fn note_fired_for(&mut self, side: usize, since_ms: u64) {
        self.fired_sides.insert(side, since_ms);
    }

    /// When the condition began on which it last fired for a side.
    pub(crate) fn fired_since_ms(&self, side: usize) -> Option<u64> {
        self.fired_sides.get(&side).copied()
    }

    pub(crate) fn failures(&self, region: &str) -> Option<Failures> {
        self.failures.get(region).copied()
    }

    pub(crate) fn set_failures(&mut self, region: &str, failures: Option<Failures>) {
        match failures {
            Some(failures) => self.failures.insert(region.to_owned(), failures),
            None => self.failures.remove(region),
        };
    }

    /// Drops its held starts for regions and sides, so that it asks about them when it is enabled again.
    pub(crate) fn drop_held_starts(&mut self, name: &str, held: &mut HeldStarts) {
        self.has_fired &= held.remove(name, Condition::Silence).is_none();
        self.fired_sides.retain(|side, _| held.remove(name, Condition::Side(*side)).is_none());
        self.failures.clear();
    }

    pub(crate) fn heard_again_ms(&self) -> Option<u64> {
        self.heard_again_ms
    }

    pub(crate) fn note_heard(&mut self, at: Moment) {
        self.heard_again_ms = Some(at.stamp.time_ms);
    }

    pub(crate) fn is_silence_reported(&self) -> bool {
        self.is_silence_reported
    }

    pub(crate) fn set_silence_reported(&mut self, is_reported: bool) {
        self.is_silence_reported = is_reported;
    }

    pub(crate) fn held_page(&self) -> Option<&HeldPage> {
        self.held_page.as_ref()
    }

    /// Plans a call for a person, unless an earlier one is planned.
    pub(crate) fn plan_page(&mut self, page: HeldPage) {
        self.held_page.get_or_insert(page);
    }

    pub(crate) fn drop_page(&mut self, condition: Condition) {
        self.held_page.take_if(|page| page.condition == condition);
    }

    /// The run that it started last.
    pub(crate) fn last_run(&self) -> Option<&str> {
        self.firings.iter().rev().find_map(|firing| firing.result.run())
    }

    /// Records a firing, and drops the oldest one beyond the limit.
    pub(crate) fn note(&mut self, firing: Firing) {
        self.firings.push_back(firing);
        if self.firings.len() > MAX_FIRINGS {
            self.firings.pop_front();
        }
    }

    /// How a run that it started has ended, if it has.
    pub(crate) fn end_of(&self, run: &str) -> Option<FiringEnd> {
        self.firings.iter().find(|firing| firing.result.run() == Some(run))?.ended
    }

    pub(crate) fn note_end(&mut self, run: &str, end: FiringEnd) {
        if let Some(firing) = self.firings.iter_mut().find(|firing| firing.result.run() == Some(run)) {
            firing.ended = Some(end);
        }
    }

    /// Records a firing. Firings without a run are limited separately, so that they do not displace those with one.
    pub(crate) fn note_keeping_runs(&mut self, firing: Firing, runs_per_day: u32) {
        let is_run = firing.result.run().is_some();
        self.firings.push_back(firing);
        let alike = |other: &Firing| other.result.run().is_some() == is_run;
        // They show how many runs it has started in a day.
        let most = if is_run { MAX_FIRINGS.max(runs_per_day as usize) } else { MAX_FIRINGS };
        if self.firings.iter().filter(|other| alike(other)).count() > most {
            let oldest = self.firings.iter().position(alike);
            oldest.and_then(|oldest| self.firings.remove(oldest));
        }
    }

    /// Counts a start that was held back within an hour. `None` if people are told about it later, with others.
    pub(crate) fn count_held(&mut self, at: Moment) -> Option<u32> {
        let reports = &mut self.held_reports;
        if reports.told == 0 {
            reports.until_ms = at.stamp.time_ms + HOUR_MS;
        }
        if reports.told < MAX_REPORTED_SINGLY {
            reports.told += 1;
            return Some(reports.told);
        }
        reports.others += 1;
        None
    }

    /// When people are told how many further starts were held back, if any were.
    pub(crate) fn summary_due_ms(&self) -> Option<u64> {
        (self.held_reports.others > 0).then_some(self.held_reports.until_ms)
    }

    /// Ends an hour that is over, and returns how many of its held starts were not reported.
    pub(crate) fn take_summary(&mut self, at: Moment) -> u32 {
        if self.held_reports.until_ms > at.stamp.time_ms {
            0
        } else {
            std::mem::take(&mut self.held_reports).others
        }
    }

    /// How long its watch still pauses.
    pub(crate) fn pause_left_ms(&self, at: Moment, rules: Rules) -> u64 {
        if rules.rechecks_automations() {
            self.watch_from_ms.saturating_sub(at.stamp.time_ms)
        } else {
            u64::try_from(self.due_wall_ms - at.stamp.wall_ms).unwrap_or(0)
        }
    }

    pub(crate) fn pause_watch(&mut self, at: Moment, pause_ms: u64, rules: Rules) {
        if rules.rechecks_automations() {
            self.watch_from_ms = at.stamp.time_ms.saturating_add(pause_ms);
        } else {
            self.due_wall_ms = at.stamp.wall_ms.saturating_add_unsigned(pause_ms);
        }
    }
}
