//! Contact with regions, and their loss.

pub(crate) mod declare_lost;
pub(crate) mod legacy;
pub(crate) mod observe;
