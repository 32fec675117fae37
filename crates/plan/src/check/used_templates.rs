//! Looks up the step templates that a file uses, before the file is checked.

use std::collections::{BTreeMap, BTreeSet};

use super::values::is_name;
use crate::document::Node;
use crate::template::{Catalogue, StepTemplate};

/// The result of looking up every `uses` of a file.
#[derive(Default)]
pub(super) struct UsedTemplates {
    found: BTreeMap<(String, Option<u32>), (u32, StepTemplate)>,
    /// All names in the catalogue, if a template was not found.
    names: Vec<String>,
}

impl UsedTemplates {
    /// Looks up the templates that the steps use. Invalid names are reported later, with the step.
    pub(super) fn of(document: &Node, catalogue: &dyn Catalogue) -> Self {
        let lists =
            ["steps", "finally"].map(|key| document.child_node("spec").and_then(|spec| spec.child_node(key)));
        let steps = lists.into_iter().flatten().flat_map(Node::items);
        let texts = steps.filter_map(|step| step.child_node("uses")?.text());
        let wanted: BTreeSet<_> = texts.filter_map(parse_uses).collect();
        let mut named = Self::default();
        for (name, version) in wanted {
            match catalogue.find(name, version) {
                Some(found) => drop(named.found.insert((name.to_owned(), version), found)),
                None if named.names.is_empty() => named.names = catalogue.names(),
                None => {}
            }
        }
        named
    }

    pub(super) fn find(&self, name: &str, version: Option<u32>) -> Option<&(u32, StepTemplate)> {
        self.found.get(&(name.to_owned(), version))
    }

    pub(super) fn names(&self) -> &[String] {
        &self.names
    }
}

/// Parses `NAME` or `NAME@VERSION`.
pub(super) fn parse_uses(uses: &str) -> Option<(&str, Option<u32>)> {
    let (name, version) = match uses.split_once('@') {
        Some((name, version)) => (name, Some(version.parse().ok()?)),
        None => (uses, None),
    };
    is_name(name).then_some((name, version))
}
