//! Agents that join, fall silent, or are drained and removed.

pub(crate) mod change;
pub(crate) mod expire;
pub(crate) mod join;
