//! Drills: their checks, and giving way to real runs.

pub(crate) mod state;
