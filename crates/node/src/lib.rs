//! One coordinator. Raft replicates commands to the engine, and the leader acts on the state.
//!
//! | question | where it is answered |
//! |---|---|
//! | Which requests can an operator send, and with which role? | `grpc/operator/rpcs` |
//! | Who may do what? | `access`: `requirement` for each service, `roles` for each caller |
//! | How is a request handled? | `grpc/operator`, `grpc/agents`, `grpc/peer`; wire types stop at `convert` and `view` |
//! | How does an alert arrive over HTTP? | `signals` |
//! | How is a request to the HTTP interface served? | `http` |
//! | In which order does a coordinator start and stop? | `server`, `raft/start` |
//! | When is its own certificate renewed, and for which hosts? | `certificate` |
//! | Which connections are accepted, and on which threads? | `connections`, `serving` |
//! | How does a command get into the log? | `leader/propose`, the only way |
//! | How large may the state and the log become? | `leader/room`, `raft/store/log_size` |
//! | What does a leader do when its term begins, and during it? | `leader/duties`, `leader/term`; `clock` keeps cluster time |
//! | When does a lease expire? What is an agent sent? When is a region silent? | [`baton_engine::leader`] |
//! | May this agent join? | `grpc/agents/admission`, `leader/sessions` |
//! | Who evaluates conditions and forecasts runs? | `leader/conditions`, `forecasts`, `objectives` |
//! | What do agents tell balancers and the clients of Sentinel? | `leader/routes`, `leader/sentinels` |
//! | When is a regular check on agents due? | `leader/schedule` |
//! | How is a plan checked for readiness, and at what cost? | `leader/readiness` |
//! | How is the lag of a dataset's copy measured? | `leader/copies` |
//! | How are agents asked for output or drill marks, or to run a query? | `leader/questions` |
//! | When does the leader hand over? | `leader/preference`, `leader/handover`; `drill/` for `baton drill leader` |
//! | What is on disk, and in which format? What if the disk is full? | `raft/store` |
//! | Where are ended runs kept, fetched and repaired? | `raft/archive` |
//! | When is a snapshot taken, and the log shortened? | `raft/start`, [`config`] |
//! | When is a read linearizable? | `raft/cluster` |
//! | How is it noticed that members have different states? | `raft/divergence`, `raft/store/digest` |
//! | How do entries reach a follower? | `raft/network`; `pipeline` has several messages in flight |
//! | How long are election timeouts and leases? | [`config`]: `Profile` has the defaults |
//! | When does a follower give its leader up, and who stands for election? | `raft/election/leader_watch`, `fast_election` |
//! | Why does old data neither vote nor win? | `raft/election` |
//! | How is a cluster created, changed, upgraded, backed up and restored? | `raft/members` |
//! | Which members does a write need? Who finishes an interrupted change? | `raft/members/quorum`, `raft/members/finish`; `raft/warnings` tells operators |
//! | Which settings exist? What is monitoring told? | [`config`], `observe` |
//! | What does a simulator replace? | `platform`: sled and TCP |
//! | What is allowed without certificates? | `Caller::Unsecured` in `access/requirement` and `access/layer` |

mod access;
mod blocking;
mod budget;
mod certificate;
mod checksum;
mod clock;
pub mod config;
mod connections;
mod drill;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
pub mod grpc;
mod http;
mod leader;
mod locks;
mod observe;
mod platform;
pub mod raft;
#[cfg(feature = "sabotage")]
mod sabotage;
mod server;
mod serving;
mod signals;
mod tasks;
mod threads;

pub use baton_engine::chain::link as audit_link;
pub use config::{Config, Profile};
pub use drill::fault::KILLED_BY_DRILL;
pub use platform::{OpenLog, Platform, Witness};
pub use server::{run, serve};
pub use threads::build_runtime;
