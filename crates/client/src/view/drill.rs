//! Drills: of the leader, and of plans.

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::Serialize;

use super::{AttemptView, Cancellation, Outcome, RunKind, RunStatus, RunView, StepStatus, StepView};

// The steps that a registered drill adds to its plan.
const STEADY_BEFORE: &str = "steady-before";
const STEADY_DURING: &str = "steady-during";
const STEADY_AFTER: &str = "steady-after";
const EXPECT: &str = "expect";
const CANARY_AFTER: &str = "canary-after";

/// The plan that `baton drill leader` registers.
const LEADER_PLAN: &str = "drill-leader";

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

/// The result of a leader drill, as each of its runs keeps it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct LeaderDrill {
    /// The verdict of the whole drill.
    pub verdict: Verdict,
    /// What the whole drill found.
    pub reason: String,
    /// For how long no step of this run was granted; `None` if the leader stayed.
    pub gap_ms: Option<u64>,
}

/// How much of its plan a drill executed. Items and the steps of child plans count one by one.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Coverage {
    /// The steps that do something.
    pub steps: u32,
    /// Those of them that succeeded. In a drill that did not succeed, those that began.
    pub executed: u32,
    /// The executed steps that did something else than in a real run.
    pub stand_ins: u32,
    /// It drills the move of a managed service, whose steps are checks themselves.
    #[serde(skip)]
    pub checks_sides: bool,
}

/// Such as "2 of 6 steps executed".
impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} of {} step{} executed",
            self.executed,
            self.steps,
            if self.steps == 1 { "" } else { "s" }
        )?;
        match self.stand_ins {
            0 => Ok(()),
            1 => write!(f, ", 1 as a stand-in"),
            count => write!(f, ", {count} as stand-ins"),
        }
    }
}

/// How a drill ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// It succeeded, and its objectives were checked.
    Passed,
    /// A step failed, the system did not stay steady, the expected recovery did not happen, or it took too long.
    Failed,
    /// Nothing was executed or checked, a fault was not in place, or the system was not steady before.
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

    /// For a registered drill with a canary: the step that judges its requests.
    pub fn canary_step(&self) -> Option<&StepView> {
        self.step(CANARY_AFTER).filter(|_| self.kind == RunKind::Drill)
    }

    /// Judges the run as a drill. The text says why where that is not obvious, and how many steps were executed.
    /// `duration` writes milliseconds for people.
    pub fn drill_verdict(&self, duration: impl Fn(u64) -> String) -> (Verdict, String) {
        let takeover = |drill: &LeaderDrill| {
            let gap = drill.gap_ms.map(|ms| format!("; the gap in this run was {ms} ms"));
            format!("{}{}", drill.reason, gap.unwrap_or_default())
        };
        if let Some(drill) = self.leader_drill.as_ref().filter(|_| self.plan == LEADER_PLAN) {
            return (drill.verdict, takeover(drill));
        }
        let (verdict, why) = match (self.judge(duration), self.coverage) {
            ((verdict, why), Some(coverage)) if why.is_empty() => (verdict, coverage.to_string()),
            ((verdict, why), Some(coverage)) => (verdict, format!("{why} ({coverage})")),
            (judged, None) => judged,
        };
        let takeover = self.leader_drill.as_ref().filter(|drill| drill.gap_ms.is_some()).map(takeover);
        let parts = Some(why).filter(|why| !why.is_empty()).into_iter().chain(takeover);
        (verdict, Vec::from_iter(parts).join("; "))
    }

    /// Whether it has succeeded. An undo afterwards does not change that.
    pub fn has_succeeded(&self) -> bool {
        self.status() == RunStatus::Succeeded || self.was_undone_after_success
    }

    /// Whether it is a run of a leader drill that has not recorded its verdict. That happens after the last round.
    pub fn lacks_leader_verdict(&self) -> bool {
        self.plan == LEADER_PLAN && self.leader_drill.is_none()
    }

    /// The verdict if a promotion has not provably kept its recovery point objective.
    fn judge_losses(&self, duration: impl Fn(u64) -> String) -> Option<(Verdict, String)> {
        self.promotions.iter().find_map(|promotion| match (promotion.loss_ms, promotion.objective_ms?) {
            (None, _) => {
                Some((Verdict::Inconclusive, format!("what it lost of {} is unknown", promotion.data)))
            }
            (Some(loss_ms), most_ms) => (loss_ms > most_ms).then(|| {
                let (loss, most) = (duration(loss_ms), duration(most_ms));
                (
                    Verdict::Failed,
                    format!("it lost up to {loss} of {}, and the objective is {most}", promotion.data),
                )
            }),
        })
    }

    /// The verdict if a drill that has lost the leader has also lost the outcome of an attempt.
    fn judge_takeover(&self) -> Option<(Verdict, String)> {
        self.leader_drill.as_ref()?;
        let is_unknown = |attempt: &AttemptView| attempt.begun && attempt.outcome() == Some(Outcome::Unknown);
        let step = self.steps.iter().find(|step| !step.idempotent && step.attempts.iter().any(is_unknown))?;
        Some((Verdict::Failed, format!("the outcome of an attempt of {} was unknown", step.step)))
    }

    fn judge(&self, duration: impl Fn(u64) -> String) -> (Verdict, String) {
        let reason = self.reason.clone().unwrap_or_default();
        let expect = self.step(EXPECT).filter(|_| self.kind == RunKind::Drill);
        let is_checked = self.objectives.rto_ms.is_some()
            || self.step(STEADY_AFTER).is_some()
            || self.coverage.is_some_and(|coverage| coverage.checks_sides)
            || expect.is_some()
            || self.canary_step().is_some()
            || self.shuffle.is_some()
            || self.leader_drill.is_some();
        match self.status() {
            _ if self.has_succeeded() => match (
                self.objectives.rto_ms,
                self.missed_fault
                    .clone()
                    .or_else(|| self.judge_losses(&duration))
                    .or_else(|| self.judge_takeover()),
            ) {
                (Some(rto_ms), _) if self.recovery.elapsed_ms > rto_ms => {
                    let took = duration(self.recovery.elapsed_ms);
                    (Verdict::Failed, format!("it took {took}, and the objective is {}", duration(rto_ms)))
                }
                (_, Some(flaw)) => flaw,
                _ if is_checked && self.exceptions > 0 => (Verdict::Passed, "with exceptions".into()),
                _ if is_checked => {
                    let findings = self.canary_step().and_then(|step| step.outputs.get("summary").cloned());
                    (Verdict::Passed, findings.unwrap_or_default())
                }
                _ if self.lacks_leader_verdict() => {
                    (Verdict::Inconclusive, "its leader drill has recorded no verdict".into())
                }
                _ => {
                    let why =
                        "nothing was checked: give the plan `objectives.rto`, or the drill a steady state";
                    (Verdict::Inconclusive, why.into())
                }
            },
            _ if !self.has_ended() => (Verdict::Running, reason),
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
            _ => self.missed_fault.clone().unwrap_or((Verdict::Failed, reason)),
        }
    }

    #[doc(hidden)]
    #[deprecated(note = "use `drill_verdict`")]
    pub fn judged(&self, duration: impl Fn(u64) -> String) -> (Verdict, String) {
        self.drill_verdict(duration)
    }
}
