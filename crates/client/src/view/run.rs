//! Runs, their steps and attempts.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;

use super::{
    Approval, Coverage, DurationRange, LeaderDrill, Lock, Mode, Promotion, RunKind, RunStatus, StepKind,
    StepStatus, StepView, Time, Verdict,
};

/// The result of starting a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct StartedRun {
    /// Its id.
    pub run: String,
    /// The log index of the start.
    #[serde(skip)]
    pub revision: u64,
    /// Warnings, one sentence each.
    #[serde(skip)]
    pub warnings: Vec<String>,
}

/// The result of a decision.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct DecisionResult {
    /// The run.
    pub run: String,
    /// The dangers of the decision. Only the HTTP interface fills them in; the commands print them before they decide.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The run's status after the decision.
    #[schemars(with = "RunStatus")]
    pub status: String,
    /// Why the run has this status, if that is not obvious.
    pub reason: Option<String>,
    /// The step, if the decision was about one.
    pub step: Option<String>,
    /// The step's status after the decision.
    #[schemars(with = "Option<StepStatus>")]
    pub step_status: Option<String>,
    /// Which people have agreed so far, if the step needs that.
    pub approval: Option<Approval>,
    /// The log index of the decision.
    pub revision: u64,
}

/// A page of runs, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct RunList {
    /// The runs.
    pub runs: Vec<RunSummary>,
    /// Whether there are older runs.
    pub more: bool,
    /// The log index of this state.
    pub revision: u64,
}

/// A summary of a run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct RunSummary {
    /// Its id.
    pub run: String,
    /// Its plan's name.
    pub plan: String,
    /// Its plan's version.
    pub plan_version: u32,
    /// Its status.
    #[schemars(with = "RunStatus")]
    pub status: String,
    /// Why it has this status, if that is not obvious.
    pub reason: Option<String>,
    /// When it was started.
    pub started_at: Option<Time>,
    /// When it ended.
    pub ended_at: Option<Time>,
    /// The number of steps in its plan.
    pub steps: u32,
    /// The number of steps that are done: succeeded, skipped, or failed although optional.
    pub steps_done: u32,
    /// Whether it is an exercise.
    pub drill: bool,
    /// Whether the run cannot continue until a person decides.
    pub needs_operator: bool,
    /// Whether a step waits for a person. Other steps may continue meanwhile.
    pub has_question: bool,
}

/// The full state of a run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct RunView {
    /// Its id.
    pub run: String,
    /// Its plan's name.
    pub plan: String,
    /// Its plan's version.
    pub plan_version: u32,
    /// What it carries out.
    #[serde(skip)]
    pub kind: RunKind,
    /// Whether the old side is shut down, or treated as gone.
    #[schemars(with = "Mode")]
    pub mode: String,
    /// Whether the run is an exercise.
    pub drill: bool,
    /// Its status.
    #[schemars(with = "RunStatus")]
    pub status: String,
    /// Why it has this status, if that is not obvious.
    pub reason: Option<String>,
    /// Whether the run cannot continue until a person decides.
    pub needs_operator: bool,
    /// The number of optional steps that failed.
    pub exceptions: u32,
    /// What happened while the run continued without it, the newest first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub alarms: Vec<String>,
    /// The copies that it has promoted, and what was lost.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub promotions: Vec<Promotion>,
    /// The verdict of a drill that proves nothing, and the reason: its fault was not in place, or it executed no step.
    #[serde(skip)]
    pub missed_fault: Option<(Verdict, String)>,
    /// It had succeeded when its undo began.
    #[serde(skip)]
    pub was_undone_after_success: bool,
    /// For a drill that has ended: how much of its plan it executed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub coverage: Option<Coverage>,
    /// For a run of a leader drill: the result.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader_drill: Option<LeaderDrill>,
    /// For a shuffled drill: `reverse`, or its seed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shuffle: Option<String>,
    /// A recovery since its end, with which its undo or its retry would conflict.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub later_recovery: Option<LaterRecovery>,
    /// Set if the run was canceled, also while it is still stopping or being undone.
    #[serde(skip)]
    pub cancellation: Option<Cancellation>,
    /// Values of the plan's parameters.
    pub params: BTreeMap<String, String>,
    /// Who started it.
    pub operator: String,
    /// When it was started.
    pub started_at: Option<Time>,
    /// When it ended.
    pub ended_at: Option<Time>,
    /// Cluster time from its start until its end, or until now.
    pub elapsed_ms: u64,
    /// The recovery objectives in the plan.
    pub objectives: Objectives,
    /// How long the recovery has taken.
    pub recovery: Recovery,
    /// How long the run was expected to take when it began. It never changes, so it can be compared with what happened.
    pub forecast: Option<Forecast>,
    /// How long it will take from now on until the recovery is complete; `None` if nobody can tell.
    pub remaining: Option<DurationRange>,
    /// The length of the critical path, by the plan's estimates.
    pub predicted_ms: Option<u64>,
    /// The steps on the critical path, in order: by the estimates, and once the run has ended, as it happened.
    pub critical_path: Vec<String>,
    /// How often a new leader took over the run.
    pub takeovers: u32,
    /// Locks that the run holds from its start until its end.
    pub locks: Vec<String>,
    /// The locks that other runs hold, while this one is queued for them.
    pub waits_for_locks: Vec<Lock>,
    /// Child plans, with the version that the run uses of each.
    pub children: BTreeMap<String, u32>,
    /// The plan's steps in order, followed by those that fan-outs and child plans added.
    pub steps: Vec<StepView>,
    /// Its id in traces, in hexadecimal. Processes of its steps get it in `TRACEPARENT`.
    pub trace_id: Option<String>,
    /// The log index of this state.
    pub revision: u64,
}

/// A recovery that has run since another run ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct LaterRecovery {
    /// Its id.
    pub run: String,
    /// An undo or a retry of the earlier run is refused unless it names this question.
    pub question: u64,
}

/// Why a run was canceled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Cancellation {
    /// A person, a signal or a real run stopped it.
    Stopped,
    /// It is a drill, and the recovery that it expects needed its plan or its locks.
    ForExpectedRecovery,
}

/// The recovery time so far, as the plan defines it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Recovery {
    /// Cluster time from the run's start until the recovery is complete, or until now.
    pub elapsed_ms: u64,
    /// The same time since the start of the outage, if a trigger started the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since_outage_ms: Option<u64>,
    /// Whether the recovery is complete.
    pub over: bool,
    /// The step that completes the recovery; `None` means the end of the run.
    pub stop: Option<String>,
}

/// What was expected when a run began, from earlier runs and the plan's estimates.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Forecast {
    /// Half of such runs complete the recovery within this time.
    pub p50_ms: u64,
    /// Nine of ten such runs complete the recovery within this time.
    pub p90_ms: u64,
    /// The chance to meet the recovery time objective; `None` if the plan has none.
    pub chance_met: Option<Chance>,
    /// How many earlier runs the forecast is based on.
    pub runs: u32,
}

/// A chance in thousandths. In JSON it is a number from 0 to 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, JsonSchema)]
pub struct Chance(#[schemars(with = "f64", range(min = 0, max = 1))] pub u32);

impl Serialize for Chance {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_f64(f64::from(self.0) / 1000.0)
    }
}

/// Whether a recovery will be complete within its objective.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ObjectiveStatus {
    /// In at least nine of ten cases.
    Safe,
    /// In fewer than nine of ten cases.
    AtRisk,
    /// In fewer than half of all cases.
    Unlikely,
    /// The time is over.
    Missed,
}

/// The recovery objectives of a plan.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Objectives {
    /// Recovery time objective (RTO), in milliseconds.
    pub rto_ms: Option<u64>,
    /// Recovery point objective (RPO), in milliseconds.
    pub rpo_ms: Option<u64>,
}

impl RunView {
    /// Whether the run has ended. It then does not change any more.
    pub fn has_ended(&self) -> bool {
        self.ended_at.is_some()
    }

    /// Whether the recovery will be complete within the objective; `None` without an objective, without a forecast, and when
    /// it is complete.
    pub fn objective_status(&self) -> Option<ObjectiveStatus> {
        let objective_ms = self.objectives.rto_ms.filter(|_| !self.recovery.over && !self.has_ended())?;
        let left_ms = objective_ms.checked_sub(self.recovery.elapsed_ms);
        Some(match (left_ms, self.remaining) {
            (None, _) => ObjectiveStatus::Missed,
            (Some(_), None) => return None,
            (Some(left_ms), Some(remaining)) if remaining.p50_ms > left_ms => ObjectiveStatus::Unlikely,
            (Some(left_ms), Some(remaining)) if remaining.p90_ms > left_ms => ObjectiveStatus::AtRisk,
            _ => ObjectiveStatus::Safe,
        })
    }

    #[doc(hidden)]
    #[deprecated(note = "use `objective_status`")]
    pub fn outlook(&self) -> Option<ObjectiveStatus> {
        self.objective_status()
    }

    /// The names of the steps whose effects remain if the run is undone: they succeeded and have no undo.
    pub fn steps_without_undo(&self) -> Vec<&str> {
        let groups: BTreeSet<_> = self.steps.iter().filter_map(|step| step.parent.as_deref()).collect();
        let has_effect = |step: &&StepView| {
            step.status() == StepStatus::Succeeded
                && !step.attempts.is_empty()
                // A fault ends with its process.
                && !matches!(step.kind(), StepKind::Wait | StepKind::Fault)
                && !self.is_steady_check(step)
                && !groups.contains(step.step.as_str())
        };
        self.steps
            .iter()
            .filter(has_effect)
            .filter(|step| !step.undoable)
            .map(|step| step.step.as_str())
            .collect()
    }

    /// The step with this name.
    pub fn step(&self, name: &str) -> Option<&StepView> {
        self.steps.iter().find(|step| step.step == name)
    }
}
