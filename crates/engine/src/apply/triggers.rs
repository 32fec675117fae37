//! Fires triggers, and sends notifications.

pub(crate) mod fire;
pub(crate) mod held;
pub(crate) mod legacy;
pub(crate) mod notify;
pub(crate) mod repeat;
pub(crate) mod service;
pub(crate) mod shared_questions;
pub(crate) mod signal;
pub(crate) mod silence;
pub(crate) mod stall;
pub(crate) mod watch;
