//! A keeper's request for renewal, which also says how its side is.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use crate::permit::{KeeperId, Permit};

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
    /// The other keeper does not answer it.
    pub misses_peer: bool,
    /// Its kernel lets other programs delete the rules while the keeper runs.
    pub can_be_flushed: bool,
    /// The last time that a person opened the ports on the host.
    pub opening: Option<Opening>,
}

impl Status {
    /// Whether clients reach a server.
    pub fn answers_clients(&self) -> bool {
        self.is_open && self.is_listening
    }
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
}
