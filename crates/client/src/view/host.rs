//! The hosts of a cluster.

use std::collections::BTreeMap;

use serde::Serialize;

/// All hosts, in the order of their names.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct HostList {
    /// The hosts.
    pub hosts: Vec<Host>,
}

/// A machine with an agent.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Host {
    /// The name of its agent.
    pub name: String,
    /// Its region.
    pub region: String,
    /// `None` if it was set up by hand.
    pub address: Option<String>,
    /// The id of its coordinator, if it has joined with one.
    pub coordinator: Option<u64>,
    /// Whether its agent answers.
    pub live: bool,
    /// The managed services that have a side on it, each with the port or 0.
    pub services: BTreeMap<String, u32>,
}
