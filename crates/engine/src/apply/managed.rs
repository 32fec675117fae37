//! Applies the commands about managed services.

mod answers;
mod attempts;
mod files;
mod hosts;
mod orders;
mod restarts;
mod servers;
pub(super) mod shares;
mod succession;
mod watch;
mod wishes;
