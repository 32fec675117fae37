//! One value of a file, with its path. Problems with the value are reported through it.

use super::report::{Diagnostics, Path};
use crate::document::{Key, Node, Position, Value};
use crate::fault::{Fault, shortened};

/// One value of a file.
#[derive(Clone, Copy)]
pub(super) struct Field<'a> {
    pub(super) path: Path<'a>,
    pub(super) node: &'a Node,
    /// The position of the key.
    pub(super) key_at: Position,
    pub(super) diagnostics: &'a Diagnostics,
}

impl<'a> Field<'a> {
    /// A whole file.
    pub(super) fn top(node: &'a Node, diagnostics: &'a Diagnostics) -> Self {
        Self { path: Path::Top, node, key_at: node.at, diagnostics }
    }

    /// The name of the value in messages.
    pub(super) fn name(&self) -> String {
        match self.path {
            Path::Key(_, name) => format!("`{}`", shortened(name)),
            _ => "the item".to_owned(),
        }
    }

    pub(super) fn is_mapping(&self) -> bool {
        matches!(self.node.value, Value::Map(_))
    }

    pub(super) fn is_empty_mapping(&self) -> bool {
        matches!(&self.node.value, Value::Map(entries) if entries.is_empty())
    }

    pub(super) fn is_list(&self) -> bool {
        matches!(self.node.value, Value::List(_))
    }

    pub(super) fn is_empty_list(&self) -> bool {
        matches!(&self.node.value, Value::List(items) if items.is_empty())
    }

    /// The values of a mapping, by their keys. Other values have none.
    pub(super) fn entries(&self) -> Vec<(&'a str, Field<'_>)> {
        let Value::Map(entries) = &self.node.value else { return Vec::new() };
        entries.iter().map(|(key, node)| (key.name.as_str(), self.entry(key, node))).collect()
    }

    pub(super) fn entry(&self, key: &'a Key, node: &'a Node) -> Field<'_> {
        Field { path: self.path.key(&key.name), node, key_at: key.at, ..*self }
    }

    /// The items of a list. Other values have none.
    pub(super) fn items(&self) -> Vec<Field<'_>> {
        let items = self.node.items().iter().enumerate();
        items
            .map(|(index, node)| Field { path: self.path.item(index), node, key_at: node.at, ..*self })
            .collect()
    }

    /// [`Self::entries`], or a problem if the value is not a mapping.
    pub(super) fn read_entries(&self, example: &str) -> Option<Vec<(&'a str, Field<'_>)>> {
        if self.is_mapping() { Some(self.entries()) } else { self.refuse_type("a mapping", example) }
    }

    /// [`Self::entries`], with a problem that calls them `what` if the value is not a mapping.
    pub(super) fn read_entries_as(&self, what: &str, example: &str) -> Vec<(&'a str, Field<'_>)> {
        if !self.is_mapping() {
            self.report(format!("{what} must be a mapping, and this is {}", self.node.value.kind()), example);
        }
        self.entries()
    }

    /// [`Self::items`], with a problem if the value is not a list.
    pub(super) fn read_items(&self, example: &str) -> Vec<Field<'_>> {
        if self.is_list() { self.items() } else { self.refuse_type("a list", example).unwrap_or_default() }
    }

    pub(super) fn report(&self, message: impl Into<String>, help: impl Into<String>) {
        self.report_fault(Fault::new(message, help));
    }

    pub(super) fn report_fault(&self, fault: Fault) {
        self.diagnostics.add(&self.path, self.node.at, fault);
    }

    pub(super) fn report_at_key(&self, message: impl Into<String>, help: impl Into<String>) {
        self.report_fault_at_key(Fault::new(message, help));
    }

    pub(super) fn report_fault_at_key(&self, fault: Fault) {
        self.diagnostics.add(&self.path, self.key_at, fault);
    }

    /// Reports a problem that leaves no value to go on with, and returns `None`.
    pub(super) fn refuse<T>(&self, message: impl Into<String>, help: impl Into<String>) -> Option<T> {
        self.refuse_fault(Fault::new(message, help))
    }

    pub(super) fn refuse_fault<T>(&self, fault: Fault) -> Option<T> {
        self.report_fault(fault);
        None
    }

    /// The value that was parsed from the field. A fault is reported.
    pub(super) fn accept<T>(&self, parsed: Result<T, Fault>) -> Option<T> {
        parsed.map_err(|fault| self.report_fault(fault)).ok()
    }

    pub(super) fn refuse_type<T>(&self, wanted: &str, example: &str) -> Option<T> {
        self.refuse(
            format!("{} must be {wanted}, and this is {}", self.name(), self.node.value.kind()),
            example,
        )
    }

    pub(super) fn warn(&self, message: impl Into<String>, help: impl Into<String>) {
        self.diagnostics.warn(&self.path, self.node.at, Fault::new(message, help));
    }

    pub(super) fn warn_at_key(&self, message: impl Into<String>, help: impl Into<String>) {
        self.diagnostics.warn(&self.path, self.key_at, Fault::new(message, help));
    }
}

/// The values, if all are valid. It reads on after an invalid one, so that all problems are reported at once.
pub(super) fn all_valid<T>(values: impl Iterator<Item = Option<T>>) -> Option<Vec<T>> {
    values.collect::<Vec<_>>().into_iter().collect()
}

/// The value of a key that may be missing. `None` if it is given, and invalid.
pub(super) fn optional<T>(given: Option<Option<T>>) -> Option<Option<T>> {
    given.map_or(Some(None), |value| value.map(Some))
}
