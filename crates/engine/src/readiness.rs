//! Whether a plan would work now.
//!
//! [`State::survey`](crate::State::survey) follows the plan as an ungraceful run with a region lost. It finds what the state alone shows, and
//! lists the queries for agents. The leader sends them, and [`Survey::judge`] turns the answers into a result.

pub(crate) mod data;
pub(crate) mod inspection;
pub(crate) mod judge;
pub(crate) mod record;
pub(crate) mod scenario;
pub(crate) mod scope;
pub(crate) mod services;
pub(crate) mod state;
pub(crate) mod survey;
#[cfg(test)]
mod tests;

pub use self::judge::Outlook;
pub use self::scenario::{Scenario, Survey};
pub use self::state::*;
