//! What the log and the timeline can contain.

pub mod chain;
pub mod command;
pub(crate) mod command_properties;
mod command_size;
pub mod event;
mod event_fields;
mod event_text;
pub mod footprint;
pub mod outcome;
pub mod rejection;
pub mod run_status;
pub mod stamp;

pub(crate) use self::command::{
    ALERTMANAGER, AdminAction, AgentChange, AgentInstance, Answer, AttemptKey, AttemptResult,
    AutomationChange, Batch, Cause, Choice, Command, ContactUpdate, Decision, Disturbances, Join,
    LeaderDrill, LeaderFault, Mode, Reply, Request, Resolution, SYSTEM_OPERATOR, Signal, SilentCoordinators,
    Subject, decided,
};
pub(crate) use self::event::{Event, TimelineEntry};
pub(crate) use self::event_text::reason_suffix;
pub(crate) use self::outcome::{Direction, Outcome, ProbeAnswer};
pub(crate) use self::rejection::Rejection;
pub(crate) use self::run_status::RunStatus;
pub(crate) use self::stamp::{Moment, Stamp};
