//! The agent against a simulated leader, with real processes and real kills.

mod assert_report;
mod before_exec;
mod bench;
mod catalogue;
mod death;
mod every_call;
mod leader;
mod life;
mod memory;
mod offline;
mod outputs;
mod queries;
mod secrets;
mod session;
#[path = "../../../skip.rs"]
mod skip;
mod supervisors;
mod targets;
mod time;
mod torture;
