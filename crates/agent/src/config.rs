//! The agent's configuration.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;

/// The agent's configuration.
#[derive(Debug, Clone)]
pub struct Config {
    /// Its name, unique in the cluster.
    pub name: String,
    /// The region whose steps it runs.
    pub region: String,
    /// The coordinators as `HOST:PORT`. Each of them can tell the agent which one is the leader.
    pub servers: Vec<String>,
    /// The directory for its journal and its attempts. No other agent may use it.
    pub data_dir: PathBuf,
    /// The number of steps that it runs at the same time.
    pub slots: u32,
    /// Labels, used to place steps and shown to people.
    pub labels: BTreeMap<String, String>,
    /// Environment variables that are secrets, besides those that steps refer to. Only a step that refers to a secret
    /// gets it.
    pub secrets: Vec<String>,
    /// The kinds of faults that drills may inject on this host.
    pub faults: Vec<String>,
    /// The command line that starts a supervisor: `baton supervise`. The agent appends the path of the attempt's
    /// directory.
    pub supervisor: Vec<OsString>,
    /// The address for metrics and health checks, if any.
    pub observe: Option<SocketAddr>,
    /// The address for HAProxy's `agent-check`, if any.
    pub agent_check: Option<SocketAddr>,
    /// How it answers the clients of Redis Sentinel, if it does.
    pub sentinel: Option<baton_drivers::sentinel::Settings>,
    /// The folder with its certificate, if the cluster uses certificates.
    pub certs: Option<PathBuf>,
}
