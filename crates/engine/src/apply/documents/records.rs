//! Keeps an apply from discarding what only the cluster knows: where things are, and what people have disabled.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::Automation;
use baton_plan::automation::Kind;
use baton_plan::dataset::Dataset;
use baton_plan::service::Service;

use super::prune::cannot_prune;
use crate::automations::state::DisabledBy;
use crate::log::Rejection;
use crate::plans::document::{ChangeSet, Conflict, DocumentId, DocumentKind};
use crate::services::state::Activity;
use crate::state::State;

impl State {
    /// The services and datasets whose record these changes would replace by a file that says something else.
    pub(super) fn lost_records(&self, changes: &ChangeSet) -> Vec<Conflict> {
        let is_managed = |name: &str| {
            self.services.is_managed(name)
                || changes.automations().any(|one| matches!(one, Automation::Service(new) if new.about.name == name && new.managed.is_some()))
        };
        let pruned = changes.deleted.iter().filter_map(|id| {
            let kind = id.kind.automation()?;
            let difference = match kind {
                // A managed service finds its primary by itself, and measures its own copy.
                Kind::Service if self.services.is_managed(&id.name) => None,
                Kind::Dataset if is_managed(self.service_of(&id.name).unwrap_or(&id.name)) => None,
                Kind::Service => self.difference_of_service(&id.name),
                Kind::Dataset => self.difference_of_dataset(&id.name),
                _ => None,
            }?;
            let delete = format!("`baton {} delete {}` deletes it on purpose", kind.command(), id.name);
            Some(cannot_prune(
                id,
                &format!("{difference}. {delete}, and `--adopt` takes it into another set"),
            ))
        });
        let changed = changes.automations().filter_map(|automation| match automation {
            Automation::Dataset(dataset) => self.home_against_service(dataset),
            _ => None,
        });
        pruned.chain(changed).chain(self.outdated_homes(changes)).collect()
    }

    /// An older commit must not bring a service back on the side that it has left, under its own name or an earlier one.
    fn outdated_homes(&self, changes: &ChangeSet) -> Vec<Conflict> {
        let regions = |service: &Service| BTreeSet::from_iter(service.regions.clone());
        let created = Vec::from_iter(changes.automations().filter_map(|automation| match automation {
            Automation::Service(new) if new.managed.is_none() && self.service(&new.about.name).is_none() => {
                Some(new)
            }
            _ => None,
        }));
        let homes = BTreeSet::from_iter(created.iter().map(|new| (regions(new), &new.active)));
        // By regions: a pruned service whose home no new one has. `None` if each of them may have been renamed.
        let mut replaced = BTreeMap::new();
        for old in self.pruned_services(changes) {
            let entry = replaced.entry(regions(old)).or_insert(None);
            if !homes.contains(&(regions(old), &old.active)) {
                *entry = Some((&old.about.name, &old.active));
            }
        }
        let conflicts = created.into_iter().filter_map(|new| {
            let name = &new.about.name;
            let namesake = || Some((name, self.services.active_when_pruned(name)?));
            let (old, active) = replaced.get(&regions(new)).copied().unwrap_or_else(namesake)?;
            let list = Vec::from_iter(active.iter().map(String::as_str)).join(", ");
            let text = format!(
                "it would take the place of service `{old}`, which was last active in {list}; write `active: [{list}]`, \
                 or register it on purpose with `baton service register FILE`"
            );
            let conflict = Conflict::of(&DocumentKind::Service.id(name), Rejection::Refused(text));
            (*active != new.active).then(|| Conflict { names: vec!["active".to_owned()], ..conflict })
        });
        conflicts.collect()
    }

    fn pruned_services<'a>(&'a self, changes: &'a ChangeSet) -> impl Iterator<Item = &'a Service> {
        let ids = changes.deleted.iter().filter(|id| id.kind == DocumentKind::Service);
        ids.filter_map(|id| Some(self.service(&id.name)?.0))
    }

    /// Remembers where the pruned services are active.
    pub(super) fn keep_homes(&mut self, changes: &ChangeSet) {
        for service in Vec::from_iter(self.pruned_services(changes).cloned()) {
            self.services.note_pruned(&service);
        }
    }

    fn difference_of_service(&self, name: &str) -> Option<String> {
        let (service, record) = self.service(name)?;
        record.sides.iter().find_map(|(region, side)| {
            let activity = self.regions().activity(region, side);
            let may_change = *activity != side.activity
                || side.history.is_fenced_by_hand
                || !side.history.late_stops.is_empty();
            if may_change || matches!(activity, Activity::Unknown(_)) {
                return Some(format!(
                    "it is in doubt in {region}; if it is stopped there, say `baton service set {name} {region} \
                     inactive --reason \"…\"`, and otherwise the same with `active`"
                ));
            }
            (*activity != Activity::of(service.active.contains(region))).then(|| {
                format!(
                    "it is {} in {region}, unlike in its file; move it home, or apply its file with the right `active` first",
                    activity.word()
                )
            })
        })
    }

    fn difference_of_dataset(&self, name: &str) -> Option<String> {
        let (dataset, state) = self.dataset(name)?;
        (dataset.home != state.home).then(|| {
            format!("its home is {}, unlike in its file; apply its file with that `home` first", state.home)
        })
    }

    /// An older commit must not take the home away from the side that has the writes.
    fn home_against_service(&self, dataset: &Dataset) -> Option<Conflict> {
        let (name, new) = (&dataset.about.name, &dataset.home);
        let (old, service) = (self.replaced_home(dataset)?, self.service_of(name)?);
        let may_be_active =
            |region| self.services.side(service, region).is_some_and(|side| side.may_be_active());
        (may_be_active(old) && !may_be_active(new)).then(|| {
            let text = format!(
                "its home would move from {old} to {new}, where service `{service}` is not active; write `home: {old}`, \
                 or move the home on purpose with `baton data register FILE`"
            );
            let conflict = Conflict::of(&DocumentKind::Dataset.id(name), Rejection::Refused(text));
            Conflict { names: vec!["home".to_owned()], ..conflict }
        })
    }

    /// The present home of a dataset, if this file would give it another one.
    pub(crate) fn replaced_home(&self, dataset: &Dataset) -> Option<&str> {
        let (old, state) = self.dataset(&dataset.about.name)?;
        (old.home != dataset.home && state.home != dataset.home).then_some(&state.home)
    }

    /// Lets what is pruned return disabled, also if these changes rename it.
    pub(super) fn keep_disabled(&mut self, changes: &ChangeSet) {
        let mut kept = Vec::new();
        for id in &changes.deleted {
            let Some((old, disabled)) = self.disabled(id) else { continue };
            let is_new = |one: &&Automation| self.automations.get(one.kind(), &one.about().name).is_none();
            let successors = changes.automations().filter(|one| has_same_job(old, one)).filter(is_new);
            kept.extend(
                successors.chain([old]).map(|one| (one.kind(), one.about().name.clone(), disabled.clone())),
            );
        }
        for (kind, name, disabled) in kept {
            self.automations.keep_disabled(kind, &name, disabled);
        }
    }

    /// The file of a disabled document, and who has disabled it.
    pub fn disabled(&self, id: &DocumentId) -> Option<(&Automation, &DisabledBy)> {
        let one = self.automations.get(id.kind.automation()?, &id.name)?;
        Some((&one.automation, one.disabled.as_ref()?))
    }

    /// What the cluster would give up for this file, for people.
    pub fn replacement_warning(&self, automation: &Automation) -> Option<String> {
        match automation {
            Automation::Dataset(dataset) => {
                Some(format!("this moves its home from {} to {}", self.replaced_home(dataset)?, dataset.home))
            }
            _ => self.removes_lease(automation).then(|| {
                "this removes its lease, so no keeper closes a side any more; to keep it, write `lease` again".to_owned()
            }),
        }
    }

    pub(crate) fn removes_lease(&self, automation: &Automation) -> bool {
        matches!(automation, Automation::Service(new) if new.lease_ms.is_none()
            && self.service(&new.about.name).is_some_and(|(old, _)| old.lease_ms.is_some()))
    }
}

fn has_same_job(old: &Automation, new: &Automation) -> bool {
    match (old, new) {
        (Automation::Trigger(old), Automation::Trigger(new)) => old.when == new.when || old.then == new.then,
        (Automation::Drill(old), Automation::Drill(new)) => old.target == new.target,
        (Automation::Notification(old), Automation::Notification(new)) => old.plan.steps == new.plan.steps,
        _ => false,
    }
}
