//! What agents and the leader report about a step: its begin, its end, the answer of its probe, and the value of an expression.

pub(crate) mod begin;
pub(crate) mod end;
pub(crate) mod evaluate;
pub(crate) mod probe;
pub(crate) mod ready;
