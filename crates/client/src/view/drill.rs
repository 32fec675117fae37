//! Drills: of the leader, and of plans.

use std::collections::BTreeMap;

use serde::Serialize;

use super::{Cancellation, RunKind, RunStatus, RunView, StepStatus, StepView};

// The steps that a registered drill adds to its plan.
const STEADY_BEFORE: &str = "steady-before";
const STEADY_DURING: &str = "steady-during";
const STEADY_AFTER: &str = "steady-after";
const EXPECT: &str = "expect";

/// Whether the leader can be taken away now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DrillTerms {
    /// The reasons against it, one sentence each.
    pub hindrances: Vec<String>,
    /// By how many milliseconds each coordinator's wall clock is ahead of the leader's.
    pub clocks: BTreeMap<u64, i64>,
}

/// The effects that the steps of drills left on the agents.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DrillMarks {
    /// One for each time that a step took effect.
    pub marks: Vec<DrillMark>,
    /// Live agents that did not answer, or are of an older release.
    pub silent: Vec<String>,
}

/// A step took effect once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DrillMark {
    /// The run.
    pub run: String,
    /// The step's name.
    pub step: String,
    /// Where it took effect.
    pub agent: String,
}

/// How the drill of a plan ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// It succeeded, and its objectives were checked.
    Passed,
    /// A step failed, the system did not stay steady, the expected recovery did not happen, or it took too long.
    Failed,
    /// Nothing was checked, or the system was not steady before.
    Inconclusive,
    /// A person, a signal or a real run stopped it.
    Stopped,
    /// It has not ended.
    Running,
}

impl Verdict {
    /// The verdict as people read it.
    pub fn word(self) -> &'static str {
        match self {
            Verdict::Passed => "passed",
            Verdict::Failed => "failed",
            Verdict::Inconclusive => "inconclusive",
            Verdict::Stopped => "stopped",
            Verdict::Running => "running",
        }
    }
}

impl RunView {
    /// Whether the step is a registered drill's check of the steady state.
    pub(super) fn is_steady_check(&self, step: &StepView) -> bool {
        self.kind == RunKind::Drill
            && [STEADY_BEFORE, STEADY_DURING, STEADY_AFTER].contains(&step.step.as_str())
    }

    /// Judges the run as a drill, and says why where that is not obvious. `duration` writes milliseconds for people.
    pub fn drill_verdict(&self, duration: impl Fn(u64) -> String) -> (Verdict, String) {
        let reason = self.reason.clone().unwrap_or_default();
        let expect = self.step(EXPECT).filter(|_| self.kind == RunKind::Drill);
        let is_checked =
            self.objectives.rto_ms.is_some() || self.step(STEADY_AFTER).is_some() || expect.is_some();
        match self.status() {
            _ if !self.has_ended() => (Verdict::Running, reason),
            RunStatus::Succeeded => match self.objectives.rto_ms {
                Some(rto_ms) if self.recovery.elapsed_ms > rto_ms => {
                    let took = duration(self.recovery.elapsed_ms);
                    (Verdict::Failed, format!("it took {took}, and the objective is {}", duration(rto_ms)))
                }
                _ if is_checked => self.missed_fault.clone().unwrap_or((Verdict::Passed, reason)),
                _ => {
                    let why =
                        "nothing was checked: give the plan `objectives.rto`, or the drill a steady state";
                    (Verdict::Inconclusive, why.into())
                }
            },
            // The run is `failed` instead if one of its steps was not undone.
            RunStatus::Undone if self.cancellation == Some(Cancellation::ForExpectedRecovery) => {
                let run = expect.and_then(|step| step.outputs.get("run")).map_or("", String::as_str);
                let why = format!(
                    "{run} started in time, and the drill made way for it; its result was not checked"
                );
                (Verdict::Passed, why)
            }
            _ if self.cancellation.is_some() => (Verdict::Stopped, reason),
            _ if self.step(STEADY_BEFORE).is_some_and(|step| step.status() == StepStatus::Failed) => {
                (Verdict::Inconclusive, "the system was not steady before the drill".into())
            }
            _ => (Verdict::Failed, reason),
        }
    }

    #[doc(hidden)]
    #[deprecated(note = "use `drill_verdict`")]
    pub fn judged(&self, duration: impl Fn(u64) -> String) -> (Verdict, String) {
        self.drill_verdict(duration)
    }
}
