//! Deletes the runs and the plan versions that retention no longer keeps.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::log::{Answer, Moment, Rejection, Reply};
use crate::plans::kind::PlanKind;
use crate::plans::retention::MIN_KEEP_MS;
use crate::plans::versions::PlanVersion;
use crate::run::state::Run;
use crate::state::State;

impl State {
    /// Sets for how long ended runs are kept. The next entry deletes what is older.
    pub(crate) fn set_retention(&mut self, keep_ms: Option<u64>) -> Reply {
        if keep_ms.is_some_and(|keep_ms| keep_ms < MIN_KEEP_MS) {
            return Err(Rejection::Invalid(
                "ended runs are kept for at least 30 days: forecasts and reports need them".into(),
            ));
        }
        self.retention.keep_ms = keep_ms;
        Ok(Answer::Done)
    }
}

impl State {
    /// Whether the run is deleted, or a plan version without which it cannot be shown.
    pub fn is_deleted(&self, run: &Run) -> bool {
        let is_gone = |plan: &String, version: u32| {
            let known = self.plans.get(plan).and_then(|history| history.version(Some(version)));
            known.is_none_or(|known| known.is_deleted())
        };
        self.retention.deletes(run.ended)
            || run.frames.iter().any(|frame| is_gone(&frame.plan, frame.version))
    }

    /// Notes which plan versions a run has used that has just ended.
    pub(crate) fn note_use(&mut self, run: &Run, at: Moment) {
        for (plan, version) in self.needed_versions(run) {
            if let Some(history) = self.plans.get_mut(&plan) {
                history.used_ms.insert(version, at.stamp.time_ms);
            }
        }
    }

    /// The plan versions that a run has carried out, or may still carry out.
    pub(crate) fn needed_versions(&self, run: &Run) -> Vec<(String, u32)> {
        let mut needed: Vec<_> = run.frames.iter().map(|frame| (frame.plan.clone(), frame.version)).collect();
        if self.rules().keeps_versions() {
            needed.extend(run.pins.clone());
            let approved = run.guard.corrections.approved().iter();
            needed.extend(approved.map(|(frame, values)| (run.frames[*frame].plan.clone(), values.version)));
            let versions =
                needed.iter().filter_map(|(plan, version)| self.plans.get(plan)?.version(Some(*version)));
            let finally: Vec<_> = versions.filter_map(|version| self.finally_of(version)).collect();
            needed.extend(finally.iter().map(|own| (own.plan.name.clone(), own.version)));
        }
        needed
    }

    /// The version of the internal plan with the `finally` steps that follow this one.
    pub(crate) fn finally_of(&self, version: &PlanVersion) -> Option<Arc<PlanVersion>> {
        version.plan.finally.0.as_ref()?;
        let history = self.plans.get(&PlanKind::Finally.plan(&version.plan.name))?;
        // A plan can have versions without `finally`, so its numbers differ from those of the plan.
        history.versions.iter().rfind(|one| one.source == version.source).cloned()
    }

    /// Deletes the old versions of all deleted plans.
    pub(crate) fn empty_deleted_plans(&mut self) {
        let deleted = self.plans.iter().filter(|(_, history)| history.deleted_ms.is_some());
        self.delete_old_versions(&Vec::from_iter(deleted.map(|(name, _)| name.clone())));
    }

    /// Deletes the versions of these plans that only deleted runs have used.
    pub(crate) fn delete_old_versions<'a>(&mut self, plans: impl IntoIterator<Item = &'a String>) {
        let deleted_until_ms = self.retention.deleted_until_ms;
        let needed = self.active.iter().flat_map(|id| self.needed_versions(&self.runs[id]));
        let in_use: BTreeSet<_> = needed.collect();
        for name in plans {
            if let Some(history) = self.plans.get_mut(name) {
                history.delete_old(deleted_until_ms, |version| in_use.contains(&(name.clone(), version)));
            }
        }
    }
}
