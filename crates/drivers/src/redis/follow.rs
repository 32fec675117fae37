//! The verb `follow`. While it runs, the side cannot take over, so it ends when the primary is gone.

use std::fs;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use super::connection::PASSWORD;
use super::examine::require_setup;
use super::mark::{self, Mark};
use super::session::{Session, numbered, part};
use super::side::{FOLLOW_NOBODY, Side};
use crate::exit::own_commits;
use crate::failure::{Cause, has_cause};
use crate::fields::Fields;
use crate::host::daemon::Daemon;
use crate::host::owner::as_owner_of;
use crate::host::{discard, files};
use crate::lineage;
use crate::progress::Progress;
use crate::runtime::wait_until;

const DISCARDED: &str = "baton.discarded-";
/// Each restart of a primary leaves a saved file on its copies.
const MAX_SAVED: usize = 3;
const MAX_FULL_COPIES: u64 = 3;
const CONNECT_PATIENCE: Duration = Duration::from_secs(10);

/// What a side has beyond the data of its primary.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Surplus {
    Nothing,
    /// It may have writes that the primary lacks.
    Writes,
    OtherDatabase {
        keys: u64,
    },
}

impl Surplus {
    /// Each server is given by its `INFO` and its lineage.
    pub(super) fn of((own, lineage): (&Fields, &str), (primary, wanted): (&Fields, &str)) -> Result<Surplus> {
        let keys =
            numbered(own, "db").map(|value| part(value, "keys")?.parse::<u64>().ok()).sum::<Option<u64>>();
        let keys = keys
            .context("the server's count of keys is no number")?
            .saturating_sub((lineage != lineage::NONE).into());
        let stream = own.require("master_replid")?;
        let is_contained = stream == primary.require("master_replid")?
            || stream == primary.get("master_replid2")
                && own.number("master_repl_offset")? < primary.number("second_repl_offset")?;
        Ok(if keys == 0 || is_contained || lineage == wanted {
            Surplus::Nothing
        } else if lineage == lineage::NONE || lineage::database(lineage) == lineage::database(wanted) {
            Surplus::Writes
        } else {
            Surplus::OtherDatabase { keys }
        })
    }
}

pub(super) fn follow(side: &Side) -> Result<()> {
    let (values, address) = (&side.values, side.values.primary()?);
    let wanted: Option<String> = Session::remote(side, &address)?.ask(&["GET", mark::KEY])?;
    let wanted = wanted
        .as_deref()
        .and_then(|mark| mark.split(' ').next())
        .context("the primary has no lineage yet")?;
    start_with_or_without_files(side)?;
    let (session, primary) = (&mut Session::local(side)?, &mut Session::remote(side, &address)?);
    require_setup(side, session)?;
    if session.info()?.require("role")? == "master" {
        session.run(&FOLLOW_NOBODY)?;
    }
    let mark = Mark::read(side, session)?;
    match Surplus::of((&session.info()?, &mark.lineage), (&primary.info()?, wanted))? {
        Surplus::Nothing => {}
        Surplus::OtherDatabase { keys } if values.get("discard") != "all" => {
            return Err(own_commits(format!("this server has {keys} keys of another database")));
        }
        _ => save(side, session, primary, &mark)?,
    }
    session.run(&["CONFIG", "SET", "masteruser", values.get("user")])?;
    session.run(&["CONFIG", "SET", "masterauth", values.variable(PASSWORD)])?;
    if !values.get("tls").is_empty() {
        session.run(&["CONFIG", "SET", "tls-replication", "yes"])?;
    }
    session.run(&["REPLICAOF", &address.host, &address.port.to_string()])?;
    await_link(side, primary)
}

fn start_with_or_without_files(side: &Side) -> Result<()> {
    let Err(error) = side.start() else { return Ok(()) };
    if !side.is_absent() || !side.processes().is_empty() || !side.data().is_dir() {
        return Err(error);
    }
    let own = ["dbfilename", "appendfilename", "appenddirname"].map(|name| side.file(name));
    let aside = as_owner_of(side.data(), || discard::set_aside(side.data(), DISCARDED, &own))?;
    if side.start().is_err() {
        as_owner_of(side.data(), || discard::put_back(side.data(), &aside))?;
        return Err(error);
    }
    println!("the server did not start with its files; they are now in {}", aside.display());
    Ok(())
}

fn save(side: &Side, session: &mut Session, primary: &mut Session, mark: &Mark) -> Result<()> {
    const SAVING: &str = "saving the data of this side";
    // Data without a lineage has no position, so only its stream tells it from earlier data.
    let name = match mark.lineage.rsplit_once('/') {
        Some((_, promotion)) => promotion.to_owned(),
        None => session.info()?.require("master_replid")?.to_owned(),
    };
    let saved = side.data().join(format!("{DISCARDED}{name}-{}.rdb", mark.position));
    if !discard::is_saved(&saved, side.data()) {
        let mut progress = Progress::begin(SAVING, None);
        let mut watch = || {
            progress.report(side.work(), SAVING);
            primary.info().map(drop)
        };
        wait_until(|| watch().and_then(|()| Ok(session.info()?.number("rdb_bgsave_in_progress")? == 0)))?;
        let written: Result<()> = session.ask_while(&["SAVE"], |_| watch());
        written.with_context(|| format!("the data of this side cannot be saved; {}", side.complaint()))?;
        let snapshot = side.data().join(session.settings()?.require("dbfilename")?);
        discard::save(&saved, |draft| Ok(fs::hard_link(&snapshot, draft)?))?;
    }
    println!("this side may have writes that the primary lacks; its data is saved in {}", saved.display());
    let mut earlier = files::list(side.data())?;
    earlier.retain(|path| {
        files::name(path).starts_with(DISCARDED) && files::name(path).ends_with(".rdb") && *path != saved
    });
    discard::keep_newest(earlier, MAX_SAVED - 1)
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
        if own.get("loading") == "1" || own.get("async_loading") == "1" {
            stage("loading the copy", own, "loading_loaded_bytes", "loading_total_bytes")
        } else if is_sending && primary.get("rdb_bgsave_in_progress") == "1" {
            stage("copying the primary", primary, "current_save_keys_processed", "current_save_keys_total")
        } else if is_sending || own.get("master_sync_in_progress") == "1" {
            stage("receiving the copy", own, "master_sync_read_bytes", "master_sync_total_bytes")
        } else {
            None
        }
    }
}

fn await_link(side: &Side, primary: &mut Session) -> Result<()> {
    let (mut progress, mut active) = (Progress::begin("connecting to the primary", None), Instant::now());
    let copies_before = primary.info()?.number("sync_full")?;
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
                "the full copy has begun {MAX_FULL_COPIES} times; raise client-output-buffer-limit for replicas and repl-timeout on the primary; {}",
                side.complaint()
            );
        }
        if let Some(Stage { text, done, total }) = Stage::of(&own, &source) {
            progress.report_of(done, total, text);
            active = Instant::now();
        }
        ensure!(
            active.elapsed() < CONNECT_PATIENCE,
            "the server does not copy {}; {}",
            side.values.primary()?,
            side.complaint()
        );
        Ok(false)
    })
}
