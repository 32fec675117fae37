//! Builds the views of the state that people and programs get.

mod automations;
pub(crate) mod clients;
mod contacts;
mod datasets;
pub(crate) mod moves;
mod plans;
mod readiness;
mod remaining;
mod run;
pub(crate) mod services;
mod shared;
mod step;
mod watch;

pub(crate) use automations::{automations, effects, firing};
pub(crate) use contacts::mark_silent_regions;
pub(crate) use plans::{plan, template};
pub(crate) use readiness::{Freshness, ServiceLoss, other_losses, readiness, service_losses};
pub(crate) use remaining::remaining;
pub(crate) use run::{archived_summary, events, run, summary};
pub(crate) use shared::{agents, drain_warnings, locks, regions, resources};
pub(crate) use step::approval;

#[cfg(test)]
mod tests;
