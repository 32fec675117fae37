//! Changes of roles, and the audit of commands.

pub(crate) mod answers;
pub(crate) mod audited;
pub(crate) mod change;
mod hosts;
