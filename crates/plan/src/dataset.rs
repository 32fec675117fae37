//! Datasets: where data is written, which copies it has, and how their lag is measured.
//!
//! The order of the variants and fields is the format on disk: only append.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::automation::about::About;
use crate::params::ParamScope;
pub use crate::plan::RecoveredData;
use crate::plan::{Command, Plan, StepIndex};

/// Data with one home and copies in other regions.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Dataset {
    /// Its metadata.
    pub about: About,
    /// The region that takes the writes, until a run promotes a copy.
    pub home: String,
    /// The recovery point objective, in milliseconds.
    pub rpo_ms: Option<u64>,
    /// The copies by region. The entry of the current home is not used.
    pub copies: BTreeMap<String, DataCopy>,
}

/// One copy of a dataset.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct DataCopy {
    /// How the data is copied.
    pub by: CopyMethod,
    /// Whether the home should wait for this copy before it acknowledges a write.
    pub sync: bool,
    /// How often a copy or a comparison is made, in milliseconds.
    pub every_ms: Option<u64>,
    /// How its lag is measured.
    pub behind: Option<LagProbe>,
}

/// How data is copied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum CopyMethod {
    /// Everything is copied at intervals.
    Full,
    /// Snapshots are taken at intervals.
    Snapshot,
    /// The log of the home is replayed.
    Log,
    /// Rows with a newer key are copied.
    Keys,
    /// Transactions are applied row by row.
    Transactions,
    /// Both sides take writes, which are merged later.
    Merge,
    /// Both sides take writes, and send them to each other.
    BothWays,
}

/// The action that measures the lag of a copy.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LagProbe {
    /// The region whose agents run it.
    pub region: String,
    /// The only agent that may run it.
    pub agent: Option<String>,
    /// The action.
    pub command: Command,
    /// The parameters of its step template.
    pub params: BTreeMap<String, String>,
    /// Its time limit, in milliseconds.
    pub timeout_ms: u64,
}

impl CopyMethod {
    /// The words in files.
    pub const WORDS: [(&str, CopyMethod); 7] = [
        ("full", CopyMethod::Full),
        ("snapshot", CopyMethod::Snapshot),
        ("log", CopyMethod::Log),
        ("keys", CopyMethod::Keys),
        ("transactions", CopyMethod::Transactions),
        ("merge", CopyMethod::Merge),
        ("both-ways", CopyMethod::BothWays),
    ];

    /// Its name in files.
    pub fn name(self) -> &'static str {
        CopyMethod::WORDS.into_iter().find(|(_, method)| *method == self).map_or("", |(word, _)| word)
    }

    /// Whether the copy is made at intervals, so that its lag is its age.
    pub fn is_periodic(self) -> bool {
        matches!(self, CopyMethod::Full | CopyMethod::Snapshot)
    }
}

impl DataCopy {
    /// Whether this kind of copy can meet an objective at all.
    pub fn can_meet(&self, rpo_ms: u64) -> bool {
        match self.every_ms.filter(|_| self.by.is_periodic()) {
            Some(every_ms) => every_ms <= rpo_ms,
            None => rpo_ms > 0 || self.sync,
        }
    }
}

impl Dataset {
    /// The pause between two measurements of a copy, in milliseconds.
    pub fn interval_ms(&self, copy: &DataCopy) -> u64 {
        match copy.every_ms.filter(|_| copy.by.is_periodic()) {
            Some(every_ms) => (every_ms / 10).clamp(2000, 300_000),
            None => self.rpo_ms.map_or(10_000, |rpo_ms| (rpo_ms / 5).clamp(2000, 30_000)),
        }
    }

    /// How much an activation in this region may lose without a question, in milliseconds. `None` if there is no limit.
    pub fn loss_limit_ms(&self, region: &str) -> Option<u64> {
        let Some(copy) = self.copies.get(region) else { return self.rpo_ms.filter(|_| self.home == region) };
        match copy.by {
            CopyMethod::Merge | CopyMethod::BothWays => None,
            by if by.is_periodic() => Some(self.rpo_ms?.max(copy.every_ms.unwrap_or(0))),
            _ => self.rpo_ms,
        }
    }

    /// The stricter of its own objective and that of a plan, in milliseconds.
    pub fn objective_ms(&self, plan: &Plan) -> Option<u64> {
        self.rpo_ms.into_iter().chain(plan.rpo_ms).min()
    }

    /// The region that a plan makes the home: that of the promoting step, else the parameter `to`, else the last region with
    /// a copy in which the plan acts. `None` if none of them has a copy or is the home.
    pub fn target(
        &self,
        home: &str,
        plan: &Plan,
        step: Option<StepIndex>,
        params: &BTreeMap<String, String>,
    ) -> Option<String> {
        let region = |index: StepIndex| plan.steps[index].region.as_ref()?.render(&ParamScope(params)).ok();
        let has_copy = |region: &String| self.copies.contains_key(region);
        let mut named = step.and_then(region).into_iter().chain(params.get("to").cloned());
        let mut used = (0..plan.steps.len()).rev().filter_map(region);
        named
            .find(|region| region == home || has_copy(region))
            .or_else(|| used.find(|region| region != home && has_copy(region)))
    }
}
