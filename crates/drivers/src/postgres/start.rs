//! The verb `start`.

use std::time::Duration;

use anyhow::Result;

use super::follow::remove_unfinished_copy;
use super::launcher::Launcher;
use super::server::Phase;
use super::side::Side;
use crate::exit::refuse;

pub(super) fn start(side: &Side) -> Result<()> {
    side.require_database()?;
    if side.rebuild_marker().is_some() {
        refuse!(
            "{side} is incomplete, because its rebuild was interrupted; bring another side back, or restore a backup"
        );
    }
    side.require_visible_server()?;
    let launcher = Launcher::find(side)?;
    // The archiver of a server that has stopped may live on.
    if side.phase()? == Some(Phase::Stopping) {
        launcher.shut_down(Duration::from_secs(60))?;
        side.abort()?;
    }
    remove_unfinished_copy(side)?;
    launcher.remove_temporary_settings();
    launcher.start(None, || Ok(()))
}
