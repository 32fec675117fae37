//! Raft. Only this module uses openraft. The rest of the node uses [`Cluster`] to write a batch, to make a read
//! linearizable, to read the state and to know who leads.

pub(crate) mod archive;
mod cluster;
mod divergence;
mod election;
mod fitness;
mod leadership;
mod members;
mod network;
mod start;
mod status;
mod store;
mod types;
mod warnings;

pub use cluster::{Cluster, ReadError, WriteError};
pub(crate) use election::stale_data;
pub use leadership::Leadership;
pub(crate) use members::identity::Refusal;
pub use members::{backup, restore};
pub(crate) use members::{cluster_id, membership, upgrade};
pub(crate) use network::peers::MESSAGE_LIMIT;
#[cfg(test)]
pub(crate) use network::pipes;
pub(crate) use status::Candidate;
pub use store::state_machine::Machine;
pub(crate) use store::state_machine::{Watch, WatchKey};
pub(crate) use store::{convert, formats};
pub use types::Member;
pub(crate) use types::{AppendRequest, Appended};
