//! Reads the log of a server. Each record has a checksum, so a misread byte ends the log and is never believed.

use std::fs::File;
use std::io::ErrorKind;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::history::History;
use crate::host::files;

const PAGE_HEADER: u64 = 24;
const FIRST_PAGE_HEADER: u64 = 40;
const TIMELINE_AT: usize = 4;
const CONTINUES_RECORD: u16 = 1;
const RECORD_HEADER: usize = 24;
const PREVIOUS_AT: usize = 8;
const CHECKSUM_AT: usize = 20;
const ALIGNMENT: u64 = 8;
/// Kinds of records: a resource manager, and its operation.
const SWITCH: (u8, u8) = (0, 0x40);
const COMMIT: (u8, u8) = (1, 0x00);
const COMMIT_PREPARED: (u8, u8) = (1, 0x30);
/// An insert of many rows or one, a delete, and the two kinds of updates.
const ROW_CHANGES: [(u8, u8); 5] = [(9, 0x50), (10, 0x00), (10, 0x10), (10, 0x20), (10, 0x40)];
const HAS_FLAGS: u8 = 0x80;
const HAS_SUBTRANSACTIONS: u32 = 1 << 1;
const HAS_INVALIDATIONS: u32 = 1 << 3;
/// PostgreSQL counts from the year 2000.
const EPOCH_MS: i64 = 946_684_800_000;

pub(super) struct Log {
    pub(super) directory: PathBuf,
    pub(super) history: History,
    pub(super) segment_bytes: u64,
    pub(super) page_bytes: u64,
}

pub(super) struct Record {
    start: u64,
    /// Where the next one may begin.
    pub(super) end: u64,
    /// A switch of the log leaves its segment unused from here on.
    pub(super) padded_from: Option<u64>,
    bytes: Vec<u8>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Commit {
    pub(super) unix_ms: i64,
    pub(super) changes_catalogue: bool,
    /// All of its changes have the id of this record. Savepoints and prepared transactions have other ids.
    pub(super) is_plain: bool,
}

fn array<const N: usize>(bytes: &[u8], at: usize) -> Option<[u8; N]> {
    bytes.get(at..)?.first_chunk().copied()
}

fn read_u32(bytes: &[u8], at: usize) -> Option<u32> {
    array(bytes, at).map(u32::from_ne_bytes)
}

/// The position at which a file of the log begins, by its name.
pub(super) fn segment_start(name: &str, segment_bytes: u64) -> Option<u64> {
    let part = |at: usize| u64::from_str_radix(name.get(at..at + 8)?, 16).ok();
    part(0).filter(|_| name.len() == 24)?;
    (part(8)? << 32).checked_add(part(16)? * segment_bytes)
}

impl Log {
    pub(super) fn segment_of(&self, position: u64) -> u64 {
        position - position % self.segment_bytes
    }

    /// A new timeline begins with a copy of the whole segment.
    pub(super) fn path(&self, position: u64) -> PathBuf {
        let timeline = self.history.timeline_at(self.segment_of(position) + self.segment_bytes - 1);
        self.directory.join(format!(
            "{timeline:08X}{:08X}{:08X}",
            position >> 32,
            position % (1 << 32) / self.segment_bytes
        ))
    }

    /// A recycled file has other addresses in its pages than in its name.
    fn page_in(&self, path: &Path, address: u64) -> Result<Option<Vec<u8>>> {
        let Some(file) = files::optional(File::open(path), path)? else { return Ok(None) };
        let mut page = vec![0; self.page_bytes as usize];
        match file.read_exact_at(&mut page, address % self.segment_bytes) {
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => return Ok(None),
            read => read.with_context(|| format!("cannot read {}", path.display()))?,
        }
        Ok((array(&page, 8) == Some(address.to_ne_bytes())).then_some(page))
    }

    /// A segment that a promotion has discarded can be recycled under its own number. Only its timeline gives it away.
    fn page(&self, address: u64) -> Result<Option<Vec<u8>>> {
        let page = self.page_in(&self.path(address), address)?;
        Ok(page.filter(|page| read_u32(page, TIMELINE_AT) >= Some(self.history.timeline_at(address))))
    }

    pub(super) fn has_segment(&self, position: u64) -> Result<bool> {
        self.has_page(self.segment_of(position))
    }

    pub(super) fn has_page(&self, address: u64) -> Result<bool> {
        Ok(self.page(address)?.is_some())
    }

    /// The parts of a range that lie in one segment each.
    pub(super) fn parts(&self, range: Range<u64>) -> impl Iterator<Item = Range<u64>> {
        let starts = (self.segment_of(range.start)..range.end).step_by(self.segment_bytes as usize);
        starts.map(move |start| start.max(range.start)..range.end.min(start + self.segment_bytes))
    }

    /// The log in one such part.
    pub(super) fn bytes(&self, part: Range<u64>) -> Result<Vec<u8>> {
        let (path, mut bytes) = (self.path(part.start), vec![0; (part.end - part.start) as usize]);
        let read = File::open(&path)
            .and_then(|file| file.read_exact_at(&mut bytes, part.start % self.segment_bytes));
        read.map(|()| bytes).with_context(|| format!("cannot read {}", path.display()))
    }

    /// Whether a whole record follows the end of the valid log. A crash leaves at most a part of one.
    pub(super) fn has_record_after(&self, end: u64) -> Result<bool> {
        let first = self.segment_of(end);
        let later = self.files_from(first + self.segment_bytes)?;
        let later = later.iter().filter_map(|path| segment_start(files::name(path), self.segment_bytes));
        let pages = ((end + 1).next_multiple_of(self.page_bytes)..first + self.segment_bytes)
            .step_by(self.page_bytes as usize);
        for page in pages.chain(later) {
            if self.read_while(page, |_| Ok(false))?.is_some() {
                return Ok(true);
            }
        }
        let Some(page) = self.page(end - end % self.page_bytes)? else {
            return Ok(false);
        };
        // A record that fits into its page is written at once, so it is whole or absent.
        let header = if end == first { FIRST_PAGE_HEADER } else { PAGE_HEADER };
        let rest = &page[(end % self.page_bytes).max(header) as usize..];
        let is_record = |at: usize| {
            let bytes = rest[at..]
                .get(..read_u32(rest, at).unwrap_or(0) as usize)
                .filter(|bytes| bytes.len() >= RECORD_HEADER);
            bytes.is_some_and(|bytes| {
                let record = Record { start: end + at as u64, end, padded_from: None, bytes: bytes.to_vec() };
                self.is_near_previous(&record) && (at == 0 || record.is_whole())
            })
        };
        Ok((0..rest.len()).step_by(ALIGNMENT as usize).any(is_record))
    }

    /// The checksum of the last bytes before a flushed position. `None` if their page is gone.
    pub(super) fn checksum(&self, position: u64) -> Result<Option<u32>> {
        const BYTES: usize = 256;
        let address = position.saturating_sub(1) / self.page_bytes * self.page_bytes;
        let end = (position - address) as usize;
        Ok(self.page(address)?.map(|page| crc32c::crc32c(&page[end.saturating_sub(BYTES)..end])))
    }

    /// Where the record that begins at the end of the valid log would end. Without such a record, that end itself.
    pub(super) fn end_of_partial_record(&self, end: u64) -> Result<u64> {
        let Some(page) = self.page(end - end % self.page_bytes)? else { return Ok(end) };
        let header = if end.is_multiple_of(self.segment_bytes) { FIRST_PAGE_HEADER } else { PAGE_HEADER };
        let length = u64::from(read_u32(&page, (end % self.page_bytes).max(header) as usize).unwrap_or(0));
        let (mut position, mut left) = (end, length);
        while left > 0 {
            if position.is_multiple_of(self.page_bytes) {
                position +=
                    if position.is_multiple_of(self.segment_bytes) { FIRST_PAGE_HEADER } else { PAGE_HEADER };
            }
            let taken = left.min(self.page_bytes - position % self.page_bytes);
            (position, left) = (position + taken, left - taken);
        }
        Ok(position)
    }

    /// False for the remains of a recycled file, and for a record after one that is longer than a segment.
    fn is_near_previous(&self, record: &Record) -> bool {
        record.start.checked_sub(record.previous()).is_some_and(|distance| distance <= self.segment_bytes)
    }

    /// The files of any timeline with log at or after this position.
    pub(super) fn files_from(&self, position: u64) -> Result<Vec<PathBuf>> {
        let mut found = Vec::new();
        for path in files::list(&self.directory)? {
            if let Some(start) = segment_start(files::name(&path), self.segment_bytes)
                && start >= self.segment_of(position)
                && self.page_in(&path, start)?.is_some()
            {
                found.push(path);
            }
        }
        Ok(found)
    }

    /// The end of the last whole record. It reads one page of each segment after a known position, and all of the last one.
    pub(super) fn end_after(&self, known: u64) -> Result<Option<u64>> {
        let first = self.segment_of(known);
        let mut segment = first;
        while self.has_segment(segment + self.segment_bytes)? {
            segment += self.segment_bytes;
        }
        loop {
            // Nothing else vouches for the first record of a reading.
            let mut is_current = None;
            let end = self.read_from(segment, |record| {
                is_current.get_or_insert(self.is_near_previous(record));
                Ok(())
            })?;
            if is_current == Some(true) || segment == first {
                return Ok(end);
            }
            segment -= self.segment_bytes;
        }
    }

    /// Visits the records that begin in this segment or later, and returns the end of the last one.
    pub(super) fn read_from(
        &self,
        segment: u64,
        mut visit: impl FnMut(&Record) -> Result<()>,
    ) -> Result<Option<u64>> {
        self.read_while(segment, |record| visit(record).map(|()| true))
    }

    /// The same from any page, until `goes_on` says no.
    pub(super) fn read_while(
        &self,
        first_page: u64,
        mut goes_on: impl FnMut(&Record) -> Result<bool>,
    ) -> Result<Option<u64>> {
        let (mut address, mut end, mut bytes) = (first_page, None, Vec::new());
        let (mut start, mut previous) = (0, None);
        'pages: while let Some(page) = self.page(address)? {
            let mut at =
                if address.is_multiple_of(self.segment_bytes) { FIRST_PAGE_HEADER } else { PAGE_HEADER }
                    as usize;
            if array(&page, 2).is_none_or(|flags| u16::from_ne_bytes(flags) & CONTINUES_RECORD == 0) {
                // After a crash, the server overwrites the rest of an incomplete record.
                bytes.clear();
            } else if bytes.is_empty() {
                at += (read_u32(&page, 16).unwrap_or(0) as usize).next_multiple_of(ALIGNMENT as usize);
            }
            while at < page.len() {
                let length = read_u32(&bytes, 0).or(read_u32(&page, at)).unwrap_or(0) as usize;
                if length < RECORD_HEADER {
                    break 'pages;
                }
                if bytes.is_empty() {
                    start = address + at as u64;
                }
                let taken = (length - bytes.len()).min(page.len() - at);
                bytes.extend(&page[at..at + taken]);
                at += taken.next_multiple_of(ALIGNMENT as usize);
                if bytes.len() < length {
                    break;
                }
                let mut record = Record {
                    start,
                    end: address + at as u64,
                    padded_from: None,
                    bytes: std::mem::take(&mut bytes),
                };
                // A standby writes parts of pages into a recycled file, so whole records of an older log can follow.
                if !record.is_whole() || previous.replace(start).is_some_and(|last| last != record.previous())
                {
                    break 'pages;
                }
                let ends_segment = record.kind(0xF0) == SWITCH;
                if ends_segment {
                    record.padded_from =
                        Some(record.end).filter(|end| !end.is_multiple_of(self.segment_bytes));
                    record.end = record.end.next_multiple_of(self.segment_bytes);
                }
                end = Some(record.end);
                if !goes_on(&record)? {
                    break 'pages;
                } else if ends_segment {
                    address = record.end;
                    continue 'pages;
                }
            }
            address += self.page_bytes;
        }
        Ok(end)
    }
}

impl Record {
    fn previous(&self) -> u64 {
        array(&self.bytes, PREVIOUS_AT).map_or(0, u64::from_ne_bytes)
    }

    fn is_whole(&self) -> bool {
        let sum =
            crc32c::crc32c_append(crc32c::crc32c(&self.bytes[RECORD_HEADER..]), &self.bytes[..CHECKSUM_AT]);
        read_u32(&self.bytes, CHECKSUM_AT) == Some(sum)
    }

    fn kind(&self, operation_bits: u8) -> (u8, u8) {
        (self.bytes[17], self.bytes[16] & operation_bits)
    }

    pub(super) fn size(&self) -> u64 {
        self.bytes.len() as u64
    }

    pub(super) fn transaction(&self) -> u32 {
        read_u32(&self.bytes, 4).unwrap_or(0)
    }

    pub(super) fn commit(&self) -> Result<Option<Commit>> {
        if ![COMMIT, COMMIT_PREPARED].contains(&self.kind(0x70)) {
            return Ok(None);
        }
        let commit = self.main_data().and_then(|data| {
            let flags = if self.bytes[16] & HAS_FLAGS == 0 { 0 } else { read_u32(data, 8)? };
            Some(Commit {
                unix_ms: i64::from_ne_bytes(array(data, 0)?) / 1000 + EPOCH_MS,
                changes_catalogue: flags & HAS_INVALIDATIONS != 0,
                is_plain: self.kind(0x70) == COMMIT && flags & HAS_SUBTRANSACTIONS == 0,
            })
        });
        commit.map(Some).context("the log has a commit of an unknown form")
    }

    /// The data of a record that changes no block. Its origin and its outer transaction may precede the length.
    fn main_data(&self) -> Option<&[u8]> {
        let mut rest = &self.bytes[RECORD_HEADER..];
        loop {
            match rest {
                [255, _, data @ ..] | [254, _, _, _, _, data @ ..] => return Some(data),
                [253, _, _, more @ ..] | [252, _, _, _, _, more @ ..] => rest = more,
                _ => return None,
            }
        }
    }

    pub(super) fn writes_rows(&self) -> bool {
        ROW_CHANGES.contains(&self.kind(0x70))
    }

    /// The database and the file of its first block. The header of that block names them after an optional image's.
    pub(super) fn table(&self) -> Option<(u32, u32)> {
        const HAS_IMAGE: u8 = 0x10;
        const HAS_HOLE: u8 = 0x01;
        const IS_COMPRESSED: u8 = 0x1C;
        let place = match self.bytes[RECORD_HEADER..] {
            [0, flags, _, _, ref place @ ..] if flags & HAS_IMAGE == 0 => place,
            [0, _, _, _, _, _, _, _, image, _, _, ref place @ ..]
                if image & HAS_HOLE != 0 && image & IS_COMPRESSED != 0 =>
            {
                place
            }
            [0, _, _, _, _, _, _, _, _, ref place @ ..] => place,
            _ => return None,
        };
        read_u32(place, 4).zip(read_u32(place, 8))
    }
}
