//! The verb `start`.

use std::time::Duration;

use anyhow::Result;

use super::follow::{ServerDirectory, forget_rebuild};
use super::import::withdraw;
use super::launcher::Launcher;
use super::server::Phase;
use super::side::{STANDBY_SIGNAL, Side};
use super::stop::clear_targets;
use crate::exit::refuse;
use crate::host::files;
use crate::rescue::IMPORTED;
use crate::runtime::{sleep, wait_until};

pub(super) fn start(side: &Side) -> Result<()> {
    if side.is_incomplete() {
        refuse!(
            "{side} is incomplete, because its rebuild was interrupted; bring another side back, or restore a backup"
        );
    }
    side.require_database()?;
    side.require_visible_server()?;
    let launcher = Launcher::find(side)?;
    // The archiver of a server that has stopped may live on.
    if side.phase()? == Some(Phase::Stopping) {
        launcher.shut_down(Duration::from_secs(60))?;
        side.abort()?;
    }
    // The server goes on with its old content, and may need the room of an interrupted copy.
    forget_rebuild(side)?;
    ServerDirectory::all(side)?.iter().try_for_each(ServerDirectory::empty_trash)?;
    launcher.remove_temporary_settings();
    if is_former_primary(side) {
        clear_targets(&launcher)?;
        files::touch(&side.file(STANDBY_SIGNAL))?;
    }
    if side.file(IMPORTED).exists() && side.file(STANDBY_SIGNAL).exists() && !replays_its_log(&launcher)? {
        withdraw(side)?;
    }
    launcher.start(None, || Ok(()))
}

/// A primary that has crashed got no `stop`. As a primary, it could not be a fallback.
fn is_former_primary(side: &Side) -> bool {
    let addresses = side.values.primary().ok().zip(side.values.address().ok());
    addresses.is_some_and(|(primary, own)| !primary.host.is_empty() && primary != own)
        && side.server().is_ok_and(|server| server.is_none())
        && [STANDBY_SIGNAL, "recovery.signal"].iter().all(|name| !side.file(name).exists())
}

/// Starts a standby, and tells whether it survives its replay. That goes on after the server has let clients in.
fn replays_its_log(launcher: &Launcher<'_>) -> Result<bool> {
    let side = launcher.side;
    if launcher.start(None, || Ok(())).is_ok() {
        wait_until(|| {
            let before = side.replay_progress();
            sleep(Duration::from_secs(2))?;
            Ok(side.replay_progress() == before)
        })?;
    }
    Ok(side.server()?.is_some())
}
