//! The outcomes of attempts, and the answers of probes.

use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

/// How an attempt ended. An attempt that is under way has none.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Outcome {
    /// The attempt took effect.
    Succeeded,
    /// The action said that it failed, or it provably never started.
    Failed,
    /// It is not known whether the attempt took effect.
    Unknown,
}

impl Outcome {
    /// The outcome as people and programs see it.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

/// Whether a step is done or undone.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, IntoStaticStr,
)]
#[strum(serialize_all = "snake_case")]
pub enum Direction {
    /// The step is done.
    #[default]
    Do,
    /// The step is undone.
    Undo,
}

impl Direction {
    /// The direction as people and programs see it.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

/// The answer of a probe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ProbeAnswer {
    /// The effect exists.
    Happened,
    /// The effect is not there.
    DidNotHappen,
    /// The probe could not tell.
    Unknown,
}
