//! What people are shown of a run.

pub(crate) mod calls;
pub mod recovery;
pub mod summary;
pub mod trace;
