//! The ways by which clients find the primary, and what the leader has last seen of each.
//!
//! Stored since cluster version 8: append only.

mod legacy;

use std::fmt;

use baton_plan::managed::Pooler;
use serde::{Deserialize, Serialize};

pub use self::legacy::PoolerState;

/// How long the transactions of a pooler may take to end. Its other clients wait meanwhile.
pub const DRAIN_MS: u64 = 5000;

/// Something that leads clients to the primary.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum EntryPoint {
    /// A PgBouncer of the file.
    Pooler(Pooler),
    /// Whatever the verb `route` changes.
    Route,
    /// An HAProxy that keeps asking this agent about the service.
    Balancer(String),
    /// This agent's answers for the clients of Sentinel.
    Sentinel(String),
}

/// Where an entry point sends its clients.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Target {
    /// Baton has never seen it.
    #[default]
    Unknown,
    /// To no side.
    Nowhere,
    /// To the side in this region.
    Side(String),
}

/// Whether an entry point does what Baton wants. Each text says why it does not.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Standing {
    /// It has not been asked yet.
    #[default]
    Unasked,
    /// Baton can change it.
    Obedient,
    /// It holds its clients for the move that began at this time, and some of their transactions have not ended.
    Draining(u64),
    /// The same without any transaction.
    Held(u64),
    /// It is dead, or fails some clients. It holds no move up.
    Faulty(String),
    /// It lives, and would not follow a move.
    Stuck(String),
    /// Its observation fails, so its target is the last known one.
    Unobserved(String),
}

/// What the leader has last seen of an entry point.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Observation {
    /// Where it leads.
    pub target: Target,
    /// It sends some clients elsewhere, as through a name server that lags.
    pub is_split: bool,
    /// From when that holds for all clients, in cluster time. That lies ahead while they may remember an earlier answer.
    pub since_ms: u64,
    /// For how long clients remember its answer.
    pub ttl_ms: u64,
    /// Until this cluster time, they may remember an answer that had a longer TTL.
    pub remembered_ms: u64,
    /// Whether it does what Baton wants.
    pub standing: Standing,
}

impl EntryPoint {
    /// The agent on its host. A `route` has none of its own.
    pub fn agent(&self) -> Option<&str> {
        match self {
            EntryPoint::Pooler(Pooler { agent, .. })
            | EntryPoint::Balancer(agent)
            | EntryPoint::Sentinel(agent) => Some(agent),
            EntryPoint::Route => None,
        }
    }

    /// Whether it is a pooler or balancer, which only the agent on its host can redirect.
    pub(crate) fn is_proxy(&self) -> bool {
        matches!(self, EntryPoint::Pooler(_) | EntryPoint::Balancer(_))
    }
}

impl fmt::Display for EntryPoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            EntryPoint::Pooler(pooler) => write!(f, "the pooler at {}:{}", pooler.agent, pooler.port),
            EntryPoint::Route => f.write_str("the route"),
            EntryPoint::Balancer(agent) => write!(f, "the balancer at {agent}"),
            EntryPoint::Sentinel(agent) => write!(f, "the sentinel at {agent}"),
        }
    }
}

impl Standing {
    /// What is wrong with it.
    pub fn flaw(&self) -> Option<&str> {
        match self {
            Standing::Faulty(why) | Standing::Stuck(why) | Standing::Unobserved(why) => Some(why),
            _ => None,
        }
    }
}

impl Observation {
    /// The region of the side to which it leads.
    pub fn side(&self) -> Option<&str> {
        if let Target::Side(region) = &self.target { Some(region) } else { None }
    }
}
