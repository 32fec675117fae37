//! Drills: their checks, and giving way to real runs.

pub(crate) mod canary;
pub(crate) mod state;
