//! The driver `postgres`.
//!
//! | question | file |
//! |---|---|
//! | Where are the data and the programs? | `side` |
//! | What do the server's files say? | `config`, `control`, `history`, `wal`; `stored` combines them |
//! | Which files are the server's? | `layout` |
//! | How does the driver ask a server? | `session`, `conninfo` |
//! | Does the server run? How is it started and stopped? | `server`, `launcher` |
//! | Which commits wait for a copy? Which slots does Baton keep? | `synchronous`, `slots` |
//! | What would hurt in a move? | `examine`; `findings` decides, and `settings.txt` classes all settings |
//! | Would a copy serve the clients of its primary? | `compare`, `access` |
//! | How does a side become a copy? | `follow`, and its folder; `login` chooses how it replicates |
//! | What has Baton replaced? What ends after a killed verb? | `replaced`, `leftovers` |
//! | What if a copy has only begun to receive a new timeline? | `fork` |
//! | What differs under Patroni? | `patroni` |
//! | What do the other verbs do? | the files with their names |

mod access;
mod compare;
mod config;
mod conninfo;
mod control;
pub(crate) mod discovery;
mod examine;
mod export;
mod findings;
mod follow;
mod fork;
mod history;
mod import;
mod launcher;
mod layout;
mod leftovers;
mod login;
pub(crate) mod patroni;
mod prepare;
mod promote;
#[cfg(test)]
mod recorded;
mod rehearse;
mod release;
mod replaced;
mod replay;
mod route;
mod server;
mod session;
mod side;
mod slots;
mod start;
mod status;
mod stop;
mod stored;
mod synchronous;
mod wal;

use anyhow::Result;

pub(crate) use self::session::{Reception, try_as_client};
use self::side::Side;
use crate::call::{Outputs, Values};
use crate::complete_status;
use crate::exit::refuse;
use crate::host::boot_guard;
use crate::host::owner::as_agent;
use crate::monitor;
use crate::rescue::{self, Transfer};

pub(crate) fn perform(verb: &str, values: Values) -> Result<Outputs> {
    let side = &Side::enter(values)?;
    let transfer = || as_agent(|| Transfer::open(&side.values));
    let _lock = match verb {
        "promote" | "follow" | "start" => rescue::lock(&side.data)?,
        // A stop waits for no other verb.
        "stop" => rescue::try_lock(&side.data).ok(),
        _ => None,
    };
    match verb {
        "status" => return Ok(complete_status("postgres", &side.values, status::status(side)?)),
        "monitor" => monitor::serve(&side.values, || Ok(()), |()| status::activity(side))?,
        "examine" => return examine::examine(side),
        "follow" => return follow::follow(side),
        "rehearse" => return rehearse::rehearse(side),
        "release" => return release::release(side),
        "stop" => return stop::stop(side),
        "export" => return export::export(side, &transfer()?),
        "import" => import::import(side, &transfer()?)?,
        "start" => start::start(side)?,
        "promote" => promote::promote(side)?,
        "prepare" => prepare::prepare(side)?,
        "synchronize" => synchronous::synchronize(side)?,
        "guard" => boot_guard::install(&side.values, launcher::Launcher::find(side)?.unit)?,
        "route" => route::route(side)?,
        _ => refuse!("the driver postgres has no command {verb:?}; upgrade this agent"),
    }
    Ok(Outputs::new())
}
