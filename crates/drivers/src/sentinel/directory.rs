//! What an agent knows of the services of Redis, and of the other agents that answer as sentinels.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// All that the leader has said.
#[derive(Debug, Clone, Default)]
pub struct Directory {
    /// The sides, by service.
    pub services: BTreeMap<String, Vec<Side>>,
    /// `None` under a leader that is too old to name them.
    pub peers: Option<Vec<Peer>>,
    /// A leader would tell the agent of a change.
    pub is_current: bool,
}

/// One server.
#[derive(Debug, Clone)]
pub struct Side {
    /// Its address, and the values with which a client logs in.
    pub values: BTreeMap<String, String>,
    /// Clients shall write to it.
    pub is_primary: bool,
    /// The leader knows that it takes no writes.
    pub is_down: bool,
    /// It is a copy at which clients can read.
    pub is_readable: bool,
}

/// An agent that answers as a sentinel. Stored as JSON.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Peer {
    /// Its host, as clients reach it.
    pub host: String,
    /// Its port, as clients reach it.
    pub port: u16,
    /// The services, by further names under which its clients know them.
    pub aliases: BTreeMap<String, String>,
    /// The leader does not hear it.
    pub is_down: bool,
}
