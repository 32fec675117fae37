//! The drill of the leader, and the results of drills of plans.

pub(crate) mod leader;
pub(crate) mod suspects;
pub(crate) mod verdict;
