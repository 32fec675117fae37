//! The built-in drivers. An agent runs each verb as a process of its own: `baton driver NAME VERB`.
//!
//! A verb reads, decides in a pure function, and then acts. An answer that cannot be parsed is an error, and never "nothing found".
//!
//! | question | file |
//! |---|---|
//! | How does a verb get its values, and give its outputs? | `call` |
//! | Which exit code does a failure have? | `exit` |
//! | How does a verb report progress, wait, and notice that it is ended? | `progress`, `runtime` |
//! | Which user runs it? Which processes and units does a server have? | `host` |
//! | How do drivers and the agent's actions connect? | `net` |
//! | What does each driver do? | `postgres`, `haproxy` |

mod call;
mod exit;
pub mod haproxy;
mod host;
pub mod net;
mod postgres;
mod progress;
mod runtime;

use std::process::ExitCode;

/// Carries out one verb. The values of its side are in the environment.
pub fn run(driver: &str, verb: &str) -> ExitCode {
    exit::exit_code(match driver {
        "postgres" => call::perform(|values| postgres::perform(verb, values)),
        _ => Err(exit::refusal(format!("this agent has no driver {driver:?}; upgrade it"))),
    })
}
