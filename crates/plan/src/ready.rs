//! What a plan says about the checks of its readiness. Stored since cluster version 3: append only.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::plan::command::Probe;

/// How often a plan is checked unless it says otherwise, in milliseconds.
pub const DEFAULT_INTERVAL_MS: u64 = 30 * 60_000;

/// The value of `ifLost` for a plan that assumes no lost region.
pub const NO_REGION: &str = "none";

/// `spec.ready`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ReadySettings {
    /// The time between two checks, in milliseconds. `None` turns the regular check off.
    pub every_ms: Option<u64>,
    /// The values of parameters for the check.
    pub params: BTreeMap<String, String>,
    /// The region that is assumed to be lost, or [`NO_REGION`]. `None` means that the plan shows which one it is.
    pub if_lost: Option<String>,
}

/// The `ready` of a step or a step template.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ReadyCheck {
    /// The step is not checked, not even by the built-in check of its action.
    Off,
    /// A question that is asked in addition to the built-in check. Yes means that the step could start now.
    Ask(Probe),
}
