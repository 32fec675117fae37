//! The driver `mysql`.
//!
//! | question | file |
//! |---|---|
//! | Where is the server, and how does it start? | `side`, `launcher` |
//! | How does the driver ask a server? | `session`; the canary uses the `connection` below it |
//! | Which role, lineage and transactions does a server have? | `state`, `promotion`, `gtid` |
//! | Has a replica written data of its own? Has a primary reused its numbers? | `ledger`, `binlog` |
//! | Which sessions hold a server up? | `clients` |
//! | Which commits wait for a copy? | `synchronous` |
//! | What would hurt in a move? | `examine`; `findings` decides, and `settings.txt` classes all settings |
//! | How does the primary change? | `switch`: the verbs `prepare`, `stop` and `promote` |
//! | How does a copy get the log of a primary that is down? | `export`, `import`, `log_file` |
//! | How does a side become a copy? | `follow`, and its folder |
//! | With which login does a copy replicate? | `login` |
//! | What is the `status` of a server to which Baton may not write? | `watch` |
//! | What does a deletion give back, and what remains? | `release` |

mod binlog;
mod clients;
mod connection;
pub(crate) mod discovery;
mod examine;
mod export;
mod findings;
mod follow;
mod gtid;
mod import;
mod launcher;
mod ledger;
mod log_file;
mod login;
mod promotion;
#[cfg(test)]
mod recorded;
mod relay_log;
mod release;
mod session;
mod side;
mod state;
mod status;
mod switch;
mod synchronous;
mod watch;

use anyhow::Result;

pub(crate) use self::connection::Connection;
use self::launcher::Launcher;
use self::session::Session;
use self::side::Side;
use crate::call::{Outputs, Values};
use crate::complete_status;
use crate::exit::refuse;
use crate::host::boot_guard;
use crate::host::daemon::Daemon;
use crate::monitor;
use crate::rescue::Transfer;

pub(crate) fn perform(verb: &str, values: Values) -> Result<Outputs> {
    let side = &Side::find(values)?;
    match verb {
        "status" => {
            let status = if side.values.is_watching() { watch::status(side) } else { status::status(side) };
            return Ok(complete_status("mysql", &side.values, status?));
        }
        "monitor" => monitor::serve(&side.values, || Session::local(side), status::activity)?,
        "examine" => return Ok(crate::findings::outputs(&side.values, examine::find(side)?)),
        "export" => return export::export(side, &Transfer::open(&side.values)?),
        "import" => import::import(side, &Transfer::open(&side.values)?)?,
        "start" => Launcher::find(side)?.start()?,
        "guard" => boot_guard::install(&side.values, Launcher::find(side)?.unit()?)?,
        "release" => return release::release(side),
        "follow" => follow::follow(side)?,
        "prepare" => switch::prepare(side)?,
        "stop" => switch::stop(side)?,
        "promote" => switch::promote(side)?,
        "synchronize" => synchronous::synchronize(side)?,
        _ => refuse!("the driver mysql has no command {verb:?}; upgrade this agent"),
    }
    Ok(Outputs::new())
}
