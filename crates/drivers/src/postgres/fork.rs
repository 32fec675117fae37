//! Repairs a standby whose primary was lost before the standby had the first segment of that primary's timeline.
//!
//! A standby receives that segment from its beginning, and at once reads it instead of the whole one of its old timeline.
//! With a part of it, the standby panics in its promotion, and does not start again.
//! With none of it, the standby replays the old timeline from its archive past the fork, and its promotion writes a false history.

use std::time::Duration;

use anyhow::Result;

use super::control::Control;
use super::history::{History, format_lsn};
use super::import::write_segment;
use super::launcher::Launcher;
use super::side::{STANDBY_SIGNAL, Side};
use super::stored::{find_log, follow_timelines};

/// A clean stop spares the standby another replay.
const STOP_PATIENCE: Duration = Duration::from_secs(5);

/// Most standbys need nothing, so a failure here must not end the verb.
pub(super) fn complete(side: &Side) {
    if side.file(STANDBY_SIGNAL).exists()
        && let Err(error) = Control::read(side).and_then(|control| complete_with(side, &control))
    {
        eprintln!("warning: cannot check the first WAL segment of the newest timeline: {error:#}");
    }
}

/// Both timelines have the same bytes before the fork, so the server's receiver may write them meanwhile.
pub(super) fn complete_with(side: &Side, control: &Control) -> Result<()> {
    follow_timelines(side, control.timeline, control.segment_bytes, control.page_bytes, |earlier, later| {
        let fork = later.history.beginning();
        let shared = later.segment_of(fork)..fork;
        if !shared.is_empty()
            && later.path(fork).exists()
            && later.end_after(control.checkpoint)? < Some(fork)
            && earlier.end_after(control.checkpoint)? >= Some(fork)
        {
            write_segment(later, shared.start, &earlier.bytes(shared)?)?;
            println!("completed the WAL of timeline {} up to {}", later.history.timeline, format_lsn(fork));
        }
        Ok(())
    })
    .map(drop)
}

/// Restarts a standby on its own timeline, if it may head for one of which it has no log. That must precede its promotion.
pub(super) fn keep_own_timeline(side: &Side) -> Result<()> {
    let missed = find_missed_timeline(side)
        .inspect_err(|error| eprintln!("warning: cannot check the timelines of the server: {error:#}"));
    let Ok(Some((own, missed))) = missed else { return Ok(()) };
    println!("the server restarts on timeline {own}, because it has no WAL of timeline {missed}");
    let launcher = Launcher::find(side)?;
    launcher.shut_down(STOP_PATIENCE)?;
    // The archive may have been lost together with the primary.
    launcher.without_archive(|| launcher.start(Some(own), || Ok(())))
}

/// The standby's own timeline, and that other one. Its files do not show whether it heads for that one, so a test restore's counts too.
fn find_missed_timeline(side: &Side) -> Result<Option<(u32, u32)>> {
    if !side.file(STANDBY_SIGNAL).exists() {
        return Ok(None);
    }
    let control = Control::read(side)?;
    let log = find_log(side, control.timeline, control.segment_bytes, control.page_bytes)?;
    for timeline in History::known_timelines(side)?.into_iter().filter(|one| *one > log.history.timeline) {
        if History::read(side, timeline)?.continues(&log.history) {
            let has_archive = Launcher::without_systemd(side)?.config()?.get("restore_command").is_some();
            return Ok(has_archive.then_some((log.history.timeline, timeline)));
        }
    }
    Ok(None)
}
