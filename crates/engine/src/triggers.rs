//! Triggers and notifications: their state, alerts, held starts and messages.

pub(crate) mod alerts;
pub(crate) mod bursts;
pub(crate) mod firing;
pub(crate) mod held_starts;
pub(crate) mod message;
pub(crate) mod shared_questions;
pub(crate) mod state;
