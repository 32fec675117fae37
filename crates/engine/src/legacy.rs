//! Values that cluster versions 1 to 3 stored as sentences.

use std::borrow::Cow;
use std::fmt;

use baton_plan::since::Rules;
use baton_plan::stored;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A value that older cluster versions know only as a sentence.
pub trait Worded: fmt::Display + Clone + PartialEq {
    /// Its sentence in those versions. It must never change.
    fn old_sentence(&self) -> String {
        self.to_string()
    }

    /// Its sentence under these rules, for a timeline or for another stored sentence.
    fn sentence(&self, rules: Rules) -> String {
        if rules.types_causes() { self.to_string() } else { self.old_sentence() }
    }
}

/// A value as the state keeps it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub enum Recorded<T> {
    /// It was recorded in an older cluster version.
    Sentence(String),
    /// The value itself.
    Value(T),
}

impl<T: Worded> Recorded<T> {
    /// Records a value under these rules.
    pub(crate) fn new(value: T, rules: Rules) -> Recorded<T> {
        if rules.types_causes() { Recorded::Value(value) } else { Recorded::Sentence(value.old_sentence()) }
    }

    /// Whether this value was recorded.
    pub fn is(&self, other: &T) -> bool {
        match self {
            Recorded::Sentence(sentence) => *sentence == other.old_sentence(),
            Recorded::Value(value) => value == other,
        }
    }

    /// The value. `read` finds it in an old sentence.
    pub(crate) fn value(&self, read: fn(&str) -> T) -> Cow<'_, T> {
        match self {
            Recorded::Sentence(sentence) => Cow::Owned(read(sentence)),
            Recorded::Value(value) => Cow::Borrowed(value),
        }
    }
}

impl<T: fmt::Display> fmt::Display for Recorded<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Recorded::Sentence(sentence) => f.write_str(sentence),
            Recorded::Value(value) => value.fmt(f),
        }
    }
}

impl<T: Serialize + fmt::Display> Serialize for Recorded<T> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        if stored::rules().types_causes() {
            Recorded::serialize(self, to)
        } else {
            self.to_string().serialize(to)
        }
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Recorded<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        if stored::rules().types_causes() {
            Recorded::deserialize(from)
        } else {
            String::deserialize(from).map(Recorded::Sentence)
        }
    }
}
