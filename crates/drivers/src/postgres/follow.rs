//! The verb `follow`: makes a side a copy of the primary from any state, in the cheapest way that works.
//!
//! | step | file |
//! |---|---|
//! | ask the primary, and let it hold its log | `primary` |
//! | choose between following, rewinding and copying | `rejoin` |
//! | find commits whose loss nobody has announced | `late_commits` |
//! | save all that exists only here | `save` |
//! | get the new content | `rewind`, `copy` |
//! | put it in place; no other file deletes data | `replace` |
//! | give the server its settings, and wait until it streams | `standby` |

mod copy;
mod late_commits;
mod primary;
mod rejoin;
mod replace;
mod rewind;
mod save;
mod standby;

use std::time::Duration;

use anyhow::{Result, ensure};

pub(super) use self::copy::{base_backup, tablespaces};
use self::primary::Primary;
use self::rejoin::{Rejoin, RejoinMethod};
use self::replace::Rebuild;
pub(super) use self::replace::remove_unfinished_copy;
use self::save::Saved;
pub(super) use self::save::find_unarchived;
use self::standby::Standby;
use super::control::Control;
use super::launcher::Launcher;
use super::server::Phase;
use super::side::{STANDBY_SIGNAL, Side};
use super::stop::clear_targets;
use super::stored::{Stored, damage_marker};
use super::synchronous::STANDBY_NAMES;
use crate::call::Outputs;
use crate::exit::{refusal, refuse};
use crate::host::files;
use crate::progress::Progress;
use crate::runtime::holds_within;

/// A server that takes longer is aborted, before the leader would call a person.
const STOP_PATIENCE: Duration = Duration::from_secs(100);

pub(super) fn follow(side: &Side) -> Result<Outputs> {
    Progress::begin("comparing the servers", None);
    side.require_visible_server()?;
    let primary = &Primary::ask(side).map_err(|error| refusal(format!("{error:#}")))?;
    let launcher = &Launcher::find(side)?;
    let method = match Rebuild::resume(launcher) {
        Some(rebuild) => {
            // A person may have filled the directory since.
            if let Ok(control) = Control::read(side) {
                require_same_database(side, primary, &control)?;
            }
            replace(launcher, primary, rebuild, None)?
        }
        None if let Some(saved) = Saved::if_empty(side)? => {
            replace(launcher, primary, Rebuild::new(launcher, saved), None)?
        }
        None => rejoin(launcher, primary)?,
    };
    replace::remove_old_content(side)?;
    primary.release_log();
    Ok([vec![("how", method.word().to_owned())], save::report(side)?].concat())
}

fn require_same_database(side: &Side, primary: &Primary, control: &Control) -> Result<()> {
    if control.system != primary.system {
        refuse!(
            "{side} is no copy of the database at {}; correct the path, or stop its server and empty the directory",
            primary.session.address
        );
    }
    Ok(())
}

/// For a side that has data.
fn rejoin(launcher: &Launcher<'_>, primary: &Primary) -> Result<RejoinMethod> {
    let (side, discards_all) = (launcher.side, launcher.side.values.get("discard") == "all");
    let own = Stored::read(side)
        .map_err(|error| refusal(format!("{error:#}; correct the path, or empty the directory")))?;
    require_same_database(side, primary, &own.control)?;
    let decide = |own: &Stored| {
        anyhow::Ok(Rejoin::decide(own, &primary.history, primary.session.flushed()?, discards_all))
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
    let Rejoin { mut method, mut own_log_from, fork } = decide(&own)?;
    let is_damaged = fork.into_iter().chain(own.end).any(|end| damage_marker(side, end).exists());
    if is_damaged {
        (method, own_log_from) = (RejoinMethod::Copy, own_log_from.or(fork));
    }
    // A copy that has never started has no writes of its own.
    let has_run = !side.file("backup_label").exists();
    if let Some(fork) =
        fork.filter(|_| has_run && method != RejoinMethod::Follow && !discards_all && !is_damaged)
    {
        late_commits::require_none(side, primary, &own, fork)?;
    }
    let saved = Saved::log(side, &own.log, own_log_from.filter(|_| has_run))?;
    replace::drop_slots(side, primary)?;
    clear_targets(launcher)?;
    let has_archive = launcher.config()?.get("restore_command").is_some();
    let has_log = primary.has_log(own.end.unwrap_or(0))?;
    if method == RejoinMethod::Follow && has_run && (has_archive || has_log) {
        let standby = Standby::configure(launcher, primary)?;
        // The archive may have the segment of the fork only as the old primary has ended it, and the server would replay that past the fork.
        let avoids_archive = has_archive && has_log && fork.is_some();
        if avoids_archive && launcher.without_archive(|| standby.start())? || standby.start()? {
            return Ok(RejoinMethod::Follow);
        }
        println!("neither the primary nor the archive has the log that this server needs");
        stop(launcher, primary)?;
    }
    let rewindable = fork.filter(|fork| {
        has_run && method == RejoinMethod::Rewind && rewind::is_possible(launcher, primary, &own, *fork)
    });
    replace(launcher, primary, Rebuild::new(launcher, saved), rewindable)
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
    rebuild: Rebuild<'_>,
    fork: Option<u64>,
) -> Result<RejoinMethod> {
    if fork.is_some() || !launcher.side.has_database() || launcher.side.rebuild_marker().is_some() {
        rebuild.mark()?;
    }
    let method = if fork.is_some_and(|fork| rewind::rewind(&rebuild, primary, fork)) {
        RejoinMethod::Rewind
    } else {
        RejoinMethod::Copy
    };
    if method == RejoinMethod::Copy {
        copy::copy(&rebuild, primary)?;
    }
    rebuild.restore_own_files()?;
    let standby = Standby::configure(launcher, primary)?;
    // New content becomes consistent only with its source, so it counts only once it names that.
    rebuild.finish()?;
    ensure!(
        standby.start()?,
        "{} has removed log that the new copy needs; check its disk and max_slot_wal_keep_size",
        primary.session.address
    );
    Ok(method)
}
