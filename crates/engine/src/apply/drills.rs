//! Starts drills, and ends them for alerts and real runs.

pub(crate) mod alerts;
pub(crate) mod canary;
pub(crate) mod leader;
pub(crate) mod prepare;
pub(crate) mod real_runs;
pub(crate) mod schedule;
