//! Completes the first segment of a new timeline on a standby.
//!
//! A standby receives that segment from its beginning, and at once reads it instead of the whole one of its old timeline.
//! If the primary is lost meanwhile, the standby panics in its promotion, and does not start again.

use anyhow::Result;

use super::control::Control;
use super::history::format_lsn;
use super::import::write_segment;
use super::side::{STANDBY_SIGNAL, Side};
use super::stored::follow_timelines;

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
