//! The parts of Linux that the agent and its supervisors use.

pub(crate) mod cgroup;
pub(crate) mod connections;
pub(crate) mod host;
pub(crate) mod nftables;
pub(crate) mod open_files;
pub(crate) mod pressure;
pub(crate) mod process;
