//! Records that are written once, read rarely and never changed, in two plain files beside sled. `records` holds their
//! bodies end to end. `index` has a row for each record, with the place of its body and a short line about it.
//!
//! Records are numbered from 0. A checksum chained over their digests shows whether two archives begin with the same
//! records. Records are durable after [`Archive::sync`].
//!
//! The archive has one owner, and the owner has a position in it. A crash sets the owner back to its snapshot, so the
//! files can reach beyond its position. Adding a record that the files already have there writes nothing.

use std::fs::File;
use std::io::{self, BufReader};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::Errno;
use serde::{Deserialize, Serialize};

use crate::codec::{self, Record};
use crate::file;

/// A position in an archive, which also identifies the records before it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ArchivePosition {
    /// How many records are before it.
    pub count: u64,
    /// The checksum chained over their digests.
    pub chain: u32,
}

/// One record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// Identifies the content, whichever version wrote its bytes.
    pub digest: u64,
    /// A short summary that can be read without the body.
    #[serde(with = "codec::bytes")]
    pub line: Vec<u8>,
    /// The full record.
    #[serde(with = "codec::bytes")]
    pub body: Vec<u8>,
}

/// A record's row in the index.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Row {
    at: u64,
    length: u32,
    digest: u64,
    #[serde(with = "codec::bytes")]
    line: Vec<u8>,
}

impl Record for Row {
    const MAGIC: u8 = 0xB5;
    const VERSION: u16 = 1;
}

/// Where a record's body and row are in the files.
#[derive(Debug, Clone, Copy)]
struct Location {
    at: u64,
    length: u32,
    row_at: u64,
    row_length: u32,
    /// The chain's value after this record.
    chain: u32,
}

/// The open archive. Its owner adds records while any number of threads read.
#[derive(Debug)]
pub struct Archive {
    records: File,
    index: File,
    inner: RwLock<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    locations: Vec<Location>,
    /// The owner's position: the number of records before it.
    owner_count: usize,
    /// Whether the files end after the last entry of `locations`.
    is_trimmed: bool,
}

impl Inner {
    fn mark(&self, count: usize) -> Option<ArchivePosition> {
        let chain = if count == 0 { 0 } else { self.locations.get(count - 1)?.chain };
        Some(ArchivePosition { count: count as u64, chain })
    }

    fn holds(&self, mark: ArchivePosition) -> bool {
        usize::try_from(mark.count).is_ok_and(|count| self.mark(count) == Some(mark))
    }

    /// Where the next body and its row go.
    fn end_offsets(&self) -> (u64, u64) {
        let last = self.locations.last();
        last.map_or((0, 0), |last| {
            (last.at + u64::from(last.length), last.row_at + u64::from(last.row_length))
        })
    }
}

impl Archive {
    /// Opens or creates the archive in `folder`, with the owner's position at the beginning. Blocks.
    ///
    /// # Errors
    /// Those of the file system.
    pub fn open(folder: &Path) -> io::Result<Self> {
        file::create_folder_durably(folder)?;
        let open = |name: &str| {
            let path = folder.join(name);
            let options = File::options().read(true).write(true).create(true).truncate(false).open(&path);
            options.map_err(|error| file::named("open", &path, &error))
        };
        let (records, index) = (open("records")?, open("index")?);
        file::sync_folder(folder)?;
        let locations = read_index(&index, records.metadata()?.len())?;
        // Bytes behind the last readable row may be half written, or good records behind a damaged one. They stay until
        // something is written there.
        let inner = Inner { locations, owner_count: 0, is_trimmed: false };
        Ok(Self { records, index, inner: RwLock::new(inner) })
    }

    /// Sets the owner's position to `mark`. Returns false if the archive does not begin with exactly the records before
    /// it.
    pub fn seek(&self, mark: ArchivePosition) -> bool {
        let mut inner = self.write();
        let holds = inner.holds(mark);
        if holds {
            inner.owner_count = mark.count as usize;
        }
        holds
    }

    /// Checks the records behind the owner's position, and drops everything from the first one whose body is not
    /// `whole`. Only records before the position are certain to have been synced: after a power cut a row can exist
    /// while its body is a hole of the right length. Blocks.
    ///
    /// # Errors
    /// Those of the file system.
    pub fn drop_torn_records(&self, whole: impl Fn(&[u8]) -> bool) -> io::Result<()> {
        let mut inner = self.write();
        for at in inner.owner_count..inner.locations.len() {
            let location = inner.locations[at];
            if !whole(&read(&self.records, location.at, location.length)?) {
                return self.truncate(&mut inner, at);
            }
        }
        Ok(())
    }

    /// The owner's position.
    pub fn mark(&self) -> ArchivePosition {
        let inner = self.read();
        inner.mark(inner.owner_count).unwrap_or_default()
    }

    /// The position behind the last record in the files.
    pub fn reach(&self) -> ArchivePosition {
        let inner = self.read();
        inner.mark(inner.locations.len()).unwrap_or_default()
    }

    /// Whether the files begin with exactly the records before `mark`.
    pub fn holds(&self, mark: ArchivePosition) -> bool {
        self.read().holds(mark)
    }

    /// Adds a record at the owner's position, and returns its number. Blocks only while the page cache takes the bytes.
    ///
    /// # Errors
    /// Those of the file system.
    pub fn add(&self, entry: &Entry) -> io::Result<u64> {
        let mut inner = self.write();
        let at = inner.owner_count;
        let chain = next_chain(inner.mark(at).unwrap_or_default().chain, entry.digest);
        if inner.locations.get(at).is_none_or(|known| known.chain != chain) {
            self.truncate(&mut inner, at)?;
            self.append(&mut inner, entry)?;
        }
        inner.owner_count = at + 1;
        Ok(at as u64)
    }

    /// Adds a record at the end of the files, for an owner that will get there later. Returns false if the files do not
    /// end at `before`, because something else was added meanwhile.
    ///
    /// # Errors
    /// Those of the file system.
    pub fn extend(&self, before: ArchivePosition, entry: &Entry) -> io::Result<bool> {
        let mut inner = self.write();
        let continues = inner.mark(inner.locations.len()) == Some(before);
        if continues {
            self.append(&mut inner, entry)?;
        }
        Ok(continues)
    }

    /// Drops the records from number `count` on, so that their remains cannot be mistaken for new records.
    fn truncate(&self, inner: &mut Inner, count: usize) -> io::Result<()> {
        if count < inner.locations.len() || !inner.is_trimmed {
            inner.locations.truncate(count);
            inner.is_trimmed = true;
            let (end, index_end) = inner.end_offsets();
            self.index.set_len(index_end)?;
            self.records.set_len(end)?;
        }
        Ok(())
    }

    fn append(&self, inner: &mut Inner, entry: &Entry) -> io::Result<()> {
        // Half-written bytes at the end must go: behind a new record they could be mistaken for the next one.
        let count = inner.locations.len();
        self.truncate(inner, count)?;
        let chain = inner.locations.last().map_or(0, |last| last.chain);
        let (at, row_at) = inner.end_offsets();
        let length = u32::try_from(entry.body.len()).map_err(io::Error::other)?;
        let row = codec::encode(&Row { at, length, digest: entry.digest, line: entry.line.clone() });
        self.records.write_all_at(&entry.body, at)?;
        self.index.write_all_at(&row, row_at)?;
        let (row_length, chain) = (row.len() as u32, next_chain(chain, entry.digest));
        push_location(&mut inner.locations, Location { at, length, row_at, row_length, chain });
        Ok(())
    }

    /// A record's line. Blocks.
    ///
    /// # Errors
    /// Those of the file system; a damaged row; a record that does not exist.
    pub fn line(&self, count: u64) -> io::Result<Vec<u8>> {
        Ok(self.row(self.locate(count)?)?.line)
    }

    /// A record's body. Blocks.
    ///
    /// # Errors
    /// Those of the file system; a record that does not exist. Damage shows only in the body's own envelope.
    pub fn body(&self, count: u64) -> io::Result<Vec<u8>> {
        let location = self.locate(count)?;
        read(&self.records, location.at, location.length)
    }

    /// A record as it was added. Blocks.
    ///
    /// # Errors
    /// As for [`Archive::line`].
    pub fn entry(&self, count: u64) -> io::Result<Entry> {
        let location = self.locate(count)?;
        let Row { digest, line, .. } = self.row(location)?;
        Ok(Entry { digest, line, body: read(&self.records, location.at, location.length)? })
    }

    /// Overwrites a damaged record with a copy from another archive. Returns false if it is a different record, or does
    /// not fit in its place. Blocks.
    ///
    /// # Errors
    /// Those of the file system.
    pub fn overwrite_damaged(&self, count: u64, entry: &Entry) -> io::Result<bool> {
        let inner = self.write();
        let at = usize::try_from(count).map_err(io::Error::other)?;
        let (Some(before), Some(location)) = (inner.mark(at), inner.locations.get(at)) else {
            return Ok(false);
        };
        let row =
            Row { at: location.at, length: location.length, digest: entry.digest, line: entry.line.clone() };
        let row = codec::encode(&row);
        let fits = (entry.body.len(), row.len()) == (location.length as usize, location.row_length as usize);
        if !fits || next_chain(before.chain, entry.digest) != location.chain {
            return Ok(false);
        }
        self.records.write_all_at(&entry.body, location.at)?;
        self.index.write_all_at(&row, location.row_at)?;
        drop(inner);
        self.sync()?;
        Ok(true)
    }

    /// Puts this text in the place of a record's body, and gives the rest of its place back to the file system. The record
    /// keeps its row and its digest. Returns false if the body already begins with the text. Blocks.
    ///
    /// # Errors
    /// Those of the file system; a body that is shorter than the text.
    pub fn delete_body(&self, count: u64, instead: &[u8]) -> io::Result<bool> {
        let location = self.locate(count)?;
        let (at, length) = (location.at, u64::from(location.length));
        let kept = instead.len() as u64;
        if kept > length {
            return Err(io::Error::other("a record is too short to be deleted"));
        }
        if read(&self.records, at, instead.len() as u32)? == instead {
            return Ok(false);
        }
        self.records.write_all_at(instead, at)?;
        let hole = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
        match fallocate(&self.records, hole, at + kept, length - kept) {
            // Such a file system cannot free a part of a file.
            Err(Errno::OPNOTSUPP) => Ok(true),
            result => result.map(|()| true).map_err(io::Error::from),
        }
    }

    /// The position before record `count`, if the files reach that far.
    pub fn before(&self, count: u64) -> Option<ArchivePosition> {
        self.read().mark(usize::try_from(count).ok()?)
    }

    /// Makes all added records durable. Blocks.
    ///
    /// # Errors
    /// Those of the file system. What is on disk is unknown then.
    pub fn sync(&self) -> io::Result<()> {
        // The bodies first: a row implies that its body exists.
        self.records.sync_data()?;
        self.index.sync_data()
    }

    fn locate(&self, count: u64) -> io::Result<Location> {
        let location =
            usize::try_from(count).ok().and_then(|count| self.read().locations.get(count).copied());
        location.ok_or_else(|| {
            io::Error::new(io::ErrorKind::NotFound, format!("the archive has no record {count}"))
        })
    }

    fn row(&self, location: Location) -> io::Result<Row> {
        let bytes = read(&self.index, location.row_at, location.row_length)?;
        codec::decode(&bytes).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
    }

    fn read(&self) -> RwLockReadGuard<'_, Inner> {
        self.inner.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, Inner> {
        self.inner.write().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Reads the rows from the beginning to the first that is damaged or has no body.
fn read_index(index: &File, records_length: u64) -> io::Result<Vec<Location>> {
    let mut reader = BufReader::with_capacity(1 << 20, index);
    let (mut locations, mut row_at, mut end, mut chain) = (Vec::new(), 0, 0, 0);
    while let Some(bytes) = codec::read_envelope(&mut reader)? {
        let Ok(Row { at, length, digest, .. }) = codec::decode(&bytes) else { break };
        if at != end || at + u64::from(length) > records_length {
            break;
        }
        (end, chain) = (at + u64::from(length), next_chain(chain, digest));
        let row_length = bytes.len() as u32;
        push_location(&mut locations, Location { at, length, row_at, row_length, chain });
        row_at += u64::from(row_length);
    }
    Ok(locations)
}

/// Adds a location. There can be a million, so the list grows by an eighth instead of doubling.
fn push_location(locations: &mut Vec<Location>, location: Location) {
    if locations.len() == locations.capacity() {
        locations.reserve_exact(1024 + locations.len() / 8);
    }
    locations.push(location);
}

fn read(file: &File, at: u64, length: u32) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; length as usize];
    file.read_exact_at(&mut bytes, at)?;
    Ok(bytes)
}

/// The chain's value after a record.
fn next_chain(before: u32, digest: u64) -> u32 {
    let mut sum = crc32fast::Hasher::new();
    sum.update(&before.to_le_bytes());
    sum.update(&digest.to_le_bytes());
    sum.finalize()
}

#[cfg(test)]
#[path = "archive_tests.rs"]
mod tests;
