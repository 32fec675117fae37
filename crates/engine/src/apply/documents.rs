//! Applies `baton apply`. The changes are made in a copy of the state, which replaces it only if all of them succeed.

mod conflicts;
mod prune;
mod records;

use std::collections::BTreeSet;

use crate::log::{Answer, Moment, Rejection, Reply, Request, chain};
use crate::plans::document::{ChangeSet, Conflict, Document, DocumentId, DocumentKind, MAX_CONFLICTS};
use crate::state::State;

impl State {
    pub(crate) fn apply_changes(&mut self, at: Moment, request: &Request, changes: &ChangeSet) -> Reply {
        // The leader has rehearsed the changes, so a conflict is younger than that.
        *self = self.with_changes(at, request, changes).map_err(|conflicts| {
            Rejection::Refused(format!(
                "nothing was applied, because the cluster has just changed: {}",
                conflicts[0]
            ))
        })?;
        for id in changes.stored.iter().map(|(document, _)| document.id()) {
            if id.kind == DocumentKind::Trigger {
                self.ask_if_condition_holds(at, &id.name);
            }
        }
        self.review_automations(at);
        Ok(Answer::Done)
    }

    /// The state as it would be after these changes.
    ///
    /// # Errors
    /// At least one conflict.
    pub fn rehearse(&self, changes: &ChangeSet) -> Result<State, Vec<Conflict>> {
        self.with_changes(Moment { index: 0, stamp: self.stamp }, &Request::new("", ""), changes)
    }

    /// Whether the apply with this request id and this digest has been carried out.
    pub fn has_applied(&self, request_id: &str, digest: &str) -> bool {
        self.requests.receipts(request_id).any(|(_, receipt)| receipt.digest == chain::json_digest(&digest))
    }

    /// The text of a registered document.
    pub fn source_of(&self, DocumentId { kind, name }: &DocumentId) -> Option<&str> {
        Some(match kind.automation() {
            Some(kind) => &self.automations.get(kind, name)?.source,
            None if *kind == DocumentKind::Plan => &self.newest_version(name)?.source,
            None => &self.templates.get(name)?.last()?.source,
        })
    }

    /// Whether a document is registered with this text. Line endings and a byte-order mark make no difference.
    pub fn has_source(&self, id: &DocumentId, source: &str) -> bool {
        let lines = |text| str::trim_start_matches(text, '\u{feff}').lines();
        self.source_of(id).is_some_and(|old| lines(old).eq(lines(source)))
    }

    /// Whether exactly this document is registered.
    pub fn has_document(&self, document: &Document, source: &str) -> bool {
        let id = document.id();
        let managed = self.records().managed(&id.name).filter(|_| id.kind == DocumentKind::Service);
        // The same file takes a deletion back.
        managed.is_none_or(|service| service.record.unreleased.is_none() && !service.record.is_going_down())
            && self.has_source(&id, source)
            && match document {
                Document::Template(_) => true,
                Document::Plan(plan) => self.newest_version(&id.name).is_some_and(|old| old.plan == **plan),
                Document::Automation(one) => {
                    self.automations.get(one.kind(), &id.name).is_some_and(|old| old.automation == **one)
                }
            }
    }

    fn with_changes(
        &self,
        at: Moment,
        request: &Request,
        changes: &ChangeSet,
    ) -> Result<State, Vec<Conflict>> {
        require_none(self.broken_references(changes))?;
        require_none(self.obstacles_to_pruning(changes))?;
        let mut next = self.clone();
        if self.rules().prunes_safely() {
            require_none(self.lost_records(changes))?;
            next.keep_disabled(changes);
            next.keep_homes(changes);
        }
        // A new service may take the dataset of a deleted one, and a new plan may replace a deleted recovery.
        require_none(next.prune_automations(at, &changes.deleted))?;
        require_none(next.store_documents(at, request, changes))?;
        require_none(next.owned_plans_in(changes))?;
        require_none(next.prune_plans(at, &changes.deleted))?;
        require_none(next.unstartable(changes))?;
        if let Some(set) = &changes.set {
            next.sets.extend(changes.joined.iter().map(|id| (id.clone(), set.clone())));
        }
        Ok(next)
    }

    fn store_documents(&mut self, at: Moment, request: &Request, changes: &ChangeSet) -> Vec<Conflict> {
        let mut ordered = Vec::from_iter(&changes.stored);
        ordered.sort_by_cached_key(|(document, _)| document.id());
        let (mut plans, mut conflicts) = (BTreeSet::new(), Vec::new());
        for (document, source) in ordered {
            let rejection = match document {
                Document::Template(template) => self.register_template(at, request, template, source).err(),
                Document::Automation(one) => self.store_automation(at, request, one, source).err(),
                Document::Plan(plan) => {
                    for plan in [&**plan].into_iter().chain(&self.finally_plan(plan)) {
                        self.store_plan(at, request, plan, source);
                        plans.insert(plan.name.clone());
                    }
                    None
                }
            };
            conflicts.extend(rejection.map(|rejection| conflicts::at_start(&document.id(), rejection)));
        }
        self.delete_old_versions(&plans);
        self.empty_deleted_plans();
        self.forget_checks_of_parents(plans);
        conflicts
    }
}

fn require_none(mut conflicts: Vec<Conflict>) -> Result<(), Vec<Conflict>> {
    conflicts.dedup_by(|one, other| (&one.id, &one.rejection) == (&other.id, &other.rejection));
    conflicts.truncate(MAX_CONFLICTS);
    if conflicts.is_empty() { Ok(()) } else { Err(conflicts) }
}
