//! Leader drills: their preconditions (`terms`), how the leader is taken away (`fault`), and the marks that steps left
//! at the agents meanwhile (`marks`).

pub(crate) mod fault;
pub(crate) mod marks;
pub(crate) mod terms;
