//! Begins an epoch, and takes the reports that follow.

pub(crate) mod begin_epoch;
pub(crate) mod confirm;
pub(crate) mod journals;
pub(crate) mod pause;
