//! The answer of the verb `status`.
//!
//! Stored since cluster version 6: append only.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::params::is_region;
use baton_plan::since::Rules;
use baton_plan::stored::{since_7, since_8};
use serde::{Deserialize, Serialize};
use strum::IntoStaticStr;

use crate::managed::members::Cluster;
use crate::managed::share::{FULL_SHARE, Traffic};
use crate::managed::topology::Topology;

const MAX_WARNING_CHARS: usize = 300;
const MAX_LINEAGE_BYTES: usize = 200;
const MAX_AWAITS_BYTES: usize = 500;
const MAX_QUOTED_CHARS: usize = 40;

/// What a server says about itself.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Status {
    /// Its role.
    pub role: Role,
    /// How many writes it has. The number grows within a lineage.
    pub position: Option<u64>,
    /// Names the history that the position belongs to.
    pub lineage: Option<String>,
    /// It receives the writes of a primary.
    pub follows: bool,
    /// Whether its commits wait for a copy, if it is set up for that.
    pub commits: Option<Commits>,
    /// A number that grows only when a client commits.
    pub committed: Option<u64>,
    /// The regions of the copies for any one of which commits wait. Without it, that may be any side.
    pub awaits: Option<BTreeSet<String>>,
    /// Its traffic, in an active-active service.
    pub traffic: Option<Box<Traffic>>,
    /// A problem that does not keep `status` from answering.
    pub warning: Option<Box<str>>,
    /// How many of its acknowledged writes `export` would find after a crash, or it has found after one.
    #[serde(with = "since_7")]
    pub rescuable: Rescuable,
    /// The age of the oldest write that a copy has received and does not show yet, in seconds.
    #[serde(with = "since_7")]
    pub unapplied_s: u32,
    /// A number that changes when a program on its host opens or closes a port.
    #[serde(with = "since_8")]
    pub listeners: u32,
    /// A number that depends on the last bytes of a primary's log.
    #[serde(with = "since_8")]
    pub checksum: Option<u64>,
    /// Its log has other bytes than before at a position that it had shown.
    #[serde(with = "since_8")]
    pub is_rewritten: bool,
    /// What a spare has made of one request of the canary, if the leader has sent one.
    #[serde(with = "since_8")]
    pub canary: Option<Result<(), Box<str>>>,
    /// Without data: names what runs, so that two sides with the same value are one.
    #[serde(with = "since_8")]
    pub instance: Option<Box<str>>,
    /// Its members, if the side is a cluster.
    #[serde(with = "since_8")]
    pub cluster: Option<Box<Cluster>>,
}

/// How many of its acknowledged writes a primary has in a log that `export` can read.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Rescuable {
    /// It flushes each write before it acknowledges that.
    #[default]
    All,
    /// Those of the last second may be missing.
    Most,
    /// Only the server can read its log, or it has only a snapshot.
    None,
}

/// The role of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Role {
    /// It takes writes.
    Primary,
    /// It runs as a copy.
    Standby,
    /// It is between two roles.
    Starting,
    /// It does not run.
    Stopped,
}

/// How a primary that is set up for synchronous commit confirms writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Commits {
    /// They wait for a copy, which answers.
    Synchronous,
    /// They wait for a copy that is gone.
    Blocked,
    /// They wait for no copy.
    Alone,
}

impl Role {
    /// The word in outputs.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

impl Commits {
    /// The word in outputs.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

type Outputs = BTreeMap<String, String>;

pub(super) fn output<'a>(outputs: &'a Outputs, name: &str) -> Option<&'a str> {
    outputs.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
}

fn warning(outputs: &Outputs) -> Option<Box<str>> {
    output(outputs, "warning").map(|text| String::from_iter(text.chars().take(MAX_WARNING_CHARS)).into())
}

pub(super) fn flag(outputs: &Outputs, name: &str) -> bool {
    output(outputs, name)
        .is_some_and(|text| !["false", "no", "none", "null", "0"].contains(&text.to_lowercase().as_str()))
}

pub(super) fn wrong_output(outputs: &Outputs, name: &str, wanted: &str) -> String {
    match output(outputs, name) {
        None => format!("it has no output `{name}`; it must write `{name}=…` to the file $BATON_OUTPUT"),
        Some(value) => {
            let start = String::from_iter(value.chars().take(MAX_QUOTED_CHARS));
            format!("its output `{name}` is {start:?}, and must be {wanted}")
        }
    }
}

impl Status {
    /// Reads the outputs of `status`.
    ///
    /// # Errors
    /// What is wrong with them.
    pub fn parse(outputs: &Outputs, topology: Topology) -> Result<Status, String> {
        match topology {
            Topology::ActiveActive => Status::parse_traffic(outputs),
            _ => Status::parse_server(outputs, topology == Topology::Replicated),
        }
    }

    /// Without `role`, the side counts as running.
    fn parse_traffic(outputs: &Outputs) -> Result<Status, String> {
        let percent = |text: &str| text.trim().parse().ok().filter(|percent| *percent <= FULL_SHARE);
        let shares = output(outputs, "share").and_then(|text| text.split(',').map(percent).collect());
        let count = |name: &str| {
            output(outputs, name)
                .map_or(Ok(0), str::parse)
                .map_err(|_| wrong_output(outputs, name, "a whole number"))
        };
        let (requests, errors) = (count("requests")?, count("errors")?);
        let traffic = Traffic {
            shares: shares.ok_or_else(|| wrong_output(outputs, "share", "a whole number from 0 to 100"))?,
            is_manual: output(outputs, "manual") == Some("true"),
            requests: requests.max(errors),
            latency_ms: output(outputs, "latency").and_then(|text| text.parse().ok()),
            errors,
        };
        let role = output(outputs, "role").unwrap_or(Role::Primary.word());
        let status = Status::parse_server(&Outputs::from([("role".to_owned(), role.to_owned())]), false)?;
        Ok(Status { traffic: Some(Box::new(traffic)), warning: warning(outputs), ..status })
    }

    fn parse_server(outputs: &Outputs, has_data: bool) -> Result<Status, String> {
        let (get, wrong) = (|name| output(outputs, name), |name, wanted| wrong_output(outputs, name, wanted));
        let role = [Role::Primary, Role::Standby, Role::Starting, Role::Stopped]
            .into_iter()
            .find(|role| get("role") == Some(role.word()))
            .ok_or_else(|| wrong("role", "primary, standby, starting or stopped"))?;
        let mut status = Status {
            role,
            position: None,
            lineage: None,
            follows: false,
            commits: None,
            committed: None,
            awaits: None,
            traffic: None,
            unapplied_s: get("unapplied").and_then(|text| text.parse().ok()).unwrap_or(0),
            listeners: get("listeners").and_then(|text| text.parse().ok()).unwrap_or(0),
            checksum: get("checksum").and_then(|text| text.parse().ok()),
            canary: None,
            cluster: None,
            instance: get("instance")
                .filter(|text| !has_data && text.len() <= MAX_LINEAGE_BYTES)
                .map(Box::from),
            is_rewritten: flag(outputs, "rewritten"),
            warning: warning(outputs),
            rescuable: match get("rescuable") {
                Some("most") => Rescuable::Most,
                Some("none") => Rescuable::None,
                _ => Rescuable::All,
            },
        };
        if let Some(text) = get("committed") {
            status.committed = Some(text.parse().map_err(|_| wrong("committed", "a whole number"))?);
        }
        if !has_data {
            return if role == Role::Standby {
                Err(wrong("role", "primary, starting or stopped"))
            } else {
                Ok(status)
            };
        }
        if matches!(role, Role::Primary | Role::Standby)
            || get("position").is_some() && get("lineage").is_some()
        {
            let position = get("position").and_then(|text| text.parse().ok());
            status.position = Some(position.ok_or_else(|| wrong("position", "a whole number"))?);
            let lineage = get("lineage").filter(|text| text.len() <= MAX_LINEAGE_BYTES);
            status.lineage = Some(lineage.ok_or_else(|| wrong("lineage", "shorter"))?.to_owned());
        }
        status.follows = flag(outputs, "follows");
        if let Some(word) = get("commits") {
            let known = [Commits::Synchronous, Commits::Blocked, Commits::Alone]
                .into_iter()
                .find(|one| one.word() == word);
            status.commits = Some(known.ok_or_else(|| wrong("commits", "synchronous, blocked or alone"))?);
        }
        if let Some(text) = get("awaits") {
            let regions = BTreeSet::from_iter(text.split(',').map(|region| region.trim().to_owned()));
            let is_valid = text.len() <= MAX_AWAITS_BYTES && regions.iter().all(|region| is_region(region));
            status.awaits = Some(
                is_valid
                    .then_some(regions)
                    .ok_or_else(|| wrong("awaits", "regions with commas between them"))?,
            );
        }
        Ok(status)
    }

    /// How many of its last writes a former primary has found in its files.
    pub(crate) fn restored_writes(&self, rules: Rules) -> Rescuable {
        if self.role == Role::Standby && rules.keeps_whole_losses() { self.rescuable } else { Rescuable::All }
    }

    /// A number that grows when a client commits.
    pub(super) fn activity(&self) -> Option<u64> {
        self.committed.or(self.position)
    }

    /// Whether a client has committed since an earlier answer. A start moves the position too, and changes which outputs there are.
    pub(crate) fn has_committed_since(&self, old: &Status) -> bool {
        let is_comparable = self.role == old.role && self.committed.is_some() == old.committed.is_some();
        is_comparable && old.activity() < self.activity()
    }

    /// Whether both belong to one database. The part of a lineage before a `/` never changes.
    pub(super) fn is_related_to(&self, lineage: &str) -> bool {
        let family = |lineage: &str| lineage.split_once('/').map(|(family, _)| family.to_owned());
        self.lineage
            .as_deref()
            .is_some_and(|own| family(own).zip(family(lineage)).is_none_or(|(own, other)| own == other))
    }
}
