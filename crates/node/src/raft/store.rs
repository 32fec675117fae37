//! What a member stores: the log, the engine's state and its snapshots, and the formats of their records.

pub(crate) mod convert;
pub(super) mod digest;
mod disk_space;
pub(crate) mod formats;
mod log_cache;
mod log_size;
pub(super) mod log_store;
pub(super) mod snapshot;
pub(super) mod state_machine;
mod state_size;
#[cfg(test)]
mod suite_tests;
