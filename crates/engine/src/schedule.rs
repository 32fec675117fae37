//! What happens next in a run.
//!
//! A command starts a [`transition::Transition`]: it borrows the state for one run, and has the only changes that a run
//! can make. Then [`settle`] lets the run continue as far as it can, and [`wake`] does the same for runs that waited
//! for something that was released. So the way from a report to the next grant is:
//!
//! ```text
//! reports/end.rs → wake.rs → settle.rs → runnable_steps.rs → grant.rs → assign.rs
//! ```

pub(crate) mod absence;
pub(crate) mod approvals;
pub(crate) mod assign;
pub(crate) mod availability;
pub(crate) mod barrier;
pub(crate) mod blocker;
pub(crate) mod cancel;
pub(crate) mod child_plan;
pub(crate) mod conclude;
pub(crate) mod deadline;
pub(crate) mod doubt;
pub(crate) mod drills;
pub(crate) mod failure;
pub(crate) mod fan_out;
pub(crate) mod grant;
pub(crate) mod group;
pub(crate) mod guard;
pub(crate) mod lasting;
pub(crate) mod leases;
pub(crate) mod limits;
pub(crate) mod managed;
pub(crate) mod measure;
pub(crate) mod missing_outputs;
pub(crate) mod moves;
pub(crate) mod objective;
pub(crate) mod open_steps;
pub(crate) mod outages;
pub(crate) mod pass;
pub(crate) mod reconcile;
pub(crate) mod regions;
pub(crate) mod repeat;
pub(crate) mod retry;
pub(crate) mod runnable_steps;
pub(crate) mod services;
pub(crate) mod settle;
pub(crate) mod size;
pub(crate) mod timeout;
pub(crate) mod transition;
pub(crate) mod unwind;
pub(crate) mod wake;
