//! Takes back the changes of a server since a fork, with pg_rewind. A failure of that program only means that the server needs a copy.

use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::primary::Primary;
use super::rebuild::Rebuild;
use crate::host::{files, program};
use crate::postgres::conninfo::Conninfo;
use crate::postgres::control::State;
use crate::postgres::history::parse_lsn;
use crate::postgres::launcher::Launcher;
use crate::postgres::session::Session;
use crate::postgres::side::{STANDBY_SIGNAL, Side};
use crate::postgres::stored::Stored;
use crate::progress::Progress;

/// With these, a server gets no log, and keeps its own.
const ISOLATED: [&str; 4] =
    ["--primary_conninfo=", "--restore_command=", "--wal_keep_size=1000TB", "--hot_standby=on"];

fn succeeds(result: Result<()>) -> bool {
    result.inspect_err(|error| println!("cannot rewind: {error:#}")).is_ok()
}

/// Prepares both servers. The dry run finds files that cannot be read, while the directory is still whole.
pub(super) fn is_possible(launcher: &Launcher<'_>, primary: &Primary, own: &Stored, fork: u64) -> bool {
    succeeds(recover(launcher, own).and_then(|()| {
        if own.log.history.timeline == primary.history.timeline {
            leave_timeline(launcher)?;
        }
        // Until its next checkpoint, a promoted server names its old timeline, and pg_rewind would find nothing to do.
        if primary.session.get::<u32>("SELECT timeline_id FROM pg_control_checkpoint()")?
            != primary.history.timeline
        {
            Progress::begin("waiting for a checkpoint of the primary", None);
            Session::open(launcher.side, &primary.session.address)?
                .run_while("CHECKPOINT", |_| primary.require_alive())?;
        }
        ensure!(primary.has_log(fork)?, "the primary has removed its log since the failover");
        run(launcher.side, primary, &["--dry-run"])
    }))
}

/// A crashed server recovers as a standby. pg_rewind would recover it as a primary, and recycle the log that it needs.
fn recover(launcher: &Launcher<'_>, own: &Stored) -> Result<()> {
    if matches!(own.control.state, State::ShutDown | State::ShutDownStandby) {
        return Ok(());
    }
    let timeline = format!("--recovery_target_timeline={}", own.log.history.timeline);
    let started = launcher.start_with(&[&ISOLATED[..], &[&timeline]].concat());
    launcher.shut_down(Duration::MAX)?;
    started
}

/// Promotes a server without clients and without its archive. pg_rewind then sees that its history differs.
fn leave_timeline(launcher: &Launcher<'_>) -> Result<()> {
    let side = launcher.side;
    // Patroni would take it for a leader, if it found its socket.
    let options =
        ["--listen_addresses=", "--port=1", "--archive_mode=off", "--recovery_target_timeline=current"];
    launcher.start_with(&[&ISOLATED[..], &options].concat())?;
    let promoted = program::read(side.program("pg_ctl").args(["promote", "-w", "-D"]).arg(&side.data));
    files::touch(&side.file(STANDBY_SIGNAL))?;
    launcher.shut_down(Duration::MAX)?;
    promoted.map(drop)
}

/// Turns the old content into the new one. False if that has not worked.
pub(super) fn rewind(rebuild: &Rebuild<'_>, primary: &Primary, fork: u64) -> Result<bool> {
    let side = &rebuild.isolate_content()?;
    Ok(succeeds(run(side, primary, &[]).and_then(|()| {
        let Some(label) = files::read(&side.file("backup_label"))? else {
            // pg_rewind has found nothing to do. It overlooks log that the server has not replayed yet.
            let own = Stored::read(side)?;
            ensure!(
                own.end.is_some_and(|end| end <= fork) && primary.history.continues(&own.log.history),
                "the server has log beyond the fork"
            );
            return Ok(());
        };
        // The recovery begins at the last common checkpoint.
        let start = label.lines().find_map(|line| {
            line.strip_prefix("START WAL LOCATION: ")?.strip_suffix(')')?.split_once(" (file ")
        });
        let (position, file) = start.context("backup_label has no beginning")?;
        ensure!(
            side.file("pg_wal").join(file).exists() || primary.has_log(parse_lsn(position)?)?,
            "neither server has the log of their last common checkpoint"
        );
        Ok(())
    })))
}

fn run(side: &Side, primary: &Primary, flags: &[&str]) -> Result<()> {
    const REWINDING: &str = "rewinding the server";
    let login = Conninfo::of_driver(side, &primary.session.address).with("dbname", "postgres");
    let (mut pg_rewind, mut progress) =
        (login.program(side, "pg_rewind", "--source-server"), Progress::begin(REWINDING, None));
    program::run(
        pg_rewind.arg("--no-ensure-shutdown").args(flags).arg("--target-pgdata").arg(&side.data),
        |process| {
            progress.report(process.work(), REWINDING);
            primary.require_alive()
        },
    )
}
