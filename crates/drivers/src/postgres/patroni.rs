//! The driver `patroni`. Each side is a Patroni cluster, and each verb runs on one of its members.
//!
//! Patroni compares only the numbers of timelines, and saves nothing before a rewind. So Baton pauses a cluster that must follow
//! the other one, and lets the driver `postgres` bring each member onto the primary's history.
//!
//! | question | file |
//! |---|---|
//! | How does the driver ask Patroni, and what does it read there? | `api` |
//! | What does a member say about itself and its cluster? | `status` |
//! | What would hurt in a move? | `examine` |
//! | How does a cluster stop, follow and start? | `hold` |
//! | How does it become the primary, or get another leader? | `promote` |

mod api;
mod examine;
mod hold;
mod promote;
mod status;

use anyhow::Result;
use baton_plan::managed::{NEXT_LEADER, REMAINS};

pub(super) use self::examine::describe;
use super::side::Side;
use crate::call::{Address, Outputs, Values};
use crate::complete_status;
use crate::exit::refuse;
use crate::host::boot_guard;
use crate::rescue;

/// Those of `patroni.yaml` that `postgres.yaml` lacks.
const DEFAULTS: [(&str, &str); 1] = [("api-port", "8008")];

pub(crate) fn perform(verb: &str, values: Values) -> Result<Outputs> {
    let side = &Side::enter(values.with_defaults(&DEFAULTS))?;
    let _lock = if matches!(verb, "stop" | "follow") { rescue::lock(&side.data)? } else { None };
    match verb {
        "status" => return Ok(complete_status("postgres", &side.values, status::status(side)?)),
        "examine" => return Ok(crate::findings::outputs(&side.values, examine::find(side)?)),
        "stop" => return hold::stop(side),
        "follow" => return hold::follow(side),
        "release" => return release(side),
        "start" if side.values.variable(NEXT_LEADER).is_empty() => hold::start(side)?,
        "start" => promote::switch_over(side)?,
        "promote" => promote::promote(side)?,
        "prepare" => examine::prepare(side)?,
        "guard" => boot_guard::install(&side.values, examine::unit(side))?,
        _ => refuse!("the driver patroni has no command {verb:?}; upgrade this agent"),
    }
    Ok(Outputs::new())
}

/// The addresses in the value `members` or `peers`.
fn addresses(side: &Side, name: &str) -> Vec<Address> {
    side.values.list(name).into_iter().filter_map(Address::parse).collect()
}

fn release(side: &Side) -> Result<Outputs> {
    hold::release(side)?;
    boot_guard::remove(side.values.service())?;
    let remains = format!(
        "the canary's table baton_canary remains in the database {}. Patroni keeps the `standby_cluster` and the `slots` of the last move",
        side.values.get("database")
    );
    Ok(vec![(REMAINS, remains)])
}
