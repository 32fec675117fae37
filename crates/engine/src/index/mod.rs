//! Indexes derived from the state. They make it fast and change no result: they are neither stored nor compared.

pub mod agent_interner;
pub mod dirty_steps;
pub(crate) mod free_slots;
pub(crate) mod queue;
pub(crate) mod run_size;
pub mod slot_waiters;
pub mod touched;
