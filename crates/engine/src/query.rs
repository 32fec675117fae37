//! Answers that combine several parts of the state. Nothing here changes it.

pub(crate) mod archivable;
pub mod choices;
pub(crate) mod data;
pub(crate) mod evidence;
pub(crate) mod failed_commands;
pub(crate) mod forecast_copy;
pub(crate) mod leases;
pub(crate) mod moves;
pub(crate) mod regions;
pub(crate) mod routes;
pub(crate) mod services;
pub(crate) mod summary;
