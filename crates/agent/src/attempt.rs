//! Stored: append-only (see CONTRIBUTING). One attempt as the agent knows it: its assignment and its report.

use std::collections::BTreeMap;
use std::fmt;

use baton_storage::codec::Record;
use serde::{Deserialize, Serialize};

/// Identifies an attempt.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Key {
    pub run: String,
    pub step: String,
    /// Counts from 1.
    pub attempt: u32,
    /// The fencing token. A newer attempt has a larger one, across all runs.
    pub token: u64,
}

/// A run and one of its steps.
pub(crate) type StepOfRun = (String, String);

impl Key {
    /// The step, without the attempt.
    pub(crate) fn step_of_run(&self) -> StepOfRun {
        (self.run.clone(), self.step.clone())
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Key { run, step, attempt, token } = self;
        write!(f, "{run}/{step} attempt {attempt} (token {token})")
    }
}

/// A variable from the coordinator, which only the agent reads: after how many milliseconds without contact it ends the
/// attempt.
pub(crate) const ENDS_WITHOUT_CONTACT: &str = "BATON_ENDS_WITHOUT_CONTACT_MS";

/// Set for an idempotent attempt that must ask to begin, because its conditions may change. It is not passed to the step.
pub(crate) const ASKS_TO_BEGIN: &str = "BATON_ASKS_TO_BEGIN";
/// Set to `do` or `undo` for a step that has an undo, once no agent goes back to a release that cannot read that line.
pub(crate) const JOURNALS_DIRECTION: &str = "BATON_JOURNALS_DIRECTION";
/// The step's `success` and its facts as JSON; empty if only the leader can evaluate it. Only the supervisor reads it.
pub(crate) const SUCCESS: &str = "BATON_SUCCESS";

/// The token of all queries. It is older than that of any attempt, so a query never raises a target's fence.
pub(crate) const QUERY_TOKEN: u64 = 0;

/// One attempt that the leader assigns to this agent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assignment {
    pub key: Key,
    /// A question that changes nothing. It needs no Begin and is not journaled.
    pub probe: bool,
    /// Needs no Begin. Its supervisor ends it when the lease expires.
    pub idempotent: bool,
    pub action: Action,
    pub environment: BTreeMap<String, String>,
    /// Zero means no limit.
    pub timeout_ms: u64,
}

impl Assignment {
    /// After how many milliseconds without contact the agent ends the attempt.
    pub(crate) fn ends_unheard_ms(&self) -> Option<u64> {
        self.environment.get(ENDS_WITHOUT_CONTACT)?.parse().ok()
    }

    /// Whether it belongs to a query, and not to an attempt of a step.
    pub(crate) fn is_query(&self) -> bool {
        self.key.token == QUERY_TOKEN
    }
}

/// What an attempt does.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Action {
    /// A process with this argv.
    Command(Vec<String>),
    /// Nothing.
    Noop,
    /// A command that is repeated until it exits with 0.
    Wait { until: Vec<String>, interval_ms: u64 },
    /// A process with secrets, or a native action.
    Call(Call),
    /// A question that is repeated until the answer has been yes for `stable_ms`.
    Until { question: Call, interval_ms: u64, stable_ms: u64 },
    /// A process or a fault that keeps running for at most `lasts_ms` once it is ready.
    Lasting { call: Call, lasts_ms: u64 },
}

impl Action {
    /// Whether the agent performs it without another program.
    pub(crate) fn is_native(&self) -> bool {
        match self {
            Action::Call(call) | Action::Lasting { call, .. } | Action::Until { question: call, .. } => {
                matches!(call, Call::Native { .. })
            }
            _ => false,
        }
    }

    /// How long it may run once it is ready, if it has `lasts`.
    pub(crate) fn lasts_ms(&self) -> Option<u64> {
        match self {
            Action::Lasting { lasts_ms, .. } => Some(*lasts_ms),
            _ => None,
        }
    }
}

/// What one process of an attempt does.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Call {
    /// Runs an argv. `secrets` are environment variables, each with the place where its value is read.
    Process { argv: Vec<String>, secrets: BTreeMap<String, String> },
    /// A native action: its kind, and its parameters as JSON.
    Native { kind: String, asked: String },
}

impl Call {
    /// A process without secrets.
    pub fn process(argv: Vec<String>) -> Call {
        Call::Process { argv, secrets: BTreeMap::new() }
    }
}

/// The outcome of an attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Outcome {
    Succeeded,
    Failed,
    /// The attempt ended without a clear result. None of its processes is left.
    Unknown,
    /// The attempt never started and never will.
    NotStarted,
}

/// Why an attempt ended, as far as the engine decides by it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// It reached the timeout of its assignment, or one of its native action.
    TimedOut,
    Other,
}

impl Cause {
    /// Its stored name.
    fn name(self) -> &'static str {
        match self {
            Cause::TimedOut => "timed-out",
            Cause::Other => "other",
        }
    }
}

/// The outcome of an attempt, with details for people and for later steps.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    pub key: Key,
    pub probe: bool,
    pub outcome: Outcome,
    pub exit_code: Option<i32>,
    /// For people: "timed out after 20 s".
    pub reason: String,
    pub outputs: BTreeMap<String, String>,
    /// The end of each stream, limited in size.
    pub stdout: String,
    pub stderr: String,
}

/// The name of an entry among a report's outputs that explains why others are missing. No real output can have this
/// name. An older agent that finds the entry on disk passes it on, and no step asks for it.
pub(crate) const MISSING_OUTPUTS: &str = "";

/// The name of the entry among a report's outputs that has the attempt's footprint. No real output can have this name,
/// and older agents can still read the report.
pub(crate) const FOOTPRINT: &str = " footprint";

/// The name of the entry among a report's outputs that has the attempt's [`Cause`], for the same reason.
const CAUSE: &str = " cause";

impl Report {
    /// A report without a process behind it.
    pub fn bare(key: Key, outcome: Outcome, reason: impl Into<String>) -> Report {
        Report {
            key,
            probe: false,
            outcome,
            exit_code: None,
            reason: reason.into(),
            outputs: BTreeMap::new(),
            stdout: String::new(),
            stderr: String::new(),
        }
        .with_cause(Cause::Other)
    }

    /// Stores the cause among the outputs, if the outcome can have more than one cause.
    pub fn with_cause(mut self, cause: Cause) -> Report {
        if self.may_have_timed_out() {
            self.outputs.insert(CAUSE.into(), cause.name().into());
        }
        self
    }

    /// Removes the cause from the outputs. Returns `None` if an older release wrote the report.
    pub fn take_cause(&mut self) -> Option<Cause> {
        match self.outputs.remove(CAUSE) {
            Some(name) if name == Cause::TimedOut.name() => Some(Cause::TimedOut),
            None if self.may_have_timed_out() => None,
            _ => Some(Cause::Other),
        }
    }

    fn may_have_timed_out(&self) -> bool {
        matches!(self.outcome, Outcome::Failed | Outcome::Unknown)
    }

    /// The report of a `noop` step, which needs no process.
    pub(crate) fn noop(key: Key) -> Report {
        Report { exit_code: Some(0), ..Report::bare(key, Outcome::Succeeded, "") }
    }
}

impl Record for Assignment {
    const MAGIC: u8 = 0xa1;
    const VERSION: u16 = 1;
}

/// The exit record in an attempt's directory.
impl Record for Report {
    const MAGIC: u8 = 0xa2;
    const VERSION: u16 = 1;
}
