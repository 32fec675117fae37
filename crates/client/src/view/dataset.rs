//! Datasets and their copies.

use schemars::JsonSchema;
use serde::Serialize;

use super::Time;

/// Datasets, sorted by name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct DatasetList {
    /// The datasets.
    pub datasets: Vec<Dataset>,
    /// The log index of this state.
    pub revision: u64,
}

/// Data with one home and copies in other regions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Dataset {
    /// Its name.
    pub name: String,
    /// The team that is responsible for it.
    pub owner: Option<String>,
    /// What it is.
    pub description: Option<String>,
    /// The region that takes the writes.
    pub home: String,
    /// The run that moved the home there.
    pub moved_by: Option<String>,
    /// When the home's region was last heard, if it is gone.
    pub home_lost_at: Option<Time>,
    /// How much may be lost.
    pub objective_ms: Option<u64>,
    /// The plans that recover it.
    pub plans: Vec<String>,
    /// Its copies outside of the home, sorted by region.
    pub copies: Vec<DataCopy>,
    /// The text as registered.
    pub source: String,
}

/// One copy of a dataset.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct DataCopy {
    /// Its region.
    pub copy: String,
    /// How the data is copied, as in the file.
    pub by: String,
    /// How often it is made or compared.
    pub every_ms: Option<u64>,
    /// Whether it was measured to be synchronous.
    pub sync: Option<bool>,
    /// The last known lag, however old it is.
    pub behind_ms: Option<u64>,
    /// The largest lag of the last 24 hours.
    pub worst_ms: Option<u64>,
    /// How much a promotion would lose at most; `None` if that is unknown.
    pub loss_ms: Option<u64>,
    /// When the lag was measured.
    pub measured_at: Option<Time>,
    /// How long ago that was.
    pub age_ms: Option<u64>,
    /// Whether newer measurements have failed or are missing.
    pub old: bool,
    /// Whether it meets the conditions for a takeover, whatever it would lose.
    pub ready: bool,
    /// What is wrong with it.
    pub problems: Vec<CopyProblem>,
    /// Whether the probe has reported the lag. Otherwise Baton has compared positions on its own clock.
    pub reported: bool,
    /// While the home is gone: how much a promotion would lose at most if the home has kept writing.
    pub loss_if_writing_ms: Option<u64>,
}

/// Something wrong with a copy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct CopyProblem {
    /// What is wrong.
    pub what: String,
    /// What to do about it.
    pub next: String,
}

/// A copy that a run has made the home.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Promotion {
    /// The dataset.
    pub data: String,
    /// The old home.
    pub from: String,
    /// The new home.
    pub to: String,
    /// How much was lost at most; `None` if that is unknown.
    pub loss_ms: Option<u64>,
    /// How much may be lost.
    pub objective_ms: Option<u64>,
    /// How much was lost at most if the old home kept writing until its fence; `None` if no fence was confirmed.
    pub loss_if_writing_ms: Option<u64>,
}

impl Promotion {
    /// Whether the loss up to the last contact with the old home meets the objective; `None` if one of them is unknown.
    pub fn meets_objective(&self) -> Option<bool> {
        Some(self.loss_ms? <= self.objective_ms?)
    }
}
