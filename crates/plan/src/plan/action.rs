//! What a step does: its action.

use serde::{Deserialize, Serialize};

use super::command::Command;
use crate::expression::Expression;
use crate::reference::Template;

/// What a step does.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Action {
    /// A process that an agent in the step's region starts, or a native action of that agent.
    Command(Command),
    /// Nothing. With a region, the step still goes through an agent; without one, it is done at once.
    Noop,
    /// Waits for this many milliseconds, without an agent.
    WaitFor(u64),
    /// Waits until a probe succeeds. An agent in the step's region asks it.
    WaitUntil {
        /// The question. Exit code 0 means yes.
        probe: Command,
        /// The pause between two questions, in milliseconds.
        interval_ms: u64,
    },
    /// People have to agree.
    Approval(Approval),
    /// A person does something and reports it with evidence.
    Manual(Manual),
    /// A condition must be true.
    Gate(Gate),
    /// Waits for some of the steps that it needs.
    Barrier(Barrier),
    /// Runs another plan inside this run.
    Child(Child),
    /// As [`Action::WaitUntil`], but the probe must succeed without interruption for some time.
    WaitStable {
        /// The question. Exit code 0 means yes.
        probe: Command,
        /// The pause between two questions, in milliseconds.
        interval_ms: u64,
        /// How long the probe must succeed, in milliseconds.
        stable_ms: u64,
    },
}

impl Action {
    /// The action's key in a plan file.
    pub fn word(&self) -> &'static str {
        match self {
            Action::Command(Command::Native(native)) => native.kind.word(),
            Action::Command(_) => "command",
            Action::Noop => "noop",
            Action::WaitFor(_) | Action::WaitUntil { .. } | Action::WaitStable { .. } => "wait",
            Action::Approval(_) => "approval",
            Action::Manual(_) => "manual",
            Action::Gate(_) => "gate",
            Action::Barrier(_) => "barrier",
            Action::Child(_) => "plan",
        }
    }

    /// The question of a wait.
    pub fn question(&self) -> Option<&Command> {
        match self {
            Action::WaitUntil { probe, .. } | Action::WaitStable { probe, .. } => Some(probe),
            _ => None,
        }
    }

    /// Whether it has an answer from an agent, so that it can be probed, judged and retried.
    pub(crate) fn is_performed(&self) -> bool {
        matches!(self, Action::Command(_))
    }

    /// Whether an agent performs it, or asks its question.
    pub(crate) fn is_by_agent(&self) -> bool {
        self.is_performed() || self.question().is_some()
    }

    /// Whether it is a native action. Its agent reports by itself if nothing happened.
    pub(crate) fn is_native(&self) -> bool {
        matches!(self, Action::Command(Command::Native(_)))
    }

    /// The values that it gives to a child plan.
    pub(crate) fn child_values(&self) -> impl Iterator<Item = &Template> {
        let params = if let Action::Child(child) = self { child.params.as_slice() } else { &[] };
        params.iter().map(|(_, value)| value)
    }

    /// The condition of a gate.
    pub(crate) fn gate(&self) -> Option<&Expression> {
        let Action::Gate(gate) = self else { return None };
        Some(&gate.expression)
    }
}

/// A step that asks people to agree.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Approval {
    /// The question.
    pub message: Template,
    /// How many different people must agree.
    pub approvers: u32,
    /// The roles that may decide: one of them is enough. Empty means that anybody may.
    pub roles: Vec<String>,
    /// How long to wait for an answer, in milliseconds. `None` means forever.
    pub timeout_ms: Option<u64>,
    /// What happens after that time.
    pub on_timeout: TimeoutAnswer,
    /// Whether the person who started the run may not agree.
    pub two_person: bool,
}

/// The result of an approval that nobody answered in time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TimeoutAnswer {
    /// The step fails.
    Decline,
    /// The step succeeds.
    Approve,
}

/// A step that a person does.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Manual {
    /// What to do.
    pub instructions: Template,
    /// The roles that may report it: one of them is enough. Empty means that anybody may.
    pub roles: Vec<String>,
    /// The time limit in milliseconds, after which the step fails.
    pub timeout_ms: Option<u64>,
}

/// A condition that must be true. If it is false, an operator can override it; otherwise the step fails.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Gate {
    /// The condition.
    pub expression: Expression,
    /// How long a false gate waits for an override, in milliseconds. `None` means forever.
    pub timeout_ms: Option<u64>,
}

/// Waits until enough of the steps that it needs are done.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Barrier {
    /// How many steps are enough.
    pub at_least: u32,
    /// How long to wait, in milliseconds, from the moment when the first of them could start.
    pub timeout_ms: Option<u64>,
    /// Whether the run continues after that time with the steps that are done. Otherwise the barrier fails.
    pub proceed: bool,
}

/// Another plan that runs inside this run.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Child {
    /// The plan's name. The run uses its newest version at the start.
    pub plan: String,
    /// The values of its parameters, in the order of the file.
    pub params: Vec<(String, Template)>,
}
