//! A practice: people handle a run of their plan on a local cluster whose agents execute nothing.

pub(crate) mod agent;
pub(crate) mod card;
pub(crate) mod original;
pub(crate) mod record;
pub(crate) mod script;
pub(crate) mod world;
