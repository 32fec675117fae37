//! What the copies of datasets would lose now, and what is wrong with them.

use baton_plan::dataset::{CopyMethod, DataCopy, Dataset};
use baton_plan::duration::format;
use baton_plan::expression::CopyFacts;

use crate::data::positions::{LAST_WRITE_MS, Positions};
use crate::data::state::{Basis, CopyProblem, CopyState, DatasetState, HOUR_MS, Sample, Stop, elapsed_ms};
use crate::log::Stamp;

/// How much later than expected a value may arrive before it counts as old.
const GRACE_MS: u64 = 90_000;
/// A promotion that begins this soon after a measurement does not add the age of that measurement.
const FRESH_MS: u64 = 1000;

/// One copy of a registered dataset.
#[derive(Debug, Clone, Copy)]
pub struct CopyRef<'a> {
    /// The dataset's file.
    pub dataset: &'a Dataset,
    /// Its home and measurements.
    pub state: &'a DatasetState,
    /// The copy's region.
    pub region: &'a str,
    /// The copy's entry in the file.
    pub copy: &'a DataCopy,
    /// When the coordinators last heard the home's region, if it is silent.
    pub home_lost_wall_ms: Option<i64>,
    /// The same moment in cluster time.
    pub(crate) home_lost_ms: Option<u64>,
    /// A lease closed the home at that moment, whatever else still runs there.
    pub(crate) is_home_closed: bool,
    /// Since when the record or the lease of its service shows that the home takes no writes.
    pub(crate) home_stopped: Option<Stamp>,
}

/// What is known of a copy at one moment.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CopyStatus {
    /// When it was measured.
    pub measured_wall_ms: Option<i64>,
    /// How long ago that was.
    pub age_ms: Option<u64>,
    /// Whether newer measurements have failed or are missing.
    pub is_old: bool,
    /// The last known lag, however old it is.
    pub behind_ms: Option<u64>,
    /// The largest lag of the last 24 hours.
    pub worst_ms: Option<u64>,
    /// How much a promotion would lose at most; `None` if that is unknown.
    pub loss_ms: Option<u64>,
    /// Whether the copy is synchronous; `None` if that was not measured.
    pub sync: Option<bool>,
    /// Whether it meets the conditions for a takeover, whatever it would lose.
    pub is_ready: bool,
    /// What is wrong with it.
    pub problems: Vec<CopyProblem>,
}

/// What a plan would lose of one dataset.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DataLoss {
    /// The dataset.
    pub data: String,
    /// The region of the copy that the plan promotes.
    pub copy: String,
    /// How much would be lost; `None` if that is unknown.
    pub ms: Option<u64>,
    /// How much may be lost.
    pub objective_ms: Option<u64>,
}

/// What a plan would lose, and what is wrong with the copies that it promotes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DataRisk {
    /// One entry for each dataset that would move.
    pub losses: Vec<DataLoss>,
    /// The problems.
    pub problems: Vec<CopyProblem>,
}

impl CopyRef<'_> {
    /// The pause between two measurements, in milliseconds.
    pub fn interval_ms(&self) -> u64 {
        self.dataset.interval_ms(self.copy)
    }

    /// Whether a lease has closed the home, so that it takes no writes and answers no probe.
    pub fn is_home_closed(&self) -> bool {
        self.is_home_closed
    }

    /// The measurements in the log.
    pub fn recorded(&self) -> Option<&CopyState> {
        self.state.copies.get(self.region)
    }

    /// What the log says about the copy.
    pub fn status(&self, now_wall_ms: i64) -> CopyStatus {
        self.status_of(self.recorded().unwrap_or(&CopyState::default()), now_wall_ms)
    }

    /// Whether newer measurements belong in the log.
    #[doc(hidden)]
    #[deprecated(note = "every measurement is recorded")]
    pub fn needs_record(&self, newer: &CopyState, _now_wall_ms: i64) -> bool {
        self.recorded() != Some(newer)
    }

    /// What these measurements say about the copy.
    pub fn status_of(&self, known: &CopyState, now_wall_ms: i64) -> CopyStatus {
        let home_lost_wall_ms = known.home_lost_wall_ms(self.home_lost_wall_ms);
        CopyRef { home_lost_wall_ms, ..*self }.assess(known, now_wall_ms)
    }

    fn assess(&self, known: &CopyState, now_wall_ms: i64) -> CopyStatus {
        let mut status = match (&known.positions, known.sample(self.home_lost_wall_ms)) {
            (Some(positions), _) => self.compare(known, positions, now_wall_ms, 2 * self.interval_ms()),
            (None, Some(sample)) => self.estimate(known, sample, now_wall_ms),
            (None, None) => CopyStatus::default(),
        };
        let today = known.worst_ms.range(now_wall_ms / HOUR_MS - 23..);
        status.worst_ms = today.map(|(_, ms)| *ms).max().max(status.behind_ms.filter(|_| !status.is_old));
        status.problems = self.obstacles(known, &status, now_wall_ms);
        status.is_ready = status.problems.is_empty();
        let lag_problems = self.lag_problems(known, &status);
        status.problems.extend(lag_problems);
        status
    }

    /// The stop of the home, unless the home has answered since.
    fn stop(&self, positions: &Positions) -> Option<&Stop> {
        self.state.stop.as_ref().filter(|stop| stop.ends(positions))
    }

    /// When its service stopped in the home, unless the home has answered since.
    fn service_stop_ms(&self, positions: &Positions) -> Option<u64> {
        self.home_stopped.map(|at| at.time_ms).filter(|ms| positions.is_quiet_since(*ms))
    }

    /// The cluster time at which the home fell silent or stopped.
    pub(crate) fn home_end_ms(&self) -> Option<u64> {
        self.home_lost_ms.into_iter().chain(self.home_stopped.map(|at| at.time_ms)).min()
    }

    /// Whether the copy has the final position of a stopped home.
    fn is_complete(&self, positions: &Positions) -> bool {
        self.stop(positions)
            .and_then(|stop| stop.position)
            .is_some_and(|last| positions.copy.position >= last)
    }

    /// What the positions say. While the home answers, a measurement up to the age `fresh_ms` counts as it is.
    fn compare(
        &self,
        known: &CopyState,
        positions: &Positions,
        now_wall_ms: i64,
        fresh_ms: u64,
    ) -> CopyStatus {
        let age_ms = elapsed_ms(positions.measured.wall_ms, now_wall_ms);
        let stop = self.stop(positions);
        let is_live = positions.is_home_up(self.home_lost_ms) && age_ms <= fresh_ms && stop.is_none();
        let ends = [
            self.home_lost_ms.map(|silent_ms| positions.last_write_ms(silent_ms, self.interval_ms())),
            stop.map(|stop| stop.at.time_ms),
            self.service_stop_ms(positions),
        ];
        let now_ms = positions.measured.time_ms + if is_live { 0 } else { age_ms };
        let until_ms = ends.into_iter().flatten().fold(now_ms, u64::min);
        // The home can stop waiting for a copy at any time, so this holds only shortly after it was seen.
        let recent_ms = 2 * self.interval_ms() + LAST_WRITE_MS.unsigned_abs();
        let is_recent = !positions.is_quiet_since(until_ms.saturating_sub(recent_ms));
        let sync = if positions.is_comparable() && is_recent { positions.sync } else { None };
        let is_complete = self.is_complete(positions);
        let since = |time_ms: Option<u64>| time_ms.map(|time_ms| until_ms.saturating_sub(time_ms));
        let loss_ms =
            if is_complete || sync == Some(true) { Some(0) } else { since(positions.received_ms()) };
        CopyStatus {
            measured_wall_ms: Some(positions.measured.wall_ms),
            age_ms: Some(age_ms),
            is_old: known.failure.is_some() || age_ms > self.max_age_ms(),
            behind_ms: loss_ms
                .and(since(positions.applied_ms()).filter(|_| !positions.copy.is_applied()).max(loss_ms)),
            loss_ms: if known.failure.is_none() { loss_ms } else { None },
            sync,
            ..CopyStatus::default()
        }
    }

    /// What a promotion that begins at this time loses.
    pub(crate) fn promotion_loss_ms(&self, began_wall_ms: i64) -> Option<u64> {
        let known = self.recorded()?;
        if let Some(positions) = &known.positions {
            return self.compare(known, positions, began_wall_ms, FRESH_MS).loss_ms;
        }
        let status = self.status(began_wall_ms);
        let age_ms = elapsed_ms(status.measured_wall_ms?, self.written_until_wall_ms(began_wall_ms)?);
        let is_aged = age_ms <= FRESH_MS || self.copy.by.is_periodic() || status.sync == Some(true);
        Some(status.loss_ms? + if is_aged { 0 } else { age_ms })
    }

    /// Until when a loss that the probe has reported counts the writes of the home.
    fn written_until_wall_ms(&self, now_wall_ms: i64) -> Option<i64> {
        let known = self.recorded()?;
        let copy = CopyRef { home_lost_wall_ms: known.home_lost_wall_ms(self.home_lost_wall_ms), ..*self };
        let last_ms = copy.last_write_wall_ms(known, known.sample(copy.home_lost_wall_ms)?);
        Some(last_ms.map_or(now_wall_ms, |last_ms| last_ms.min(now_wall_ms)))
    }

    /// What is lost if the home has kept writing until a step stopped it, or else until `fence`.
    pub fn loss_if_writing_ms(&self, fence: Option<Stamp>) -> Option<u64> {
        let known = self.recorded()?;
        let Some(positions) = &known.positions else {
            let fence_ms = fence.into_iter().chain(self.home_stopped).map(|at| at.wall_ms).min()?;
            let sample = known.sample(known.home_lost_wall_ms(self.home_lost_wall_ms))?;
            let until_ms = self.written_until_wall_ms(fence_ms)?.min(sample.wall_ms);
            return Some(self.status(fence_ms).loss_ms? + elapsed_ms(until_ms, fence_ms));
        };
        if self.is_complete(positions) {
            return Some(0);
        }
        let lost_ms = if self.is_home_closed { self.home_lost_ms } else { None };
        let closed_ms = lost_ms.map(|ms| ms + LAST_WRITE_MS.unsigned_abs());
        let fence = self.stop(positions).map(|stop| stop.at).or(fence);
        let ends = [fence.map(|fence| fence.time_ms), closed_ms, self.service_stop_ms(positions)];
        let fence_ms = ends.into_iter().flatten().min()?;
        // A home that has answered after its fence may have written until then.
        Some(fence_ms.max(positions.compared_ms?).saturating_sub(positions.received_ms()?))
    }

    /// Whether the home is silent, and the newest measurement began after that. Another one would mostly wait for the home.
    pub fn is_measured_after_end(&self) -> bool {
        let Some(known) = self.recorded().filter(|known| known.failure.is_none()) else { return false };
        known.positions.as_ref().zip(self.home_lost_ms).is_some_and(|(positions, lost_ms)| {
            !positions.is_home_up(Some(lost_ms)) && lost_ms < positions.measured.time_ms
        })
    }

    /// Whether a measurement from the last `within_ms` is known, or a newer one could not tell more.
    pub(crate) fn is_fresh(&self, within_ms: u64, now_wall_ms: i64) -> bool {
        let is_blind =
            self.home_lost_ms.is_some() && self.recorded().is_some_and(|known| !known.has_positions());
        self.copy.by.is_periodic()
            || is_blind
            || self.is_measured_after_end()
            || self.status(now_wall_ms).age_ms.is_some_and(|age_ms| age_ms <= within_ms + FRESH_MS)
    }

    fn max_age_ms(&self) -> u64 {
        2 * self.interval_ms() + GRACE_MS
    }

    /// When the home took its last write, if it is gone. A database can outlive Baton's processes in its region.
    fn last_write_wall_ms(&self, known: &CopyState, sample: Sample) -> Option<i64> {
        let silent_ms = self.home_lost_wall_ms?.saturating_add(LAST_WRITE_MS);
        let received_ms = sample.wall_ms.saturating_sub_unsigned(sample.loss_ms);
        let alive_ms = match sample.basis {
            Basis::Unstated => None,
            Basis::Home | Basis::Age => known.confirmed_wall_ms.max(Some(received_ms)),
        };
        let outlived_ms = alive_ms.filter(|alive_ms| *alive_ms > silent_ms);
        Some(outlived_ms.map_or(silent_ms, |alive_ms| alive_ms.saturating_add_unsigned(self.interval_ms())))
    }

    fn estimate(&self, known: &CopyState, sample: Sample, now_wall_ms: i64) -> CopyStatus {
        let last_write_ms = self.last_write_wall_ms(known, sample);
        let until_ms = last_write_ms.map_or(now_wall_ms, |last_ms| last_ms.min(now_wall_ms));
        // An age grows until the home stops writing, and no further.
        let at_end = |lag_ms: u64| {
            let aged_ms = elapsed_ms(sample.wall_ms.saturating_sub_unsigned(lag_ms), until_ms);
            match sample.basis {
                Basis::Age if self.copy.by.is_periodic() => aged_ms,
                Basis::Age => lag_ms.min(aged_ms),
                Basis::Unstated | Basis::Home => lag_ms,
            }
        };
        let is_current = |wall_ms: i64| elapsed_ms(wall_ms, until_ms) <= self.max_age_ms();
        let failed_early = |(since_ms, _): &(i64, String)| {
            self.home_lost_wall_ms.is_none_or(|lost_ms| {
                *since_ms < lost_ms || sample.basis == Basis::Home && sample.wall_ms > lost_ms
            })
        };
        let is_known = is_current(sample.wall_ms) && !known.failure.as_ref().is_some_and(failed_early);
        let sync = known.sync.filter(|(wall_ms, _)| is_known && is_current(*wall_ms)).map(|(_, sync)| sync);
        let age_ms = elapsed_ms(sample.wall_ms, now_wall_ms);
        CopyStatus {
            measured_wall_ms: Some(sample.wall_ms),
            age_ms: Some(age_ms),
            is_old: known.failure.is_some() || age_ms > self.max_age_ms(),
            behind_ms: Some(at_end(sample.behind_ms)),
            loss_ms: is_known.then(|| if sync == Some(true) { 0 } else { at_end(sample.loss_ms) }),
            sync,
            ..CopyStatus::default()
        }
    }

    fn problem(&self, predicate: &str) -> CopyProblem {
        let name = &self.dataset.about.name;
        let what = format!("the copy of {name} in {} {predicate}", self.region);
        CopyProblem { what, next: format!("baton data show {name}") }
    }

    /// Why the copy could not take over, whatever its lag is.
    fn obstacles(&self, known: &CopyState, status: &CopyStatus, now_wall_ms: i64) -> Vec<CopyProblem> {
        let mut problems = Vec::new();
        if let Some(CopyProblem { what, next }) = &known.problem {
            let problem = self.problem(&format!("cannot take over: {what}"));
            let next = if next.is_empty() { problem.next } else { next.clone() };
            problems.push(CopyProblem { next, what: problem.what });
        }
        let unmeasured = match &known.failure {
            Some((_, reason)) if known.problem.as_ref().is_some_and(|problem| problem.what == *reason) => {
                None
            }
            Some((_, reason)) => Some(format!("cannot be measured: {reason}")),
            None if self.copy.behind.is_none() => {
                Some("is not measured: its entry has no `behind`".to_owned())
            }
            None if let Some(positions) = &known.positions => {
                let error = known.home_error.as_ref().map(|error| format!(": {error}")).unwrap_or_default();
                status.loss_ms.is_none().then(|| format!("{}{error}", positions.obstacle()))
            }
            None if status.behind_ms.is_none() => Some("has not been measured yet".to_owned()),
            None => status.loss_ms.is_none().then(|| "has no recent measurement".to_owned()),
        };
        problems.extend(unmeasured.map(|predicate| self.problem(&predicate)));
        if let (CopyMethod::Keys, Some(every_ms), Some(_)) =
            (self.copy.by, self.copy.every_ms, status.loss_ms)
        {
            let until_ms = self.home_lost_wall_ms.or(status.measured_wall_ms).unwrap_or(now_wall_ms);
            if known.compared_wall_ms.is_none_or(|wall_ms| elapsed_ms(wall_ms, until_ms) > every_ms) {
                let stale =
                    format!("may have deleted rows: no comparison is newer than {}", format(every_ms));
                problems.push(self.problem(&stale));
            }
        }
        let made_ms =
            known.samples.last().map(|sample| sample.wall_ms.saturating_sub_unsigned(sample.loss_ms));
        let moved_ms = self.state.moved_by.as_ref().map(|(_, wall_ms)| *wall_ms);
        if self.copy.by.is_periodic() && made_ms.is_some() && made_ms < moved_ms {
            problems.push(self.problem(&format!("was made before the home moved to {}", self.state.home)));
        }
        problems
    }

    /// In which ways the copy is further behind than its entry allows.
    fn lag_problems(&self, known: &CopyState, status: &CopyStatus) -> Vec<CopyProblem> {
        let (Some(behind_ms), Some(loss_ms)) = (status.behind_ms, status.loss_ms) else { return Vec::new() };
        let mut predicates = Vec::new();
        // `plan check` reports a schedule that can never meet the objective. A lasting alarm would hide a missed copy.
        let rpo_ms = self.dataset.rpo_ms.filter(|ms| !self.copy.by.is_periodic() || self.copy.can_meet(*ms));
        if let Some(every_ms) = self.copy.every_ms.filter(|every_ms| behind_ms > 2 * every_ms) {
            predicates.push(format!("is behind by more than twice its interval of {}", format(every_ms)));
        } else if let Some(rpo_ms) = rpo_ms.filter(|rpo_ms| loss_ms > *rpo_ms) {
            predicates.push(format!("is behind by more than the objective of {}", format(rpo_ms)));
        } else if rpo_ms
            .is_some_and(|rpo_ms| behind_ms - loss_ms.min(behind_ms) > rpo_ms.max(self.interval_ms()))
            && known.home_error.is_none()
        {
            predicates.push("has received writes that it has not applied in time".to_owned());
        }
        if self.copy.sync && status.sync == Some(false) {
            predicates.push("is not synchronous".to_owned());
        } else if self.copy.sync && status.sync.is_none() && (loss_ms > 0 || known.home_error.is_some()) {
            predicates.push("is not known to be synchronous".to_owned());
        }
        let matters = !predicates.is_empty() || loss_ms > self.max_age_ms();
        if let Some(error) = known.home_error.as_ref().filter(|_| matters && self.home_lost_wall_ms.is_none())
        {
            predicates.push(format!("cannot be compared with its home: {error}"));
        }
        predicates.iter().map(|predicate| self.problem(predicate)).collect()
    }
}

impl CopyStatus {
    /// The values for conditions.
    pub fn facts(&self) -> CopyFacts {
        CopyFacts {
            behind_ms: self.loss_ms.and(self.behind_ms),
            loss_ms: self.loss_ms,
            age_ms: self.age_ms,
            sync: self.sync == Some(true),
            ready: self.is_ready,
        }
    }
}
