//! The result of a correction.

use schemars::JsonSchema;
use serde::Serialize;

use super::RunStatus;

/// A run that continues with other values.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct CorrectedRun {
    /// Its id.
    pub run: String,
    /// Its status afterwards.
    #[schemars(with = "RunStatus")]
    pub status: String,
    /// The values and the steps that change, and the approvals that are asked again, for people.
    pub changes: Vec<String>,
    /// The log index of this state.
    pub revision: u64,
}
