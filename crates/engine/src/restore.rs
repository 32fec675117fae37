//! Outages of all coordinators, epochs, and the reconciliation after a restore.

pub(crate) mod begin_epoch;
pub(crate) mod confirm;
pub mod epoch;
pub(crate) mod journals;
pub mod outage;
pub(crate) mod pause;
pub(crate) mod reconcile;
pub(crate) mod state;
