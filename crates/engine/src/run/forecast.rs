//! The forecast from the start of a run, and whether the run has met its objective.
//!
//! Stored in runs since cluster version 2: append only.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The median and the 90th percentile of a duration, in milliseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DurationRange {
    /// Half are faster.
    pub p50_ms: u64,
    /// Nine of ten are faster.
    pub p90_ms: u64,
}

/// How long a run will probably take. It is fixed when the run begins, so that it can be compared with what happened.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Forecast {
    /// From the start to the end of the recovery.
    pub takes: DurationRange,
    /// The chance to meet the objective, in thousandths; `None` without an objective.
    pub met_permille: Option<u16>,
    /// How many earlier runs it is based on.
    pub runs: u32,
    /// How long each step takes that was done before, by its [`kind`].
    pub steps: BTreeMap<String, DurationRange>,
}

impl Forecast {
    /// How long a step usually takes; `None` if it was never done before.
    pub fn usual(&self, step: &str) -> Option<DurationRange> {
        self.steps.get(&*kind(step)).copied()
    }
}

/// The name of a step without the items of fan-outs: `restore[a]` is `restore`, and `move[a]/promote` is `move/promote`.
pub fn kind(name: &str) -> Cow<'_, str> {
    let Some((kind, item)) = name.split_once('[') else { return name.into() };
    match item.split_once("]/") {
        Some((_, inner)) => format!("{kind}/{}", self::kind(inner)).into(),
        None => kind.into(),
    }
}

/// Whether a run keeps the recovery time objective of its plan.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Objective {
    /// Not decided: the recovery continues, or has no objective. Before cluster version 4, also if it ended with the run in time.
    #[default]
    Open,
    /// The recovery was over in time.
    Kept,
    /// The time was over before the recovery was.
    Missed,
    /// Not decided, and it will probably be missed.
    AtRisk,
    /// The objective is not for this run: it does the steps of `finally`, or is shuffled. Since cluster version 3.
    Exempt,
}

impl Objective {
    /// Whether the recovery can still be over in time.
    pub fn is_open(self) -> bool {
        matches!(self, Objective::Open | Objective::AtRisk)
    }
}

#[cfg(test)]
mod tests {
    use super::kind;

    #[test]
    fn items_are_left_out_of_names() {
        let names = ["a", "a[x]", "a[x]/b", "a[x]/b[y]", "a/b[y]"].map(kind);
        assert_eq!(names, ["a", "a", "a/b", "a/b", "a/b"]);
    }
}
