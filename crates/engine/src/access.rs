//! Roles, accounts and the audit.

pub(crate) mod accounts;
pub mod audit;
pub(crate) mod audited;
pub(crate) mod change;
pub mod name_matching;
pub(crate) mod state;

pub use self::state::*;
