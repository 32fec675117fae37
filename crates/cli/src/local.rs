//! A whole cluster of real processes on this machine, for `baton dev` and `baton demo`.

pub(crate) mod certs;
mod cluster;
mod layout;
mod manifest;
pub(crate) mod parent_death;
mod ports;
mod process;
mod sides;
mod steps;

pub(crate) use cluster::Cluster;
pub(crate) use layout::{Layout, Role};
pub(crate) use process::{Process, describe_exit};
