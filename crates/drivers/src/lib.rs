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
//! | How does a driver wait for an answer, and hold it or its failure? | `client`, `fields`, `failure` |
//! | Which findings do drivers share, and which refuse a verb? | `findings` |
//! | Which programs lead clients to a server's Unix socket, around its keeper? | `relays` |
//! | Which programs on its host fail a server over? | `rivals` |
//! | How does a keeper learn that its replica was promoted? | `monitor` |
//! | How does a server without timelines name its history? | `lineage` |
//! | Which commits of a former Redis or MySQL primary need a person? | `late` |
//! | What do `export` and `import` get and give? | `rescue` |
//! | How does an agent send the canary of a driver? | `canary` |
//! | Which servers does `baton discover` find? | `discovery` |
//! | How do clients find the primary? | `pgbouncer`, `sentinel` |
//! | What does each driver do? | `postgres`, `postgres/patroni`, `redis`, `mysql`, `haproxy`, `systemd`, `kubernetes` |

mod call;
pub mod canary;
mod client;
pub mod discovery;
mod exit;
mod failure;
mod fields;
mod findings;
pub mod haproxy;
mod host;
mod kubernetes;
mod late;
mod lineage;
pub mod monitor;
mod mysql;
pub mod net;
mod pgbouncer;
mod postgres;
mod progress;
mod redis;
mod relays;
mod rescue;
mod rivals;
mod runtime;
pub mod sentinel;
mod systemd;

use std::process::ExitCode;

pub use self::host::boot_guard;

/// Carries out one verb. The values of its side are in the environment.
pub fn run(driver: &str, verb: &str) -> ExitCode {
    exit::exit_code(match driver {
        _ if let Some(verb @ ("status" | "examine" | "canary")) = verb.strip_prefix("watch-") => {
            call::perform(|values| watch(driver, verb, values.watching()))
        }
        "host" if verb == "discover" => call::perform(|values| discovery::perform(&values)),
        "pgbouncer" => call::perform(|values| Ok(pgbouncer::perform(verb, &values))),
        "postgres" => call::perform(|values| postgres::perform(verb, values)),
        "patroni" => call::perform(|values| postgres::patroni::perform(verb, values)),
        "systemd" => call::perform(|values| systemd::perform(verb, &values)),
        "kubernetes" => call::perform(|values| kubernetes::perform(verb, &values)),
        _ if verb == "canary" => call::perform(|values| canary::perform(driver, values)),
        "redis" => call::perform(|values| redis::perform(verb, values)),
        "mysql" => call::perform(|values| mysql::perform(verb, values)),
        _ => Err(unknown(driver)),
    })
}

fn watch(driver: &str, verb: &str, values: call::Values) -> anyhow::Result<call::Outputs> {
    match driver {
        "postgres" => postgres::perform(verb, values),
        "patroni" => postgres::patroni::perform(verb, values),
        _ if verb == "canary" => canary::perform(driver, values),
        "redis" => redis::perform(verb, values),
        "mysql" => mysql::perform(verb, values),
        _ => Err(unknown(driver)),
    }
}

/// What `status` does for every database, after the server has given these outputs.
fn complete_status(driver: &str, values: &call::Values, outputs: call::Outputs) -> call::Outputs {
    monitor::provide(driver, values, &outputs);
    relays::with_listeners(outputs)
}

fn unknown(driver: &str) -> anyhow::Error {
    exit::refusal(format!("this agent has no driver {driver:?}; upgrade it"))
}
