//! A keeper's request for renewal, which also says how its side is.

use std::net::SocketAddr;

use baton_plan::since::Rules;
use baton_plan::stored::{since_6, since_8};
use serde::{Deserialize, Serialize};

use crate::permit::{Grant, KeeperId, Permit};

/// The facts about a keeper that rarely change. The log has them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Status {
    /// The keeper.
    pub keeper: KeeperId,
    /// The newest permit that its kernel enforces and its journal has.
    pub permit: Option<Permit>,
    /// The ports. An unspecified address stands for all addresses of the host.
    pub protected: Vec<SocketAddr>,
    /// Clients can reach the ports.
    pub is_open: bool,
    /// A server listens on each of them.
    pub is_listening: bool,
    /// Another keeper does not answer it.
    pub misses_peer: bool,
    /// Its kernel lets other programs delete the rules while the keeper runs.
    pub can_be_flushed: bool,
    /// The last time that a person opened the ports on the host.
    pub opening: Option<Opening>,
    /// Whether closing the ports keeps all clients from the server.
    #[serde(default, with = "since_6")]
    pub coverage: Coverage,
    /// Why it cannot confirm a new permit.
    #[serde(default, with = "since_6")]
    pub fault: Option<Fault>,
    /// The further ports that it protects: those of earlier flags, and those that it has learnt.
    #[serde(default, with = "since_6")]
    pub retained: Vec<SocketAddr>,
    /// The regions of the keepers that do not answer it.
    #[serde(default, with = "since_6")]
    pub missed: Vec<String>,
    /// It can follow a permit with more than two sides.
    #[serde(default, with = "since_6")]
    pub supports_more_sides: bool,
    /// Its server was a replica, and has become a primary without the permit.
    #[serde(default, with = "since_8")]
    pub is_promoted: bool,
    /// Its server was a replica, and it would not notice a promotion.
    #[serde(default, with = "since_8")]
    pub is_hidden: bool,
}

impl Status {
    /// Whether clients reach a server.
    pub fn answers_clients(&self) -> bool {
        self.is_open && self.is_listening
    }

    /// Whether it has a permit by which it closes its side.
    pub fn has_permit(&self) -> bool {
        self.permit.as_ref().is_some_and(|permit| permit.grant != Grant::Released)
    }

    /// Drops what the log cannot store under these rules.
    pub fn drop_newer_facts(&mut self, rules: Rules) {
        if !rules.hears_promotions() {
            (self.is_promoted, self.is_hidden) = (false, false);
        }
        if !rules.heeds_keeper_problems() {
            (self.coverage, self.fault, self.retained, self.missed, self.supports_more_sides) =
                Default::default();
        }
    }
}

/// Whether a keeper can close all the ways to its server.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Coverage {
    /// It sees no server.
    #[default]
    Unknown,
    /// The server listens only at protected addresses.
    Complete,
    /// The server also listens at this address.
    Misses(SocketAddr),
    /// This address leads to a server that has an address of its own, as in a container.
    Forwarded(SocketAddr),
}

impl Coverage {
    /// Whether some clients can reach the server past closed ports.
    pub fn has_gap(self) -> bool {
        !matches!(self, Coverage::Unknown | Coverage::Complete)
    }
}

/// Why a keeper that is heard cannot confirm a permit.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Fault {
    /// Its journal cannot be written, with this error.
    Journal(String),
    /// The leader has waited for a confirmation in vain.
    Unconfirmed,
}

/// A person's decision to open a side without a permit.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Opening {
    /// Who.
    pub operator: String,
    /// Why.
    pub reason: String,
    /// When, by the host's clock.
    pub wall_ms: i64,
}

impl Opening {
    /// An opening with these values.
    pub fn new(operator: String, reason: String, wall_ms: i64) -> Opening {
        Opening { operator, reason, wall_ms }
    }
}

/// A request for renewal.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Report {
    /// How the keeper's side is.
    pub status: Status,
    /// The time since its last promise.
    pub quiet_ms: u64,
    /// Whether the holder answered clients when it got that promise.
    pub holder_answers: Option<bool>,
    /// The region of the keeper that is asked. Two addresses may lead to one keeper, which must not count twice.
    #[serde(default)]
    pub addressee: Option<String>,
    /// The recent lapses of its side. No leader has seen one that began and ended without a quorum.
    #[serde(default)]
    pub lapses: Vec<Lapse>,
    /// Its longest recent gaps between renewals, each from the request of one to the next answer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<Lapse>,
    /// A person is stopping the keeper, so no timed permit should depend on it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_leaving: bool,
    /// When the keeper's process started, in nanoseconds of its host's clock. It tells a cloned host from its original.
    #[serde(default)]
    pub process: u64,
    /// Its side has been closed since that process started, as after a boot.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_new: bool,
    /// The journal and the process of each other keeper that it has just answered, unless that one is new.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub answered: Vec<(String, u64)>,
}

/// A time in which nobody renewed the holder's permit. In [`Report::lapses`], its ports were closed for all of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Lapse {
    /// Its length.
    pub lasted_ms: u64,
    /// The time since its end.
    pub ago_ms: u64,
}

impl Lapse {
    /// A lapse with these values.
    pub fn new(lasted_ms: u64, ago_ms: u64) -> Lapse {
        Lapse { lasted_ms, ago_ms }
    }

    pub(crate) fn older_by(self, ms: u64) -> Lapse {
        Lapse { ago_ms: self.ago_ms.saturating_add(ms), ..self }
    }
}
