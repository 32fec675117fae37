//! The settings of the whole process.

pub(crate) mod allocator;
pub(crate) mod logging;
