//! Deletes the documents of a set that no file has any more.

use std::collections::{BTreeMap, BTreeSet};

use crate::log::{Moment, Rejection};
use crate::plans::document::{ChangeSet, Conflict, DocumentId, DocumentKind};
use crate::plans::kind::PlanKind;
use crate::plans::references;
use crate::state::State;

impl State {
    /// The documents that active runs need, or that have left the set.
    pub(super) fn obstacles_to_pruning(&self, changes: &ChangeSet) -> Vec<Conflict> {
        if changes.deleted.is_empty() {
            return Vec::new();
        }
        let runs = self.active_runs().filter(|run| !run.kind().is_unlisted());
        let versions = runs.flat_map(|run| self.needed_versions(run).into_iter().map(|one| (one, &run.id)));
        let mut needed = BTreeMap::new();
        for ((plan, version), run) in BTreeMap::from_iter(versions) {
            let own = match PlanKind::Drill.file(&plan) {
                Some(drill) => DocumentKind::Drill.id(drill),
                None => DocumentKind::Plan.id(PlanKind::Finally.file(&plan).unwrap_or(&plan)),
            };
            let version = self.plans.get(&plan).and_then(|history| history.version(Some(version)));
            let named = version.into_iter().flat_map(|version| references::of_plan(&version.plan));
            needed.extend(named.map(|reference| reference.to).chain([own]).map(|id| (id, run)));
        }
        let obstacles = changes.deleted.iter().filter_map(|id| match needed.get(id) {
            Some(run) => {
                Some(cannot_prune(id, &format!("run `{run}` has not ended; wait for it, or cancel it")))
            }
            None => {
                (self.sets.get(id) != changes.set.as_ref()).then(|| cannot_prune(id, "it has left the set"))
            }
        });
        obstacles.collect()
    }

    pub(super) fn prune_automations(&mut self, at: Moment, deleted: &BTreeSet<DocumentId>) -> Vec<Conflict> {
        let refused = deleted.iter().rev().filter_map(|id| {
            Some(Conflict::of(id, self.delete_automation(at, id.kind.automation()?, &id.name).err()?))
        });
        refused.collect()
    }

    /// Deletes plans and step templates. A service that stays must keep its recoveries.
    pub(super) fn prune_plans(&mut self, at: Moment, deleted: &BTreeSet<DocumentId>) -> Vec<Conflict> {
        // A service that has become managed has replaced these.
        let deleted = Vec::from_iter(
            deleted
                .iter()
                .filter(|id| id.kind != DocumentKind::Plan || self.owner_of_plan(&id.name).is_none()),
        );
        let of_kind = |kind| deleted.iter().copied().filter(move |id| id.kind == kind);
        let mut services = BTreeMap::new();
        for id in of_kind(DocumentKind::Plan) {
            let changed =
                self.newest_version(&id.name).into_iter().flat_map(|one| one.plan.changed_services());
            for service in changed.filter(|service| self.service(service).is_some()) {
                services.entry(service.to_owned()).or_insert_with(|| (id, self.count_recoveries(service)));
            }
        }
        for id in of_kind(DocumentKind::Plan) {
            self.mark_deleted(at.stamp.time_ms, &id.name);
            self.mark_deleted(at.stamp.time_ms, &PlanKind::Finally.plan(&id.name));
        }
        for id in of_kind(DocumentKind::StepTemplate) {
            self.templates.remove(&id.name);
            self.sets.remove(id);
        }
        services.retain(|service, (_, before)| self.count_recoveries(service) < *before);
        services
            .iter()
            .map(|(service, (id, _))| cannot_prune(id, &format!("service `{service}` has no other recovery")))
            .collect()
    }
}

pub(super) fn cannot_prune(id: &DocumentId, reason: &str) -> Conflict {
    Conflict::of(id, Rejection::Refused(format!("it cannot be pruned, because {reason}")))
}
