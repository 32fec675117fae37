//! Indexes derived from runs. They make the engine fast and change no result: they are neither stored nor compared.

pub(crate) mod dirty_steps;
pub(crate) mod queue;
pub(crate) mod run_size;
pub(crate) mod slot_waiters;
