//! Splits a file into its documents, and tells Baton's from those of other tools.

use super::saved::holds_nothing;
use super::{Node, Value, parse};
use crate::nearest::nearest;

const OWN_KINDS: [&str; 6] = ["Plan", "StepTemplate", "Trigger", "Notification", "Drill", "Dataset"];
const TOP_KEYS: [&str; 5] = ["apiVersion", "kind", "metadata", "spec", "steps"];

/// One document of a file.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct FilePart<'a> {
    /// The lines of the file before it.
    pub lines_before: usize,
    /// Its text, without a bare `---`.
    pub text: &'a str,
    /// It certainly belongs to another tool. A document of Baton with a mistake does not.
    pub is_foreign: bool,
}

/// The documents of a file that are not empty. YAML allows `---` and `...` at the start of a line only between documents.
pub fn split(source: &str) -> Vec<FilePart<'_>> {
    let (mut parts, mut start, mut at) = (Vec::new(), (0, 0), 0);
    for (index, line) in source.split_inclusive('\n').enumerate() {
        let marker =
            ["---", "..."].iter().find_map(|marker| line.trim_start_matches('\u{feff}').strip_prefix(marker));
        if let Some(rest) = marker.filter(|rest| rest.chars().next().is_none_or(char::is_whitespace)) {
            parts.push((start.0, &source[start.1..at]));
            start = if holds_nothing(rest) { (index + 1, at + line.len()) } else { (index, at) };
        }
        at += line.len();
    }
    parts.push((start.0, &source[start.1..]));
    let is_directive = |line: &str| line.trim_start_matches('\u{feff}').starts_with('%');
    parts.retain(|(_, text)| !text.lines().all(|line| is_directive(line) || holds_nothing(line)));
    Vec::from_iter(parts.into_iter().map(|(lines_before, text)| FilePart {
        lines_before,
        text,
        is_foreign: is_foreign(text),
    }))
}

fn is_foreign(text: &str) -> bool {
    if text.lines().any(|line| line.trim_end() == "apiVersion: baton/v1") {
        return false;
    }
    let Ok(document) = parse(text) else { return false };
    let Value::Map(entries) = &document.value else {
        // A list, such as a playbook, is a mistake only if it has documents in it.
        return matches!(document.value, Value::List(_)) && !text.contains("baton/");
    };
    let Some(version) = document.child_node("apiVersion").and_then(Node::text) else {
        let is_kustomization = document.child_node("kind").and_then(Node::text) == Some("Kustomization");
        return is_kustomization
            || !entries.is_empty() && entries.iter().all(|(key, _)| nearest(&key.name, TOP_KEYS).is_none());
    };
    let group = version.split('/').next().unwrap_or_default().to_lowercase();
    let is_similar = group.contains("baton") || nearest(&group, ["baton"]).is_some() && group != "batch";
    !is_similar && (group.contains('.') || !has_own_kind(&document))
}

/// Kubernetes has a `Service` too.
fn has_own_kind(document: &Node) -> bool {
    let has = |key: &str| document.child_node("spec").is_some_and(|spec| spec.child_node(key).is_some());
    match document.child_node("kind").and_then(Node::text) {
        Some("Service") => has("regions") || has("sides"),
        kind => kind.is_some_and(|kind| OWN_KINDS.contains(&kind)),
    }
}

impl FilePart<'_> {
    /// Its name and its text in an apply. Empty lines stand for the rest of the file, so that problems have the right line.
    pub fn in_file(&self, file: &str) -> (String, String) {
        (format!("{file}#{}", self.lines_before + 1), "\n".repeat(self.lines_before) + self.text)
    }

    /// The file and the own text of a document that [`FilePart::in_file`] has named. A whole file stays as it is.
    pub fn of_named<'a>(name: &'a str, text: &'a str) -> (&'a str, &'a str) {
        let found = name.rsplit_once('#').and_then(|(file, line)| {
            let (before, own) = text.split_at_checked(line.parse::<usize>().ok()?.checked_sub(1)?)?;
            before.bytes().all(|byte| byte == b'\n').then_some((file, own))
        });
        found.unwrap_or((name, text))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_document_keeps_its_line() {
        let source =
            "\u{feff}%YAML 1.2\n---\n# empty\n--- # first\r\na: |\n  ---\n...\n--- {b: 2}\n---\n----: 3";
        let parts = split(source);
        let found = Vec::from_iter(parts.iter().map(|part| (part.lines_before, part.text)));
        assert_eq!(found, [(4, "a: |\n  ---\n"), (7, "--- {b: 2}\n"), (9, "----: 3")]);
        let (name, text) = parts[1].in_file("a#b.yaml");
        assert_eq!(text.lines().nth(7), Some("--- {b: 2}"));
        assert_eq!(FilePart::of_named(&name, &text), ("a#b.yaml", "--- {b: 2}\n"));
        assert_eq!(FilePart::of_named("a#3", "a: 1\n"), ("a#3", "a: 1\n"));
        assert_eq!(split("# a\n---\n\n"), []);
    }

    #[test]
    fn only_a_document_that_cannot_be_a_mistake_is_foreign() {
        for foreign in [
            "{apiVersion: v1, kind: Service, spec: {ports: []}}",
            "{apiVersion: batch/v1, kind: Job}",
            "{apiVersion: upgrade.cattle.io/v1, kind: Plan}",
            "{apiVersion: v2, name: chart}",
            "{kind: Kustomization, resources: []}",
            "- {hosts: all, tasks: []}",
            "{\"$schema\": x, \"extends\": []}",
        ] {
            assert!(is_foreign(foreign), "{foreign}");
        }
        for own in [
            "{apiVersion: Baton/v1, kind: Plna}",
            "{apiVersion: batn/v1, kind: Plna}",
            "{apiVersion: baton.io/v1, kind: Plan}",
            "{apiVersion: baton/v2, kind: Other}",
            "{apiVersion: v1, kind: Plan}",
            "{apiVersion: v1, kind: Service, spec: {sides: []}}",
            "{apiversion: baton/v1}",
            "{kind: Plan, spec: {}}",
            "{}",
            "[{apiVersion: baton/v1, kind: Plan}]",
            "{apiVersion: apps/v1, kind: [",
        ] {
            assert!(!is_foreign(own), "{own}");
        }
    }
}
