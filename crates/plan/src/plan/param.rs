//! The parameters that a plan or a step template declares.

use serde::{Deserialize, Serialize};

/// A value that is given when a run starts.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Param {
    /// Its name, unique in the plan.
    pub name: String,
    /// Its type.
    pub kind: ParamKind,
    /// Used if no value is given at the start. Without a default, a value is required.
    pub default: Option<String>,
    /// A description for people.
    pub description: Option<String>,
    /// The allowed values; empty means any. For a list, they apply to each item.
    pub choices: Vec<String>,
    /// A regular expression that must match the whole value. For a list, it applies to each item.
    pub pattern: Option<String>,
    /// The minimum of an integer, or of a duration in milliseconds.
    pub min: Option<i64>,
    /// The maximum of an integer, or of a duration in milliseconds.
    pub max: Option<i64>,
}

/// The type of a parameter. Values are always passed as text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ParamKind {
    /// Any text.
    String,
    /// The name of a region: lower-case letters, digits and dashes.
    Region,
    /// A 64-bit integer.
    Integer,
    /// `true` or `false`.
    Boolean,
    /// A duration such as `90s`.
    Duration,
    /// Items with commas between them.
    List,
}

impl Param {
    /// A parameter that takes every value of its type, and has no default.
    pub(crate) fn new(name: &str, kind: ParamKind) -> Self {
        let (name, choices) = (name.to_owned(), Vec::new());
        Self { name, kind, default: None, description: None, choices, pattern: None, min: None, max: None }
    }
}

impl ParamKind {
    /// The words in files.
    pub(crate) const WORDS: [(&str, ParamKind); 6] = [
        ("string", ParamKind::String),
        ("region", ParamKind::Region),
        ("integer", ParamKind::Integer),
        ("boolean", ParamKind::Boolean),
        ("duration", ParamKind::Duration),
        ("list", ParamKind::List),
    ];

    /// Its name in files.
    pub(crate) fn name(self) -> &'static str {
        Self::WORDS.into_iter().find(|(_, kind)| *kind == self).map_or("", |(word, _)| word)
    }
}
