//! The verb `import`, and its reversal. A standby replays all log in its directory before it is promoted.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use rustix::process::Signal;
use serde::{Deserialize, Serialize};

use super::control::State;
use super::export::Branch;
use super::fork;
use super::history::{History, format_lsn};
use super::launcher::Launcher;
use super::leftovers::SEGMENT_PREFIX;
use super::replay::hide_archived_log;
use super::side::{STANDBY_SIGNAL, Side};
use super::stored::Stored;
use super::wal::Log;
use crate::exit::refuse;
use crate::host::files;
use crate::rescue::{IMPORTED, Transfer, try_lock};
use crate::runtime::holds_within;

const NUMBER_BYTES: u64 = 8;

/// The log that has come from imports.
#[derive(Serialize, Deserialize)]
struct Imported {
    timeline: u32,
    range: Range<u64>,
}

impl Imported {
    /// `None` if the server has got other log since.
    fn read(side: &Side, own: &Stored) -> Result<Option<Imported>> {
        let noted =
            files::read(&side.file(IMPORTED))?.and_then(|text| serde_json::from_str::<Imported>(&text).ok());
        Ok(noted
            .filter(|noted| (noted.timeline, Some(noted.range.end)) == (own.log.history.timeline, own.end)))
    }
}

pub(super) fn import(side: &Side, transfer: &Transfer) -> Result<()> {
    let _lock = try_lock(&side.data)?;
    hide_archived_log(side)?;
    fork::complete(side);
    let (mut own, config) = (Stored::read(side)?, Launcher::without_systemd(side)?.config()?);
    if own.control.state != State::Recovering
        || !side.file(STANDBY_SIGNAL).exists()
        || side.file("promote").exists()
    {
        refuse!("the server of {side} is no replica");
    } else if config.targets().next().is_some() {
        refuse!("the server of {side} restores to a point in time");
    }
    if let Err(other) = transfer.require_lineage(&own.log.history.lineage(own.control.system)) {
        enter_timeline(side, &mut own, &read_branch(&transfer.file)?.ok_or(other)?, transfer)?;
    }
    let end = own.end.context("the WAL of the replica is damaged")?;
    let start = Imported::read(side, &own)?.map_or(end, |earlier| earlier.range.start);
    let imported =
        Imported { timeline: own.log.history.timeline, range: start..number_at(&transfer.file, 0)? };
    if imported.range.end > end {
        files::write(&side.file(IMPORTED), &serde_json::to_vec(&imported)?)?;
        extend_log(&own.log, end..imported.range.end, &transfer.file)?;
        if config.get("archive_mode") != Some("always") {
            mark_archived(&own.log, end..imported.range.end)?;
        }
    }
    // While it has a connection, the server neither looks at its directory nor counts the log there.
    if let Some(receiver) = side.process(&["walreceiver"]) {
        receiver.signal(Signal::TERM);
        holds_within(Duration::from_secs(1), || Ok(side.process(&["walreceiver"]) != Some(receiver)))?;
    }
    Ok(())
}

fn number_at(exported: &File, offset: u64) -> Result<u64> {
    let mut bytes = [0; NUMBER_BYTES as usize];
    exported.read_exact_at(&mut bytes, offset).context("the rescued log is incomplete")?;
    Ok(u64::from_le_bytes(bytes))
}

/// The start and the bytes of each part.
fn parts(exported: &File) -> impl Iterator<Item = Result<(u64, Vec<u8>)>> {
    let mut offset = NUMBER_BYTES;
    let mut next = move || {
        let Some(left @ 1..) = exported.metadata()?.len().checked_sub(offset) else { return Ok(None) };
        let (start, length) = (number_at(exported, offset)?, number_at(exported, offset + NUMBER_BYTES)?);
        ensure!(length <= left, "the rescued log is damaged");
        let mut bytes = vec![0; length as usize];
        exported.read_exact_at(&mut bytes, offset + 2 * NUMBER_BYTES)?;
        offset += 2 * NUMBER_BYTES + length;
        Ok(Some((start, bytes)))
    };
    std::iter::from_fn(move || next().transpose())
}

fn read_branch(exported: &File) -> Result<Option<Branch>> {
    for part in parts(exported) {
        if let (0, bytes) = part? {
            return Ok(Some(serde_json::from_slice(&bytes)?));
        }
    }
    Ok(None)
}

/// Why a standby cannot go on in this history. It looks only for the next timeline, and prefers the newest that it knows.
fn obstacle(own: &History, end: u64, known: &[u32], next: &History) -> Option<&'static str> {
    if next.timeline != own.timeline + 1 || !next.continues(own) {
        Some("the rescued log is not of the next timeline")
    } else if end > next.beginning() {
        Some("the server has log that the promotion has left behind")
    } else {
        known.iter().any(|other| *other > next.timeline).then_some("the server knows a later timeline")
    }
}

/// Brings a fallback to the beginning of the primary's timeline, in the same order as the server's receiver would.
fn enter_timeline(side: &Side, own: &mut Stored, branch: &Branch, transfer: &Transfer) -> Result<()> {
    let (next, file) = (History::parse(branch.timeline, &branch.history)?, History::file(branch.timeline));
    transfer.require_lineage(&next.lineage(own.control.system))?;
    let (end, fork) = (own.end.context("the WAL of the previous primary is damaged")?, next.beginning());
    if let Some(why) = obstacle(&own.log.history, end, &History::known_timelines(side)?, &next) {
        refuse!("{why}");
    } else if files::read(&side.file(&file))?.is_some_and(|text| text != branch.history) {
        refuse!("the server knows another timeline {}", branch.timeline);
    }
    ensure!(
        number_at(&transfer.file, 0)? > fork,
        "the previous primary lacks too much WAL from before the promotion"
    );
    extend_log(&own.log, end..fork, &transfer.file)?;
    files::write(&side.file(&file), branch.history.as_bytes())?;
    let earlier = own.log.path(fork);
    (own.log.history, own.end) = (next, Some(fork));
    // From now on, the server reads the whole segment of the fork from the new timeline.
    if !fork.is_multiple_of(own.log.segment_bytes) {
        let mut draft = tempfile::Builder::new().prefix(SEGMENT_PREFIX).tempfile_in(&own.log.directory)?;
        io::copy(&mut File::open(earlier)?, draft.as_file_mut())?;
        draft.as_file().sync_all()?;
        _ = draft.persist_noclobber(own.log.path(fork));
    }
    files::sync(&own.log.directory)
}

/// Appends this range to a log that ends at its start. The server's receiver may write the same bytes meanwhile.
pub(super) fn extend_log(log: &Log, range: Range<u64>, exported: &File) -> Result<()> {
    ensure!(
        number_at(exported, NUMBER_BYTES)? <= range.start,
        "the rescued WAL does not continue that of the replica"
    );
    for part in parts(exported) {
        let (start, bytes) = part?;
        let length = bytes.len() as u64;
        ensure!(length <= log.segment_bytes - start % log.segment_bytes, "the rescued log is damaged");
        let index = |position: u64| position.saturating_sub(start).min(length) as usize;
        let (known, new) = bytes[..index(range.end)].split_at(index(range.start));
        let border = start + known.len() as u64;
        if !known.is_empty() && log.has_segment(start)? {
            ensure!(
                known == log.bytes(start..border)?,
                "the rescued WAL differs from that of the replica before {}",
                format_lsn(border)
            );
        }
        if !new.is_empty() {
            write_segment(log, border, new)?;
        }
    }
    Ok(())
}

/// Marks whole segments as the server's receiver does. An archive that has one already may refuse it, and then all later ones.
fn mark_archived(log: &Log, range: Range<u64>) -> Result<()> {
    log.parts(range).filter(|part| part.end.is_multiple_of(log.segment_bytes)).try_for_each(|part| {
        files::touch(
            &files::within(&log.directory.join("archive_status"), &log.path(part.start))
                .with_extension("done"),
        )
    })
}

pub(super) fn write_segment(log: &Log, position: u64, bytes: &[u8]) -> Result<()> {
    let path = log.path(position);
    let write = || {
        // The server takes a short file for a damaged one, and may create this one at the same time.
        if !path.exists() {
            let draft = tempfile::Builder::new().prefix(SEGMENT_PREFIX).tempfile_in(&log.directory)?;
            draft.as_file().set_len(log.segment_bytes)?;
            _ = draft.persist_noclobber(&path);
        }
        let file = File::options().write(true).open(&path)?;
        file.write_all_at(bytes, position % log.segment_bytes)?;
        file.sync_all()
    };
    write().with_context(|| format!("cannot write {}", path.display()))?;
    files::sync(&log.directory)
}

/// Erases imported log from a standby that has stopped, because a record in it may be the cause. The old primary still has it.
pub(super) fn withdraw(side: &Side) -> Result<()> {
    if !side.file(IMPORTED).exists() || side.server()?.is_some() {
        return Ok(());
    }
    let own = Stored::read(side)?;
    if let Some(range) = withdrawable(side, &own)? {
        println!("withdrew the rescued log after {}", format_lsn(range.start));
        for part in Vec::from_iter(own.log.parts(range)).into_iter().rev() {
            write_segment(&own.log, part.start, &vec![0; (part.end - part.start) as usize])?;
        }
    }
    files::unlink(&side.file(IMPORTED))
}

fn withdrawable(side: &Side, own: &Stored) -> Result<Option<Range<u64>>> {
    let imported = Imported::read(side, own)?.filter(|_| own.control.state == State::Recovering);
    Ok(imported
        .map(|Imported { range, .. }| range.start.max(own.control.consistent_at).min(range.end)..range.end))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::postgres::recorded::{Recorded, VERSIONS};
    use crate::postgres::side::Scratch;

    #[test]
    fn a_fallback_enters_only_the_timeline_that_continues_its_log() {
        let own = History::parse(2, "1 0/10").unwrap();
        for (story, end, known, (timeline, text), expected) in [
            ("a planned move", 0x20, &[2][..], (3, "1 0/10\n2 0/20"), true),
            ("it was behind, and has the history", 0x18, &[2, 3], (3, "1 0/10\n2 0/20"), true),
            ("it has more log", 0x28, &[2], (3, "1 0/10\n2 0/20"), false),
            ("it would choose another timeline", 0x20, &[2, 4], (3, "1 0/10\n2 0/20"), false),
            ("it would not find the timeline", 0x20, &[2], (4, "1 0/10\n2 0/20"), false),
            ("they have parted earlier", 0x18, &[2], (3, "1 0/20"), false),
        ] {
            let next = History::parse(timeline, text).unwrap();
            assert_eq!(obstacle(&own, end, known, &next).is_none(), expected, "{story}");
        }
    }

    #[test]
    fn only_imported_log_that_no_table_depends_on_is_withdrawn() {
        let (server, scratch) = (Recorded::of(VERSIONS[0]), Scratch::with("data/PG_VERSION"));
        let mut own = server.stored();
        let end = own.end.unwrap();
        for (story, noted, state, consistent_at, expected) in [
            ("an import", (1, end), State::Recovering, 0, Some(100..end)),
            ("a part is in the tables", (1, end), State::Recovering, 200, Some(200..end)),
            ("the server has got more log", (1, end - 8), State::Recovering, 0, None),
            ("it has another timeline", (2, end), State::Recovering, 0, None),
            ("it was promoted", (1, end), State::InProduction, 0, None),
        ] {
            let record = serde_json::to_vec(&Imported { timeline: noted.0, range: 100..noted.1 }).unwrap();
            files::write(&scratch.side.file(IMPORTED), &record).unwrap();
            (own.control.state, own.control.consistent_at) = (state, consistent_at);
            assert_eq!(withdrawable(&scratch.side, &own).unwrap(), expected, "{story}");
        }
    }
}
