//! What an apply has changed, or the differences that a dry run has found.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_client::view::{Applied, AppliedDocument, DocumentChange};
use baton_plan::FilePart;
use owo_colors::OwoColorize;
use serde::Serialize;
use similar::TextDiff;

use super::printable;
use crate::output::Data;
use crate::output::terminal::sanitize;

/// After this time, the difference of one document is no longer the shortest one.
const DIFF_TIMEOUT: Duration = Duration::from_secs(1);

/// The answer to an apply, with the texts that were sent.
#[derive(Debug, Serialize)]
pub(crate) struct AppliedFiles<'a> {
    #[serde(flatten)]
    pub(crate) applied: Applied,
    pub(crate) dry_run: bool,
    #[serde(skip)]
    pub(crate) cluster: Option<&'a str>,
    #[serde(skip)]
    pub(crate) files: BTreeMap<String, String>,
}

impl AppliedFiles<'_> {
    fn changed(&self) -> impl Iterator<Item = &AppliedDocument> {
        self.applied.documents.iter().filter(|document| document.change != DocumentChange::Unchanged)
    }

    fn render(&self, document: &AppliedDocument) -> String {
        let AppliedDocument { kind, name, file, change, old_source, .. } = document;
        let place = file.as_ref().map(|file| format!(" ({})", printable(file))).unwrap_or_default();
        let line = format!("{} {kind} {name}{place}\n", change.word().bold());
        if !self.dry_run || *change == DocumentChange::Adopted {
            return line;
        }
        let [old, new] = [
            old_source.as_deref(),
            file.as_ref().and_then(|file| Some(FilePart::of_named(file, self.files.get(file)?).1)),
        ]
        .map(|text| {
            Vec::from_iter(text.into_iter().flat_map(|text| text.trim_start_matches('\u{feff}').lines()))
        });
        if old == new {
            return line + "the text is the same, but a step template or a default has changed\n\n";
        }
        let diff = TextDiff::configure().timeout(DIFF_TIMEOUT).diff_slices(&old, &new);
        format!("{line}{}\n", sanitize(&diff.unified_diff().to_string()))
    }
}

impl Data for AppliedFiles<'_> {
    fn table(&self) -> String {
        let cluster = self.cluster.map(|name| format!(" in {}", printable(name))).unwrap_or_default();
        if self.applied.repeated {
            return format!("an earlier attempt of this request has applied all files{cluster}\n");
        }
        let mut counts = BTreeMap::new();
        self.applied.documents.iter().for_each(|document| *counts.entry(document.change).or_insert(0) += 1);
        let counts =
            Vec::from_iter(counts.iter().map(|(change, count)| format!("{count} {}", change.word())));
        let mut lines: String = self.changed().map(|document| self.render(document)).collect();
        if !self.applied.host_changes.is_empty() {
            let changes = self.applied.host_changes.iter().map(|text| format!("  {}\n", printable(text)));
            lines += &format!("{}\n{}\n", "On the hosts:".bold(), String::from_iter(changes));
        }
        let remark = if self.dry_run { " (dry run: nothing was applied)" } else { "" };
        format!("{lines}{}{cluster}{remark}\n", counts.join(", "))
    }

    fn names(&self) -> Vec<String> {
        self.changed().map(|document| format!("{}/{}", document.kind, document.name)).collect()
    }
}
