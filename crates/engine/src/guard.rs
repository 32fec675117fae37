//! The state of the guard, and those of its rules that need no run. `schedule/guard` has the others.

pub(crate) mod corrections;
pub(crate) mod destination;
pub(crate) mod recent_work;
pub(crate) mod state;
pub(crate) mod successor;
