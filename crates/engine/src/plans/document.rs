//! Checked files of any kind, and changes to many of them at once.
//!
//! The order of the variants and fields is the format on disk: only append.

use std::collections::BTreeSet;
use std::fmt;

use baton_plan::automation::Kind;
use baton_plan::{Automation, CheckedDocument, Plan, Problem, StepTemplate};
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use crate::log::Rejection;

/// The most documents in one apply.
pub const MAX_DOCUMENTS: usize = 10_000;
/// The most conflicts that are reported.
pub const MAX_CONFLICTS: usize = 20;

/// The `kind` of a file. Documents are registered in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, IntoStaticStr)]
#[expect(missing_docs, reason = "the variants are the words of the files")]
pub enum DocumentKind {
    StepTemplate,
    Dataset,
    Plan,
    Service,
    Notification,
    Drill,
    Trigger,
}

impl DocumentKind {
    /// The document of this kind and name.
    pub fn id(self, name: &str) -> DocumentId {
        DocumentId { kind: self, name: name.to_owned() }
    }

    /// Its kind among the automations, if it is one.
    pub fn automation(self) -> Option<Kind> {
        let all = [Kind::Dataset, Kind::Service, Kind::Notification, Kind::Drill, Kind::Trigger];
        all.into_iter().find(|kind| self == Self::from(*kind))
    }
}

impl From<Kind> for DocumentKind {
    fn from(kind: Kind) -> Self {
        match kind {
            Kind::Dataset => Self::Dataset,
            Kind::Service => Self::Service,
            Kind::Notification => Self::Notification,
            Kind::Drill => Self::Drill,
            Kind::Trigger => Self::Trigger,
        }
    }
}

/// What identifies a document in a cluster.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct DocumentId {
    /// Its kind.
    pub kind: DocumentKind,
    /// Its `metadata.name`.
    pub name: String,
}

impl fmt::Display for DocumentId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let other = if self.kind == DocumentKind::Plan { "plan" } else { "step template" };
        write!(f, "{} `{}`", self.kind.automation().map_or(other, Kind::word), self.name)
    }
}

/// The checked content of a file.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Document {
    /// A step template.
    Template(Box<StepTemplate>),
    /// A plan.
    Plan(Box<Plan>),
    /// Any other kind.
    Automation(Box<Automation>),
}

impl Document {
    /// Its kind and name.
    pub fn id(&self) -> DocumentId {
        match self {
            Self::Template(template) => DocumentKind::StepTemplate.id(&template.name),
            Self::Plan(plan) => DocumentKind::Plan.id(&plan.name),
            Self::Automation(one) => DocumentKind::from(one.kind()).id(&one.about().name),
        }
    }
}

impl From<CheckedDocument> for Document {
    fn from(checked: CheckedDocument) -> Self {
        match checked {
            CheckedDocument::Plan(checked) => Self::Plan(Box::new(checked.plan)),
            CheckedDocument::StepTemplate { template, .. } => Self::Template(Box::new(template)),
        }
    }
}

/// Changes that take effect together or not at all.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct ChangeSet {
    /// The new and changed documents, each with its text.
    pub stored: Vec<(Document, String)>,
    /// The documents that are only checked against the others.
    pub unchanged: BTreeSet<DocumentId>,
    /// The name of the set.
    pub set: Option<String>,
    /// The documents that join the set.
    pub joined: BTreeSet<DocumentId>,
    /// The documents of the set that are deleted.
    pub deleted: BTreeSet<DocumentId>,
}

impl ChangeSet {
    /// The documents that it stores, deletes or adds to the set.
    pub fn changed_ids(&self) -> BTreeSet<DocumentId> {
        let stored = self.stored.iter().map(|(document, _)| document.id());
        stored.chain(self.joined.union(&self.deleted).cloned()).collect()
    }

    /// The automations that it stores.
    pub(crate) fn automations(&self) -> impl Iterator<Item = &Automation> {
        self.stored.iter().filter_map(|(document, _)| match document {
            Document::Automation(automation) => Some(&**automation),
            _ => None,
        })
    }
}

/// Why a document does not fit the others, or the state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conflict {
    /// The document.
    pub id: DocumentId,
    /// The keys and values that lead to the place in its file.
    pub names: Vec<String>,
    /// What is wrong.
    pub rejection: Rejection,
}

impl Conflict {
    /// A conflict of a whole document.
    pub fn of(id: &DocumentId, rejection: Rejection) -> Conflict {
        Conflict { id: id.clone(), names: Vec::new(), rejection }
    }

    /// The conflict of a file that has the same document as another one.
    pub fn duplicate(id: &DocumentId, other_file: &str) -> Conflict {
        Conflict::of(id, Rejection::Invalid(format!("{id} is in {other_file} too")))
    }

    /// The conflict as a problem of the document's text.
    pub fn problem(&self, source: &str) -> Problem {
        let help = match self.rejection {
            Rejection::NotFound(_) => "correct the name, or pass its file too",
            _ => "the file is valid by itself; change it, or what it conflicts with",
        };
        Problem::at_names(source, &self.names, self.rejection.to_string(), help.to_owned())
    }
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.id, self.rejection)
    }
}
