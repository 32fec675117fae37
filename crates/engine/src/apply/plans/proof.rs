//! Which versions of a plan have succeeded. A success belongs to the version that had it.

use std::collections::BTreeMap;

use crate::log::{Moment, RunStatus};
use crate::plans::versions::Proof;
use crate::run::state::Run;
use crate::state::State;

impl State {
    /// Whether the newest version of a plan has succeeded, with the newest versions of its child plans.
    pub fn is_proven(&self, plan: &str) -> bool {
        let newest = self.newest_version(plan).map(|newest| newest.version);
        newest.is_some_and(|newest| self.proof(plan, newest).is_some_and(|(version, _)| version == newest))
    }

    /// The newest version up to this one that has succeeded, and its last success. A success no longer counts once one of
    /// its child plans has a newer version, because a run would use that.
    pub fn proof(&self, plan: &str, up_to: u32) -> Option<(u32, Proof)> {
        if !self.rules().founds_verdicts() {
            return self.inferred_proof(plan).filter(|(version, _)| *version <= up_to);
        }
        let mut proofs = self.plans.get(plan)?.proofs.range(..=up_to);
        let (version, proof) = proofs.rfind(|(_, proof)| self.has_newest_children(proof))?;
        Some((*version, proof.clone()))
    }

    /// Whether the newest version of a plan has succeeded in a drill that replaced or left out some of its steps.
    pub fn is_rehearsed(&self, plan: &str) -> bool {
        let rehearsal = self.plans.get(plan).and_then(|history| history.rehearsal.as_ref());
        rehearsal.zip(self.newest_version(plan)).is_some_and(|((version, proof), newest)| {
            *version == newest.version && self.has_newest_children(proof)
        })
    }

    fn has_newest_children(&self, proof: &Proof) -> bool {
        let mut children = proof.children.iter();
        children.all(|(child, version)| {
            self.newest_version(child).is_some_and(|newest| newest.version == *version)
        })
    }

    /// Notes what a run proves that has just ended.
    pub(crate) fn note_proof(&mut self, run: &Run, at: Moment) {
        if !self.rules().founds_verdicts()
            || run.status != RunStatus::Succeeded
            || run.kind().is_internal()
            || !run.disturbances.is_empty()
            || run.lack_of_work(&self.plans).is_some()
            || self.flaw(run).is_some()
            || self.rules().discounts_stand_ins() && run.has_only_stand_ins(&self.plans)
        {
            return;
        }
        let is_rehearsal = self.rules().limits_claims() && run.has_avoided_risks(&self.plans)
            || self.rules().needs_whole_proofs() && run.has_avoided_work(&self.plans);
        // A `finally` is a run of its own, so its child plans are not among the pins.
        let mut used = self.with_descendants(self.version_of(run).plan.child_plans());
        used.remove(&run.plan);
        used.extend(run.pins.clone());
        let drilled = run.drilled.iter().filter_map(|plan| Some((plan, *run.pins.get(plan)?)));
        for (plan, version) in drilled.chain([(&run.plan, run.version)]) {
            let mut children = used.clone();
            children.remove(plan);
            let proof = Proof { run: Some(run.id.clone()), wall_ms: at.stamp.wall_ms, children };
            match self.plans.get_mut(plan) {
                Some(history) if is_rehearsal => history.rehearsal = Some((version, proof)),
                Some(history) => _ = history.proofs.insert(version, proof),
                None => {}
            }
        }
    }

    /// Keeps what is known of the successes in older cluster versions.
    pub(crate) fn adopt_proofs(&mut self) {
        let known = self.plans.keys().filter_map(|plan| Some((plan.clone(), self.inferred_proof(plan)?)));
        for (plan, (version, proof)) in Vec::from_iter(known) {
            if let Some(history) = self.plans.get_mut(&plan) {
                history.proofs.insert(version, proof);
            }
        }
    }

    /// Older cluster versions record only when a plan last succeeded. That was the newest version, if no run of another
    /// one has ended since its registration.
    fn inferred_proof(&self, plan: &str) -> Option<(u32, Proof)> {
        let history = self.plans.get(plan)?;
        let newest = history.version(None)?;
        let registered = newest.registered.stamp;
        let wall_ms = self.readiness.plans.get(plan)?.last()?.wall_ms;
        let is_only =
            history.used_ms.range(..newest.version).all(|(_, used_ms)| *used_ms < registered.time_ms);
        let proof = Proof { run: None, wall_ms, children: BTreeMap::new() };
        (is_only && registered.wall_ms <= wall_ms).then_some((newest.version, proof))
    }
}
