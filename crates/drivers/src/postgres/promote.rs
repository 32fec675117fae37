//! The verb `promote`.

use std::time::{Duration, Instant};

use anyhow::Result;
use rustix::process::Signal;

use super::control::{Control, State, low_limit};
use super::launcher::Launcher;
use super::session::Session;
use super::side::{STANDBY_SIGNAL, Side};
use super::slots::{self, AWAITED_SLOTS, copy_name};
use super::synchronous::STANDBY_NAMES;
use super::{fork, replay};
use crate::exit::{refusal, refuse, shortfall};
use crate::fields::Fields;
use crate::host::process::Process;
use crate::host::{files, program};
use crate::pgbouncer::renew_logins;
use crate::progress::Progress;
use crate::rescue::IMPORTED;
use crate::runtime::{catch_termination, is_ended, wait_until};

const PROMOTING: &str = "promoting the server";
/// The archive may have been lost together with the primary. The announced loss counts on nothing from there.
const ARCHIVE_PATIENCE: Duration = Duration::from_secs(10);
const WAKE_INTERVAL: Duration = Duration::from_millis(100);

pub(super) fn promote(side: &Side) -> Result<()> {
    if side.server()?.is_none() {
        refuse!("no server runs in {side}");
    }
    let mut progress = Progress::begin(PROMOTING, None);
    catch_termination()?;
    let promoted = prepare_and_promote(side, &mut progress);
    if promoted.is_err() && is_ended() {
        // Baton turns to another copy, so this one must not become a primary later.
        side.kill()?;
        files::unlink(&side.file("promote"))?;
    }
    promoted?;
    renew_logins(&side.values);
    files::unlink(&side.file(IMPORTED))
}

fn prepare_and_promote(side: &Side, progress: &mut Progress) -> Result<()> {
    fork::complete(side);
    fork::keep_own_timeline(side)?;
    // A server without a free connection is promoted all the same.
    let session = Session::local(side)?.inspect_err(|error| eprintln!("warning: {error}")).ok();
    if let Some(session) = &session {
        let settings = session.settings()?;
        if let Some(why) = low_limit(&settings, &Control::read(side)?.limits)? {
            return Err(refusal(why));
        }
    }
    let session = require_announced(side, session, progress)?;
    if let Some(session) = &session {
        let settings = session.settings()?;
        for error in [keep_log(side, session), stop_waiting(side, session, &settings)]
            .into_iter()
            .filter_map(Result::err)
        {
            eprintln!("warning: {error:#}");
        }
    }
    let trouble = match await_promotion(side, session.as_ref(), progress) {
        Ok(is_promoted) => (!is_promoted).then(|| "its replay stands still".to_owned()),
        Err(error) if may_have_died_of_archive(side)? => Some(format!("{error:#}")),
        Err(error) => return Err(error),
    };
    if let Some(trouble) = trouble {
        eprintln!("warning: the server restarts without its restore_command: {trouble}");
        let launcher = Launcher::find(side)?;
        launcher.shut_down(Duration::ZERO)?;
        let promoted = launcher.without_archive(|| {
            launcher.start(None, || Ok(()))?;
            let progress = &mut Progress::begin(PROMOTING, None);
            let session = require_announced(side, Session::local(side)?.ok(), progress)?;
            await_promotion(side, session.as_ref(), progress)
        });
        anyhow::ensure!(
            promoted?,
            "a command of the server does not end; remove restore_command from its command line"
        );
    }
    Ok(())
}

/// Returns once the standby has applied all that Baton has announced. A restart ends what may hold it up, and lets `status` show its true position.
fn require_announced(
    side: &Side,
    session: Option<Session>,
    progress: &mut Progress,
) -> Result<Option<Session>> {
    let Some(announced) = side.values.announced_position() else { return Ok(session) };
    let Some(why) = replay::apply(side, session.as_ref(), announced, progress)? else { return Ok(session) };
    eprintln!("warning: the server restarts without its restore_command: {why}");
    let launcher = Launcher::find(side)?;
    launcher.shut_down(Duration::ZERO)?;
    launcher.without_archive(|| launcher.start(None, || Ok(())))?;
    let session = Session::local(side)?.ok();
    match replay::apply(side, session.as_ref(), announced, progress)? {
        None => Ok(session),
        Some(why) => Err(shortfall(format!("{why}; Baton measures the loss again"))),
    }
}

/// A primary that dies while it archives leaves a short file. A standby passes over that, but its promotion does not.
fn may_have_died_of_archive(side: &Side) -> Result<bool> {
    let is_stopped_standby = !is_ended() && side.server()?.is_none() && side.file(STANDBY_SIGNAL).exists();
    Ok(is_stopped_standby && Launcher::without_systemd(side)?.config()?.get("restore_command").is_some())
}

/// No copy follows this server yet, and the promotion makes a checkpoint.
fn keep_log(side: &Side, session: &Session) -> Result<()> {
    let mut others = side
        .values
        .list("sides")
        .into_iter()
        .filter(|region| side.names_copies() && *region != side.values.get("region"));
    others.try_for_each(|region| slots::provide(session, &copy_name(region)))
}

/// Clients and subscribers would wait for a copy that may never return.
fn stop_waiting(side: &Side, session: &Session, settings: &Fields) -> Result<()> {
    let mut names = [STANDBY_NAMES, AWAITED_SLOTS]
        .into_iter()
        .filter(|name| side.values.has("commit-alone") && !settings.get(name).is_empty());
    names.try_for_each(|name| session.replace_setting(name, "", settings.get(name)))
}

/// False if the server is still a standby, and only a restart can end what holds it up: its `restore_command`, or a query while no connection is free.
fn await_promotion(side: &Side, session: Option<&Session>, progress: &mut Progress) -> Result<bool> {
    program::read(side.program("pg_ctl").args(["promote", "-W", "-D"]).arg(&side.data))?;
    let (mut looked, mut hangs) = (Instant::now(), false);
    let mut woken = Instant::now();
    wait_until(|| {
        let is_standby = side.file(STANDBY_SIGNAL).exists();
        // The replay can miss the request, and then sleeps for wal_retrieve_retry_interval.
        if is_standby && woken.elapsed() >= WAKE_INTERVAL {
            woken = Instant::now();
            side.process(&["startup"]).into_iter().for_each(|startup| startup.signal(Signal::USR2));
        }
        if !is_standby && Control::read(side).is_ok_and(|control| control.state == State::InProduction) {
            return Ok(true);
        } else if side.server()?.is_none() {
            return Err(Launcher::find(side)?.failure("the server has stopped during its promotion"));
        } else if looked.elapsed() < Duration::from_secs(1) {
            return Ok(false);
        }
        looked = Instant::now();
        let startup = side.process(&["startup"]);
        let has_command = replay::is_fetching(side);
        let text = match (has_command, is_standby) {
            (true, true) => "the server waits for its restore_command",
            (true, false) => "the server waits for its recovery_end_command",
            (false, _) => PROMOTING,
        };
        // After the replay, the server recycles its old log, and may need a checkpoint.
        let checkpointer = side.process(&["checkpointer"]).filter(|_| !is_standby);
        progress.report(startup.into_iter().chain(checkpointer).map(Process::work).sum(), text);
        session.into_iter().for_each(replay::end_blocking_queries);
        hangs = (has_command || session.is_none()) && is_standby && progress.still_for() >= ARCHIVE_PATIENCE;
        Ok(hangs)
    })?;
    Ok(!hangs)
}
