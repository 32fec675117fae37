//! Elections: they start as soon as a majority has lost the leader, and old data neither votes nor wins.

pub(super) mod earlier_leaders;
mod fast_election;
pub(super) mod first_vote;
pub(super) mod leader_watch;
mod lost_entries;
pub(super) mod peer_memory;
mod quorum_loss;
mod remembered_peers;
pub(crate) mod stale_data;
mod voting;
