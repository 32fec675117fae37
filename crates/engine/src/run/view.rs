//! What people are shown of a run.

pub(crate) mod calls;
pub(crate) mod moving;
pub mod recovery;
pub mod summary;
pub mod trace;
