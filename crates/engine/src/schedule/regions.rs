//! Lets a run follow the silence and the isolation of its regions.

pub(crate) mod confirm;
pub(crate) mod silence;
