//! The timeline of a run.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

use super::Time;

/// A page of a run's timeline, oldest event first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct EventList {
    /// The events.
    pub events: Vec<Event>,
    /// Whether there are later events.
    pub more: bool,
    /// The log index of this state.
    pub revision: u64,
}

/// One event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Event {
    /// Counts from 1 within the run.
    pub sequence: u64,
    /// Wall time.
    pub at: Option<Time>,
    /// Cluster time since the run's start.
    pub elapsed_ms: u64,
    /// The kind of event, in the past tense.
    #[schemars(with = "super::EventKind")]
    pub kind: String,
    /// The step that the event is about.
    pub step: Option<String>,
    /// A description for people, in one line.
    pub text: String,
    /// The details of the event, by name.
    pub fields: BTreeMap<String, String>,
    /// The log index that caused the event.
    pub revision: u64,
    /// A hash over this event and all earlier ones.
    pub digest: String,
    /// The event as it is stored, in JSON, if it was asked for. `baton run verify` checks the digests of such records.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub record: Option<String>,
}
