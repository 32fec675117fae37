//! Agents: their state, their slots, and the choice of one.

pub(crate) mod free_slots;
pub(crate) mod interner;
pub(crate) mod missing;
pub(crate) mod state;
pub(crate) mod wanted;

pub use self::state::{Agent, Agents, RefusedAgent};

pub use self::missing::NoAgent;
