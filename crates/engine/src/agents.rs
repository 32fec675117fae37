//! Agents: joining, leases, slots and draining.

pub(crate) mod change;
pub(crate) mod expire;
pub(crate) mod free_slots;
pub(crate) mod interner;
pub(crate) mod join;
pub mod leases;
pub(crate) mod missing;
pub mod session;
pub(crate) mod state;
pub(crate) mod wanted;

pub use self::state::{Agent, Agents, RefusedAgent};

pub use self::missing::NoAgent;
