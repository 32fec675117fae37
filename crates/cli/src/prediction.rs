//! Scores a trigger that should act before a failure, against the outages that really happened.

pub(crate) mod outages;
pub(crate) mod prometheus;
pub(crate) mod rules;
pub(crate) mod score;
