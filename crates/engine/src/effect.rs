//! Effects: what agents and the leader should be doing. They are derived from the state and never stored.

pub(crate) mod assignment;
pub(crate) mod environment;
pub(crate) mod evaluation;
pub(crate) mod orders;
pub(crate) mod query;
pub(crate) mod render;
pub(crate) mod secrets;

pub use self::orders::{AgentAction, Assignment, Call, Effect, Evaluation};
pub use self::query::{Purpose, Query, QueryAnswer, Unanswered};
