//! Elections: they start as soon as a dead leader's lease is over, and old data neither votes nor wins.

pub(super) mod fast_election;
pub(super) mod first_vote;
mod lost_entries;
pub(super) mod peer_memory;
mod remembered_peers;
pub(crate) mod stale_data;
mod voting;
