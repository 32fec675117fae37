//! What a trigger did when its condition was met.
//!
//! Stored in the snapshot since cluster version 2: append only.

use std::collections::BTreeMap;

use baton_plan::automation::{Trigger, When};
use baton_plan::stored::{since_3, since_6};
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use crate::log::Moment;

/// What a trigger did when its condition was met.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Firing {
    /// When.
    pub at: Moment,
    /// What happened.
    pub cause: String,
    /// What followed.
    pub result: FiringResult,
    /// The parameters that the run got.
    #[serde(with = "since_3")]
    pub params: BTreeMap<String, String>,
    /// The end of the run. The run itself is archived by then.
    #[serde(with = "since_3")]
    pub ended: Option<FiringEnd>,
    /// It repeats a run that has failed in the same outage.
    #[serde(with = "since_6")]
    pub(crate) is_repeat: bool,
}

impl Firing {
    /// A firing without parameters, whose run has not ended.
    pub(crate) fn new(at: Moment, cause: String, result: FiringResult) -> Firing {
        Firing { at, cause, result, params: Default::default(), ended: None, is_repeat: false }
    }
}

/// When and how the run of a trigger ended, cluster time in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum FiringEnd {
    /// It came to an end of its own.
    Done(u64),
    /// A person canceled it, or did not let it begin.
    Declined(u64),
    /// Nobody had answered its question when its reason was over.
    Withdrawn(u64),
}

impl FiringEnd {
    /// When it was.
    pub fn at_ms(self) -> u64 {
        let (FiringEnd::Done(at_ms) | FiringEnd::Declined(at_ms) | FiringEnd::Withdrawn(at_ms)) = self;
        at_ms
    }
}

/// What followed when a trigger's condition was met.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum FiringResult {
    /// It started this run.
    Started(String),
    /// This run begins once a person agrees.
    Asked(String),
    /// It only watches, and would have started its plan.
    Watched,
    /// It was held back, for this reason.
    Held(String),
}

impl FiringResult {
    /// Its name in machine-readable output.
    pub fn word(&self) -> &'static str {
        self.into()
    }

    /// The run that it started.
    pub fn run(&self) -> Option<&str> {
        match self {
            FiringResult::Started(run) | FiringResult::Asked(run) => Some(run),
            FiringResult::Watched | FiringResult::Held(_) => None,
        }
    }
}

/// What a trigger acts on.
#[derive(Debug, Clone)]
pub(crate) struct Cause {
    /// What happened.
    pub(crate) text: String,
    /// The labels from which the plan's parameters are filled in.
    pub(crate) labels: BTreeMap<String, String>,
    /// When the outage began, if it is one.
    pub(crate) began_wall_ms: Option<i64>,
    /// The same in cluster time, as far as Baton saw it.
    pub(crate) began_ms: Option<u64>,
}

/// The region for whose silence a trigger waits.
pub(crate) fn silent_region(trigger: &Trigger) -> Option<&str> {
    if let When::Region { region, .. } = &trigger.when { Some(region) } else { None }
}
