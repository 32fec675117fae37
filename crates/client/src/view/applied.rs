//! The result of applying files.

use serde::Serialize;

/// What an apply has changed, or would change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Applied {
    /// The documents of all files, and then the deleted ones.
    pub documents: Vec<AppliedDocument>,
    /// Likely mistakes in the changed documents.
    pub warnings: Vec<String>,
    /// The request had been carried out already, so `documents` is empty.
    pub repeated: bool,
    /// A log index that includes the changes.
    pub revision: u64,
    /// In a dry run: what a new or changed `failover` would do to the hosts.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub host_changes: Vec<String>,
}

/// One document of an apply.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct AppliedDocument {
    /// Its `kind`, such as `Plan`.
    pub kind: String,
    /// Its name.
    pub name: String,
    /// Its file, unless it is deleted.
    pub file: Option<String>,
    /// What happens to it.
    pub change: DocumentChange,
    /// In a dry run: the registered text of a changed or deleted document.
    pub old_source: Option<String>,
}

/// What an apply does to a document.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum DocumentChange {
    /// It is new.
    Created,
    /// Its text differs, or a step template that it uses.
    Changed,
    /// It only joins the set.
    Adopted,
    /// It is pruned.
    Deleted,
    /// Nothing.
    Unchanged,
}

impl DocumentChange {
    /// The change as people read it.
    pub fn word(self) -> &'static str {
        match self {
            Self::Created => "created",
            Self::Changed => "changed",
            Self::Adopted => "adopted",
            Self::Deleted => "deleted",
            Self::Unchanged => "unchanged",
        }
    }
}
