//! Canaries: a client's request, which agents send again and again.
//!
//! The order of the fields is the format on disk: only append.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::plan::{Command, Probe};

/// The most regions that send one canary.
pub const MAX_SENDERS: usize = 3;

/// The parameter for `${canary.region}`.
pub(crate) const SENDER: &str = "canary-region";
/// The parameter for `${canary.target}`.
pub(crate) const TARGET: &str = "canary-target";

const OF_WATCH: &str = " watch-canary || exit 75";

/// The canary of a service or a drill.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Canary {
    /// The request. Its parameters are [`Canary::params`].
    pub request: Probe,
    /// The regions that send it. Empty: Baton chooses them.
    pub from: Vec<String>,
    /// The time between two requests, in milliseconds.
    pub interval_ms: u64,
    /// In a drill: the servers that each get the request. Without names, it has one that is empty.
    pub targets: Vec<String>,
    /// In a drill: what its requests must show.
    pub objectives: CanaryObjectives,
}

/// The limits that a drill sets for its canary.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CanaryObjectives {
    /// The longest time without a success on any target, in milliseconds.
    pub gap_ms: Option<u64>,
    /// How many acknowledged writes may be missing.
    pub lost_writes: Option<u64>,
    /// For how long several targets may succeed together, in milliseconds.
    pub overlap_ms: Option<u64>,
}

/// The built-in driver whose canary is this shell command.
pub fn driver_of(script: &str) -> Option<&str> {
    let call = script.strip_prefix("\"$BATON_PROGRAM\" driver ")?;
    call.strip_suffix(" canary || exit 75").or_else(|| call.strip_suffix(OF_WATCH))
}

/// Whether this shell command is the canary with which a built-in driver only reads.
pub fn only_reads(script: &str) -> bool {
    driver_of(script).is_some() && script.ends_with(OF_WATCH)
}

impl Canary {
    /// Whether a built-in driver sends the request.
    pub fn is_sent_by_driver(&self) -> bool {
        let Command::Secretive { run, .. } = &self.request.command else { return false };
        matches!(&**run, Command::Shell(script) if driver_of(script).is_some())
    }

    /// The parameters of a request from the region `sender`. `side` has the values of a service's side.
    pub fn params(
        sender: &str,
        target: &str,
        mut side: BTreeMap<String, String>,
    ) -> BTreeMap<String, String> {
        side.extend([(SENDER.to_owned(), sender.to_owned()), (TARGET.to_owned(), target.to_owned())]);
        side
    }
}
