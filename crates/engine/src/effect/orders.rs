//! The orders to agents, and the expressions for the leader.

use std::collections::BTreeMap;

use baton_plan::expression::{Expression, Facts, LossesIfWriting};
use baton_plan::native::Kind;

use crate::log::{AttemptKey, Subject};

/// An order to an agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// Carry out this attempt or probe, unless the journal says that it was done.
    Assign(Assignment),
    /// End the attempt's process tree and report.
    Stop {
        /// The attempt.
        key: AttemptKey,
        /// The reason, for people.
        reason: String,
    },
}

impl Effect {
    /// The attempt or probe that it concerns.
    pub fn key(&self) -> &AttemptKey {
        match self {
            Effect::Assign(Assignment { key, .. }) | Effect::Stop { key, .. } => key,
        }
    }
}

/// An attempt or a probe, with everything that the agent needs to know.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assignment {
    /// The attempt; for a probe, with the probe's own token.
    pub key: AttemptKey,
    /// It is a probe.
    pub probe: bool,
    /// It needs no Begin, and is ended when the lease expires.
    pub idempotent: bool,
    /// The action, with references filled in.
    pub action: AgentAction,
    /// The `BATON_…` variables.
    pub environment: BTreeMap<String, String>,
    /// How long it may take, milliseconds.
    pub timeout_ms: u64,
    /// The attempt has begun before, and must not be done again. A journal without it is an older copy.
    pub begun: bool,
}

/// An action for an agent, with references filled in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AgentAction {
    /// Make this call.
    Call(Call),
    /// Do nothing.
    Noop,
    /// Repeat this call until its condition holds.
    WaitUntil {
        /// The probe to ask.
        question: Call,
        /// Pause between two calls, milliseconds.
        interval_ms: u64,
        /// How long it must hold without interruption, milliseconds; with 0, once is enough.
        stable_ms: u64,
    },
    /// Make this call, report when it is ready, and keep it running.
    Lasting {
        /// The process or the fault.
        call: Call,
        /// How long it may run once it is ready, milliseconds.
        lasts_ms: u64,
    },
}

/// A process to start or a native action, with references filled in.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Call {
    /// A process.
    Process {
        /// The program and its arguments.
        argv: Vec<String>,
        /// Variables with the places where the agent reads their values: `env:NAME` or `file:PATH`.
        secrets: BTreeMap<String, String>,
    },
    /// A native action.
    Native {
        /// The kind of target.
        kind: Kind,
        /// The request, as JSON.
        asked: String,
    },
}

/// An expression that the leader must evaluate outside of apply.
#[derive(Debug, Clone, PartialEq)]
pub struct Evaluation {
    /// The run.
    pub run: String,
    /// The step's name.
    pub step: String,
    /// Which of the step's expressions it is.
    pub subject: Subject,
    /// The expression.
    pub expression: Expression,
    /// The facts that it can refer to.
    pub facts: Facts,
    /// The second bounds of the copies in `facts`.
    pub losses: LossesIfWriting,
}
