//! Checks documents against each other. A registered document counts only as far as a change concerns it.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::plan::Setting;
use baton_plan::{Automation, Plan};

use crate::log::Rejection;
use crate::plans::document::{ChangeSet, Conflict, Document, DocumentId, DocumentKind, MAX_CONFLICTS};
use crate::plans::kind::PlanKind;
use crate::plans::references::{self, Reference};
use crate::state::State;

impl State {
    /// The names and parameters that would be wrong after these changes.
    pub(super) fn broken_references(&self, changes: &ChangeSet) -> Vec<Conflict> {
        let stored =
            BTreeMap::from_iter(changes.stored.iter().map(|(document, _)| (document.id(), document)));
        // Generated plans go with their service.
        let is_generated =
            |id: &DocumentId| id.kind == DocumentKind::Plan && self.owner_of_plan(&id.name).is_some();
        let is_replaced =
            |id: &DocumentId| stored.contains_key(id) || changes.deleted.contains(id) || is_generated(id);
        let check = |id: &DocumentId, reference: &Reference<'_>| {
            let to = &reference.to;
            match stored.get(to) {
                Some(Document::Plan(child)) => reference.wrong_params(id, child, self.rules().version()),
                Some(_) => Vec::new(),
                None if changes.deleted.contains(to) => {
                    vec![reference.conflict(
                        id,
                        Rejection::Refused(format!("it still uses {to}, which would be pruned")),
                    )]
                }
                None if reference.is_required && self.source_of(to).is_none() => {
                    vec![reference.conflict(id, Rejection::NotFound(format!("there is no {to}")))]
                }
                None => self.wrong_params(id, reference),
            }
        };
        let new = stored.iter().map(|(id, document)| (id.clone(), references::of_document(document)));
        let mut conflicts = Vec::new();
        for (id, references) in new.chain(self.all_references().filter(|(id, _)| !is_replaced(id))) {
            let is_given = stored.contains_key(&id) || changes.unchanged.contains(&id);
            let concerned = references.iter().filter(|reference| is_given || is_replaced(&reference.to));
            conflicts.extend(concerned.flat_map(|reference| check(&id, reference)).take(MAX_CONFLICTS));
        }
        conflicts
    }

    fn all_references(&self) -> impl Iterator<Item = (DocumentId, Vec<Reference<'_>>)> {
        let plans = self.plans.values().filter_map(|history| Some(&history.version(None)?.plan));
        let plans = plans.filter(|plan| PlanKind::of(&plan.name) == PlanKind::Registered);
        let automations = self.automations.by_name().iter().map(|((kind, name), one)| {
            (DocumentKind::from(*kind).id(name), references::of_automation(&one.automation))
        });
        plans.map(|plan| (DocumentKind::Plan.id(&plan.name), references::of_plan(plan))).chain(automations)
    }

    fn wrong_params(&self, from: &DocumentId, reference: &Reference<'_>) -> Vec<Conflict> {
        let child = self.newest_version(&reference.to.name);
        child
            .map(|child| reference.wrong_params(from, &child.plan, self.rules().version()))
            .unwrap_or_default()
    }

    /// The parameters of a plan that its registered child plans would refuse.
    pub fn wrong_child_params(&self, plan: &Plan) -> Vec<Conflict> {
        let (id, all) = (DocumentKind::Plan.id(&plan.name), references::of_plan(plan));
        all.iter().flat_map(|reference| self.wrong_params(&id, reference)).take(MAX_CONFLICTS).collect()
    }

    /// The first such parameter at any depth of a run. A step of another mode does not prevent a recovery.
    pub fn wrong_param_in_run(&self, plan: &str, mode: Setting, is_drill: bool) -> Option<Conflict> {
        let (mut open, mut seen) = (vec![DocumentKind::Plan.id(plan)], BTreeSet::new());
        while let Some(id) = open.pop() {
            let parent = self.newest_version(&id.name).filter(|one| one.plan.child_plans().next().is_some());
            for reference in parent.iter().flat_map(|parent| references::of_plan(&parent.plan)) {
                if reference.to.kind == DocumentKind::Plan
                    && reference.step.is_some_and(|step| step.runs_in(mode, is_drill))
                {
                    if let Some(conflict) = self.wrong_params(&id, &reference).into_iter().next() {
                        return Some(conflict);
                    }
                    open.extend(seen.insert(reference.to.clone()).then_some(reference.to));
                }
            }
        }
        None
    }

    /// The plans, triggers, drills and moves that cannot start now that these changes are made.
    pub(super) fn unstartable(&self, changes: &ChangeSet) -> Vec<Conflict> {
        let mut concerned = BTreeSet::from_iter(changes.stored.iter().map(|(document, _)| document.id()));
        let plans = concerned.iter().filter(|id| id.kind == DocumentKind::Plan).map(|id| id.name.clone());
        let parents = self.ancestors_of(plans.collect());
        concerned.extend(parents.iter().map(|name| DocumentKind::Plan.id(name)));
        let conflicts = self.all_references().filter_map(|(id, references)| {
            if !changes.unchanged.contains(&id)
                && !references.iter().any(|one| concerned.contains(&one.to))
                && !concerned.contains(&id)
            {
                return None;
            }
            let rejection = match id.kind.automation() {
                // A missing child plan is a broken reference, or was missing before.
                None => self
                    .pin_child_plans(&self.newest_version(&id.name)?.plan)
                    .err()
                    .filter(|why| !matches!(why, Rejection::NotFound(_))),
                Some(kind) => match &self.automations.get(kind, &id.name)?.automation {
                    Automation::Trigger(trigger) => self.check_trigger(trigger).err(),
                    Automation::Drill(drill) => self.check_drill(drill).err(),
                    Automation::Service(service) => self.records().check_order(service).err(),
                    _ => None,
                },
            };
            Some(at_start(&id, rejection?))
        });
        conflicts.take(MAX_CONFLICTS).collect()
    }
}

/// A conflict at the key with which a document starts a plan, if it has one.
pub(super) fn at_start(id: &DocumentId, rejection: Rejection) -> Conflict {
    Conflict { names: vec!["plan".to_owned()], ..Conflict::of(id, rejection) }
}
