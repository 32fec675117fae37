//! Terms, the cluster version, and requests that are applied once.

pub(crate) mod once;
pub(crate) mod team;
pub(crate) mod term;
pub(crate) mod version;
