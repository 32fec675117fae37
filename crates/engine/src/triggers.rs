//! Triggers and notifications: alerts, silences, probes, holds and messages.

pub(crate) mod alerts;
pub(crate) mod fire;
pub(crate) mod held;
pub(crate) mod held_starts;
pub(crate) mod legacy;
pub(crate) mod notify;
pub(crate) mod preview;
mod service;
pub(crate) mod signal;
pub(crate) mod silence;
pub(crate) mod watch;
