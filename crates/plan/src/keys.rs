//! The table of all keys of a plan file. `check`, the JSON Schema, `explain` and the suggestions for misspelt keys use
//! it.

mod automation;
mod canary;
mod dataset;
mod file;
mod foreign_keys;
mod kinds;
mod managed;
mod native;
mod people;
mod ready;
mod service;
mod step;
mod synonyms;
mod work;

pub(crate) use automation::{
    DRILL, DRILL_OBJECTIVES, DRILL_SPEC, DURING, EXPECT, HOLD, NOTIFICATION, NOTIFICATION_SPEC, ONE_OF,
    SCHEDULE, STEADY, STOP_WHEN, THEN, TRIGGER, TRIGGER_SPEC, WHEN,
};
pub(crate) use canary::{DRILL_CANARY, SERVICE_CANARY};
pub(crate) use dataset::{BEHIND, COPY, DATASET, DATASET_OBJECTIVES, DATASET_SPEC, RECOVERED_DATA};
pub(crate) use file::{
    CLOCK, DEFAULTS, ISOLATES, LIMITS, METADATA, OBJECTIVES, PARAM, PLAN, REGION_LOSS, RULE, SPEC,
    STEP_TEMPLATE, TEMPLATE_SPEC,
};
pub(crate) use kinds::{BARRIER, CHILD, FOR_EACH, IN_MODE, ON_FAILURE, VARIANT};
pub(crate) use managed::{COMMANDS, MANAGED_NAME, MANAGED_OBJECTIVES, MEMBER, POOLER, SIDE, VERB};
pub(crate) use native::{DNS, FAULT, HAPROXY, HTTP, POSTGRES, SECRET_COMMAND};
pub(crate) use people::{APPROVAL, MANUAL};
pub(crate) use ready::{READY_CHECK, READY_SETTINGS};
pub(crate) use service::{
    SERVICE, SERVICE_CHANGE, SERVICE_CHECK, SERVICE_LEASE, SERVICE_LIMITS, SERVICE_SPEC,
};
pub(crate) use step::STEP;
pub(crate) use work::{PROBE, RETRY, UNDO, UNTIL, WAIT};

use crate::nearest::{is_same, nearest};

/// A mapping with fixed keys.
#[derive(Debug)]
pub(crate) struct Object {
    /// The name in messages, such as "a step".
    pub(crate) name: &'static str,
    pub(crate) doc: &'static str,
    pub(crate) keys: &'static [Key],
}

/// One key of a mapping.
#[derive(Debug)]
pub(crate) struct Key {
    pub(crate) name: &'static str,
    pub(crate) doc: &'static str,
    pub(crate) shape: Shape,
    pub(crate) required: bool,
}

/// The form of a key's value.
#[derive(Debug)]
pub(crate) enum Shape {
    /// Text without references.
    Text,
    /// Text with references.
    Template,
    /// A list of texts.
    Texts,
    /// Exactly this text.
    Exactly(&'static str),
    /// The name of a plan or step.
    Name,
    /// One of these words.
    Word(&'static [&'static str]),
    /// Some of these words.
    Words(&'static [&'static str]),
    Flag,
    /// A whole number between these two.
    Whole(u32, u32),
    Duration,
    /// A duration, or a parameter that gives it.
    OpenDuration,
    /// A whole number between these two, or a parameter that gives it.
    OpenWhole(u32, u32),
    /// A whole number from 1 on, a share in percent, or a parameter that gives the number.
    Share(u32),
    /// A whole number or a duration.
    Bound,
    /// The name of a region, or references to one.
    Region,
    /// A CEL condition.
    Condition,
    /// A shell string or an argument list.
    Command,
    /// Text with references, or `{secret: …}`.
    Secret,
    /// Any value. Its texts can have references.
    Json,
    /// A list of values of this form.
    ListOf(&'static Shape),
    /// Values of this form, by name.
    ByName(&'static Shape),
    /// Exit codes.
    Codes,
    /// Names of steps.
    Names,
    /// A mapping from text to text.
    Labels,
    /// A mapping from names to whole numbers from 1 on.
    Counts,
    /// A mapping from parameter names to values or lists.
    Values,
    /// A parameter's value, or the items of a list.
    Value,
    /// Nothing, `true` or an empty mapping.
    Nothing,
    Object(&'static Object),
    /// A value of this form, or this mapping.
    Or(&'static Shape, &'static Object),
    /// Mappings of this kind, by name.
    Map(&'static Object),
    List(&'static Object),
}

/// The keys of all actions.
const ACTIONS: [&str; 15] = [
    "command", "http", "postgres", "dns", "haproxy", "wait", "noop", "approval", "manual", "gate", "barrier",
    "plan", "uses", "fault", "revoke",
];

/// The actions that an agent performs and that have an answer. They can be probed, judged and retried, and must say
/// whether they are idempotent. Each can also be used as a question.
pub(crate) const PERFORMED: [&str; 5] = ["command", "http", "postgres", "dns", "haproxy"];

const fn key(name: &'static str, shape: Shape, doc: &'static str) -> Key {
    Key { name, doc, shape, required: false }
}

const fn required(name: &'static str, shape: Shape, doc: &'static str) -> Key {
    Key { name, doc, shape, required: true }
}

impl Object {
    pub(crate) fn key(&self, name: &str) -> Option<&'static Key> {
        self.keys.iter().find(|key| key.name == name)
    }

    /// The keys of the actions that this mapping can have. Only one of them can be given.
    pub(crate) fn actions(&self) -> impl Iterator<Item = &'static str> + Clone + use<> {
        self.keys.iter().map(|key| key.name).filter(|name| ACTIONS.contains(name))
    }

    /// How to do something for which other tools have a key and this mapping has none.
    pub(crate) fn advice(&self, name: &str) -> Option<&'static str> {
        foreign_keys::advice(name, |key| self.key(key).is_some())
    }

    /// The key that was probably meant by an unknown one.
    pub(crate) fn likely_key(&self, name: &str) -> Option<&'static str> {
        let mut meant =
            synonyms::SYNONYMS.iter().filter(|(_, words)| words.iter().any(|word| is_same(word, name)));
        let other_word = meant.find_map(|(key, _)| self.key(key)).map(|key| key.name);
        other_word.or_else(|| nearest(name, self.keys.iter().map(|key| key.name)))
    }
}

impl Shape {
    /// The mapping that a value of this form is or contains.
    pub(crate) fn object(&self) -> Option<&'static Object> {
        match self {
            Shape::Object(object) | Shape::Or(_, object) | Shape::Map(object) | Shape::List(object) => {
                Some(object)
            }
            Shape::ListOf(inner) | Shape::ByName(inner) => inner.object(),
            _ => None,
        }
    }
}
