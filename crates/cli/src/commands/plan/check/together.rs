//! Checks valid files against each other.

use std::collections::BTreeMap;

use baton_engine::State;
use baton_engine::plans::document::{ChangeSet, Conflict, Document, DocumentId, MAX_CONFLICTS};
use baton_engine::plans::references;
use baton_plan::stored::NEWEST;

/// A file's name, its content and its text.
type File<'a> = (&'a str, Document, String);

/// Each conflict with the index of its file. Files that are not a whole may name others, and may be versions of one
/// document.
pub(super) fn conflicts(files: &[File<'_>], is_whole: bool) -> Vec<(usize, Conflict)> {
    let mut places: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (index, (_, document, _)) in files.iter().enumerate() {
        places.entry(document.id()).or_default().push(index);
    }
    if !is_whole {
        return wrong_params(files, &places);
    }
    if let Some((id, indexes)) = places.iter().find(|(_, indexes)| indexes.len() > 1) {
        return vec![(indexes[1], Conflict::duplicate(id, files[indexes[0]].0))];
    }
    let stored = files.iter().map(|(_, document, source)| (document.clone(), source.clone())).collect();
    let rehearsed = State::new(NEWEST).rehearse(&ChangeSet { stored, ..ChangeSet::default() });
    rehearsed.err().into_iter().flatten().map(|conflict| (places[&conflict.id][0], conflict)).collect()
}

fn wrong_params(files: &[File<'_>], places: &BTreeMap<DocumentId, Vec<usize>>) -> Vec<(usize, Conflict)> {
    let mut conflicts = Vec::new();
    for (index, (_, document, _)) in files.iter().enumerate() {
        for reference in references::of_document(document) {
            if let Some([only]) = places.get(&reference.to).map(Vec::as_slice)
                && let Document::Plan(child) = &files[*only].1
                && conflicts.len() < MAX_CONFLICTS
            {
                let wrong = reference.wrong_params(&document.id(), child, NEWEST);
                conflicts.extend(wrong.into_iter().take(MAX_CONFLICTS).map(|conflict| (index, conflict)));
            }
        }
    }
    conflicts
}
