//! What is known of the copies of datasets. Times are wall times, because data also ages while the cluster is down.
//!
//! Stored in the snapshot since cluster version 3: append only.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::dataset::CopyMethod;
use baton_plan::plan::StepIndex;
use baton_plan::stored::since_4;
use serde::{Deserialize, Serialize};

use crate::data::positions::{Comparison, LAST_WRITE_MS, Positions};
use crate::log::stamp::Stamp;

/// Enough samples to reach back to before the loss of the home, when the cluster notices that loss.
const MAX_SAMPLES: usize = 10;
/// The longest text that is kept from a probe, in bytes.
const MAX_TEXT: usize = 1000;

/// An agent that was heard this recently still answers.
const HEARD_WITHIN_MS: u64 = 2000;
pub(crate) const HOUR_MS: i64 = 3_600_000;

/// The home of a dataset, and what is known of its copies.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DatasetState {
    /// The region that takes the writes.
    pub home: String,
    /// The run that moved the home there, and when.
    pub moved_by: Option<(String, i64)>,
    /// The log index at which the file or the home last changed. Measurements from before it are dropped.
    pub generation: u64,
    /// By region.
    pub copies: BTreeMap<String, CopyState>,
    /// The copies whose problems people were notified of.
    pub(crate) reported: BTreeSet<String>,
    /// The step that has stopped the home.
    #[serde(with = "since_4")]
    pub(super) stop: Option<Stop>,
}

impl DatasetState {
    /// Whether the home has answered no measurement after this time.
    pub(crate) fn is_home_quiet_since(&self, time_ms: u64) -> bool {
        self.copies
            .values()
            .filter_map(|copy| copy.positions.as_ref())
            .all(|positions| positions.is_quiet_since(time_ms))
    }
}

/// A server that a step has stopped.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Stop {
    pub(crate) run: String,
    pub(crate) step: StepIndex,
    pub(crate) at: Stamp,
    pub(crate) lineage: String,
    /// A copy with this position has every write. `None` if the server has crashed.
    pub(crate) position: Option<u64>,
}

impl Stop {
    /// Either of two stops in one run can be that of the home, so a copy needs the positions of both.
    pub(super) fn after(mut self, earlier: Option<&Stop>) -> Stop {
        if let Some(earlier) =
            earlier.filter(|one| one.run == self.run && one.step != self.step && one.lineage == self.lineage)
        {
            self.position = self.position.zip(earlier.position).map(|(own, other)| own.max(other));
        }
        self
    }

    /// Whether it is the home of this copy, and has not answered since.
    pub(super) fn ends(&self, positions: &Positions) -> bool {
        let lineage = positions
            .copy
            .lineage
            .as_ref()
            .or(positions.home.as_ref().and_then(|home| home.lineage.as_ref()));
        let has_fallen =
            self.position.zip(positions.home.as_ref()).is_some_and(|(last, home)| last < home.position);
        lineage == Some(&self.lineage)
            && !has_fallen
            && positions.is_comparable()
            && positions.is_quiet_since(self.at.time_ms)
    }
}

/// What the measurements of one copy have shown.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyState {
    /// The newest values, oldest first.
    pub samples: Vec<Sample>,
    /// Since when and why measurements fail.
    pub failure: Option<(i64, String)>,
    /// Why the copy could not take over, according to its probe.
    pub problem: Option<CopyProblem>,
    /// When the copy was last compared with its home.
    pub(super) confirmed_wall_ms: Option<i64>,
    /// Why the home did not answer the newest measurement.
    pub home_error: Option<String>,
    /// When it was last measured whether the copy is synchronous, and the result.
    pub sync: Option<(i64, bool)>,
    /// For a copy by keys: when its content was last compared with the home's.
    pub(super) compared_wall_ms: Option<i64>,
    /// The largest lag in each of the last 24 hours, by hours since 1970.
    pub worst_ms: BTreeMap<i64, u64>,
    /// When the leader last heard an agent in the home's region, which can outlive the coordinators there.
    pub home_heard_wall_ms: Option<i64>,
    /// The positions of the copy and its home. If the probe reports them, they replace `samples`.
    #[serde(with = "since_4")]
    pub(super) positions: Option<Positions>,
}

/// One measured lag.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sample {
    /// When the measurement began.
    pub wall_ms: i64,
    /// How far the copy's content is behind.
    pub behind_ms: u64,
    /// How far the copy is behind once it has applied all that it has received.
    pub loss_ms: u64,
    /// What the values are based on.
    pub(super) basis: Basis,
}

/// What a measured lag is based on. That decides what it is worth once the home is gone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Basis {
    /// The probe does not say. A copy without a home may believe that it is up to date.
    Unstated,
    /// The probe has compared the copy with the home.
    Home,
    /// The lag is the age of the newest write in the copy.
    Age,
}

/// Something wrong with a copy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyProblem {
    /// What is wrong. It has no measured durations, so it stays the same while the problem lasts.
    pub what: String,
    /// What to do about it.
    pub next: String,
}

/// A copy that a run has made the home.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promotion {
    /// The dataset.
    pub data: String,
    /// The old home.
    pub from: String,
    /// The new home.
    pub to: String,
    /// How much was lost at most; `None` if that is unknown.
    pub loss_ms: Option<u64>,
    /// How much may be lost.
    pub objective_ms: Option<u64>,
    /// How much was lost at most if the old home kept writing until its fence; `None` if no fence was confirmed.
    #[serde(with = "since_4")]
    pub loss_if_writing_ms: Option<u64>,
}

/// The result of running a lag probe.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Measurement {
    /// When it began.
    pub wall_ms: i64,
    /// The outputs that are not empty, or why the probe failed.
    pub outputs: Result<BTreeMap<String, String>, String>,
    /// Why the home did not answer, if the probe asked for a comparison with it.
    pub home_error: Option<String>,
    /// When the leader last heard an agent in the home's region.
    pub home_heard_wall_ms: Option<i64>,
}

impl CopyState {
    /// Whether its positions show another history than that of its home.
    pub(crate) fn is_incomparable(&self) -> bool {
        self.positions.as_ref().is_some_and(|positions| !positions.is_comparable())
    }

    /// When the home's region was last heard, if its coordinators have been silent since `silent_wall_ms`.
    pub fn home_lost_wall_ms(&self, silent_wall_ms: Option<i64>) -> Option<i64> {
        let silent_ms = silent_wall_ms?;
        let heard_later = self.home_heard_wall_ms.filter(|heard_ms| *heard_ms > silent_ms + LAST_WRITE_MS);
        Some(heard_later.unwrap_or(silent_ms))
    }

    /// Adds a measurement. `home_lost_wall_ms` is when the home's region was last heard, if it is gone.
    pub fn add(&mut self, measurement: &Measurement, by: CopyMethod, home_lost_wall_ms: Option<i64>) {
        self.home_heard_wall_ms = self.home_heard_wall_ms.max(measurement.home_heard_wall_ms);
        let lost_ms = self.home_lost_wall_ms(home_lost_wall_ms);
        // While agents there answer, the home is not gone.
        let home_lost_wall_ms = lost_ms.filter(|ms| {
            lost_ms == home_lost_wall_ms || elapsed_ms(*ms, measurement.wall_ms) > HEARD_WITHIN_MS
        });
        let added = match &measurement.outputs {
            Ok(outputs) => self.add_outputs(measurement.wall_ms, outputs, by, home_lost_wall_ms),
            Err(reason) => Err(reason.clone()),
        };
        self.note_result(measurement, added);
    }

    /// Whether the loss follows from positions. Otherwise the probe reports it.
    pub fn has_positions(&self) -> bool {
        self.positions.is_some()
    }

    /// Adds a measurement of a probe that reports positions.
    pub fn add_comparison(&mut self, measurement: &Measurement, comparison: &Comparison) {
        self.home_heard_wall_ms = self.home_heard_wall_ms.max(measurement.home_heard_wall_ms);
        let added = measurement.outputs.as_ref().map_err(String::clone).and_then(|outputs| {
            let compared_ms = parse_ms(outputs, "compared_ms", 1.0)?;
            let sync = parse_flag(outputs, "sync")?;
            self.compared_wall_ms = compared_ms.map(|ms| measurement.wall_ms.saturating_sub_unsigned(ms));
            self.note_problem(outputs, comparison.copy.is_some() || !comparison.home.is_empty());
            self.samples.clear();
            let positions = self.positions.get_or_insert_default();
            positions.add(comparison, sync);
            let heard_ms = measurement.home_heard_wall_ms.map(|wall_ms| positions.time_ms(wall_ms));
            positions.heard_ms = positions.heard_ms.max(heard_ms);
            if !comparison.home.is_empty()
                && let Some(applied_ms) = positions.applied_ms()
            {
                self.note_lag(measurement.wall_ms, comparison.copy_asked.time_ms.saturating_sub(applied_ms));
            }
            Ok(())
        });
        self.note_result(measurement, added);
    }

    /// Without the home and without a value, the probe cannot tell that a problem is over.
    fn note_problem(&mut self, outputs: &BTreeMap<String, String>, can_tell: bool) {
        let problem = outputs.get("problem").map(|what| CopyProblem {
            what: shorten(what),
            next: outputs.get("next").map_or_else(String::new, |next| shorten(next)),
        });
        if problem.is_some() || can_tell {
            self.problem = problem;
        }
    }

    fn note_result(&mut self, measurement: &Measurement, added: Result<(), String>) {
        let since_ms = self.failure.as_ref().map_or(measurement.wall_ms, |(since_ms, _)| *since_ms);
        self.failure = added.err().map(|reason| (since_ms, shorten(&reason)));
        self.home_error = measurement.home_error.as_deref().map(shorten);
    }

    fn add_outputs(
        &mut self,
        wall_ms: i64,
        outputs: &BTreeMap<String, String>,
        by: CopyMethod,
        home_lost_wall_ms: Option<i64>,
    ) -> Result<(), String> {
        let basis = match parse_flag(outputs, "confirmed")? {
            _ if by.is_periodic() => Basis::Age,
            Some(true) => Basis::Home,
            Some(false) => Basis::Age,
            None => Basis::Unstated,
        };
        let measured_ms = match outputs.get("behind_ms").map(String::as_str) {
            Some("unknown") => None,
            Some(_) => parse_ms(outputs, "behind_ms", 1.0)?,
            None => parse_ms(outputs, "seconds", 1000.0)?,
        };
        self.note_problem(outputs, measured_ms.is_some() || basis == Basis::Home);
        // A copy keeps what it has received, so its lag grows no faster than time. A backup can be deleted.
        let can_extrapolate = basis != Basis::Unstated && !by.is_periodic() && self.failure.is_none();
        let previous = if can_extrapolate { self.samples.last() } else { None };
        let bound = |measured_ms: Option<u64>, field: fn(&Sample) -> u64| {
            let grown = |sample: &Sample| field(sample).saturating_add(elapsed_ms(sample.wall_ms, wall_ms));
            measured_ms.into_iter().chain(previous.map(grown)).min()
        };
        let behind_ms = bound(measured_ms, |sample| sample.behind_ms).ok_or_else(|| match &self.problem {
            Some(problem) => problem.what.clone(),
            None if outputs.contains_key("behind_ms") => "its probe cannot tell the lag".to_owned(),
            None => "its probe wrote neither `behind_ms` nor `seconds`".to_owned(),
        })?;
        let loss_ms = bound(parse_ms(outputs, "loss_ms", 1.0)?.or(measured_ms), |sample| sample.loss_ms);
        let sample = Sample { wall_ms, behind_ms, loss_ms: loss_ms.unwrap_or(behind_ms), basis };
        let compared_ms = parse_ms(outputs, "compared_ms", 1.0)?;
        let sync = parse_flag(outputs, "sync")?;
        let is_blind = home_lost_wall_ms.is_some() && basis == Basis::Unstated;
        if is_blind && sample.loss_ms <= self.sample(home_lost_wall_ms).map_or(0, |known| known.loss_ms) {
            return Ok(());
        }
        self.compared_wall_ms = compared_ms.map(|ms| wall_ms.saturating_sub_unsigned(ms));
        if sync.is_some() || basis != Basis::Age {
            self.sync = sync.map(|sync| (wall_ms, sync));
        }
        if basis == Basis::Home {
            self.confirmed_wall_ms = Some(wall_ms);
        }
        if self.samples.len() == MAX_SAMPLES {
            self.samples.remove(0);
        }
        self.samples.push(sample);
        if home_lost_wall_ms.is_none() {
            self.note_lag(wall_ms, behind_ms);
        }
        Ok(())
    }

    fn note_lag(&mut self, wall_ms: i64, behind_ms: u64) {
        let hour = wall_ms / HOUR_MS;
        let worst_ms = self.worst_ms.entry(hour).or_default();
        *worst_ms = behind_ms.max(*worst_ms);
        self.worst_ms.retain(|kept, _| (hour - 23..=hour).contains(kept));
    }

    /// The sample that counts. Once the home is gone, a value without a stated basis can only rise.
    pub(crate) fn sample(&self, home_lost_wall_ms: Option<i64>) -> Option<Sample> {
        let newest = *self.samples.last()?;
        let Some(lost_ms) = home_lost_wall_ms else { return Some(newest) };
        if newest.basis != Basis::Unstated {
            return Some(newest);
        }
        let first = self.samples.iter().rposition(|sample| sample.wall_ms <= lost_ms).unwrap_or(0);
        self.samples[first..].iter().rev().max_by_key(|sample| sample.loss_ms).copied()
    }
}

/// The time from one wall time to another; 0 if the clock went back.
pub(crate) fn elapsed_ms(from_wall_ms: i64, to_wall_ms: i64) -> u64 {
    u64::try_from(to_wall_ms.saturating_sub(from_wall_ms)).unwrap_or(0)
}

/// Parses an output that is a duration in units of `unit_ms`, and rounds it up to milliseconds.
fn parse_ms(outputs: &BTreeMap<String, String>, name: &str, unit_ms: f64) -> Result<Option<u64>, String> {
    let Some(text) = outputs.get(name) else { return Ok(None) };
    let number =
        text.trim().parse::<f64>().ok().filter(|number| (0.0..1e12).contains(&(number * unit_ms / 10.0)));
    let number =
        number.ok_or_else(|| format!("its output `{name}` is `{text}`, which is not a number from 0 on"))?;
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the range was checked")]
    Ok(Some((number * unit_ms - 1e-6).ceil() as u64))
}

fn parse_flag(outputs: &BTreeMap<String, String>, name: &str) -> Result<Option<bool>, String> {
    match outputs.get(name).map(|text| text.trim()) {
        None => Ok(None),
        Some("t" | "true") => Ok(Some(true)),
        Some("f" | "false") => Ok(Some(false)),
        Some(text) => Err(format!("its output `{name}` is `{text}`, which is neither `true` nor `false`")),
    }
}

fn shorten(text: &str) -> String {
    text[..text.floor_char_boundary(MAX_TEXT)].trim().to_owned()
}
