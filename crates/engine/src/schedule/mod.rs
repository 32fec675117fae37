//! What happens next in a run.
//!
//! A command starts a [`transition::Transition`]: it borrows the state for one run, and has the only changes that a run
//! can make. Then [`settle`] lets the run continue as far as it can, and [`wake`] does the same for runs that waited
//! for something that was released. So the way from a report to the next grant is:
//!
//! ```text
//! apply/report.rs → wake.rs → settle.rs → ready_steps.rs → grant.rs → assign.rs
//! ```

pub mod absence;
pub mod approvals;
pub mod assign;
pub(crate) mod availability;
pub mod barrier;
pub mod blocker;
pub mod cancel;
pub mod child_plan;
pub mod conclude;
pub mod deadline;
pub mod doubt;
mod drill;
mod drill_checks;
pub mod failure;
pub mod fan_out;
pub mod grant;
pub mod group;
pub mod isolation;
mod lasting;
pub mod limits;
mod measure;
pub mod missing_outputs;
mod objective;
pub mod open_steps;
pub mod pass;
pub mod ready_steps;
pub mod reconcile;
mod repeat;
pub mod retry;
pub mod settle;
mod size;
pub mod timeout;
pub mod transition;
pub mod unwind;
pub mod wake;
pub(crate) mod wanted_agents;
