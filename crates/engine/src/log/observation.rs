//! What other systems and the coordinators have noticed: signals, and regions that do not answer.
//!
//! The order of the fields and variants is the format on disk: only append.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::stored::since_3;
use serde::{Deserialize, Serialize};

/// The source of signals that Prometheus Alertmanager has sent.
pub const ALERTMANAGER: &str = "alertmanager";

/// Something that another system has noticed, such as an alert.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Signal {
    /// What it is called.
    pub name: String,
    /// Its labels.
    pub labels: BTreeMap<String, String>,
    /// The system or the person that sent it.
    pub source: String,
    /// It says that something is over.
    pub resolved: bool,
}

/// Who hears a region, and who asks it without an answer.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContactUpdate {
    /// Other regions whose coordinators hear it.
    pub heard_by: BTreeSet<String>,
    /// Other regions whose coordinators get no answer from there, each with how long it has asked, milliseconds.
    pub unanswered_ms: BTreeMap<String, u64>,
    /// The coordinators there that fell silent with it.
    #[serde(with = "since_3")]
    pub coordinators: SilentCoordinators,
}

/// How many coordinators of a region fell silent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SilentCoordinators {
    /// Somebody stopped them.
    pub stopped: u32,
    /// They fell silent without announcing a stop.
    pub vanished: u32,
}
