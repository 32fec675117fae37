//! Applies many files at once.

use std::collections::BTreeMap;

use baton_api as api;
use baton_api::applied_document::Change;

use crate::view::{Applied, AppliedDocument, DocumentChange};
use crate::{Client, Error, Origin};

/// The options of [`Client::apply`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ApplyOptions {
    /// The set to which new documents belong.
    pub set: Option<String>,
    /// Delete the documents of the set that no file has.
    pub prune: bool,
    /// Let existing documents join the set.
    pub adopt: bool,
    /// Change nothing.
    pub dry_run: bool,
}

impl Client {
    /// Checks files of any kinds together, and registers all of them or none. `files` has the texts by their names.
    ///
    /// # Errors
    /// [`Error::InvalidPlan`] with the files and lines; [`Error::Refused`] if a role is missing or a pruned document is in
    /// use; else as for every write.
    pub async fn apply(
        &self,
        files: &BTreeMap<String, String>,
        options: &ApplyOptions,
        origin: &Origin,
    ) -> Result<Applied, Error> {
        let ApplyOptions { set, prune, adopt, dry_run } = options.clone();
        let Origin { request_id, operator, .. } = origin.clone();
        let request =
            api::ApplyRequest { request_id, operator, files: files.clone(), set, prune, adopt, dry_run };
        let write = (!dry_run).then_some(origin.request_id.as_str());
        let answer = self.with_whole_deadline().ask(write, request, rpc!(apply)).await;
        let api::ApplyResponse { documents, warnings, repeated, revision, host_changes } =
            answer.map_err(Error::usage_as_invalid_plan)?;
        Ok(Applied {
            documents: documents.into_iter().map(document).collect(),
            warnings,
            repeated,
            revision,
            host_changes,
        })
    }
}

fn document(sent: api::AppliedDocument) -> AppliedDocument {
    let change = match sent.change() {
        Change::Created => DocumentChange::Created,
        Change::Changed => DocumentChange::Changed,
        Change::Adopted => DocumentChange::Adopted,
        Change::Deleted => DocumentChange::Deleted,
        Change::Unchanged => DocumentChange::Unchanged,
    };
    AppliedDocument { kind: sent.kind, name: sent.name, file: sent.file, change, old_source: sent.old_source }
}
