//! The messages and services that are generated from `proto/`. Messages only gain fields.
//!
//! | question | where it is answered |
//! |---|---|
//! | What can people and programs request, and what do the error codes mean? | `proto/operator.proto` |
//! | What do an agent and the leader send each other? | `proto/agent.proto` |
//! | What do coordinators send each other? | `proto/peer.proto` |
//! | What does a keeper ask? | `proto/keeper.proto` |
//! | Where do messages become a crate's own types? | `convert` in `client`, in `node`'s `grpc` and in `agent`'s `session` |
#![allow(missing_docs, clippy::all)]

tonic::include_proto!("baton.v1");

/// Metadata key under which a coordinator that does not lead names the leader's address.
pub const LEADER_METADATA: &str = "baton-leader";

/// Metadata key under which an agent that looks for the leader names its region, and so does a coordinator that does not
/// lead.
pub const REGION_METADATA: &str = "baton-region";

/// Metadata of a refusal: the request id was used before for another request.
pub const REUSED_ID_METADATA: &str = "baton-reused-id";

/// The version of this program, as members and agents tell it one another.
pub const RELEASE: &str = env!("CARGO_PKG_VERSION");

/// The largest message that an agent takes, bytes. The first release took 4 MiB.
pub const LARGEST_TO_AGENT: usize = 32 << 20;

/// Metadata of a refusal among members: the one that asked was set back to an old copy of its data, and must not go on.
pub const SET_BACK_METADATA: &str = "baton-set-back";

#[cfg(feature = "fuzzing")]
pub use prost::Message;

// Released versions had these modules here.
#[doc(hidden)]
pub use baton_transport::{connect, connections, names, search};
