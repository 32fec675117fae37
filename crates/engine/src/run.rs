//! The state of a run, and the facts that follow from it and its plans.

pub(crate) mod clock;
pub(crate) mod finally_id;
pub mod forecast;
pub(crate) mod foresee;
pub(crate) mod index;
pub(crate) mod intent;
pub(crate) mod isolating;
pub(crate) mod legacy;
pub(crate) mod lock_names;
pub(crate) mod rare;
pub(crate) mod reason;
pub mod resources;
pub mod scope;
pub(crate) mod size;
pub(crate) mod standing;
pub(crate) mod state;
pub mod step;
pub(crate) mod step_decision;
pub mod view;

pub use self::state::{Frame, Heading, Run, Starter};

pub use crate::log::run_status::RunStatus as Status;

pub use self::index::queue::Rank;

pub use self::reason::Reason;
pub use self::standing::region;
