//! Reads the header of a file: `apiVersion`, `kind` and `metadata`.

use std::collections::BTreeMap;

use super::field::Field;
use super::fields::Fields;
use super::values::{read_name, read_scalar};
use crate::document::{Node, Value};
use crate::fault::shortened;
use crate::keys::{METADATA, PLAN};

/// The kind of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Plan,
    StepTemplate,
    Trigger,
    Notification,
    Drill,
    Dataset,
    Service,
}

impl Kind {
    /// The kinds that are read as an automation.
    pub(super) const AUTOMATIONS: [Kind; 5] =
        [Kind::Trigger, Kind::Notification, Kind::Drill, Kind::Dataset, Kind::Service];

    fn parse(word: &str) -> Option<Kind> {
        Some(match word {
            "Plan" => Kind::Plan,
            "StepTemplate" => Kind::StepTemplate,
            "Trigger" => Kind::Trigger,
            "Notification" => Kind::Notification,
            "Drill" => Kind::Drill,
            "Dataset" => Kind::Dataset,
            "Service" => Kind::Service,
            _ => return None,
        })
    }

    /// The kind in a sentence.
    fn text(self) -> &'static str {
        match self {
            Kind::Plan => "a plan",
            Kind::StepTemplate => "a step template",
            Kind::Trigger => "a trigger",
            Kind::Notification => "a notification",
            Kind::Drill => "a drill",
            Kind::Dataset => "a dataset",
            Kind::Service => "a service",
        }
    }

    /// What a file of this kind is for, if another kind is needed.
    fn advice(self) -> &'static str {
        match self {
            Kind::StepTemplate => "register it with `baton apply FILE`; plans then name it under `uses`",
            _ => "register it with `baton apply FILE`",
        }
    }
}

/// The kind in the file. Anything unknown counts as a plan.
pub(super) fn kind(document: &Node) -> Kind {
    document.child_node("kind").and_then(Node::text).and_then(Kind::parse).unwrap_or(Kind::Plan)
}

/// Whether no key in the file resembles one of Baton's: the file was written for another tool.
pub(super) fn is_foreign(document: &Node) -> bool {
    match &document.value {
        Value::Map(entries) => {
            let is_ours = |name: &str| PLAN.key(name).is_some() || PLAN.likely_key(name).is_some();
            (1..20).contains(&entries.len()) && !entries.iter().any(|(key, _)| is_ours(&key.name))
        }
        Value::List(items) => !items.is_empty(),
        _ => false,
    }
}

/// Whether the file has a supported format and the wanted kind. If not, nothing else is checked.
pub(super) fn is_ours(top: &Fields<'_>, wanted: &[Kind]) -> bool {
    is_our_version(top) & is_our_kind(top, wanted)
}

fn is_our_version(top: &Fields<'_>) -> bool {
    const OWN_API_VERSION: &str = "baton/v1";
    let Some(field) = top.get("apiVersion") else { return true };
    let Some(text) = read_scalar(field) else { return false };
    if text == OWN_API_VERSION {
        return true;
    }
    let (message, help) = match text.strip_prefix("baton/v") {
        Some(version) if version.parse::<u32>().is_ok_and(|version| version > 1) => (
            format!("`{text}` is newer than this build, which reads {OWN_API_VERSION}"),
            "use a newer build of Baton for this file".to_owned(),
        ),
        _ => (
            format!("`apiVersion` is `{}`, which Baton does not know", shortened(&text)),
            format!("write `apiVersion: {OWN_API_VERSION}`"),
        ),
    };
    field.report(message, help);
    false
}

fn is_our_kind(top: &Fields<'_>, wanted: &[Kind]) -> bool {
    let Some(field) = top.get("kind") else { return true };
    let Some(text) = read_scalar(field) else { return false };
    let needed: Vec<_> = wanted.iter().map(|kind| kind.text()).collect();
    let (message, help) = match Kind::parse(&text) {
        Some(kind) if wanted.contains(&kind) => return true,
        Some(kind) => {
            (format!("this is {}, and {} is needed here", kind.text(), needed.join(" or ")), kind.advice())
        }
        None => (
            format!("`kind` is `{}`, which Baton does not know", shortened(&text)),
            "write `kind: Plan`, or one of `StepTemplate`, `Trigger`, `Notification`, `Drill`, `Dataset` and `Service`",
        ),
    };
    field.report(message, help);
    false
}

/// The content of `metadata`.
pub(super) struct Metadata {
    pub(super) name: String,
    pub(super) owner: Option<String>,
    pub(super) description: Option<String>,
    pub(super) labels: BTreeMap<String, String>,
}

pub(super) fn metadata(field: Field<'_>) -> Option<Metadata> {
    let fields = field.fields(&METADATA)?;
    let labels = fields.get("labels").map(labels).unwrap_or_default();
    let owner = fields.get("owner").and_then(read_scalar);
    let description = fields.get("description").and_then(read_scalar);
    let name = fields.get("name").and_then(read_name)?;
    Some(Metadata { name, owner, description, labels })
}

pub(super) fn labels(field: Field<'_>) -> BTreeMap<String, String> {
    let mut labels = BTreeMap::new();
    for (name, entry) in field.read_entries_as("labels", "write `labels: {service: shop}`") {
        if name.is_empty() || name.len() > 63 {
            entry.report_at_key("a label's name has 1 to 63 characters", "shorten it");
        }
        labels.insert(name.to_owned(), read_scalar(entry).unwrap_or_default());
    }
    labels
}
