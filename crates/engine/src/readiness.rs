//! Whether a plan would work now.
//!
//! [`Survey::stage`] lets a region fall silent in a copy of the state, and starts the run there. The crate `forecast` plays that run, and
//! shows it to the survey, which notes what stops it and lists the queries for agents. The leader sends them, and [`Survey::judge`]
//! turns the answers into a result.

pub(crate) mod checks;
pub(crate) mod data;
pub(crate) mod hosts;
pub(crate) mod inspection;
pub(crate) mod judge;
pub(crate) mod leases;
pub(crate) mod memory;
pub(crate) mod obstacles;
pub(crate) mod played;
pub(crate) mod scenario;
pub(crate) mod scope;
pub(crate) mod services;
pub(crate) mod stage;
pub(crate) mod survey;

pub use self::judge::Outlook;
pub use self::scenario::{Scenario, Survey};
pub use self::stage::Voter;
pub use crate::readiness_results::*;
