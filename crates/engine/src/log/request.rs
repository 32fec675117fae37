//! What people and programs ask for and decide.
//!
//! The order of the fields and variants is the format on disk: only append.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

/// Identifies a request. The same id with the same body gets the same answer without being carried out again; with
/// another body it is an error.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Request {
    /// Chosen by the client, unique for each thing that it wants done.
    pub id: String,
    /// Who asks, for the record.
    pub operator: String,
    /// The roles that the operator claims; approvals may require one. Names and roles are recorded, but not verified.
    pub roles: Vec<String>,
}

/// The operator name under which Baton acts by itself.
pub(crate) const SYSTEM_OPERATOR: &str = "Baton";

impl Request {
    /// A request of an operator who claims no roles.
    pub fn new(id: &str, operator: &str) -> Request {
        Request { id: id.to_owned(), operator: operator.to_owned(), roles: Vec::new() }
    }
}

/// How a run treats the side that it moves away from.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Mode {
    /// Both sides answer: a planned switchover.
    #[default]
    Graceful,
    /// The old side may be gone.
    Ungraceful,
}

/// A person's decision about a step whose outcome is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Resolution {
    /// It took effect.
    Succeeded,
    /// It did not take effect, and must not be attempted again.
    Failed,
    /// It did not take effect, and must be attempted again.
    Retry,
}

/// A person's decision about a run.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Decision {
    /// Start nothing new; steps under way continue.
    Pause,
    /// Let a paused run continue.
    Resume,
    /// End the run: nothing new begins, and steps under way that may be repeated are stopped.
    Cancel {
        /// Also undo what was done.
        undo: bool,
    },
    /// Undo what was done, in reverse order of the graph.
    Undo,
    /// Treat the old side as gone from now on, in the whole run or in one step.
    Escalate {
        /// The step's name; `None` means the whole run.
        step: Option<String>,
    },
    /// A decision on one step.
    Step {
        /// The step's name.
        step: String,
        /// The decision.
        choice: Choice,
    },
    /// Try a failed run again, from its current state. Since cluster version 2.
    Reopen,
    /// Begin a move without the services that it needs. Since cluster version 5.
    Override,
}

/// New values for a run that is paused or has failed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Correction {
    /// A step of the plan that is corrected, or the step that carries it out. `None` means the run's own plan.
    pub step: Option<String>,
    /// The parameters that change.
    pub params: BTreeMap<String, String>,
    /// The version with which that plan continues. It must be the newest.
    pub version: Option<u32>,
}

/// A person's decision about one step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Choice {
    /// Agree to an approval.
    Approve,
    /// Refuse an approval, manual work, or to override a gate.
    Decline,
    /// Manual work is done; the reason gives the evidence.
    Finish,
    /// Pass a gate that does not hold.
    Override,
    /// Continue without the step, or without its undo.
    Skip,
    /// Attempt a failed step, or a failed undo, again. In a fan-out, only the failed items are repeated.
    Retry,
    /// Ask the probe of a step in doubt again.
    Ask,
    /// Say how a step ended that is in doubt or has failed.
    Resolve(Resolution),
    /// Do everything that was done for a failed step again, from the first step of its branch. Since cluster version 2.
    Repeat {
        /// Also what must not happen twice and cannot be undone: a person knows that it happens twice.
        despite_effects: bool,
    },
}

impl Choice {
    /// The choice as people type it.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

/// What a person does to an agent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AgentChange {
    /// It ends the steps that it has, and takes no others until its process is started again.
    Drain,
    /// It takes steps again.
    Resume,
    /// It is gone for good, and so is everything that it left on its host.
    Remove,
}

/// What people do that the state does not decide.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AdminAction {
    /// Added a coordinator.
    AddMember(u64),
    /// Gave a coordinator a vote.
    PromoteMember(u64),
    /// Removed a coordinator.
    RemoveMember(u64),
    /// Moved leadership to this coordinator.
    TransferLeader(u64),
    /// Finalized an upgrade to this cluster version.
    FinalizeUpgrade(u32),
    /// Made a backup.
    Backup,
    /// A call was refused, possibly several times since the audit last recorded it.
    Refused {
        /// The service and the method.
        call: String,
        /// How often.
        times: u64,
    },
}

/// What a person does to a trigger or a notification.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AutomationChange {
    /// It may act again.
    Enable,
    /// It stays, and does nothing.
    Disable,
    /// It is forgotten.
    Delete,
}

/// Why an epoch began.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Cause {
    /// The cluster was restored from a backup.
    Restored,
    /// A new cluster was formed from the data of a surviving minority.
    Forced,
}

/// One of a step's expressions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Subject {
    /// `when`: whether the step is done at all.
    When,
    /// The expression of a gate: whether it holds.
    Gate,
    /// `success`: whether the attempt with this token succeeded.
    Success(u64),
}
