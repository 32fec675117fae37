//! The verb `follow`: makes a side a copy of the primary from any state, in the cheapest way that works.
//!
//! | step | file |
//! |---|---|
//! | ask the primary, and let it hold its log | `primary` |
//! | choose between following, rewinding and copying | `rejoin` |
//! | find commits whose loss nobody has announced | `late_commits` |
//! | save all that exists only here | `save` |
//! | get the new content | `rewind`, `copy` |
//! | put it in place | `rebuild`; only `directory` deletes data |
//! | give the server its settings, and wait until it streams | `standby` |
//! | continue the rebuild of an earlier release | `legacy` |

mod copy;
mod directory;
mod late_commits;
mod legacy;
mod primary;
mod rebuild;
mod rejoin;
mod rewind;
mod save;
mod standby;

use std::time::Duration;

use anyhow::{Result, ensure};

pub(super) use self::copy::{base_backup, tablespaces};
pub(super) use self::directory::ServerDirectory;
use self::primary::Primary;
use self::rebuild::Rebuild;
pub(super) use self::rebuild::forget as forget_rebuild;
use self::rejoin::{Facts, Rejoin, RejoinMethod};
use self::save::Saved;
pub(super) use self::save::{find_unarchived, place_beside};
use self::standby::Standby;
use super::launcher::Launcher;
use super::layout::DirectoryKind;
use super::server::Phase;
use super::side::{STANDBY_SIGNAL, Side};
use super::slots;
use super::stop::clear_targets;
use super::stored::{Stored, damage_marker};
use super::synchronous::STANDBY_NAMES;
use crate::call::Outputs;
use crate::exit::{refusal, refuse};
use crate::host::files;
use crate::pgbouncer::renew_logins;
use crate::progress::Progress;
use crate::runtime::holds_within;

/// A server that takes longer is aborted, before the leader would call a person.
const STOP_PATIENCE: Duration = Duration::from_secs(100);

pub(super) fn follow(side: &Side) -> Result<Outputs> {
    Progress::begin("comparing the servers", None);
    side.require_visible_server()?;
    let primary = &Primary::ask(side).map_err(|error| refusal(format!("{error:#}")))?;
    legacy::adopt(side)?;
    rebuild::forget(side)?;
    let launcher = &Launcher::find(side)?;
    // No rebuild could mend the settings, and the old content would be gone.
    if side.has_database() && launcher.main_file().exists() {
        launcher.setting("port").map_err(|error| refusal(format!("{error:#}")))?;
    }
    let method = match Saved::earlier(side)? {
        Some(saved) => replace(launcher, primary, saved, None)?,
        None => rejoin(launcher, primary)?,
    };
    renew_logins(&side.values);
    ServerDirectory::all(side)?.iter().try_for_each(|directory| directory.remove_leftovers(side))?;
    primary.release_log();
    Ok([vec![("how", method.word().to_owned())], save::report(side)?].concat())
}

/// For a side that has data.
fn rejoin(launcher: &Launcher<'_>, primary: &Primary) -> Result<RejoinMethod> {
    let side = launcher.side;
    let own = Stored::read(side)
        .map_err(|error| refusal(format!("{error:#}; correct the path, or empty the directory")))?;
    if own.control.system != primary.system {
        refuse!(
            "{side} is no replica of the database at {}; correct the path, or stop its server and empty the directory",
            primary.session.address
        );
    }
    let has_archive = launcher.config()?.get("restore_command").is_some();
    let has_log = |own: &Stored| primary.has_log(own.end.unwrap_or(0));
    let decide = |own: &Stored| {
        let mut ends = own.log.history.fork(&primary.history).into_iter().chain(own.end);
        let facts = Facts {
            primary: &primary.history,
            flushed: primary.session.flushed()?,
            discards_all: side.values.get("discard") == "all",
            is_damaged: ends.any(|end| damage_marker(side, end).exists()),
            has_run: !side.file("backup_label").exists(),
            can_catch_up: has_archive || has_log(own)?,
            can_leave_timeline: side.is_member(),
            twin: primary.find_twin(own)?,
        };
        anyhow::Ok(Rejoin::decide(own, facts))
    };
    let is_standby = side.phase()? == Some(Phase::Running) && side.file(STANDBY_SIGNAL).exists();
    if is_standby
        && own.log.history == primary.history
        && decide(&own)?.method == RejoinMethod::Follow
        && Standby::reconnect(launcher, primary)?
    {
        return Ok(RejoinMethod::Follow);
    }

    stop(launcher, primary)?;
    let own = Stored::read(side)?;
    let Rejoin { method, own_log_from, fork, proof } = decide(&own)?;
    // Whatever a person decides, the log is safe by then.
    let saved = Saved::log(side, &own.log, own_log_from)?;
    late_commits::require(proof, side, primary, &own)?;
    slots::drop_stale(side, &slots::list(&primary.session)?, primary.settings.get(slots::OWN_SLOT))?;
    clear_targets(launcher)?;
    if method == RejoinMethod::Follow {
        let standby = Standby::configure(launcher, primary)?;
        // The archive may have the segment of the fork only as the old primary has ended it, and the server would replay that past the fork.
        let avoids_archive = has_archive && fork.is_some() && has_log(&own)?;
        if avoids_archive && launcher.without_archive(|| standby.start())? || standby.start()? {
            return Ok(RejoinMethod::Follow);
        }
        println!("neither the primary nor the archive has the log that this server needs");
        stop(launcher, primary)?;
    }
    let rewindable = fork
        .filter(|fork| method == RejoinMethod::Rewind && rewind::is_possible(launcher, primary, &own, *fork));
    replace(launcher, primary, saved, rewindable)
}

fn stop(launcher: &Launcher<'_>, primary: &Primary) -> Result<()> {
    let side = launcher.side;
    Progress::begin("stopping the server", None);
    files::touch(&side.file(STANDBY_SIGNAL))?;
    launcher.shut_down_keeping_log(STOP_PATIENCE)?;
    // The archiver gets a moment, unless commits wait for this server.
    let patience_ms = if primary.settings.get(STANDBY_NAMES).is_empty() { 8000 } else { 500 };
    holds_within(Duration::from_millis(patience_ms), || Ok(side.server()?.is_none()))?;
    side.abort()
}

/// Rewinds to the fork if there is one, and otherwise copies.
fn replace(
    launcher: &Launcher<'_>,
    primary: &Primary,
    saved: Saved,
    fork: Option<u64>,
) -> Result<RejoinMethod> {
    let spaces = tablespaces(&primary.session)?;
    let linked = spaces.iter().filter(|space| space.is_linked());
    let places = linked.map(|space| {
        (DirectoryKind::Tablespace { oid: space.oid, major: primary.major }, (&space.path).into())
    });
    let rebuild = Rebuild::new(launcher, saved, places)?;
    if !launcher.side.has_database() {
        rebuild.mark()?;
    }
    let method = match fork {
        Some(fork) if rewind::rewind(&rebuild, primary, fork)? => RejoinMethod::Rewind,
        _ => RejoinMethod::Copy,
    };
    if !rebuild.has_new_content() {
        if method == RejoinMethod::Copy {
            copy::copy(&rebuild, primary, &spaces)?;
        }
        rebuild.note_new_content()?;
    }
    rebuild.swap()?;
    let standby = Standby::configure(launcher, primary)?;
    // New content becomes consistent only with its source, so it counts only once it names that.
    rebuild.finish()?;
    ensure!(
        standby.start()?,
        "{} has removed WAL that the base backup needs; check its disk and max_slot_wal_keep_size",
        primary.session.address
    );
    Ok(method)
}
