//! The steps of a run, and their attempts.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

use super::{Direction, DurationRange, Lock, Mode, Outcome, StepKind, StepStatus, Time};
use crate::{DecisionKind, legacy};

/// One step of a run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct StepView {
    /// Its name: `promote`, `restore[shard-1]`, `move-db/promote`.
    pub step: String,
    /// The fan-out or child plan that it belongs to.
    pub parent: Option<String>,
    /// Its item of the fan-out.
    pub item: Option<String>,
    /// Its status.
    #[schemars(with = "StepStatus")]
    pub status: String,
    /// Why it has this status, if that is not obvious.
    pub reason: Option<String>,
    /// The region where it runs; `None` if it needs no agent.
    pub region: Option<String>,
    /// Whether it can safely be repeated.
    pub idempotent: bool,
    /// Whether the run continues if it fails.
    pub optional: bool,
    /// Whether it is on the critical path.
    pub critical: bool,
    /// What it does.
    #[schemars(with = "StepKind")]
    pub kind: String,
    /// Whether it is being done or undone.
    #[schemars(with = "Direction")]
    pub direction: String,
    /// Whether it has an undo.
    pub undoable: bool,
    /// The modes in which it runs; empty means all of them.
    pub modes: Vec<String>,
    /// Its mode: that of the run, unless the step was escalated separately.
    #[schemars(with = "Mode")]
    pub mode: String,
    /// The steps that must be done before it.
    pub needs: Vec<String>,
    /// The usual duration of one attempt.
    pub estimate_ms: Option<u64>,
    /// Time until its next attempt, or until its wait ends.
    pub not_before_ms_left: Option<u64>,
    /// Locks that it holds.
    pub locks: Vec<String>,
    /// The locks that it waits for, and that others hold.
    pub waits_for_locks: Vec<Lock>,
    /// The units that it uses of each resource, while it is running or in doubt.
    pub draws: BTreeMap<String, u32>,
    /// The question to people, if it asks one.
    pub approval: Option<Approval>,
    /// What is known and what can be decided, if it needs a decision.
    pub doubt: Option<Doubt>,
    /// Its outputs.
    pub outputs: BTreeMap<String, String>,
    /// Every attempt, oldest first.
    pub attempts: Vec<AttemptView>,
    /// When it began: with its first attempt, or when people were asked, or when a barrier had something to wait for.
    pub started_at: Option<Time>,
    /// When it ended.
    pub ended_at: Option<Time>,
    /// Cluster time from its beginning to its end, or until now, with the pauses between attempts.
    pub elapsed_ms: u64,
    /// How long it took in earlier runs; `None` if it is new.
    pub usual: Option<DurationRange>,
}

/// A question to people, and who has agreed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Approval {
    /// The question, the instructions, or the gate's condition.
    pub message: String,
    /// The number of different people who must agree.
    pub approvers: u32,
    /// The roles that may decide: one of them is enough. Empty means that anybody may.
    pub roles: Vec<String>,
    /// Who has agreed.
    pub approved_by: Vec<String>,
    /// Time until the deadline, when a missing answer counts as one; `None` without a deadline.
    pub deadline_ms_left: Option<u64>,
    /// Whether the person who started the run may not agree.
    pub two_person: bool,
}

/// What is known about a step that needs a decision.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Doubt {
    /// Which agent had the step, when it last had contact, and whether the step started.
    pub known: String,
    /// The possible decisions.
    pub choices: Vec<Choice>,
    /// What can happen if the run goes on without the step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub danger: Option<Danger>,
    /// The number of the question. A decision that names it is refused once the question is out of date.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub question: Option<u64>,
}

/// A region that may still act, although the run would go on as if it could not.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Danger {
    /// The region that the step should have isolated.
    pub region: String,
    /// What can happen.
    pub text: String,
}

/// One possible decision.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Choice {
    /// The command to type.
    pub command: String,
    /// What the command does.
    pub what: String,
    /// The decision that the command makes; `None` if it makes none, or if an older coordinator answered.
    pub decision: Option<DecisionKind>,
}

impl Choice {
    /// Whether it stands for [`Client::finish_accepting_loss`](crate::Client::finish_accepting_loss).
    pub fn accepts_loss(&self) -> bool {
        self.command.ends_with(" --accept-loss")
    }

    /// What the command does, without the words that repeat its decision.
    pub fn effect(&self) -> &str {
        legacy::effect(self)
    }
}

/// One attempt of a step.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct AttemptView {
    /// Counts from 1.
    pub attempt: u32,
    /// The fencing token. A newer attempt has a larger one, across all runs.
    pub token: u64,
    /// The agent that made it; `None` if the step needs no agent.
    pub agent: Option<String>,
    /// Whether it does or undoes the step.
    #[schemars(with = "Direction")]
    pub direction: String,
    /// How it ended; `None` while it is running.
    #[schemars(with = "Option<Outcome>")]
    pub outcome: Option<String>,
    /// Why it ended this way, for people.
    pub reason: Option<String>,
    /// The exit code of its process, if that exited by itself.
    pub exit_code: Option<i32>,
    /// Whether the leader allowed its agent to act. An idempotent step needs no permission.
    pub begun: bool,
    /// When it was granted.
    pub started_at: Option<Time>,
    /// When its end was recorded.
    pub ended_at: Option<Time>,
    /// Cluster time from the grant until the end, or until now.
    pub elapsed_ms: u64,
    /// The last bytes of its stdout.
    pub stdout: String,
    /// The last bytes of its stderr.
    pub stderr: String,
    /// What its processes used and waited for; `None` if it had none, or has not ended.
    pub footprint: Option<super::Footprint>,
    /// If its step has `lasts`: the time until its process was ready.
    pub ready_ms: Option<u64>,
}

impl StepView {
    /// Whether the step has ended. It then changes only if the run is undone.
    pub fn has_ended(&self) -> bool {
        use StepStatus::*;
        matches!(self.status(), Succeeded | Failed | Skipped | Undone | UndoFailed | Canceled)
    }

    /// Whether steps that need this one can start: it succeeded, was skipped, or failed although optional.
    pub fn is_done(&self) -> bool {
        match self.status() {
            StepStatus::Succeeded | StepStatus::Skipped => true,
            StepStatus::Failed => self.optional,
            _ => false,
        }
    }

    /// Whether the step or its undo has failed, or is in doubt.
    pub fn is_in_trouble(&self) -> bool {
        matches!(self.status(), StepStatus::Failed | StepStatus::InDoubt | StepStatus::UndoFailed)
    }

    /// The newest attempt.
    pub fn last_attempt(&self) -> Option<&AttemptView> {
        self.attempts.last()
    }
}
