//! The status of a run, and which status may follow.

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

/// The status of a run. People see these words, see [`RunStatus::word`].
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, IntoStaticStr,
)]
#[strum(serialize_all = "snake_case")]
pub enum RunStatus {
    /// Steps are granted as they become ready, or the last ones are under way.
    #[default]
    Running,
    /// Nothing new starts until an operator resumes the run.
    Paused,
    /// What was done is being undone, in reverse order.
    Unwinding,
    /// An undo needs a person.
    Stuck,
    /// Every step is done.
    Succeeded,
    /// A step failed.
    Failed,
    /// An operator canceled it.
    Canceled,
    /// What was done was undone.
    Undone,
}

impl RunStatus {
    /// All of them.
    pub const ALL: [RunStatus; 8] = [
        RunStatus::Running,
        RunStatus::Paused,
        RunStatus::Unwinding,
        RunStatus::Stuck,
        RunStatus::Succeeded,
        RunStatus::Failed,
        RunStatus::Canceled,
        RunStatus::Undone,
    ];

    /// The transition table: whether `next` may follow.
    pub fn may_become(self, next: RunStatus) -> bool {
        use RunStatus::*;
        match self {
            Running => matches!(next, Paused | Stuck | Unwinding | Succeeded | Failed | Canceled),
            Paused => matches!(next, Running | Unwinding | Succeeded | Failed | Canceled | Undone),
            Unwinding => matches!(next, Paused | Stuck | Undone),
            Stuck => matches!(next, Running | Paused | Unwinding | Failed | Undone),
            // A run that has ended can still be undone by a person, and a failed one can be tried again.
            Succeeded | Canceled => next == Unwinding,
            Failed => matches!(next, Running | Unwinding),
            Undone => false,
        }
    }

    /// Whether the run has ended. Only a person can still change it.
    pub fn has_ended(self) -> bool {
        matches!(self, RunStatus::Succeeded | RunStatus::Failed | RunStatus::Canceled | RunStatus::Undone)
    }

    /// The status as people and programs see it.
    pub fn word(self) -> &'static str {
        self.into()
    }
}
