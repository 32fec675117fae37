//! Reads the files of an apply, and compares them with the state.

use std::collections::BTreeMap;

use baton_api::applied_document::Change;
use baton_api::{AppliedDocument, ApplyRequest, ApplyResponse};
use baton_engine::plans::document::{ChangeSet, Conflict, Document, DocumentId, DocumentKind, MAX_CONFLICTS};
use baton_engine::{Rejection, State};
use baton_plan::FilePart;
use baton_plan::problem;
use baton_plan::size::{self, MAX_PLAN_BYTES};
use baton_plan::{Automation, Checked, CheckedDocument, Problem};
use tonic::Status;

use crate::grpc::catalogue::TemplateCatalogue;
use crate::grpc::operator::automations::disabled_warning;
use crate::grpc::operator::drivers::usable_form;

/// A refusal travels in a header, where a byte can become three.
const MAX_REFUSAL_BYTES: usize = 4000;
/// An apply is one entry of the log. With more of them, it would keep the members busy for longer than an election timeout.
const MAX_CHANGED_SERVICES: usize = 250;

/// What an apply would change, and its answer.
pub(super) struct Draft<'a> {
    state: &'a State,
    request: &'a ApplyRequest,
    old_agents: &'a [String],
    files: BTreeMap<DocumentId, &'a str>,
    stored_bytes: usize,
    stored_services: usize,
    pub(super) changes: ChangeSet,
    pub(super) response: ApplyResponse,
}

impl<'a> Draft<'a> {
    pub(super) fn read(
        state: &'a State,
        request: &'a ApplyRequest,
        old_agents: &'a [String],
    ) -> Result<Self, Status> {
        let changes = ChangeSet { set: request.set.clone(), ..ChangeSet::default() };
        let (files, response) = Default::default();
        let mut draft = Draft {
            state,
            request,
            old_agents,
            files,
            stored_bytes: 0,
            stored_services: 0,
            changes,
            response,
        };
        let (templates, others): (Vec<_>, Vec<_>) =
            request.files.iter().partition(|(_, source)| is_template(source));
        draft.add_files(&templates, &TemplateCatalogue::of(state))?;

        // The other files use the step templates as they will be afterwards.
        let mut next = state.rehearse(&draft.changes).map_err(|conflicts| draft.refusal(&conflicts))?;
        for id in draft.pruned().filter(|id| id.kind == DocumentKind::StepTemplate) {
            next.templates.remove(&id.name);
        }
        draft.add_files(&others, &TemplateCatalogue::of(&next))?;

        for id in Vec::from_iter(draft.pruned().cloned()) {
            if id.kind == DocumentKind::Service && !state.rules().prunes_safely() {
                draft
                    .response
                    .warnings
                    .extend(state.moved_side_warnings(&id.name).iter().map(|text| format!("{id}: {text}")));
            }
            draft.report(&id, Change::Deleted);
            draft.changes.deleted.insert(id);
        }
        draft.warn_of_outsiders();
        Ok(draft)
    }

    fn pruned(&self) -> impl Iterator<Item = &DocumentId> {
        let own = self
            .state
            .sets
            .iter()
            .filter(|(_, set)| self.request.prune && Some(*set) == self.request.set.as_ref());
        own.map(|(id, _)| id).filter(|id| !self.files.contains_key(id))
    }

    fn add_files(
        &mut self,
        files: &[(&'a String, &'a String)],
        catalogue: &TemplateCatalogue,
    ) -> Result<(), Status> {
        let mut paragraphs = Vec::new();
        for (file, source) in files {
            match parse(source, catalogue) {
                Ok((document, warnings)) => self.add(file, document, &warnings)?,
                Err(problems) => paragraphs.extend(problems.chunks(1).map(|one| render(source, file, one))),
            }
            if paragraphs.len() >= MAX_CONFLICTS {
                break;
            }
        }
        if paragraphs.is_empty() { Ok(()) } else { Err(Status::invalid_argument(format_refusal(paragraphs))) }
    }

    fn add(&mut self, file: &'a str, document: Document, warnings: &[String]) -> Result<(), Status> {
        let (id, request) = (document.id(), self.request);
        if let Some(other) = self.files.insert(id.clone(), file) {
            return Err(self.refusal(&[Conflict::duplicate(&id, other)]));
        }
        let (is_new, old_set) = (self.state.source_of(&id).is_none(), self.state.sets.get(&id));
        if request.set.is_some() && old_set != request.set.as_ref() {
            if is_new || request.adopt {
                self.changes.joined.insert(id.clone());
            } else if let Some(set) = old_set {
                let text = format!("{id} belongs to set `{set}`; `--adopt` takes it from there");
                return Err(self.refusal(&[Conflict::of(&id, Rejection::Refused(text))]));
            }
        }
        let (_, source) = FilePart::of_named(file, &request.files[file]);
        let document = match document {
            Document::Automation(new) => match usable_form(self.state, self.old_agents, *new, source) {
                Ok(automation) => Document::Automation(Box::new(automation)),
                Err(why) => return Err(self.refusal(&[Conflict::of(&id, Rejection::Refused(why))])),
            },
            other => other,
        };
        if self.state.has_document(&document, source) {
            self.report(
                &id,
                if self.changes.joined.contains(&id) { Change::Adopted } else { Change::Unchanged },
            );
            self.changes.unchanged.insert(id);
            return Ok(());
        }
        self.stored_bytes += size::of(&document);
        if self.stored_bytes > MAX_PLAN_BYTES {
            return Err(Status::invalid_argument(format!(
                "with their step templates, the changed documents exceed the limit of {}; apply them in parts",
                size::format(MAX_PLAN_BYTES)
            )));
        }
        self.stored_services += usize::from(is_managed(&document));
        if self.stored_services > MAX_CHANGED_SERVICES {
            return Err(Status::invalid_argument(format!(
                "nothing was applied, because these files create or change more than {MAX_CHANGED_SERVICES} managed services; apply them in parts"
            )));
        }
        self.report(&id, if is_new { Change::Created } else { Change::Changed });
        self.response.warnings.extend(warnings.iter().map(|text| format!("{file}: {text}")));
        self.changes.stored.push((document, source.to_owned()));
        Ok(())
    }

    fn report(&mut self, id: &DocumentId, change: Change) {
        let is_compared = self.request.dry_run && matches!(change, Change::Changed | Change::Deleted);
        self.response.documents.push(AppliedDocument {
            kind: <&str>::from(id.kind).to_owned(),
            name: id.name.clone(),
            file: self.files.get(id).map(ToString::to_string),
            change: change.into(),
            old_source: self.state.source_of(id).filter(|_| is_compared).map(str::to_owned),
        });
    }

    /// Warns of the disabled documents that leave, and of the new ones that are disabled in the state `next`.
    pub(super) fn warn_of_disabled(&mut self, next: &State) {
        let returns = match self.state.rules().prunes_safely() {
            true => "it returns disabled under this name",
            false => "it would return enabled, because the upgrade is not finalized",
        };
        for id in &self.changes.deleted {
            let warning = self
                .state
                .disabled(id)
                .map(|(_, by)| format!("{id}: {} has disabled it; {returns}", by.operator));
            self.response.warnings.extend(warning);
        }
        for (id, file) in self.files.iter().filter(|(id, _)| self.state.source_of(id).is_none()) {
            self.response.warnings.extend(disabled_warning(next, id).map(|text| format!("{file}: {text}")));
        }
    }

    fn warn_of_outsiders(&mut self) {
        let mut outside = self
            .files
            .keys()
            .filter(|id| !self.state.sets.contains_key(id) && !self.changes.joined.contains(id));
        if let Some((set, first)) = self.request.set.as_ref().zip(outside.next()) {
            self.response.warnings.push(format!(
                "set `{set}` did not create {} of these documents, such as {first}, and never prunes them; `--adopt` adds them to it",
                outside.count() + 1
            ));
        }
    }

    /// The file of a document, or else its kind and name.
    pub(super) fn title(&self, id: &DocumentId) -> String {
        self.files.get(id).map_or_else(|| id.to_string(), ToString::to_string)
    }

    pub(super) fn refusal(&self, conflicts: &[Conflict]) -> Status {
        let text = format_refusal(conflicts.iter().map(|conflict| match self.files.get(&conflict.id) {
            Some(file) => {
                render(&self.request.files[*file], file, &[conflict.problem(&self.request.files[*file])])
            }
            None => format!("error: the registered {conflict}\n\n"),
        }));
        match conflicts.iter().all(|conflict| matches!(conflict.rejection, Rejection::Refused(_))) {
            true => Status::aborted(text),
            false => Status::invalid_argument(text),
        }
    }
}

fn format_refusal(paragraphs: impl IntoIterator<Item = String>) -> String {
    let mut text = "nothing was applied\n\n".to_owned();
    for mut paragraph in paragraphs {
        size::cut(&mut paragraph, MAX_REFUSAL_BYTES / 2);
        if text.len() + paragraph.len() > MAX_REFUSAL_BYTES {
            return text + "there are more problems";
        }
        text += &paragraph;
    }
    text.trim_end().to_owned()
}

fn is_managed(document: &Document) -> bool {
    matches!(document, Document::Automation(one) if matches!(&**one, Automation::Service(service) if service.managed.is_some()))
}

fn is_template(source: &str) -> bool {
    source.contains("StepTemplate")
        && matches!(
            baton_plan::check_document(source, baton_plan::builtin()),
            Ok(CheckedDocument::StepTemplate { .. })
        )
}

/// A file of any kind, and the warnings about it.
fn parse(source: &str, catalogue: &TemplateCatalogue) -> Result<(Document, Vec<String>), Vec<Problem>> {
    if baton_plan::is_automation(source) {
        let automation = baton_plan::check_automation(source, catalogue)?;
        let findings = baton_plan::review_automation(&automation, source);
        let warnings = findings.iter().map(|one| format!("{}: {}; {}", one.code, one.message, one.help));
        return Ok((Document::Automation(Box::new(automation)), warnings.collect()));
    }
    let checked = baton_plan::check_document(source, catalogue)?;
    let (CheckedDocument::Plan(Checked { warnings, .. }) | CheckedDocument::StepTemplate { warnings, .. }) =
        &checked;
    let warnings = warnings.iter().map(ToString::to_string).collect();
    Ok((checked.into(), warnings))
}

fn render(source: &str, name: &str, problems: &[Problem]) -> String {
    problem::render(source, FilePart::of_named(name, source).0, problems)
}
