//! The lineage and the position. Offsets begin again at a restart, so both are in a key, which is copied and saved with the data.

use anyhow::Result;

use super::session::Session;
use super::side::Side;
use crate::host::daemon::Daemon;
use crate::host::files;
use crate::{late, lineage};

pub(super) const KEY: &str = "baton:lineage";
/// This file has a time after which no client has written to the primary. It tells late reads from late writes.
pub(super) const WRITTEN: &str = "baton.written";

pub(super) struct Mark {
    pub(super) is_primary: bool,
    pub(super) follows: bool,
    /// It has written the last mark in its data.
    pub(super) was_primary: bool,
    /// It was the primary, and has loaded its data from its files since.
    pub(super) has_restarted: bool,
    pub(super) lineage: String,
    pub(super) position: u64,
    pub(super) committed: u64,
}

impl Mark {
    /// On a primary, this also advances the position.
    pub(super) fn read(side: &Side, session: &mut Session) -> Result<Mark> {
        Mark::renew(side, session, false)
    }

    pub(super) fn begin_lineage(side: &Side, session: &mut Session) -> Result<()> {
        Mark::renew(side, session, true).map(drop)
    }

    /// For a server that does not run: its lineage at the last `status`, and whether it was the primary of that.
    pub(super) fn last_seen(side: &Side) -> Result<(String, bool)> {
        let kept = files::read(&side.data().join(lineage::FILE))?.unwrap_or_default();
        let mut words = kept.split_whitespace().skip(1);
        let lineage = words.next().unwrap_or(lineage::NONE).to_owned();
        Ok((lineage, words.next() == Some(side.values.get("region"))))
    }

    /// Whether the last `read` has shown that no client has written after this time.
    pub(super) fn is_unchanged_since(side: &Side, time_ms: u64) -> bool {
        let text = files::read(&side.data().join(WRITTEN)).ok().flatten().unwrap_or_default();
        text.trim().parse().is_ok_and(|written_ms: u64| written_ms <= time_ms)
    }

    fn renew(side: &Side, session: &mut Session, is_promotion: bool) -> Result<Mark> {
        let file = side.data().join(lineage::FILE);
        let kept = files::read(&file)?.unwrap_or_default();
        let arguments =
            [side.values.get("region"), kept.trim(), &lineage::new_id(), &is_promotion.to_string()];
        // The script writes too.
        let logged_ms = side.loaded_files_ms().ok().flatten().filter(|_| side.is_append_only());
        let (
            is_primary,
            follows,
            was_primary,
            has_restarted,
            lineage,
            position,
            committed,
            to_keep,
            has_changed,
            has_log,
        ): (_, _, _, bool, _, _, _, String, bool, bool) =
            session.ask(&[["EVAL", include_str!("mark.lua"), "1", KEY], arguments].concat())?;
        if was_primary && has_changed && !has_restarted {
            let written_ms = logged_ms.filter(|_| has_log).unwrap_or_else(late::now_ms);
            files::write_mark(&side.data().join(WRITTEN), &written_ms.to_string());
        }
        if to_keep.trim() != kept.trim() {
            files::write_mark(&file, &to_keep);
        }
        Ok(Mark { is_primary, follows, was_primary, has_restarted, lineage, position, committed })
    }
}
