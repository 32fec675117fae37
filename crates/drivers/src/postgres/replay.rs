//! Lets a standby apply the log on which an announced loss counts, before its promotion.

use std::time::{Duration, Instant};

use anyhow::Result;
use rustix::process::Signal;

use super::config::AutoConf;
use super::history::format_lsn;
use super::launcher::Launcher;
use super::session::Session;
use super::side::Side;
use super::status::Answer;
use super::stored::Stored;
use super::wal::Log;
use crate::progress::Progress;
use crate::rescue::IMPORTED;
use crate::runtime::{holds_within, wait_until};

/// With this before its `restore_command`, a server gets only the histories of timelines from its archive.
pub(super) const ONLY_HISTORIES: &str =
    "case %f in *.history) ;; *) exit 1 ;; esac; : until Baton has ended its step; ";
pub(super) const NO_DELAY: (&str, &str) = ("recovery_min_apply_delay", "0.000s");
const WAKE_INTERVAL: Duration = Duration::from_millis(100);
/// A replay that does no work for this long, although nothing blocks it, has ended.
const IDLE_TIME: Duration = Duration::from_secs(5);
const FETCH_TIMEOUT: Duration = Duration::from_secs(2);
const END_BLOCKING_QUERIES: &str = "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
    WHERE backend_type = 'client backend' AND xact_start < now() - interval '1s' AND pg_is_in_recovery() AND EXISTS (SELECT FROM pg_stat_activity
      WHERE backend_type = 'startup' AND (wait_event_type IN ('Lock', 'BufferPin') OR wait_event LIKE 'RecoveryConflict%'))";

/// A standby prefers a segment from its archive to its own, even an older one.
pub(super) fn hide_archived_log(side: &Side) -> Result<()> {
    let config = Launcher::without_systemd(side)?.config()?;
    let Some(command) =
        config.get("restore_command").filter(|own| !own.is_empty() && !own.starts_with(ONLY_HISTORIES))
    else {
        return Ok(());
    };
    AutoConf::edit(side, |file| file.append("restore_command", &format!("{ONLY_HISTORIES}{command}")))?;
    side.signal(Signal::HUP)?;
    let mut busy = Instant::now();
    holds_within(FETCH_TIMEOUT, || {
        if is_fetching(side) {
            busy = Instant::now();
        }
        Ok(busy.elapsed() >= WAKE_INTERVAL)
    })
    .map(drop)
}

pub(super) fn is_fetching(side: &Side) -> bool {
    side.process(&["startup"]).is_some_and(|startup| !startup.children().is_empty())
}

/// The end of the last whole record up to the announced position. `None` if the files lack one of them.
pub(super) fn goal(log: &Log, end: u64, announced: u64) -> Result<Option<u64>> {
    if announced <= end {
        return Ok(Some(announced));
    }
    let last_page = (announced - 1) / log.page_bytes * log.page_bytes;
    Ok((announced < log.end_of_partial_record(end)? && log.has_page(last_page)?).then_some(end))
}

/// Why the standby cannot apply all whole records up to this position. Without a session, only its files are checked.
pub(super) fn apply(
    side: &Side,
    session: Option<&Session>,
    announced: u64,
    progress: &mut Progress,
) -> Result<Option<String>> {
    let shortfall = apply_own_log(side, session, announced, progress)?;
    // The archive may have later log.
    if !side.file(IMPORTED).exists()
        && AutoConf::read(side)?.has(|_, value| value.starts_with(ONLY_HISTORIES))
    {
        AutoConf::edit(side, |file| _ = file.remove(|_, value| value.starts_with(ONLY_HISTORIES)))?;
        side.signal(Signal::HUP)?;
    }
    Ok(shortfall)
}

fn apply_own_log(
    side: &Side,
    session: Option<&Session>,
    announced: u64,
    progress: &mut Progress,
) -> Result<Option<String>> {
    let lacks = |what: &str, at: u64| {
        Some(format!("{what} {}, and the maximum loss counts on {}", format_lsn(at), format_lsn(announced)))
    };
    let applied = || session.map(|session| Answer::of(session).map(|answer| answer.applied)).transpose();
    if applied()? >= Some(announced) {
        return Ok(None);
    }
    hide_archived_log(side)?;
    let Stored { log, end, .. } = Stored::read(side)?;
    let Some(goal) = goal(&log, end.unwrap_or(0), announced)? else {
        return Ok(lacks("the WAL of the replica ends at", end.unwrap_or(0)));
    };
    let (Some(session), Some(mut reached)) = (session, applied()?) else { return Ok(None) };
    if reached >= goal {
        return Ok(None);
    }
    AutoConf::edit(side, |file| file.append(NO_DELAY.0, NO_DELAY.1))?;
    side.signal(Signal::HUP)?;
    session.run("SELECT pg_wal_replay_resume()")?;
    let mut woken = None::<Instant>;
    wait_until(|| {
        reached = Answer::of(session)?.applied;
        if reached >= goal || woken.is_some_and(|at| at.elapsed() < WAKE_INTERVAL) {
            return Ok(reached >= goal);
        }
        woken = Some(Instant::now());
        // While it has a connection, the server does not look at its directory.
        side.process(&["walreceiver"]).into_iter().for_each(|receiver| receiver.signal(Signal::TERM));
        side.process(&["startup"]).into_iter().for_each(|startup| startup.signal(Signal::USR2));
        end_blocking_queries(session);
        let text =
            if is_fetching(side) { "the server waits for its restore_command" } else { "applying the log" };
        progress.report(reached, text);
        Ok(progress.still_for() >= IDLE_TIME && is_idle(session)?)
    })?;
    Ok(lacks("the replica has applied its WAL up to", reached).filter(|_| reached < goal))
}

/// Whether the replay waits for more log.
fn is_idle(session: &Session) -> Result<bool> {
    session.get(
        "EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'startup'
           AND wait_event IN ('RecoveryWalStream', 'RecoveryRetrieveRetryInterval', 'RestoreCommand', 'RecoveryPause'))",
    )
}

pub(super) fn end_blocking_queries(session: &Session) {
    if let Ok(count @ 1..) = session.get::<u64>(END_BLOCKING_QUERIES) {
        println!("ended {count} transactions that held up the replay");
    }
}
