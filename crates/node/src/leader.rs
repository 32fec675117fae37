//! What a coordinator does only while it leads: propose commands, give agents their work, and keep time. None of it is
//! durable state, because the next leader finds everything in the log.

mod answers;
pub(crate) mod canaries;
mod clients;
mod conditions;
pub(crate) mod console;
mod contacts;
mod copies;
pub(crate) mod drills;
pub(crate) mod duties;
mod entry_points;
pub(crate) mod forecasts;
mod handover;
mod hosts;
pub(crate) mod keepers;
mod maintenance;
mod measurements;
mod members;
mod objectives;
pub(crate) mod outdated;
mod pace;
mod pilot;
mod preference;
pub(crate) mod propose;
pub(crate) mod questions;
pub(crate) mod readiness;
mod remains;
mod rescue;
pub(crate) mod room;
mod routes;
mod schedule;
mod sentinels;
mod service_checks;
mod sessions;
pub(crate) mod sides;
pub(crate) mod successors;
pub(crate) mod term;
