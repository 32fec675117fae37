//! The decisions that people make about runs and steps.

use std::fmt;

use schemars::JsonSchema;
use serde::de::value::{Error, StrDeserializer};
use serde::{Deserialize, Serialize};

/// What is decided. It has the same name in the protocol, in JSON and in forms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum DecisionKind {
    /// Start nothing new until the run is resumed.
    Pause,
    /// Continue a paused run.
    Resume,
    /// End the run as soon as the running steps have ended.
    Cancel,
    /// End the run, and undo what was done.
    CancelUndo,
    /// Undo what the run has done, in reverse order.
    Undo,
    /// Treat the old side as gone from here on, in the whole run or in one step.
    Escalate,
    /// Attempt a step or its undo again. Without a step, continue a failed run.
    Retry,
    /// Agree to an approval.
    Approve,
    /// Decline an approval, manual work, or overriding a gate.
    Decline,
    /// Manual work is done. The reason says what proves it.
    Finish,
    /// Let the run pass a gate whose condition does not hold. Without a step, begin a move without its needs.
    Override,
    /// Continue the run without the step, or without its undo.
    Skip,
    /// The step took effect.
    ResolveSucceeded,
    /// The step had no effect, and must not be attempted again.
    ResolveFailed,
    /// The step had no effect, and is to be attempted again.
    ResolveRetry,
    /// Do a failed step's branch again from its first step. What must not happen twice is undone first.
    Repeat,
    /// Do the branch again, even if something that has no undo then happens twice.
    RepeatDespiteEffects,
}

impl DecisionKind {
    /// The decision with this name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::deserialize(StrDeserializer::<Error>::new(name)).ok()
    }

    /// Whether it is always about the whole run.
    pub fn is_about_run(self) -> bool {
        matches!(self, Self::Pause | Self::Resume | Self::Cancel | Self::CancelUndo | Self::Undo)
    }
}

/// Its name, such as `resolve_succeeded`.
impl fmt::Display for DecisionKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}
