//! The agent: runs steps in one region, and records them in a journal.
//!
//! | question | where it is answered |
//! |---|---|
//! | May this attempt start? Is its end reported? | `ledger`, which is pure; `agent` carries out its decisions |
//! | What survives a restart? | `journal`, and each attempt's directory: `attempt_dir` |
//! | What happens at the start, and when the journal is lost? | `data_dir` |
//! | How does the agent start, adopt and stop the supervisor of an attempt? | `launcher` |
//! | How are the processes of a dead supervisor found and ended? | `orphans` |
//! | How does a step's process start, when is it ended, and what does its end mean? | `supervisor` |
//! | When is a command ended, and what kills it? | `supervisor/watch/limits` decides; `supervisor/watch/finish` sends the signals |
//! | How is `BATON_OUTPUT` read and limited? | `supervisor/outputs` |
//! | Which environment variables does a step get? | `supervisor/spawn/environment` |
//! | Which outcome and cause does an exit code, a signal or a timeout give? | `supervisor/action_end`; for native actions, `actions/result` |
//! | What do the actions `http`, `postgres`, `dns` and `haproxy` do? | `actions` |
//! | How does it keep the name of a service with `dns`? | `actions/dns/name` |
//! | When does the process of a step with `lasts` end? | `supervisor/watch/lasting`, `supervisor/spawn/tether` |
//! | How is a fault injected, and what protects the coordinators from it? | `actions/fault` |
//! | Which leader does the agent talk to, and until when may it start steps? | `session`, `lease` |
//! | How often is the lease renewed, and when does a leader count as gone? | `session/pace` |
//! | How does an action run outside of any run, such as a check of readiness? | `query` |
//! | When is a canary sent? Which of its writes are missing? Which failures are refusals? | `canary`; `canary/trace`; `actions/canary` |
//! | Where are secrets read and masked? | `secret` |
//! | What did the steps of leader drills leave here? | `drill_marks` |
//! | Which metrics and health checks does the agent have? | `observe` |
//! | Where is a rescued log on its way? | `rescue_files` |
//! | What does it tell load balancers? | `routes` |
//! | What did a step write to stdout and stderr? | `step_output` |
//! | What did an attempt use and wait for? | `footprint` |
//! | How does a keeper enforce the lease of a service? | [`keeper`] |
//! | What does a simulator replace? | `platform`; `os` is the real Linux below it |

mod actions;
mod agent;
#[doc(hidden)]
pub mod attempt;
mod attempt_dir;
mod canary;
mod config;
mod data_dir;
mod drill_marks;
mod footprint;
#[cfg(feature = "fuzzing")]
pub mod fuzzing;
#[doc(hidden)]
pub mod journal;
pub mod keeper;
mod launcher;
#[doc(hidden)]
pub mod lease;
#[doc(hidden)]
pub mod ledger;
mod observe;
mod orphans;
mod os;
mod platform;
mod query;
mod rescue_files;
mod routes;
mod secret;
mod session;
mod step_output;
mod supervisor;

pub use actions::{act, dns_verb};
pub use agent::{run, run_and_drain, run_on};
#[doc(hidden)]
pub use attempt_dir::inspect_attempt;
pub use baton_transport::connect::Tcp;
pub use config::Config;
pub use drill_marks::Mark;
pub use footprint::Footprint;
pub use platform::{Notifier, Platform, Recovered};
pub use secret::mask;
pub use step_output::Piece;
pub use supervisor::supervise;
