//! For how long ended runs are kept. What is older is deleted on every coordinator, and so are plan versions that only such
//! runs have used.
//!
//! Stored in the snapshot since cluster version 3: append only.

use std::sync::Arc;

use baton_plan::since;
use serde::{Deserialize, Serialize};

use crate::log::Moment;
use crate::state::State;
use crate::state::automations::FOLLOW_UP_PREFIX;
use crate::state::plans::PlanVersion;
use crate::state::run::Run;

/// A day, in milliseconds.
pub const DAY_MS: u64 = 24 * 3_600_000;

/// The shortest time for which runs can be kept. Forecasts, reports and notifications refer to runs for that long.
pub(crate) const MIN_KEEP_MS: u64 = 30 * DAY_MS;

/// For how long ended runs are kept.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retention {
    /// From its end on, in milliseconds; `None` means forever.
    pub keep_ms: Option<u64>,
    /// Runs that ended before this cluster time are deleted. It never goes back, so a longer retention brings none of them
    /// back.
    pub deleted_until_ms: u64,
}

impl Retention {
    /// Deletes what has become too old. Cluster time counts, so that no wall clock that jumps deletes anything.
    pub(crate) fn advance(&mut self, now_ms: u64) {
        let until_ms = self.keep_ms.and_then(|keep_ms| now_ms.checked_sub(keep_ms)).unwrap_or_default();
        self.deleted_until_ms = self.deleted_until_ms.max(until_ms);
    }

    /// Whether a run with this end is deleted.
    pub fn deletes(&self, ended: Option<Moment>) -> bool {
        ended.is_some_and(|ended| ended.stamp.time_ms < self.deleted_until_ms)
    }
}

impl State {
    /// Whether the run is deleted, or a plan version without which it cannot be shown.
    pub fn is_deleted(&self, run: &Run) -> bool {
        let is_gone = |plan: &String, version: u32| {
            let known = self.plans.get(plan).and_then(|history| history.version(Some(version)));
            known.is_none_or(|known| known.is_deleted())
        };
        self.retention.0.deletes(run.ended)
            || run.frames.iter().any(|frame| is_gone(&frame.plan, frame.version))
    }

    /// Notes which plan versions a run has used that has just ended.
    pub(crate) fn note_use(&mut self, run: &Run, at: Moment) {
        for (plan, version) in self.needed_versions(run) {
            if let Some(history) = self.plans.get_mut(&plan) {
                history.used_ms.0.insert(version, at.stamp.time_ms);
            }
        }
    }

    /// The plan versions that a run has carried out, or may still carry out.
    fn needed_versions(&self, run: &Run) -> Vec<(String, u32)> {
        let mut needed: Vec<_> = run.frames.iter().map(|frame| (frame.plan.clone(), frame.version)).collect();
        if self.version.0 >= since::KEPT_VERSIONS {
            needed.extend(run.pins.clone());
            needed.extend(self.finally_of(run).map(|own| (own.plan.name.clone(), own.version)));
        }
        needed
    }

    /// The version of the internal plan with the `finally` steps that follow this run.
    pub(crate) fn finally_of(&self, run: &Run) -> Option<Arc<PlanVersion>> {
        let version = self.version_of(run);
        version.plan.finally.0.as_ref()?;
        let history = self.plans.get(&format!("{FOLLOW_UP_PREFIX}{}", run.plan))?;
        // A plan can have versions without `finally`, so its numbers differ from those of the plan.
        history.versions.iter().rfind(|one| one.source == version.source).cloned()
    }

    /// Deletes versions of a plan that only deleted runs have used. The newest version stays.
    pub(crate) fn delete_old_versions(&mut self, plan: &str) {
        let deleted_until_ms = self.retention.0.deleted_until_ms;
        let needed = self.active.iter().flat_map(|id| self.needed_versions(&self.runs[id]));
        let in_use: Vec<_> = needed.filter(|(name, _)| name == plan).map(|(_, version)| version).collect();
        if let Some(history) = self.plans.get_mut(plan) {
            history.delete_old(deleted_until_ms, |version| in_use.contains(&version));
        }
    }
}
