//! What agents say about themselves and their attempts.
//!
//! The order of the fields and variants is the format on disk: only append.

use std::collections::BTreeMap;

use baton_plan::stored::{since_2, since_3, since_4};
use serde::{Deserialize, Serialize};

use crate::log::footprint::Footprint;
use crate::log::outcome::Outcome;

/// An agent and its journal.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct AgentInstance {
    /// The agent's name.
    pub agent: String,
    /// Its journal's id.
    pub incarnation: String,
}

/// What an agent says about itself when it joins.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Join {
    /// Its name and journal.
    pub instance: AgentInstance,
    /// The region that it serves.
    pub region: String,
    /// Identifies the host. An agent that starts there under this name can find and end the processes of this one.
    pub host: String,
    /// The id of the host's current boot.
    pub boot: String,
    /// How many attempts it can run at once.
    pub slots: u32,
    /// Steps can want agents with certain labels.
    pub labels: BTreeMap<String, String>,
}

/// The attempt, or its probe, that a message is about.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct AttemptKey {
    /// The run.
    pub run: String,
    /// The step's name.
    pub step: String,
    /// Counted from 1.
    pub attempt: u32,
    /// The fencing token of the grant.
    pub token: u64,
}

/// What a report says about the end of an attempt.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttemptResult {
    /// The outcome; `None` says that the attempt never started and never will.
    pub outcome: Option<Outcome>,
    /// The exit code, if the process exited.
    pub exit_code: Option<i32>,
    /// The reason, for people: "timed out after 20s".
    pub reason: String,
    /// The `key=value` lines that it wrote to `BATON_OUTPUT`.
    pub outputs: BTreeMap<String, String>,
    /// The end of its standard output, limited in length.
    pub stdout: String,
    /// The end of its standard error, limited in length.
    pub stderr: String,
    /// Why some outputs that the step wrote are missing from `outputs`; `None` if all are there.
    #[serde(with = "since_2")]
    pub lacks: Option<String>,
    /// What its processes used and waited for.
    #[serde(with = "since_3")]
    pub footprint: Option<Box<Footprint>>,
    /// It ran out of time.
    #[serde(with = "since_4")]
    pub timed_out: bool,
}
