//! The coordinator's gRPC services for operators, agents, keepers and the other members. `convert` translates incoming wire
//! types and `view` builds outgoing ones, so that no other module sees them.

pub(crate) mod agents;
mod catalogue;
pub(crate) mod convert;
pub(crate) mod leases;
mod message_limits;
mod method;
pub(crate) mod operator;
pub mod peer;
mod view;
