//! Triggers, notifications and signals.

use serde::Serialize;

use super::Time;

/// Triggers or notifications, sorted by name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct AutomationList {
    /// `trigger` or `notification`.
    pub kind: String,
    /// All of them.
    pub automations: Vec<Automation>,
    /// Set while a person has turned off everything that starts by itself.
    pub off: Option<DisabledBy>,
    /// The log index of this state.
    pub revision: u64,
}

/// What a person said about automation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct DisabledBy {
    /// Who.
    pub operator: String,
    /// Why.
    pub reason: Option<String>,
    /// When.
    pub at: Option<Time>,
}

/// A trigger or a notification.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Automation {
    /// Its name.
    pub name: String,
    /// The team that answers for it.
    pub owner: Option<String>,
    /// What it is for.
    pub description: Option<String>,
    /// Who registered it.
    pub operator: String,
    /// When.
    pub registered_at: Option<Time>,
    /// Set while it is disabled.
    pub disabled: Option<DisabledBy>,
    /// What it waits for, in words.
    pub when: String,
    /// What it does, in words.
    pub then: String,
    /// What a trigger has done, the newest first.
    pub firings: Vec<Firing>,
    /// The text as registered.
    pub source: String,
}

/// What a trigger did when its condition was met.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Firing {
    /// When.
    pub at: Option<Time>,
    /// What happened.
    pub cause: String,
    /// `started`, `asked`, `watched` or `held`.
    pub result: String,
    /// The run that it started.
    pub run: Option<String>,
    /// The status of that run, in lists of triggers and drills.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run_status: Option<String>,
    /// Why it was held back.
    pub reason: Option<String>,
}

/// A change to a trigger, a notification, or the switch of all.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct AutomationChanged {
    /// The kind of file, such as `trigger` or `plan`; or `automation` for all.
    pub kind: String,
    /// Its name; `None` for all.
    pub name: Option<String>,
    /// `registered`, `unchanged`, `enabled`, `disabled`, `deleted`, `off` or `on`.
    pub status: String,
    /// The log index of the change.
    pub revision: u64,
    /// What is probably a mistake in it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// A signal that the cluster has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct SignalSent {
    /// Its name.
    pub signal: String,
    /// What the triggers did that waited for it.
    pub effects: Vec<SignalEffect>,
    /// Its log index.
    pub revision: u64,
}

/// What a trigger did with a signal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct SignalEffect {
    /// The trigger.
    pub trigger: String,
    /// What it did.
    #[serde(flatten)]
    pub firing: Firing,
}

/// When a trigger would have fired.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct TriggerTest {
    /// Each time, oldest first. `run` is always empty.
    pub firings: Vec<Firing>,
    /// How many signals were looked at.
    pub signals: u64,
    /// Since when the cluster keeps signals.
    pub from: Option<Time>,
    /// The log index of this state.
    pub revision: u64,
}
