//! Simulates the core of Baton in one thread under one seed. The engine, the leader's rules and the agent's ledger are
//! real. Raft, disks, links and processes are simulated, with faults.
//!
//! | question | where it is answered |
//! |---|---|
//! | How do I run it? | `cargo run -p baton-sim -- --seeds A..B`, `--seed S --trace` or `--script FILE` |
//! | Which plans, alerts, faults and decisions does a seed produce? | [`script`] |
//! | How is a schedule played? | `world`: `raft`, `timer`, `leader_term`, `proposal`, `session`, `agent`, `supervisor`, `target` |
//! | How do faults begin and end? | `world::faults`, `world::fault_end`; `world::links` decides which messages arrive |
//! | What survives a crash or a restore? | `world::agent_place`, `world::data_dir`, `world::copies` |
//! | What do people do, and when must every run have ended? | `world::clients`, `world::settling` |
//! | Where does randomness come from? | `chance` |
//! | What must always hold? | `laws`, one file for each law |
//! | Was each row of the matrix produced? | [`marks`] counts the rows; `laws::coverage` and `world` recognize them |
//! | How is a failing script shortened? | `shrink` |
//! | Would the laws notice a bug? | [`Sabotage`] and [`baton_engine::sabotage`] plant some |
//! | Where do real coordinators and agents run in this world? | `whole/`, through `external`; see `scripts/simulate --help` |
//!
//! `whole/` is a program of its own, because it replaces time and randomness at libc for everything linked with it.

mod chance;
#[doc(hidden)]
pub mod external;
mod laws;
pub mod marks;
mod range;
mod sabotage;
pub mod script;
mod shrink;
mod totals;
mod world;

pub use laws::Violation;
pub use range::{ScheduleResult, Summary, play, play_range};
pub use sabotage::Sabotage;
pub use script::{Script, generate, generate_in};
pub use shrink::{shorten, shrink};
pub use totals::Totals;
