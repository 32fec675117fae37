//! The host of a server.

pub mod boot_guard;
pub(crate) mod daemon;
pub(crate) mod discard;
pub(crate) mod files;
pub(crate) mod owner;
pub(crate) mod process;
pub(crate) mod program;
pub(crate) mod sockets;
pub(crate) mod unit;
