//! Stored format. The journal: log entries that were acknowledged and may not have reached sled's file yet.
//!
//! An acknowledgement costs one write and one sync into space that is already allocated. Frames are appended to two files
//! of a fixed size in turn. A frame holds the entries of one round and the end of the log after it. sled gets the same
//! entries in memory, and is flushed in the background before a file is reused. At the start, the frames in both files
//! are put into sled again.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::LogEnd;
use super::checkpoint::Checkpoint;
use super::fault::Fault;
use super::records::{JOURNAL, LastAppliedFrame, Purged};
use crate::codec::{self, Record};
use crate::db::Db;
use crate::file;
use crate::layout::Prefix;
use crate::position::{Position, Vote};
use crate::sync;
use crate::table::Table;

/// Bytes of each of the two files.
const FILE_BYTES: u64 = 4 << 20;
/// The most bytes of entries in a frame, so that it always fits into a file.
const MAX_FRAME_BYTES: usize = FILE_BYTES as usize - 1024;
/// An upper bound for the bytes of an entry's index and length beside its record.
const PUT_OVERHEAD: usize = 16;
const FILE_NAMES: [&str; 2] = ["journal.0", "journal.1"];

/// An entry as sled holds it: the encoded record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Put {
    pub(super) index: u64,
    #[serde(with = "crate::codec::bytes")]
    pub(super) record: Vec<u8>,
}

/// What one round of the flusher made durable. A round is all requests that share one sync.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Frame {
    /// One more than that of the frame before it, across both files.
    pub(super) sequence: u64,
    pub(super) vote: Option<Vote>,
    /// The last entry of the log. Entries behind it were truncated.
    pub(super) last: Option<Position>,
    /// The checksum chained over all entries up to `last`.
    pub(super) chain: u32,
    pub(super) purged: Option<Purged>,
    pub(super) entries: Vec<Put>,
}

impl Record for Frame {
    const MAGIC: u8 = 0xB8;
    const VERSION: u16 = 1;
}

/// One of the journal's two files.
struct JournalFile {
    file: File,
    path: PathBuf,
    /// The last frame in the file; 0 if no frame in it is needed.
    last: u64,
}

/// The two files, open for writing.
pub(super) struct Journal {
    files: [JournalFile; 2],
    /// The file that is being written, and the offset of the next frame.
    active: usize,
    offset: u64,
    sequence: u64,
    last_applied: Table<LastAppliedFrame>,
    checkpoint: Checkpoint,
}

impl Journal {
    /// Creates the files, or reuses existing ones from their beginning. `sequence` is the last frame in them, and sled must
    /// have every entry up to it.
    pub(super) fn start(folder: &Path, db: &Db, sequence: u64) -> io::Result<Self> {
        let open = |name: &str| -> io::Result<JournalFile> {
            let path = folder.join(name);
            if !std::fs::metadata(&path).is_ok_and(|known| known.len() == FILE_BYTES) {
                // Zeros instead of `fallocate`: the first write to an allocated block changes the file system's metadata,
                // and a sync would have to wait for that.
                file::write_durably(&path, &vec![0; FILE_BYTES as usize])?;
            }
            Ok(JournalFile { file: file::open_to_update(&path)?, path, last: 0 })
        };
        let files = [open(FILE_NAMES[0])?, open(FILE_NAMES[1])?];
        let last_applied: Table<LastAppliedFrame> = db.table(Prefix::Head);
        last_applied.put(JOURNAL, &LastAppliedFrame { sequence })?;
        db.flush()?;
        let checkpoint = Checkpoint::start(db.clone())?;
        Ok(Self { files, active: 0, offset: 0, sequence, last_applied, checkpoint })
    }

    /// The sequence of the last frame.
    pub(super) fn sequence(&self) -> u64 {
        self.sequence
    }

    /// Makes one round durable. Blocks; a failed write or sync must not be retried.
    pub(super) fn write(&mut self, log_end: &LogEnd, entries: Vec<Put>) -> io::Result<()> {
        let sequence = self.sequence + 1;
        let LogEnd { vote, last, chain, purged, .. } = *log_end;
        let size: usize = entries.iter().map(|put| put.record.len() + PUT_OVERHEAD).sum();
        let entries = if size <= MAX_FRAME_BYTES { entries } else { self.flush_oversized_round(sequence)? };
        let bytes = codec::encode(&Frame { sequence, vote, last, chain, purged, entries });
        if self.offset + bytes.len() as u64 > FILE_BYTES {
            self.switch_file()?;
        }
        let active_file = &mut self.files[self.active];
        let written =
            active_file.file.write_all_at(&bytes, self.offset).and_then(|()| sync::data(&active_file.file));
        written.map_err(|error| file::named("write", &active_file.path, &error))?;
        (active_file.last, self.sequence) = (sequence, sequence);
        self.offset += bytes.len() as u64;
        Ok(())
    }

    /// Handles a round that is too large for a file: flushes sled, which already has its entries in memory. The frame then
    /// has no entries, and only keeps the sequence without a gap.
    fn flush_oversized_round(&self, sequence: u64) -> io::Result<Vec<Put>> {
        self.last_applied.put(JOURNAL, &LastAppliedFrame { sequence })?;
        self.checkpoint.flush_now()?;
        Ok(Vec::new())
    }

    /// Continues in the other file, once sled has flushed every entry in it.
    fn switch_file(&mut self) -> io::Result<()> {
        self.checkpoint.request_flush(self.sequence);
        self.active = 1 - self.active;
        self.offset = 0;
        let needed = std::mem::take(&mut self.files[self.active].last);
        self.checkpoint.wait_for(needed)
    }
}

/// Every frame in the files of `folder` that sled may not have flushed, in order. `None` if there is no journal.
///
/// # Errors
/// Those of the file system, and a journal that a newer Baton wrote.
pub(super) fn read(folder: &Path) -> Result<Option<Vec<Frame>>, Fault> {
    let mut files = Vec::new();
    for name in FILE_NAMES {
        let path = folder.join(name);
        match std::fs::read(&path) {
            Ok(bytes) => files.push(bytes),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(file::named("read", &path, &error).into()),
        }
    }
    if files.is_empty() {
        return Ok(None);
    }
    let parts: Result<Vec<_>, _> = files.iter().map(|bytes| decode_frames(bytes)).collect();
    let mut parts = parts.map_err(Fault::Codec)?;
    parts.retain(|frames| !frames.is_empty());
    parts.sort_by_key(|frames| frames[0].sequence);
    let mut all: Vec<Frame> = Vec::new();
    for frames in parts {
        // Frames before a gap are from an earlier use of the file, and sled has flushed them.
        if all.last().is_some_and(|last| last.sequence + 1 != frames[0].sequence) {
            all.clear();
        }
        all.extend(frames);
    }
    Ok(Some(all))
}

/// The frames of one file, up to the first one that is torn or from an earlier use of the file.
fn decode_frames(mut bytes: &[u8]) -> Result<Vec<Frame>, codec::Error> {
    let mut frames: Vec<Frame> = Vec::new();
    loop {
        match codec::decode_first::<Frame>(bytes) {
            Ok((frame, used)) if frames.last().is_none_or(|last| last.sequence + 1 == frame.sequence) => {
                frames.push(frame);
                bytes = &bytes[used..];
            }
            Err(newer @ codec::Error::Newer { .. }) => return Err(newer),
            _ => return Ok(frames),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(sequence: u64) -> Frame {
        let entries = vec![Put { index: sequence, record: vec![1, 2] }];
        Frame { sequence, vote: None, last: None, chain: 7, purged: None, entries }
    }

    fn written(sequences: &[u64]) -> Vec<u8> {
        let mut bytes =
            sequences.iter().flat_map(|sequence| codec::encode(&frame(*sequence))).collect::<Vec<_>>();
        bytes.extend([0; 100]);
        bytes
    }

    fn read_back(first: &[u64], second: &[u64]) -> Vec<u64> {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(FILE_NAMES[0]), written(first)).unwrap();
        std::fs::write(folder.path().join(FILE_NAMES[1]), written(second)).unwrap();
        read(folder.path()).ok().flatten().unwrap().iter().map(|frame| frame.sequence).collect()
    }

    #[test]
    fn golden_body() {
        let bytes = codec::encode(&frame(3));
        assert_eq!(bytes[..3], [0xB8, 1, 0]);
        assert_eq!(bytes[codec::HEADER_LEN..], [3, 0, 0, 7, 0, 1, 3, 2, 1, 2]);
    }

    #[test]
    fn frames_are_read_in_the_order_in_which_they_were_written() {
        assert_eq!(read_back(&[4, 5], &[1, 2, 3]), [1, 2, 3, 4, 5]);
        assert_eq!(read_back(&[1, 2], &[]), [1, 2]);
    }

    #[test]
    fn frames_from_an_earlier_use_of_the_file_are_ignored() {
        assert_eq!(read_back(&[7, 8, 2, 3], &[5, 6]), [5, 6, 7, 8], "behind the newest frame of a file");
        assert_eq!(read_back(&[9, 10], &[5, 6]), [9, 10], "a file whose frames sled has");
    }

    #[test]
    fn a_torn_frame_ends_its_file() {
        let mut bytes = written(&[1, 2]);
        let second = codec::encode(&frame(1)).len() + codec::HEADER_LEN;
        bytes[second] ^= 1;
        assert_eq!(decode_frames(&bytes).unwrap().len(), 1);
    }
}
