//! Where a server stands, by its files.

use std::path::PathBuf;

use anyhow::Result;

use super::control::Control;
use super::history::History;
use super::layout::DAMAGE_PREFIX;
use super::side::Side;
use super::wal::Log;

pub(super) struct Stored {
    pub(super) control: Control,
    pub(super) log: Log,
    /// `None` if its log is missing or damaged.
    pub(super) end: Option<u64>,
}

impl Stored {
    pub(super) fn read(side: &Side) -> Result<Stored> {
        Stored::with(side, Control::read(side)?)
    }

    pub(super) fn with(side: &Side, control: Control) -> Result<Stored> {
        let log = find_log(side, control.timeline, control.segment_bytes, control.page_bytes)?;
        let end = log.end_after(control.checkpoint)?.filter(|end| *end > control.checkpoint);
        Ok(Stored { control, log, end })
    }
}

/// `export` leaves this file if the log has lost records after this position. The tables may have their changes, so no rewind helps.
pub(super) fn damage_marker(side: &Side, end: u64) -> PathBuf {
    side.file(&format!("{DAMAGE_PREFIX}{end}"))
}

/// The log of a server that has reached at least this timeline. A later one counts only if the server has log of it.
pub(super) fn find_log(side: &Side, timeline: u32, segment_bytes: u64, page_bytes: u64) -> Result<Log> {
    follow_timelines(side, timeline, segment_bytes, page_bytes, |_, _| Ok(()))
}

/// The same. `prepare` gets the log so far and each timeline that continues it.
pub(super) fn follow_timelines(
    side: &Side,
    timeline: u32,
    segment_bytes: u64,
    page_bytes: u64,
    prepare: impl Fn(&Log, &Log) -> Result<()>,
) -> Result<Log> {
    let log = |timeline: u32| {
        anyhow::Ok(Log {
            directory: side.file("pg_wal"),
            history: History::read(side, timeline)?,
            segment_bytes,
            page_bytes,
        })
    };
    let mut own = log(timeline)?;
    for later in History::known_timelines(side)?.into_iter().filter(|later| *later > timeline) {
        let later = log(later)?;
        if later.history.continues(&own.history) {
            prepare(&own, &later)?;
            if later.has_segment(later.history.beginning())? {
                own = later;
            }
        }
    }
    Ok(own)
}
