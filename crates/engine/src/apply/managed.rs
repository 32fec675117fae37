//! Applies the commands about managed services.

mod attempts;
mod files;
mod orders;
pub(super) mod shares;
mod wishes;
