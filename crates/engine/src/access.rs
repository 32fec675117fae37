//! Roles, accounts and the audit.

pub(crate) mod accounts;
pub mod audit;
pub mod hosts;
pub mod login_link;
pub mod name_matching;
pub(crate) mod state;

pub use self::state::*;
