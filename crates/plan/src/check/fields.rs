//! Reads a mapping with fixed keys. Reports unknown keys with a suggestion, and missing ones.

use super::automation::advice_for_value;
use super::field::Field;
use super::report::{Diagnostics, Path};
use crate::document::{Key, Node, Position, Value};
use crate::fault::{Fault, shortened};
use crate::keys::{Object, SERVICE_SPEC, SIDE, TEMPLATE_SPEC};

/// The entries of a mapping that have known keys.
pub(super) struct Fields<'a> {
    pub(super) object: &'static Object,
    pub(super) diagnostics: &'a Diagnostics,
    mapping: &'a Field<'a>,
    entries: Vec<(&'a Key, &'a Node)>,
    /// The likely correct names of misspelt keys, so that these are not reported as missing too.
    meant: Vec<&'static str>,
}

impl Field<'_> {
    /// `None` if the value is not a mapping. After any other problem, the valid entries can still be read.
    pub(super) fn fields(&self, object: &'static Object) -> Option<Fields<'_>> {
        let Field { path, node, diagnostics, .. } = *self;
        let Value::Map(entries) = &node.value else {
            let message = format!("{} must be a mapping, and this is {}", object.name, node.value.kind());
            let help = match &node.value {
                Value::Text(word) if object.key("noop").is_some() && means_nothing(word) => {
                    "write `{noop: {}}`, which does nothing".to_owned()
                }
                Value::Text(text) if object.key("command").is_some() && object.key("name").is_none() => {
                    let also = if object.key("idempotent").is_some() { ", idempotent: true" } else { "" };
                    format!("write `{{command: {}{also}}}`", shortened(text))
                }
                _ => format!("write `key: value` lines; {}", list_keys(object, &path)),
            };
            return self.refuse(message, help);
        };
        let mut fields =
            Fields { object, diagnostics, mapping: self, entries: Vec::new(), meant: Vec::new() };
        for (key, value) in entries {
            match object.key(&key.name) {
                None if diagnostics.is_full() => diagnostics.count(),
                None => fields.report_unknown(&key.name, self.entry(key, value)),
                Some(_) => fields.entries.push((key, value)),
            }
        }
        for key in object.keys.iter().filter(|key| key.required && !fields.has(key.name)) {
            fields.report_missing(key.name);
        }
        Some(fields)
    }
}

impl<'a> Fields<'a> {
    fn report_unknown(&mut self, name: &str, entry: Field<'_>) {
        let of_value = if self.has_service_values() { advice_for_value(name) } else { None };
        let advice = of_value.or_else(|| self.object.advice(name).map(str::to_owned));
        let meant = self.object.likely_key(name).filter(|_| advice.is_none());
        self.meant.extend(meant);
        let help = match (advice, meant) {
            (Some(advice), _) => advice,
            (None, Some(meant)) => format!("did you mean `{meant}`?"),
            (None, None) => format!("remove it; {}", list_keys(self.object, &self.mapping.path)),
        };
        entry.report_at_key(format!("{} has no key `{}`", self.object.name, shortened(name)), help);
    }

    /// Whether this is a managed service, or one of its sides.
    fn has_service_values(&self) -> bool {
        let has_verbs = ["uses", "commands"].iter().any(|key| self.mapping.node.child_node(key).is_some());
        std::ptr::eq(self.object, &SIDE) || std::ptr::eq(self.object, &SERVICE_SPEC) && has_verbs
    }

    pub(super) fn report_missing(&self, name: &str) {
        let doc = self.object.key(name).map(|key| clause(key.doc)).unwrap_or_default();
        self.report(format!("{} has no `{name}`", self.object.name), format!("add `{name}`: {doc}"));
    }

    /// Reports a problem of the mapping as a whole.
    pub(super) fn report(&self, message: impl Into<String>, help: impl Into<String>) {
        self.mapping.report(message, help);
    }

    /// [`Self::report`] with the mark at one of its keys.
    pub(super) fn report_at(&self, at: Position, message: String, help: &str) {
        self.diagnostics.add(&self.mapping.path, at, Fault::new(message, help));
    }

    /// The value of a key, if it is given.
    pub(super) fn get(&self, name: &str) -> Option<Field<'a>> {
        let (key, node) = *self.entries.iter().find(|(key, _)| key.name == name)?;
        Some(self.mapping.entry(key, node))
    }

    /// The actions that are given, by their keys.
    pub(super) fn actions(&self) -> impl Iterator<Item = (&'static str, Field<'a>)> {
        self.object.actions().filter_map(|key| Some((key, self.get(key)?)))
    }

    /// Whether an action is given, possibly misspelt.
    pub(super) fn has_action(&self) -> bool {
        self.object.actions().any(|key| self.has(key))
    }

    /// Whether a key is given, possibly misspelt.
    pub(super) fn has(&self, name: &str) -> bool {
        self.entries.iter().any(|(key, _)| key.name == name) || self.meant.contains(&name)
    }
}

/// Words that people write for "do nothing".
fn means_nothing(word: &str) -> bool {
    let words = ["skip", "skipped", "none", "nothing", "noop", "no", "off", "never", "ignore", "disabled"];
    words.contains(&word.to_ascii_lowercase().as_str())
}

/// Lists the available keys or, if they do not fit in a line, says how to list them.
fn list_keys(object: &'static Object, path: &Path<'_>) -> String {
    let names: Vec<_> = object.keys.iter().map(|key| key.name).collect();
    if names.len() <= 12 {
        return format!("the keys here are {}", names.join(", "));
    }
    let kinds = [(&TEMPLATE_SPEC, "StepTemplate."), (&SERVICE_SPEC, "Service.")];
    let kind = kinds.into_iter().find(|(spec, _)| std::ptr::eq(object, *spec)).map_or("", |(_, kind)| kind);
    let path: String =
        path.to_string().split('[').map(|part| part.split_once(']').map_or(part, |(_, rest)| rest)).collect();
    format!("`baton plan explain {kind}{path}` lists the {} keys that are allowed here", names.len())
}

/// Turns a sentence of the reference into a clause of another sentence.
fn clause(doc: &str) -> String {
    let (first, rest) = doc.split_at(1);
    format!("{}{}", first.to_lowercase(), rest.trim_end_matches('.'))
}
