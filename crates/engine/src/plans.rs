//! Registered plans and step templates: their versions, their limits, and how long they are kept.

pub mod document;
pub(crate) mod kind;
pub(crate) mod param_flags;
pub mod references;
pub mod retention;
pub(crate) mod size_limits;
pub(crate) mod versions;

pub use self::kind::PlanKind;
pub use self::size_limits::check_start;
pub use self::versions::{PlanHistory, PlanVersion, Plans, Proof, TemplateVersion};
