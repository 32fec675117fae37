//! The native actions, one file each: HTTP, PostgreSQL, DNS, HAProxy and faults.
//!
//! The supervisor starts `baton act` for each, so that it is watched, ended and recorded like any other process. `act`
//! chooses the action, `call` is what each action gets, and `result` is what it returns. Only `canary` sends requests from the agent itself.

mod act;
mod call;
pub(crate) mod canary;
mod dns;
mod fault;
mod haproxy;
mod http;
mod postgres;
mod result;

pub use act::act;
pub use dns::dns_verb;
pub(crate) use fault::add_fault_limits;
pub(crate) use result::{ExitMeaning, exit_meaning};
