//! Builds the plan that carries out `finally` or an automation, from the nodes of its file.

use crate::document::{Key, Node, Value};

/// Builds nodes for a generated plan. New nodes get the position of the file's `spec`.
pub(super) struct Nodes<'a> {
    document: &'a Node,
    spec: &'a Node,
}

impl<'a> Nodes<'a> {
    /// `None` if the file has no `spec`.
    pub(super) fn of(document: &'a Node) -> Option<Nodes<'a>> {
        Some(Nodes { document, spec: document.child_node("spec")? })
    }

    pub(super) fn text(&self, text: &str) -> Node {
        Node { at: self.spec.at, value: Value::Text(text.to_owned()) }
    }

    pub(super) fn number(&self, number: u32) -> Node {
        Node { at: self.spec.at, value: Value::Number(number.to_string()) }
    }

    /// The entry `idempotent: true`.
    pub(super) fn idempotent(&self) -> (Key, Node) {
        self.entry("idempotent", Node { at: self.spec.at, value: Value::Bool(true, "true".into()) })
    }

    pub(super) fn list(&self, items: Vec<Node>) -> Node {
        Node { at: self.spec.at, value: Value::List(items) }
    }

    pub(super) fn map(&self, entries: Vec<(Key, Node)>) -> Node {
        Node { at: self.spec.at, value: Value::Map(entries) }
    }

    pub(super) fn entry(&self, name: &str, node: Node) -> (Key, Node) {
        (Key { at: self.spec.at, name: name.to_owned() }, node)
    }

    pub(super) fn text_entry(&self, name: &str, text: &str) -> (Key, Node) {
        self.entry(name, self.text(text))
    }

    /// A value of the file's `spec`.
    pub(super) fn child_node(&self, name: &str) -> Option<&'a Node> {
        self.spec.child_node(name)
    }

    /// The entries of the file's `spec`, or of a mapping in it, that have one of these names.
    pub(super) fn copy_entries(&self, names: &[&str], within: Option<&str>) -> Vec<(Key, Node)> {
        let node = within.map_or(Some(self.spec), |within| self.spec.child_node(within));
        let Some(Value::Map(entries)) = node.map(|node| &node.value) else { return Vec::new() };
        entries.iter().filter(|(key, _)| names.contains(&key.name.as_str())).cloned().collect()
    }

    /// A plan with this `spec` and the head of the file.
    pub(super) fn plan(&self, spec: Vec<(Key, Node)>) -> Node {
        let kept = |name: &str| self.document.child_node(name).cloned().map(|node| self.entry(name, node));
        let head = [kept("apiVersion"), Some(self.text_entry("kind", "Plan")), kept("metadata")];
        let spec = self.entry("spec", self.map(spec));
        self.map(head.into_iter().flatten().chain([spec]).collect())
    }
}
