//! A plan file as a tree of values with their positions. Only this module uses the YAML parser (which also reads JSON),
//! so the parser can be replaced here.

mod saved;
mod stream;
mod syntax;

use serde::Deserialize;
use serde::de::{MapAccess, SeqAccess, Visitor};
use serde_saphyr::{Location, Spanned};

pub use saved::decoded;
pub(crate) use saved::{odd_space, odd_space_between};
pub use stream::{FilePart, split as split_documents};
pub(crate) use syntax::odd_space_fault;

use crate::fault::Fault;

/// The largest file, in bytes.
pub const MAX_BYTES: usize = 8 << 20;
/// The largest number of values in a file. A full plan of 10,000 steps has less than half as many.
const MAX_VALUES: usize = 500_000;
/// The deepest nesting; a plan needs six levels.
const MAX_DEPTH: usize = 32;
/// The largest number of values that aliases add in total.
const MAX_ALIASED: usize = 20_000;

/// A position in the file. Lines and columns count from 1, and columns are characters.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Position {
    pub(crate) line: usize,
    pub(crate) column: usize,
}

impl Position {
    pub(crate) const START: Self = Self { line: 1, column: 1 };
}

/// A value with its position.
#[derive(Debug, Clone)]
pub(crate) struct Node {
    pub(crate) at: Position,
    pub(crate) value: Value,
}

impl Node {
    /// The value of a key, if this is a mapping with that key.
    pub(crate) fn child_node(&self, name: &str) -> Option<&Node> {
        let Value::Map(entries) = &self.value else { return None };
        entries.iter().find(|(key, _)| key.name == name).map(|(_, value)| value)
    }

    /// The items of a list. Other values have none.
    pub(crate) fn items(&self) -> &[Node] {
        if let Value::List(items) = &self.value { items } else { &[] }
    }

    /// How many `${` its texts have. Recursive, but the nesting is limited.
    pub(crate) fn count_references(&self) -> usize {
        match &self.value {
            Value::Text(text) => text.matches("${").count(),
            Value::List(items) => items.iter().map(Node::count_references).sum(),
            Value::Map(entries) => entries.iter().map(|(_, value)| value.count_references()).sum(),
            Value::Null | Value::Bool(..) | Value::Number(_) => 0,
        }
    }

    /// The value, if it is a text.
    pub(crate) fn text(&self) -> Option<&str> {
        if let Value::Text(text) = &self.value { Some(text) } else { None }
    }
}

#[derive(Debug, Clone)]
pub(crate) enum Value {
    Null,
    /// The value, and its text in the file: some programs distinguish `True` from `true`.
    Bool(bool, String),
    /// The text in the file, because `007` and `1.10` are not the same as `7` and `1.1`.
    Number(String),
    Text(String),
    List(Vec<Node>),
    Map(Vec<(Key, Node)>),
}

#[derive(Debug, Clone)]
pub(crate) struct Key {
    pub(crate) at: Position,
    pub(crate) name: String,
}

impl Value {
    /// A description for messages such as "this is a list".
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Self::Null => "empty",
            Self::Bool(..) => "true or false",
            Self::Number(_) => "a number",
            Self::Text(_) => "text",
            Self::List(_) => "a list",
            Self::Map(_) => "a mapping",
        }
    }
}

/// Parses a file. Recursive, but the nesting is limited.
///
/// # Errors
/// The first syntax error or exceeded limit, with its position.
pub(crate) fn parse(source: &str) -> Result<Node, (Position, Fault)> {
    let source = &*saved::without_empty_documents(source);
    let read: Result<Spanned<Raw>, _> = serde_saphyr::from_str_with_options(source, options());
    match read {
        Ok(raw) => Ok(node(raw, source)),
        Err(error) => Err(syntax::explain(error.without_snippet(), source)),
    }
}

/// Parses any YAML file, such as rules for Prometheus, within the limits for plans.
///
/// # Errors
/// The first syntax error, exceeded limit or wrong type.
pub fn parse_yaml(source: &str) -> Result<serde_json::Value, String> {
    let source = saved::without_empty_documents(source);
    serde_saphyr::from_str_with_options(&source, options()).map(json).map_err(|error| error.to_string())
}

fn options() -> serde_saphyr::Options {
    serde_saphyr::options! {
        budget: serde_saphyr::budget! {
            max_depth: MAX_DEPTH,
            flow_nesting_limit: MAX_DEPTH,
            max_nodes: MAX_VALUES,
            max_events: 3 * MAX_VALUES,
            max_documents: 1,
            max_aliases: 1000,
            max_anchors: 1000,
            max_recorded_anchor_events: 4 * MAX_ALIASED,
            max_recorded_anchor_bytes: MAX_BYTES,
            max_total_scalar_bytes: 2 * MAX_BYTES,
        },
        alias_limits: serde_saphyr::alias_limits! {
            max_total_replayed_events: MAX_ALIASED,
            max_replay_stack_depth: 8,
        },
        merge_keys: serde_saphyr::options::MergeKeyPolicy::AsOrdinary,
        strict_booleans: true,
        tag_policy: serde_saphyr::options::TagPolicy::RejectUnsupported,
        non_finite_float_policy: serde_saphyr::options::NonFiniteFloatPolicy::AsString,
        emit_comments: false,
        with_snippet: false,
    }
}

enum Raw {
    Null,
    Bool(bool),
    Number(serde_json::Value),
    Text(String),
    List(Vec<Spanned<Raw>>),
    Map(Vec<(Spanned<String>, Spanned<Raw>)>),
}

fn position(location: Location) -> Position {
    Position { line: location.line().max(1) as usize, column: location.column().max(1) as usize }
}

fn node(raw: Spanned<Raw>, source: &str) -> Node {
    let value = match raw.value {
        Raw::Null => Value::Null,
        Raw::Bool(value) => {
            let text =
                source_text(raw.defined, source).filter(|text| text.eq_ignore_ascii_case(&value.to_string()));
            Value::Bool(value, text.unwrap_or_else(|| value.to_string()))
        }
        Raw::Number(number) => {
            Value::Number(source_text(raw.defined, source).unwrap_or_else(|| number.to_string()))
        }
        Raw::Text(text) => Value::Text(text),
        Raw::List(items) => Value::List(items.into_iter().map(|item| node(item, source)).collect()),
        Raw::Map(entries) => {
            let entry = |(key, value): (Spanned<String>, _)| {
                (Key { at: position(key.referenced), name: key.value }, node(value, source))
            };
            Value::Map(entries.into_iter().map(entry).collect())
        }
    };
    Node { at: position(raw.referenced), value }
}

fn json(raw: Raw) -> serde_json::Value {
    match raw {
        Raw::Null => serde_json::Value::Null,
        Raw::Bool(value) => value.into(),
        Raw::Number(number) => number,
        Raw::Text(text) => text.into(),
        Raw::List(items) => items.into_iter().map(|item| json(item.value)).collect(),
        Raw::Map(entries) => entries.into_iter().map(|(key, value)| (key.value, json(value.value))).collect(),
    }
}

fn source_text(location: Location, source: &str) -> Option<String> {
    let span = location.span();
    let (from, length) = (span.byte_offset()? as usize, span.byte_len()? as usize);
    source.get(from..from + length).map(str::to_owned)
}

impl<'de> Deserialize<'de> for Raw {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(RawVisitor)
    }
}

struct RawVisitor;

impl<'de> Visitor<'de> for RawVisitor {
    type Value = Raw;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a value")
    }

    fn visit_unit<E>(self) -> Result<Raw, E> {
        Ok(Raw::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Raw, E> {
        Ok(Raw::Bool(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Raw, E> {
        Ok(Raw::Number(value.into()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Raw, E> {
        Ok(Raw::Number(value.into()))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Raw, E> {
        Ok(Raw::Number(value.into()))
    }

    fn visit_i128<E>(self, value: i128) -> Result<Raw, E> {
        Ok(Raw::Number((value as f64).into()))
    }

    fn visit_u128<E>(self, value: u128) -> Result<Raw, E> {
        Ok(Raw::Number((value as f64).into()))
    }

    fn visit_str<E>(self, text: &str) -> Result<Raw, E> {
        Ok(Raw::Text(text.to_owned()))
    }

    fn visit_string<E>(self, text: String) -> Result<Raw, E> {
        Ok(Raw::Text(text))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Raw, A::Error> {
        let mut list = Vec::new();
        while let Some(item) = items.next_element()? {
            list.push(item);
        }
        Ok(Raw::List(list))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Raw, A::Error> {
        let mut map = Vec::new();
        while let Some(entry) = entries.next_entry()? {
            map.push(entry);
        }
        Ok(Raw::Map(map))
    }
}

#[cfg(test)]
mod tests;
