//! The verb `stop`. The server becomes a standby at its next start, whoever starts it.

use std::time::Duration;

use anyhow::Result;

use super::config::AutoConf;
use super::control::{Control, State};
use super::history::format_lsn;
use super::launcher::Launcher;
use super::replaced::Replaced;
use super::session::{NoLogin, Session};
use super::side::{STANDBY_SIGNAL, Side};
use crate::call::Outputs;
use crate::host::files;
use crate::runtime::holds_within;

pub(super) fn stop(side: &Side) -> Result<Outputs> {
    side.require_database()?;
    side.require_visible_server()?;
    let (launcher, server) = (Launcher::find(side)?, side.server()?);
    if let Err(error) = clear_targets(&launcher) {
        eprintln!("warning: {error:#}");
    }
    files::touch(&side.file(STANDBY_SIGNAL))?;
    if side.values.stops_for_rescue() {
        return launcher.halt().map(|()| Outputs::new());
    }
    kill_if_hanging(side)?;
    launcher.shut_down_keeping_log(if side.values.is_planned() {
        Duration::MAX
    } else {
        Duration::from_secs(10)
    })?;
    // A sender ends when its standby has the last record.
    holds_within(Duration::from_secs(3), || Ok(side.process(&["walsender"]).is_none()))?;
    let last = Control::read(side).ok().filter(|control| control.state == State::ShutDown);
    let describe = |text: fn(&Control) -> String| last.as_ref().map(text).unwrap_or_default();
    Ok(vec![
        ("final", describe(|control| format_lsn(control.checkpoint))),
        ("final_position", describe(|control| control.checkpoint.to_string())),
        ("final_lineage", describe(|control| format!("{}/{}", control.system, control.timeline))),
        ("was_down", server.is_none().to_string()),
    ])
}

/// A server that continued later would commit what its clients had sent before the fence.
pub(super) fn kill_if_hanging(side: &Side) -> Result<()> {
    let socket = side.server()?.and_then(|file| file.socket).filter(|_| !side.values.is_planned());
    if socket
        .is_some_and(|socket| Session::open(side, &socket).is_err_and(|error| error.kind == NoLogin::Silent))
    {
        side.kill()?;
    }
    Ok(())
}

/// The target of an earlier restore would promote a standby, or end its replay.
pub(super) fn clear_targets(launcher: &Launcher<'_>) -> Result<()> {
    let old = launcher.config()?;
    old.targets()
        .try_for_each(|name| Replaced::note(launcher.side, name, old.get(name).unwrap_or_default()))?;
    AutoConf::edit(launcher.side, |file| {
        _ = file.remove(|name, value| name.starts_with("recovery_target") && !value.is_empty())
    })?;
    let config = launcher.config()?;
    AutoConf::edit(launcher.side, |file| config.targets().for_each(|name| file.set(name, "")))
}
