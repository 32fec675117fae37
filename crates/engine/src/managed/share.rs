//! The traffic of a side of an active-active service.
//!
//! Stored since cluster version 6: append only.

use std::collections::{BTreeSet, VecDeque};

use baton_plan::since::Rules;
use baton_plan::stored::{since_7, since_8};
use serde::{Deserialize, Serialize};

/// A side with all of its usual traffic has this share.
pub const FULL_SHARE: u8 = 100;
const MAX_COUNTS: usize = 15;
const LOAD_ANSWERS: usize = 3;
const MAX_LATENCY_MS: u32 = 3_600_000;
const MAX_DRAINS: usize = 4;
/// Errors that begin later after a drain have another cause.
const OVERLOAD_MS: u64 = 60_000;

/// What `status` says about the traffic of a side.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Traffic {
    /// Its shares at the balancers that answer.
    pub shares: BTreeSet<u8>,
    /// A person has taken it out at a balancer.
    pub is_manual: bool,
    /// The requests that this call has counted.
    pub requests: u32,
    /// Those of them that have failed.
    pub errors: u32,
    /// How long they have taken on average, in milliseconds.
    #[serde(with = "since_7")]
    pub latency_ms: Option<u32>,
}

/// The share that a side should have, and the facts from which the pilot chooses it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Share {
    /// `None` until `status` has answered, and for other kinds of services.
    pub percent: Option<u8>,
    /// Who has drained it, if that was not the pilot.
    pub drained_by: Option<String>,
    /// When the pilot has last drained it, oldest first.
    pub drains_ms: VecDeque<u64>,
    /// The pilot's verdict.
    pub is_sick: bool,
    /// Why it was last found sick, for people.
    pub symptom: String,
    /// When the verdict has last changed.
    pub judged_ms: u64,
    /// The requests and the errors of the latest answers since it was last out at all balancers.
    pub counts: VecDeque<(u32, u32)>,
    /// How the other sides fared when the pilot had to take its last drain back.
    #[serde(with = "since_7")]
    pub overload: Option<Overload>,
    /// How long all requests of the latest `counts` have taken together, if `status` says that.
    #[serde(with = "since_7")]
    pub busy_ms: VecDeque<u64>,
}

/// The traffic of the other sides just after a drain that has made them sick.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Overload {
    /// When the drain was taken back.
    pub at_ms: u64,
    /// Those of [`Share::load`], added up.
    pub requests: u64,
    /// See `requests`.
    pub errors: u64,
    /// They have not shown yet that they recover with the return of the side.
    #[serde(with = "since_8")]
    pub is_suspected: bool,
}

impl Share {
    /// Whether it should get traffic, if that is known.
    pub fn is_in(&self) -> Option<bool> {
        self.percent.map(|percent| percent > 0)
    }

    /// Whether the pilot has drained it so recently that this may have made other sides sick.
    pub fn is_just_drained(&self, now_ms: u64) -> bool {
        self.percent == Some(0) && self.drains_ms.back().is_some_and(|at_ms| now_ms < at_ms + OVERLOAD_MS)
    }

    /// The requests and the errors of these sides in their last few answers.
    pub fn load<'a>(sides: impl Iterator<Item = &'a Share>) -> (u64, u64) {
        let latest = sides.flat_map(|side| side.counts.iter().rev().take(LOAD_ANSWERS));
        latest.fold((0, 0), |(requests, errors), (more, failed)| {
            (requests + u64::from(*more), errors + u64::from(*failed))
        })
    }

    /// A side that is out when Baton first sees it stays out, because a person may have drained it.
    pub(super) fn note(&mut self, traffic: &Traffic, rules: Rules) {
        let is_out = traffic.shares.iter().all(|share| *share == 0);
        if self.percent.is_none() {
            self.percent = Some(if is_out { 0 } else { FULL_SHARE });
            self.drained_by = is_out.then(|| "somebody".to_owned());
        }
        if self.percent == Some(0) && (is_out || !rules.counts_partial_drains()) {
            return self.forget_counts();
        }
        self.counts.push_back((traffic.requests, traffic.errors));
        if self.counts.len() > MAX_COUNTS {
            self.counts.pop_front();
        }
        match traffic.latency_ms {
            Some(ms) => {
                self.busy_ms.push_back(u64::from(ms.min(MAX_LATENCY_MS)) * u64::from(traffic.requests.max(1)))
            }
            None => self.busy_ms.clear(),
        }
        if self.busy_ms.len() > self.counts.len() {
            self.busy_ms.pop_front();
        }
    }

    fn forget_counts(&mut self) {
        self.counts.clear();
        self.busy_ms.clear();
    }

    pub(crate) fn set(&mut self, percent: u8, person: Option<&str>, now_ms: u64, rules: Rules) {
        match person {
            Some(person) => {
                self.drained_by = (percent == 0).then(|| person.to_owned());
                self.drains_ms.clear();
                self.overload = None;
                self.judged_ms = now_ms;
            }
            None if percent == 0 && self.percent != Some(0) => self.drains_ms.push_back(now_ms),
            None => {}
        }
        if self.drains_ms.len() > MAX_DRAINS {
            self.drains_ms.pop_front();
        }
        if percent == 0 && !rules.counts_partial_drains() {
            self.forget_counts();
        }
        self.percent = Some(percent);
    }

    pub(crate) fn remember(&mut self, overload: Option<Overload>) {
        self.overload = overload;
    }

    pub(crate) fn judge(&mut self, symptom: Option<&String>, now_ms: u64) {
        (self.is_sick, self.judged_ms) = (symptom.is_some(), now_ms);
        if let Some(symptom) = symptom {
            self.symptom.clone_from(symptom);
        }
    }
}
