//! The verb `follow`. While it runs, the side cannot take over, so it ends when the primary is gone.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use super::examine::require_setup;
use super::login::Login;
use super::mark::{self, Mark};
use super::session::{Session, numbered, part};
use super::side::{FOLLOW_NOBODY, Side};
use super::surplus::{self, DISCARDED, Surplus, Verdict};
use crate::exit::own_commits;
use crate::failure::{Cause, has_cause};
use crate::fields::Fields;
use crate::host::daemon::Daemon;
use crate::host::discard;
use crate::host::owner::as_owner_of;
use crate::late::{self, Late};
use crate::progress::Progress;
use crate::runtime::wait_until;

const MAX_FULL_COPIES: u64 = 3;
/// A link that shows nothing for this long is begun anew. The server would wait for its `repl-timeout`.
const RESTART_PATIENCE: Duration = Duration::from_secs(5);
const CONNECT_PATIENCE: Duration = Duration::from_secs(15);

pub(super) fn follow(side: &Side) -> Result<()> {
    let (values, address) = (&side.values, side.values.primary()?);
    let wanted: Option<String> = Session::remote(side, &address)?.ask(&["GET", mark::KEY])?;
    let wanted = wanted
        .as_deref()
        .and_then(|mark| mark.split(' ').next())
        .context("the primary has no lineage yet")?;
    start_with_or_without_files(side, wanted)?;
    let (session, primary) = (&mut Session::local(side)?, &mut Session::remote(side, &address)?);
    require_setup(side, session)?;
    if session.info()?.require("role")? == "master" {
        session.run(&FOLLOW_NOBODY)?;
    }
    secure_data(side, session, primary, wanted)?;
    Login::choose(side, session, &address)?.apply(session)?;
    if !values.get("tls").is_empty() {
        session.run(&["CONFIG", "SET", "tls-replication", "yes"])?;
    }
    link(side, session)?;
    await_link(side, primary)
}

/// It changes nothing in a server that has this primary already.
fn link(side: &Side, session: &mut Session) -> Result<()> {
    let address = side.values.primary()?;
    session.run(&["REPLICAOF", &address.host, &address.port.to_string()])?;
    Ok(())
}

fn decide(
    side: &Side,
    surplus: Surplus,
    wanted: &str,
    search: impl FnOnce(u64) -> Result<Late>,
) -> Result<Verdict> {
    let primary = Session::remote(side, &side.values.primary()?)?.info()?;
    let primary_now_ms = primary.number("server_time_usec")? / 1000;
    Ok(surplus.decide(side.values.get("discard") == "all", || late::find(wanted, primary_now_ms, search)))
}

/// Succeeds if a full copy would delete nothing that exists only in this server.
fn secure_data(side: &Side, session: &mut Session, primary: &mut Session, wanted: &str) -> Result<()> {
    let (mark, info) = (Mark::read(side, session)?, session.info()?);
    let snapshot = surplus::read_snapshot(side)?;
    let surplus = Surplus::of((&info, &mark.lineage), snapshot.as_deref(), (&primary.info()?, wanted))?;
    // An earlier attempt has found no late write in the same data, and has renewed the snapshot since.
    let was_checked = discard::is_saved(&surplus::saved_file(side, &info, &mark, true)?, side.data());
    let verdict = decide(side, surplus, wanted, |after_ms| match mark.has_restarted {
        _ if was_checked || !mark.was_primary => Ok(Late::default()),
        true => surplus::find_late_files(side, after_ms),
        false if Mark::is_unchanged_since(side, after_ms) => Ok(Late::default()),
        false => surplus::find_late_keys(session, after_ms),
    })?;
    match verdict {
        Verdict::Replace => Ok(()),
        Verdict::Ask(reason) => Err(own_commits(reason)),
        Verdict::Save { is_announced } => {
            let saved = surplus::saved_file(side, &info, &mark, is_announced)?;
            surplus::save(side, (session, primary), surplus, &saved)
        }
    }
}

fn start_with_or_without_files(side: &Side, wanted: &str) -> Result<()> {
    let Err(error) = side.start() else { return Ok(()) };
    let own = ["dbfilename", "appendfilename", "appenddirname"].map(|name| side.file(name));
    if !side.is_absent() || !side.processes().is_empty() || !own.iter().any(|path| path.exists()) {
        return Err(error);
    }
    let (lineage, was_primary) = Mark::last_seen(side)?;
    let search =
        |after_ms| if was_primary { surplus::find_late_files(side, after_ms) } else { Ok(Late::default()) };
    if let Verdict::Ask(reason) = decide(side, Surplus::of_unreadable(&lineage, wanted), wanted, search)? {
        return Err(own_commits(format!("{reason}; {error:#}")));
    }
    let aside = as_owner_of(side.data(), || discard::set_aside(side.data(), DISCARDED, &own))?;
    if side.start().is_err() {
        as_owner_of(side.data(), || discard::put_back(side.data(), &aside))?;
        return Err(error);
    }
    println!("the server did not start with its files; they are now in {}", aside.display());
    Ok(())
}

/// A stage of a full copy.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Stage {
    pub(super) text: &'static str,
    done: u64,
    total: Option<u64>,
}

impl Stage {
    /// `None` if the `INFO` of neither server shows a full copy.
    pub(super) fn of(own: &Fields, primary: &Fields) -> Option<Stage> {
        let stage = |text: &'static str, info: &Fields, done: &str, total: &str| {
            Some(Stage {
                text,
                done: info.number(done).unwrap_or(0),
                total: info.number(total).ok().filter(|total| *total > 0),
            })
        };
        let is_sending = numbered(primary, "slave").any(|copy| part(copy, "state") != Some("online"));
        // The primary sends a line each second, also while it prepares the copy.
        let is_silent = own
            .number("master_sync_last_io_seconds_ago")
            .is_ok_and(|seconds| seconds >= RESTART_PATIENCE.as_secs());
        if own.get("loading") == "1" || own.get("async_loading") == "1" {
            stage("loading the snapshot", own, "loading_loaded_bytes", "loading_total_bytes")
        } else if is_sending && primary.get("rdb_bgsave_in_progress") == "1" {
            stage("copying the primary", primary, "current_save_keys_processed", "current_save_keys_total")
        } else if is_sending || own.get("master_sync_in_progress") == "1" && !is_silent {
            stage("receiving the snapshot", own, "master_sync_read_bytes", "master_sync_total_bytes")
        } else {
            None
        }
    }
}

fn await_link(side: &Side, primary: &mut Session) -> Result<()> {
    let (mut progress, mut active) = (Progress::begin("connecting to the primary", None), Instant::now());
    let copies_before = primary.info()?.number("sync_full")?;
    let mut has_restarted = false;
    wait_until(|| {
        let source = primary.info()?;
        let own = match Session::local(side).and_then(|mut session| session.info()) {
            // The server answers nothing while it drops a large data set.
            Err(error) if has_cause(&error, &[Cause::Silent]) => return Ok(false),
            own => own.with_context(|| format!("the server has stopped; {}", side.complaint()))?,
        };
        if own.get("master_link_status") == "up" {
            return Ok(true);
        }
        // Each of the other replicas may have needed one too.
        let others = source.number("connected_slaves")?.saturating_sub(1);
        if source.number("sync_full")? >= copies_before + others + MAX_FULL_COPIES {
            bail!(
                "the full resynchronization has begun {MAX_FULL_COPIES} times; raise client-output-buffer-limit for replicas and repl-timeout on the primary; {}",
                side.complaint()
            );
        }
        if let Some(Stage { text, done, total }) = Stage::of(&own, &source) {
            progress.report_of(done, total, text);
            active = Instant::now();
        } else if !has_restarted && active.elapsed() >= RESTART_PATIENCE {
            let session = &mut Session::local(side)?;
            session.run(&FOLLOW_NOBODY)?;
            link(side, session)?;
            has_restarted = true;
        }
        ensure!(
            active.elapsed() < CONNECT_PATIENCE,
            "the server does not replicate {}; {}",
            side.values.primary()?,
            side.complaint()
        );
        Ok(false)
    })
}
