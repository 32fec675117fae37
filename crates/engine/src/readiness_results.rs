//! Whether the cluster is prepared: when it was backed up, how the last real run and the last drill of each plan went, and
//! what the checks of readiness have found.
//!
//! Stored in the snapshot since cluster version 2: append only.

use std::collections::BTreeMap;

use baton_plan::stored::{since_3, since_4};
use serde::{Deserialize, Serialize};

use crate::run::forecast::DurationRange;

/// What was practised, and when.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Readiness {
    /// When the last backup began, Unix milliseconds; 0: never.
    pub backup_wall_ms: i64,
    /// By plan, once one of its runs has succeeded or missed its objective.
    pub plans: BTreeMap<String, PlanSuccesses>,
    /// The last check whose result differed from the one before, by plan and [`CheckResult::flags`].
    #[serde(with = "since_3")]
    pub results: BTreeMap<String, CheckResult>,
}

/// Whether a plan would work, as one check found it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckResult {
    /// The version of the plan.
    pub version: u32,
    /// The region that was assumed to be lost.
    pub if_lost: Option<String>,
    /// `None` if something could not be checked, and nothing else is in the way.
    pub ready: Option<bool>,
    /// How long the recovery would take.
    pub takes: Option<DurationRange>,
    /// What is in the way, followed by what could not be checked.
    pub problems: Vec<Problem>,
    /// What is wrong, but would not stop the recovery.
    pub warnings: Vec<Problem>,
    /// Where to find the loss of data, which changes too often to be a part of the result.
    pub children_with_data: Vec<ChildWithData>,
    /// When the check ended, Unix milliseconds; 0: there was none.
    pub wall_ms: i64,
    /// For the recovery of a service: how it differs from the plan's regular check, as flags of `baton ready`.
    #[serde(default, with = "since_4")]
    pub flags: String,
    /// The services of the plan. The result is valid until one of them changes.
    #[serde(default, with = "since_4")]
    pub services: BTreeMap<String, ServiceRevision>,
    /// The steps whose action was checked against its target.
    #[serde(default, with = "since_4")]
    pub checked_in_depth: Vec<String>,
    /// The steps of which only a part was checked.
    #[serde(default, with = "since_4")]
    pub checked_in_part: Vec<String>,
    /// Where the plan intends to wait for people.
    #[serde(default, with = "since_4")]
    pub waits: Vec<Problem>,
}

/// Identifies a state of a service.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ServiceRevision {
    /// The log entry that registered it; 0 if it is not registered.
    pub registered: u64,
    /// The generation of its record, which begins again after a deletion.
    pub generation: u64,
}

/// A child plan that recovers datasets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChildWithData {
    /// Its name.
    pub plan: String,
    /// The values of its parameters.
    pub params: BTreeMap<String, String>,
}

/// Something that a check has found.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// The step, unless it concerns the whole plan.
    pub step: Option<String>,
    /// The region of the step.
    pub region: Option<String>,
    /// The agent that it concerns.
    pub agent: Option<String>,
    /// What is wrong.
    pub what: String,
    /// The command that helps.
    pub next: String,
}

impl CheckResult {
    /// The same result once it cannot be relied on: a yes becomes unknown for this reason, and a no stays.
    #[must_use]
    pub fn outdated(mut self, why: Problem) -> CheckResult {
        if self.ready == Some(true) {
            (self.ready, self.takes) = (None, None);
            self.problems.push(why);
        } else {
            self.warnings.push(why);
        }
        self
    }

    /// Whether the two say the same. Numbers in messages do not count, because tools print times and process ids.
    pub fn is_same(&self, other: &CheckResult) -> bool {
        let comparable = |result: &CheckResult| {
            let mut result = CheckResult { wall_ms: 0, ..result.clone() };
            for problem in result.problems.iter_mut().chain(&mut result.warnings) {
                problem.what.retain(|letter| !letter.is_ascii_digit());
            }
            result
        };
        comparable(self) == comparable(other)
    }
}

impl Problem {
    /// A problem of the whole plan.
    pub fn new(what: impl Into<String>, next: impl Into<String>) -> Problem {
        Problem { what: what.into(), next: next.into(), ..Problem::default() }
    }

    /// No check has confirmed the result with this key for too long.
    pub fn too_old(key: &str) -> Problem {
        Problem::new("its last check is more than two intervals old", format!("baton ready {key}"))
    }

    /// The same about a step that the real run may leave out.
    pub(crate) fn if_reached(self) -> Problem {
        Problem { what: format!("{}; only a run can tell whether the step is needed", self.what), ..self }
    }
}

/// The last successes of a plan.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlanSuccesses {
    /// The last real run.
    pub run: Option<Success>,
    /// The last drill.
    pub drill: Option<Success>,
    /// How many runs and drills missed the recovery time objective.
    pub missed: u64,
}

/// A run that has succeeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Success {
    /// When it ended, Unix milliseconds.
    pub wall_ms: i64,
    /// How long the recovery took, milliseconds.
    pub recovery_ms: u64,
}

impl PlanSuccesses {
    /// The newer of the two.
    pub fn last(&self) -> Option<Success> {
        self.run.into_iter().chain(self.drill).max_by_key(|success| success.wall_ms)
    }
}
