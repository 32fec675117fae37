//! The driver `redis`, which also serves Valkey.
//!
//! | question | file |
//! |---|---|
//! | Where is the server, and how does it start? | `side`, `config` |
//! | How does the driver ask a server? | `session`; the canary uses the `connection` below it |
//! | Where do the lineage and the position come from? | `mark`, `mark.lua` |
//! | What would hurt in a move? | `examine`; `findings` decides, and `settings.txt` classes all settings |
//! | How does the primary change? | `switch`: the verbs `prepare`, `stop` and `promote` |
//! | May the data of a side be replaced? | `surplus`, `idle.lua` |
//! | With which login does a copy replicate? | `login` |
//! | What is the `status` of a server to which Baton may not write? | `watch` |
//! | What do the other verbs do? | the files with their names |

mod config;
mod connection;
pub(crate) mod discovery;
mod examine;
mod findings;
mod follow;
mod login;
mod mark;
#[cfg(test)]
mod recorded;
mod release;
mod session;
mod side;
mod status;
mod surplus;
mod switch;
mod watch;

use anyhow::Result;

pub(crate) use self::connection::Connection;
use self::session::Session;
use self::side::Side;
use crate::call::{Outputs, Values};
use crate::complete_status;
use crate::exit::refuse;
use crate::host::boot_guard;
use crate::host::daemon::Daemon;
use crate::monitor;

pub(crate) fn perform(verb: &str, values: Values) -> Result<Outputs> {
    let side = &Side::find(values)?;
    match verb {
        "status" => {
            let status = if side.values.is_watching() { watch::status(side) } else { status::status(side) };
            return Ok(complete_status("redis", &side.values, status?));
        }
        "monitor" => monitor::serve(&side.values, || Session::local(side), status::activity)?,
        "examine" => return Ok(crate::findings::outputs(&side.values, examine::find(side)?)),
        "start" => side.start()?,
        "guard" => boot_guard::install(&side.values, side.unit()?)?,
        "release" => return release::release(side),
        "follow" => follow::follow(side)?,
        "prepare" => switch::prepare(side)?,
        "stop" => switch::stop(side)?,
        "promote" => switch::promote(side)?,
        _ => refuse!("the driver redis has no command {verb:?}; upgrade this agent"),
    }
    Ok(Outputs::new())
}
