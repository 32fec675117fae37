//! The stages of an attempt.

use std::collections::BTreeMap;

use baton_storage::codec;

use crate::attempt::{Action, Assignment, Key, Outcome, Report};
use crate::journal::hash;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Stage {
    /// Waits for the lease, for a slot, or for the end of an older attempt of the same step.
    Waiting(Assignment),
    /// The journal says that an earlier agent asked to begin. The leader will send the assignment again.
    Asked,
    /// The agent has asked the leader whether the attempt may begin.
    Asking(Assignment),
    /// The fact `Started` is being written to the journal.
    Starting(Assignment),
    /// A supervisor runs it, or the processes of a dead one are being ended.
    Running { boot: String },
    /// The end is being written to the journal.
    Concluding(Report),
    /// The report is repeated until it is acknowledged.
    Finished(Report),
}

impl Stage {
    /// Whether the attempt takes one of the agent's slots, as steps with a process do.
    pub(super) fn holds_slot(&self) -> bool {
        match self {
            Stage::Asking(assignment) | Stage::Starting(assignment) => assignment.action != Action::Noop,
            Stage::Running { .. } => true,
            Stage::Waiting(_) | Stage::Asked | Stage::Concluding(_) | Stage::Finished(_) => false,
        }
    }
}

pub(super) fn stopped_before_start(key: Key, reason: &str) -> Report {
    Report::bare(key, Outcome::NotStarted, format!("stopped before it started: {reason}"))
}

/// A hash that differs if two assignments with the same token ask for different actions.
pub(super) fn action_hash(assignment: &Assignment) -> u64 {
    // The environment and the timeout are left out: a leader of a newer version may add to them.
    hash(&codec::encode(&Assignment { environment: BTreeMap::new(), timeout_ms: 0, ..assignment.clone() }))
}
