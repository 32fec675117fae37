//! Finds the loss of a copy by comparing its position with earlier positions of its home. All times are cluster times, so no
//! clock of a database takes part.
//!
//! Stored in the snapshot since cluster version 4: append only.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::log::stamp::Stamp;

/// For how long a region may have taken writes after its last answer.
pub(super) const LAST_WRITE_MS: i64 = 1000;
/// The longest lineage, in bytes.
const MAX_LINEAGE: usize = 200;
/// Beyond this many, positions of the home are thinned out. That can only raise the announced loss.
const MAX_MARKS: usize = 64;

/// What one server says about itself.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Reading {
    /// Names its history. The part before the first `/` never changes.
    pub(super) lineage: Option<String>,
    /// How much of that history it has.
    pub(super) position: u64,
    /// How much of that it has applied.
    applied: u64,
}

/// The readings of one measurement.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Comparison {
    /// When the copy was asked.
    pub copy_asked: Stamp,
    /// Its answer. Without one, its last answer counts.
    pub copy: Option<Reading>,
    /// The cluster time at which the home was asked.
    pub home_asked_ms: u64,
    /// The answers of the server that the copy follows, and of the one that the dataset names.
    pub home: Vec<Reading>,
}

/// A position of the home.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Mark {
    position: u64,
    /// When it was requested. The position includes every earlier write.
    asked_ms: u64,
}

/// What the comparisons of a copy with its home have shown.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Positions {
    /// When the copy was last asked.
    pub(super) measured: Stamp,
    pub(super) copy: Reading,
    /// The newest answer of the home.
    pub(super) home: Option<Reading>,
    /// When that was requested.
    pub(super) compared_ms: Option<u64>,
    /// Whether the home has answered the newest measurement.
    is_compared: bool,
    /// Whether the copy has turned out to follow another server than the home.
    has_other_home: bool,
    /// Whether the home waited for the copy, and the copy had all of its writes.
    pub(super) sync: Option<bool>,
    /// The newest position of the home that the copy has applied, and all later ones.
    marks: Vec<Mark>,
    /// When the leader last heard an agent in the home's region.
    pub(super) heard_ms: Option<u64>,
}

impl Reading {
    /// Reads the outputs `position`, `applied_position` and `lineage`, each with this prefix.
    pub fn parse(outputs: &BTreeMap<String, String>, prefix: &str) -> Result<Option<Reading>, String> {
        let number = |name: &str| {
            let parse = |text: &String| {
                let error =
                    || format!("its output `{prefix}{name}` is `{text}`, which is not a whole number");
                text.trim().parse::<u64>().map_err(|_| error())
            };
            outputs.get(&format!("{prefix}{name}")).map(parse).transpose()
        };
        let Some(position) = number("position")? else { return Ok(None) };
        let applied = number("applied_position")?.map_or(position, |applied| applied.min(position));
        let lineage = outputs.get(&format!("{prefix}lineage")).map(|lineage| lineage.trim().to_owned());
        if lineage.as_ref().is_some_and(|lineage| lineage.len() > MAX_LINEAGE) {
            return Err(format!("its output `{prefix}lineage` is longer than {MAX_LINEAGE} bytes"));
        }
        Ok(Some(Reading { lineage, position, applied }))
    }

    /// Whether the server has applied all that it has.
    pub(super) fn is_applied(&self) -> bool {
        self.applied == self.position
    }

    /// Whether the positions of both can be compared.
    fn shares_lineage(&self, other: &Reading) -> bool {
        self.lineage.as_ref().zip(other.lineage.as_ref()).is_none_or(|(own, other)| own == other)
    }

    /// Whether this can be a later answer of the same home. A failover within its region changes the end of the lineage.
    fn continues(&self, earlier: &Reading) -> bool {
        let origin = |reading: &Reading| Some(reading.lineage.as_ref()?.split('/').next()?.to_owned());
        self.position >= earlier.position && origin(self) == origin(earlier)
    }
}

impl Comparison {
    /// Whether the copy lacks a write that the home has.
    pub fn is_behind(&self) -> bool {
        self.copy.as_ref().is_some_and(|copy| self.home.iter().any(|home| copy.position < home.position))
    }
}

impl Positions {
    /// Adds a measurement. `sync` is what its probe says.
    pub(super) fn add(&mut self, comparison: &Comparison, sync: Option<bool>) {
        self.measured = comparison.copy_asked;
        if let Some(copy) = &comparison.copy {
            self.copy = copy.clone();
        }
        self.is_compared = false;
        let Some(home) = comparison.home.iter().max_by_key(|home| home.position) else { return };
        self.has_other_home = comparison.home.iter().any(|other| !home.shares_lineage(other))
            || self.home.as_ref().is_some_and(|earlier| !home.continues(earlier));
        if self.has_other_home {
            return;
        }
        if self.home.as_ref().is_some_and(|earlier| !home.shares_lineage(earlier)) {
            self.marks.clear();
        }
        self.sync = sync.map(|sync| sync && self.copy.position >= home.position);
        (self.home, self.compared_ms, self.is_compared) =
            (Some(home.clone()), Some(comparison.home_asked_ms), true);
        self.mark(Mark { position: home.position, asked_ms: comparison.home_asked_ms });
    }

    fn mark(&mut self, mark: Mark) {
        self.marks.retain(|earlier| earlier.position != mark.position);
        self.marks.push(mark);
        if self.is_comparable() {
            let applied = self.marks.iter().rposition(|mark| mark.position <= self.copy.applied);
            self.marks.drain(..applied.unwrap_or(0));
        }
        if self.marks.len() > MAX_MARKS {
            let received = self.marks.iter().rposition(|mark| mark.position <= self.copy.position);
            let gap_ms = |at: &usize| self.marks[at + 1].asked_ms.saturating_sub(self.marks[at - 1].asked_ms);
            let densest = (1..MAX_MARKS).filter(|at| Some(*at) != received).min_by_key(gap_ms);
            self.marks.remove(densest.unwrap_or(1));
        }
    }

    /// Baton's clock has stood still, so the home's positions are older by that time. If it is unknown, so is their age.
    pub(super) fn note_gap(&mut self, gap_ms: Option<u64>) {
        let age = |mark: &Mark| Some(Mark { asked_ms: mark.asked_ms.checked_sub(gap_ms?)?, ..*mark });
        self.marks = self.marks.iter().filter_map(age).collect();
        (self.is_compared, self.sync) = (false, None);
    }

    /// Whether the copy has the history of its home.
    pub(super) fn is_comparable(&self) -> bool {
        !self.has_other_home && self.home.as_ref().is_none_or(|home| home.shares_lineage(&self.copy))
    }

    /// Why the loss is unknown, as a predicate of the copy.
    pub(super) fn obstacle(&self) -> &'static str {
        if self.has_other_home {
            "cannot take over: it follows another server than its home, or the home has lost writes; if that is intended, \
             delete the dataset and register it again"
        } else if !self.is_comparable() {
            "cannot take over: it has another lineage than its home"
        } else if self.marks.is_empty() {
            "has not been compared with its home since Baton began to measure it"
        } else {
            "lacks writes from before Baton began to measure it"
        }
    }

    /// Until when the copy has received every write.
    pub(super) fn received_ms(&self) -> Option<u64> {
        self.complete_until_ms(self.copy.position)
    }

    /// Until when it has applied every write. A copy that was behind from the start counts from that start.
    pub(super) fn applied_ms(&self) -> Option<u64> {
        if !self.is_comparable() {
            return None;
        }
        let first_ms = self.marks.first().map(|mark| mark.asked_ms);
        self.complete_until_ms(self.copy.applied).or(first_ms)
    }

    fn complete_until_ms(&self, position: u64) -> Option<u64> {
        if !self.is_comparable() {
            return None;
        }
        self.marks.iter().rfind(|mark| mark.position <= position).map(|mark| mark.asked_ms)
    }

    /// Whether the home has not answered after this time.
    pub(super) fn is_quiet_since(&self, time_ms: u64) -> bool {
        self.compared_ms <= Some(time_ms)
    }

    /// The cluster time at a wall time shortly after the newest measurement.
    pub(super) fn time_ms(&self, wall_ms: i64) -> u64 {
        self.measured.time_ms.saturating_add_signed(wall_ms.saturating_sub(self.measured.wall_ms))
    }

    /// Whether the home has answered the newest measurement, and its region has not fallen silent after that.
    pub(super) fn is_home_up(&self, silent_ms: Option<u64>) -> bool {
        self.is_compared && silent_ms.is_none_or(|ms| !self.is_quiet_since(ms + LAST_WRITE_MS.unsigned_abs()))
    }

    /// When a home whose coordinators fell silent took its last write. Its agents and its database can outlive them.
    pub(super) fn last_write_ms(&self, silent_ms: u64, interval_ms: u64) -> u64 {
        let heard_ms = silent_ms.max(self.heard_ms.unwrap_or(0)) + LAST_WRITE_MS.unsigned_abs();
        self.compared_ms.filter(|ms| *ms > heard_ms).map_or(heard_ms, |ms| ms + interval_ms)
    }
}
