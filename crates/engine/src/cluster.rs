//! The leader's term, the cluster version, and the receipts of requests.

pub(crate) mod once;
pub mod requests;
mod team;
pub(crate) mod term;
pub(crate) mod version;
