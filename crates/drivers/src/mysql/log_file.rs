//! Finds the transactions in a file of the binary log, without its server. It reads only the event with which each begins.

use std::fs::File;
use std::io::{BufReader, Read};
use std::ops::Range;
use std::path::Path;

use anyhow::{Context, Result, ensure};

use super::binlog::changes_no_data;
use super::gtid::Gtids;
use crate::late::Author;

pub(super) const MAGIC: &[u8] = b"\xfebin";
pub(super) const HEADER_BYTES: usize = 19;
const CHECKSUM_BYTES: usize = 4;
const TYPE_AT: usize = 4;
const LENGTH_AT: usize = 9;
/// Types of events.
const QUERY: u8 = 2;
const STOP: u8 = 3;
const ROTATE: u8 = 4;
const FORMAT: u8 = 15;
const XID: u8 = 16;
const TABLE_MAP: u8 = 19;
const ROWS_QUERY: u8 = 29;
const DELETE_ROWS: u8 = 32;
const GTID: u8 = 33;
const PREVIOUS_GTIDS: u8 = 35;
const TAGGED_GTID: u8 = 42;

pub(super) struct LogFile {
    reader: BufReader<File>,
    offset: u64,
    length: u64,
    /// The event that describes the form of the others.
    pub(super) format: Vec<u8>,
    /// The transactions of the earlier files.
    pub(super) previous: Gtids,
}

pub(super) struct Transaction {
    /// `UUID` or `UUID:TAG`.
    pub(super) source: String,
    pub(super) number: u64,
    pub(super) committed_ms: u64,
    /// Its place in the file.
    pub(super) bytes: Range<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EventKind {
    /// It describes its file, and can stand within a transaction of a relay log.
    OfFile,
    Begin,
    Other,
}

/// The kind and the length of an event.
pub(super) fn parse_header(header: &[u8]) -> Option<(EventKind, u64)> {
    let kind = match *header.get(TYPE_AT)? {
        STOP | ROTATE | FORMAT | PREVIOUS_GTIDS => EventKind::OfFile,
        GTID | TAGGED_GTID => EventKind::Begin,
        _ => EventKind::Other,
    };
    Some((kind, Bytes(header.get(LENGTH_AT..)?).fixed(4).filter(|length| *length >= HEADER_BYTES as u64)?))
}

/// The source, the number, the time in microseconds and the length of the transaction that an event begins.
pub(super) fn begun_transaction(event: &[u8]) -> Option<(String, u64, u64, u64)> {
    let mut body = Bytes(&event[HEADER_BYTES..]);
    let parsed = match event[TYPE_AT] {
        GTID => body.gtid(),
        TAGGED_GTID => body.tagged_gtid(),
        _ => None,
    };
    parsed.filter(|(.., length)| *length > event.len() as u64)
}

impl LogFile {
    /// `None` if a crash has left it without its first events. It is synced, because a copy must not get more than its server keeps.
    pub(super) fn open(path: &Path) -> Result<Option<LogFile>> {
        let open = || {
            let file = File::open(path)?;
            let length = file.metadata()?.len();
            file.sync_data()?;
            let mut log = LogFile {
                reader: BufReader::with_capacity(1 << 16, file),
                offset: 0,
                length,
                format: Vec::new(),
                previous: Gtids::default(),
            };
            ensure!(
                log.read(MAGIC.len() as u64)?.is_none_or(|magic| magic == MAGIC),
                "it is encrypted or damaged"
            );
            let Some((format, previous)) = log.event()?.zip(log.event()?) else { return Ok(None) };
            let previous = Bytes(&previous[HEADER_BYTES..]).gtids().context("it is damaged")?;
            Ok(Some(LogFile { format, previous, ..log }))
        };
        open().with_context(|| format!("cannot read {}", path.display()))
    }

    /// `None` if the file ends first.
    fn read(&mut self, count: u64) -> Result<Option<Vec<u8>>> {
        if count > self.length - self.offset {
            return Ok(None);
        }
        let mut bytes = vec![0; count as usize];
        self.reader.read_exact(&mut bytes)?;
        self.offset += count;
        Ok(Some(bytes))
    }

    fn seek(&mut self, offset: u64) -> Result<()> {
        Ok(self.reader.seek_relative(
            offset.cast_signed() - std::mem::replace(&mut self.offset, offset).cast_signed(),
        )?)
    }

    /// A header has the length of its event, and the lower half of its end. So a damaged one differs from an incomplete event.
    fn event(&mut self) -> Result<Option<Vec<u8>>> {
        let start = self.offset;
        let Some(header) = self.read(HEADER_BYTES as u64)? else { return Ok(None) };
        let [length, end] = [LENGTH_AT, LENGTH_AT + 4].map(|at| Bytes(&header[at..]).fixed(4).unwrap_or(0));
        ensure!(
            length >= HEADER_BYTES as u64 && end == (start + length) % (1 << 32),
            "the event at {start} is damaged"
        );
        Ok(self.read(length - HEADER_BYTES as u64)?.map(|rest| [header, rest].concat()))
    }

    fn has_checksums(&self) -> bool {
        self.format[self.format.len() - CHECKSUM_BYTES - 1] != 0
    }

    pub(super) fn created_ms(&self) -> u64 {
        Bytes(&self.format).fixed(4).unwrap_or(0) * 1000
    }

    fn checked_event(&mut self) -> Result<Option<Vec<u8>>> {
        let Some(event) = self.event()? else { return Ok(None) };
        let (content, sum) = event.split_at(event.len() - CHECKSUM_BYTES);
        ensure!(
            !self.has_checksums() || crc32fast::hash(content).to_le_bytes() == sum,
            "the event before {} is damaged",
            self.offset
        );
        Ok(Some(event))
    }

    /// `None` at the end of the file, or at a transaction that the server has not written in full.
    pub(super) fn next_transaction(&mut self) -> Result<Option<Transaction>> {
        let start = self.offset;
        let Some(event) = self.checked_event()? else { return Ok(None) };
        if matches!(event[TYPE_AT], STOP | ROTATE) {
            return Ok(None);
        }
        let (source, number, committed_us, length) =
            begun_transaction(&event).with_context(|| format!("no transaction begins at {start}"))?;
        if length > self.length - start {
            return Ok(None);
        }
        self.seek(start + length)?;
        Ok(Some(Transaction {
            source,
            number,
            committed_ms: committed_us / 1000,
            bytes: start..start + length,
        }))
    }

    /// Checks and visits the events of the transaction that was found last.
    pub(super) fn visit(
        &mut self,
        Transaction { bytes, .. }: &Transaction,
        mut visit: impl FnMut(&[u8]) -> Result<()>,
    ) -> Result<()> {
        self.seek(bytes.start)?;
        while self.offset < bytes.end {
            visit(&self.checked_event()?.context("a transaction is incomplete")?)?;
        }
        Ok(())
    }

    /// Who has made the transaction that was found last. An event that Baton does not know counts as that of a client.
    pub(super) fn author(&mut self, transaction: &Transaction) -> Result<Author> {
        let (mut author, trailer) = (Author::Upkeep, if self.has_checksums() { CHECKSUM_BYTES } else { 0 });
        self.visit(transaction, |event| {
            let mut body = Bytes(event.get(HEADER_BYTES..event.len() - trailer).unwrap_or_default());
            let own = match event[TYPE_AT] {
                // The rows of a table follow its map.
                GTID | TAGGED_GTID | XID | ROWS_QUERY..=DELETE_ROWS => Author::Upkeep,
                QUERY if body.statement().is_some_and(changes_no_data) => Author::Upkeep,
                TABLE_MAP => match body.table() {
                    Some((b"baton", b"canary")) => Author::Canary,
                    Some((b"baton", b"lineage" | b"harmless")) => Author::Upkeep,
                    _ => Author::Client,
                },
                _ => Author::Client,
            };
            author = author.max(own);
            Ok(())
        })?;
        Ok(author)
    }
}

/// The unread part of an event.
struct Bytes<'a>(&'a [u8]);

impl<'a> Bytes<'a> {
    fn part(&mut self, count: usize) -> Option<&'a [u8]> {
        self.0.split_off(..count)
    }

    fn fixed(&mut self, count: usize) -> Option<u64> {
        Some(self.part(count)?.iter().rfold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    /// The lowest bits of such a number say how many further bytes it has.
    fn variable(&mut self) -> Option<u64> {
        match self.0.first()?.trailing_ones() as usize + 1 {
            9 => self.part(1).and_then(|_| self.fixed(8)),
            count => Some(self.fixed(count)? >> count),
        }
    }

    fn tag(&mut self) -> Option<&'a str> {
        let length = self.variable()?;
        str::from_utf8(self.part(length as usize)?).ok()
    }

    fn statement(&mut self) -> Option<&'a str> {
        let (_times, database, _error, status) =
            (self.part(8)?, self.fixed(1)?, self.part(2)?, self.fixed(2)?);
        self.part((status + database + 1) as usize)?;
        str::from_utf8(self.0).ok()
    }

    /// The database and the name of a table.
    fn table(&mut self) -> Option<(&'a [u8], &'a [u8])> {
        self.part(8)?;
        let mut name = || {
            let length = self.fixed(1)? as usize;
            Some(&self.part(length + 1)?[..length])
        };
        name().zip(name())
    }

    /// The source, the number, the time of the commit in microseconds, and the length of a transaction.
    fn gtid(&mut self) -> Option<(String, u64, u64, u64)> {
        let (_flags, uuid, number, _clock) = (self.part(1)?, self.part(16)?, self.fixed(8)?, self.part(17)?);
        let time = self.fixed(7)?;
        let has_original_time = time >> 55 == 1;
        self.part(if has_original_time { 7 } else { 0 })?;
        let length = match self.fixed(1)? {
            252 => self.fixed(2)?,
            253 => self.fixed(3)?,
            254 => self.fixed(8)?,
            small => small,
        };
        Some((source(uuid, "")?, number, time % (1 << 55), length))
    }

    /// The same in the newer form, in which each field follows its own number.
    fn tagged_gtid(&mut self) -> Option<(String, u64, u64, u64)> {
        let (_version, _size, _last_needed) = (self.variable()?, self.variable()?, self.variable()?);
        let (mut uuid, mut number, mut tag, mut time) = (Vec::new(), 0, "", u64::MAX);
        loop {
            match self.variable()? {
                1 => uuid = (0..16).map(|_| self.variable()?.try_into().ok()).collect::<Option<_>>()?,
                2 => number = self.variable()? >> 1,
                3 => tag = self.tag()?,
                6 => time = self.variable()?,
                8 => return Some((source(&uuid, tag)?, number, time, self.variable()?)),
                _ => _ = self.variable()?,
            }
        }
    }

    fn gtids(&mut self) -> Option<Gtids> {
        let head = self.fixed(8)?;
        let (has_tags, mut ranges) = (head >> 56 == 1, Vec::new());
        for _ in 0..if has_tags { head << 8 >> 16 } else { head } {
            let source = source(self.part(16)?, if has_tags { self.tag()? } else { "" })?;
            for _ in 0..self.fixed(8)? {
                ranges.push((source.clone(), self.fixed(8)?..self.fixed(8)?));
            }
        }
        Some(Gtids::collect(ranges))
    }
}

fn source(uuid: &[u8], tag: &str) -> Option<String> {
    let mut text = format!(
        "{:032x}{}{tag}",
        u128::from_be_bytes(uuid.try_into().ok()?),
        if tag.is_empty() { "" } else { ":" }
    );
    [8, 13, 18, 23].into_iter().for_each(|at| text.insert(at, '-'));
    Some(text)
}
