//! What a registered drill checks while it runs.
//!
//! Stored in the snapshot since cluster version 3: append only.

use baton_plan::stored::since_4;
use serde::{Deserialize, Serialize};

/// The checks of one run of a drill. They are copied at its start, so registering the drill again does not change them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DrillChecks {
    /// The pause between two checks of the steady state, in milliseconds.
    pub interval_ms: Option<u64>,
    /// The plan that a trigger must start.
    pub(super) expected_plan: Option<String>,
    /// The run of that plan, once a trigger has started it.
    pub recovery: Option<String>,
    /// Whether that run has succeeded or why it has not, once that is decided.
    pub outcome: Option<Result<(), String>>,
    /// What becomes of the drill's steps once they have succeeded.
    #[serde(with = "since_4")]
    pub(super) afterwards: Afterwards,
}

/// What becomes of the steps of a drill once they have succeeded.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Afterwards {
    /// Their effects stay.
    #[default]
    Keep,
    /// They will be undone.
    Undo,
    /// They have succeeded, and their undo has begun.
    Undoing,
}
