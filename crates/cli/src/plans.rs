//! Finds plans and step templates, and reads the history of a plan.

pub(crate) mod directory;
pub(crate) mod documents;
pub(crate) mod history;
pub(crate) mod neighbours;
pub(crate) mod plan_file;
pub(crate) mod service_defaults;
pub(crate) mod templates;
