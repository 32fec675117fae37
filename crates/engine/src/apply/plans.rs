//! Registers, proves and deletes plans.

pub(crate) mod deletion;
pub(crate) mod proof;
pub(crate) mod register;
pub(crate) mod unregister;
