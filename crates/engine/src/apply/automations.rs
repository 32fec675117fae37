//! Registers and switches triggers, notifications, drills, datasets and services.

pub(crate) mod misfits;
pub(crate) mod register;
pub(crate) mod review;
pub(crate) mod switch;
