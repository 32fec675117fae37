//! Epochs, and the state of the reconciliation after a restore.

pub mod epoch;
pub(crate) mod state;
