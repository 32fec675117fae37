//! What the log and the timeline can contain.

pub(crate) mod agent;
pub(crate) mod answer;
pub mod chain;
pub(crate) mod drill;
pub mod event;
pub(crate) mod event_fields;
pub(crate) mod event_text;
pub mod footprint;
pub(crate) mod moves;
pub(crate) mod observation;
pub mod outcome;
pub mod rejection;
pub(crate) mod request;
pub mod run_status;
pub mod stamp;

pub(crate) use self::agent::{AgentInstance, AttemptKey, AttemptResult, Join};
pub(crate) use self::answer::decided;
pub(crate) use self::answer::{Answer, Reply};
pub(crate) use self::drill::{Disturbances, LeaderDrill, LeaderFault};
pub(crate) use self::event::{Event, TimelineEntry};
pub(crate) use self::event_text::reason_suffix;
pub(crate) use self::moves::{MoveCause, MoveRequest, MoveResult, ServiceMove};
pub(crate) use self::observation::{ALERTMANAGER, ContactUpdate, Signal, SilentCoordinators};
pub(crate) use self::outcome::{Direction, Outcome, ProbeAnswer};
pub(crate) use self::rejection::Rejection;
pub(crate) use self::request::SYSTEM_OPERATOR;
pub(crate) use self::request::{
    AdminAction, AgentChange, AutomationChange, Cause, Choice, Correction, Decision, Mode, Request,
    Resolution, Subject,
};
pub(crate) use self::run_status::RunStatus;
pub(crate) use self::stamp::{Moment, Stamp};
