//! The life of a run: its state, its start, what happens next, what people decide, and its end.

pub(crate) mod archivable;
pub(crate) mod capacity;
pub(crate) mod clock;
pub(crate) mod decide;
pub(crate) mod finally;
pub(crate) mod finally_id;
pub mod forecast;
pub(crate) mod forecast_copy;
pub(crate) mod foresee;
pub(crate) mod index;
pub(crate) mod legacy;
pub mod locks;
pub(crate) mod rare;
pub(crate) mod reason;
pub(crate) mod record_forecast;
pub(crate) mod reports;
pub mod resources;
pub(crate) mod schedule;
pub mod scope;
pub(crate) mod size;
pub(crate) mod start;
pub(crate) mod state;
pub mod step;
pub(crate) mod tick;
pub mod view;

pub use self::state::{Frame, Heading, Run, Starter};

pub use crate::log::run_status::RunStatus as Status;

pub use self::index::queue::Rank;

pub use self::reason::Reason;
