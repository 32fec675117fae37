//! The verb `export`. Its file has the end of the log, and then a start, a length and the bytes for each segment. Numbers have eight bytes.
//! For a fallback, the file ends with the [`Branch`] of the log.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};

use super::control::{Control, State};
use super::history::{History, format_lsn};
use super::side::Side;
use super::stored::{damage_marker, find_log};
use super::wal::Log;
use crate::call::Outputs;
use crate::host::files;
use crate::rescue::{LogEnd, MAX_EXPORT_BYTES, Transfer};

/// The newest timeline of a log. It is the part at the position 0, which has no log, so an earlier release passes over it.
#[derive(Serialize, Deserialize)]
pub(super) struct Branch {
    pub(super) timeline: u32,
    /// The text of its file.
    pub(super) history: String,
}

pub(super) fn export(side: &Side, transfer: &Transfer) -> Result<Outputs> {
    side.require_database()?;
    side.require_visible_server()?;
    let control = Control::read(side)?;
    let log = find_log(side, control.timeline, control.segment_bytes, control.page_bytes)?;
    transfer.require_lineage(&log.history.lineage(control.system))?;
    let is_at_rest = || anyhow::Ok(control.state == State::Recovering || side.has_stopped()?);
    let was_at_rest = is_at_rest()?;
    let end = write_log(&log, transfer, was_at_rest)?;
    if transfer.from <= log.history.beginning() && transfer.file.metadata()?.len() > 0 {
        let timeline = log.history.timeline;
        let history = files::read(&side.file(&History::file(timeline)))?.unwrap_or_default();
        write_part(&transfer.file, 0, &serde_json::to_vec(&Branch { timeline, history })?)?;
    }
    let Some(end) = end else { return Ok(Outputs::new()) };
    ensure!(!was_at_rest || is_at_rest()?, "the server has started meanwhile");
    // A standby may have received a part of a record, or be receiving more.
    if (end.is_damaged || end.position < transfer.seen) && side.values.is_primary()? {
        _ = files::touch(&damage_marker(side, end.position));
    }
    Ok(end.outputs())
}

/// A running server gives only log that it has reported as flushed. With more, its copy would seem to be ahead of it.
pub(super) fn write_log(
    log: &Log,
    Transfer { file, from, seen, .. }: &Transfer,
    is_at_rest: bool,
) -> Result<Option<LogEnd>> {
    let start = last_shared_page(log, *from)?;
    let (mut file, mut end, mut size, mut is_cut) = (file, 0, 0, false);
    let mut used = BTreeMap::new();
    log.read_while(start, |record| {
        is_cut = size >= MAX_EXPORT_BYTES || !is_at_rest && record.end > *seen;
        if !is_cut {
            end = record.end;
            size += if end > *from { record.size() } else { 0 };
            used.extend(record.padded_from.map(|position| (log.segment_of(position), position)));
        }
        Ok(!is_cut)
    })?;
    if end > *from {
        file.write_all(&end.to_le_bytes())?;
        for part in log.parts(start..end) {
            files::sync(&log.path(part.start))?;
            let bytes = log.bytes(
                part.start..used.get(&log.segment_of(part.start)).map_or(part.end, |end| part.end.min(*end)),
            )?;
            write_part(file, part.start, &bytes)?;
        }
    }
    if is_cut || !is_at_rest {
        // A server that hangs gives no status. Only its log shows that it has taken no further writes.
        return Ok((!is_cut && end == *seen).then_some(LogEnd { position: end, is_damaged: false }));
    }
    ensure!(end > 0, "its log is damaged at {}", format_lsn(start));
    let is_damaged = log.has_record_after(end)?;
    // A server flushes whole pages of a record that it never completes, as when its disk fills. No client was told of that record.
    let has_all = !is_damaged
        && *seen > end
        && seen.is_multiple_of(log.page_bytes)
        && log.has_page(seen - log.page_bytes)?;
    Ok(Some(LogEnd { position: if has_all { *seen } else { end }, is_damaged }))
}

fn write_part(mut file: &File, start: u64, bytes: &[u8]) -> Result<()> {
    file.write_all([start, bytes.len() as u64].map(u64::to_le_bytes).as_flattened())?;
    Ok(file.write_all(bytes)?)
}

/// The last page in which a record begins that the copy has in full. `import` compares the two logs from there on.
fn last_shared_page(log: &Log, from: u64) -> Result<u64> {
    let (mut page, mut step) = (from - from % log.page_bytes, log.page_bytes);
    while log.read_while(page, |_| Ok(false))?.is_none_or(|end| end > from) {
        // A copy that stands after a switch of the log needs nothing of the segment before.
        let has_earlier = page > 0 && log.has_segment(page - 1)?;
        if !has_earlier && page == from && log.has_segment(from)? {
            break;
        }
        ensure!(
            has_earlier,
            "it no longer has the WAL at {}, which the replica needs; give the replica a slot, or raise wal_keep_size",
            format_lsn(from)
        );
        (page, step) = (page.saturating_sub(step).max(log.segment_of(page - 1)), step.saturating_mul(2));
    }
    Ok(page)
}
