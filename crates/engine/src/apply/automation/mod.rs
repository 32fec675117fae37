//! Automations: triggers, notifications, drills and datasets.

mod alert;
mod dataset;
mod drill;
mod drill_checks;
mod fire;
mod held;
mod notify;
mod record_readiness;
mod register;
mod signal;
mod silence;
mod switch;
mod watch;
