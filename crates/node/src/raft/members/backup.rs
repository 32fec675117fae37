//! Backup files. A backup has the state at one position of the log, and the archive that belongs to it. It identifies
//! itself, and shows whether it is complete.

use std::fs::File;
use std::io::{self, BufReader, Read as _, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use baton_engine::State;
use baton_storage::archive::Entry;
use baton_storage::codec::{self, Record};
use baton_storage::file;
use baton_storage::position::Position;
use serde::{Deserialize, Serialize};

use crate::blocking::run_blocking_io;
use crate::raft::cluster::{Cluster, ReadError};
use crate::raft::store::convert;
use crate::raft::store::formats::{ArchivePart, Members, SnapshotState};

/// The record at the start of a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BackupHead {
    /// The cluster's id.
    pub(crate) cluster: String,
    /// The state holds all entries up to here.
    pub(crate) at: Position,
    /// The members of the cluster.
    pub(crate) members: Members,
    /// When it was made, wall time, for people.
    pub(crate) wall_ms: i64,
    /// How many entries of the archive follow the state.
    pub(crate) archived: u64,
}

impl Record for BackupHead {
    const MAGIC: u8 = 0xCC;
    const VERSION: u16 = 2;

    fn upgrade(version: u16, body: &[u8]) -> Result<Self, codec::Error> {
        if version != 1 {
            return Err(codec::Error::Unreadable { found: version, known: Self::VERSION });
        }
        let (cluster, at, members, wall_ms) = codec::decode_body(body)?;
        Ok(Self { cluster, at, members, wall_ms, archived: 0 })
    }
}

/// A summary of a backup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Contents {
    /// Its size in bytes.
    pub bytes: u64,
    /// The cluster's id.
    pub cluster: String,
    /// The log index that it reflects.
    pub revision: u64,
    /// When it was made, wall time.
    pub wall_ms: i64,
    /// Runs in it.
    pub runs: u64,
    /// How many of them had not ended.
    pub active: usize,
}

/// A backup that is being read.
pub(crate) struct Backup {
    pub(crate) head: BackupHead,
    pub(crate) state: State,
    pub(crate) archived: Archived,
}

/// A backup that is being made: its beginning, and how many entries of the archive follow.
pub(crate) struct BackupPrefix {
    pub(crate) bytes: Vec<u8>,
    pub(crate) archived: u64,
}

impl Cluster {
    /// Makes the beginning of a backup. It is not older than anything acknowledged before the call.
    pub(crate) async fn begin_backup(&self, wall_ms: i64) -> Result<BackupPrefix, ReadError> {
        self.linearize().await?;
        // The index first: the state may be newer than what the head says, never older.
        let index = self.machine().revision();
        let files = self.machine().archive().files();
        let (state, archived) = self.read(|state| (state.clone(), files.mark().count));
        let term = self.leadership().borrow().term;
        let members = convert::members(&self.membership());
        let (cluster, at) = (self.identity().cluster(), Position { term, index });
        let head = BackupHead { cluster, at, members, wall_ms, archived };
        let encode = move || {
            let (head, state) = (codec::encode(&head), SnapshotState(state));
            // A buffer that grows would need three times the state's size.
            let mut out = io::Cursor::new(Vec::with_capacity(head.len() + codec::HEADER_LEN + state.bytes()));
            out.write_all(&head)?;
            codec::encode_to(&state, &mut out).map(|()| out.into_inner())
        };
        let encoded = run_blocking_io(encode).await;
        let bytes = encoded.map_err(|error| ReadError::Unavailable(error.to_string()))?;
        Ok(BackupPrefix { bytes, archived })
    }
}

/// A backup that is being written to a file. The file has another name until it is complete, so that half a backup
/// cannot be mistaken for one.
pub struct BackupWriter {
    file: File,
    unfinished: PathBuf,
    path: PathBuf,
}

impl BackupWriter {
    /// Begins a backup for `path`.
    ///
    /// # Errors
    /// Those of the file system.
    pub fn create(path: &Path) -> anyhow::Result<Self> {
        let unfinished = file::unfinished_name(path)?;
        let file = File::create(&unfinished);
        let file = file.with_context(|| format!("cannot write {}", unfinished.display()))?;
        Ok(Self { file, unfinished, path: path.to_path_buf() })
    }

    /// Appends received bytes.
    ///
    /// # Errors
    /// Those of the file system.
    pub fn add(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all(bytes)
    }

    /// Checks that the backup is complete, gives the file its name durably, and returns what is in it.
    ///
    /// # Errors
    /// If the bytes are no complete backup; those of the file system.
    pub fn finish(self) -> anyhow::Result<Contents> {
        let not_whole = "the cluster sent an incomplete backup: take it again";
        let Backup { head, state, archived } = read(&self.unfinished).context(not_whole)?;
        for entry in archived {
            entry.context(not_whole)?;
        }
        file::rename_durably(&self.file, &self.unfinished, &self.path)?;
        Ok(Contents {
            bytes: std::fs::metadata(&self.path)?.len(),
            cluster: head.cluster,
            revision: head.at.index,
            wall_ms: head.wall_ms,
            runs: state.started,
            active: state.active.len(),
        })
    }
}

impl Drop for BackupWriter {
    fn drop(&mut self) {
        // A finished backup has another name, so this removes only an unfinished one.
        let _ = std::fs::remove_file(&self.unfinished);
    }
}

/// Reads a backup's head and state. The archive's entries are read on demand.
pub(crate) fn read(path: &Path) -> anyhow::Result<Backup> {
    let file = File::open(path).with_context(|| format!("cannot read {}", path.display()))?;
    begin(BufReader::new(file)).with_context(|| {
        format!("{} is not a backup that can be restored; use an earlier one", path.display())
    })
}

fn begin(mut stream: BufReader<File>) -> anyhow::Result<Backup> {
    let head: BackupHead = next(&mut stream).context("its header cannot be read")?;
    let SnapshotState(state) = next(&mut stream).context("its state cannot be read")?;
    let archived = Archived { stream, left: head.archived, entries: Vec::new().into_iter() };
    Ok(Backup { head, state, archived })
}

fn next<R: Record>(stream: &mut impl io::Read) -> anyhow::Result<R> {
    let bytes = codec::read_envelope(stream)?.context("it is cut off")?;
    Ok(codec::decode(&bytes)?)
}

/// The archive's entries in a backup. Bytes after the last entry are an error.
pub(crate) struct Archived {
    stream: BufReader<File>,
    /// How many entries are still to come, those in `entries` included.
    left: u64,
    entries: std::vec::IntoIter<Entry>,
}

impl Archived {
    fn advance(&mut self) -> anyhow::Result<Option<Entry>> {
        if self.left == 0 {
            ensure!(self.stream.read(&mut [0])? == 0, "it has extra data after its end");
            return Ok(None);
        }
        if self.entries.len() == 0 {
            let ArchivePart(entries) = next(&mut self.stream).context("its archive cannot be read")?;
            self.entries = entries.into_iter();
        }
        self.left -= 1;
        self.entries.next().context("a part of its archive is empty").map(Some)
    }
}

impl Iterator for Archived {
    type Item = anyhow::Result<Entry>;

    fn next(&mut self) -> Option<Self::Item> {
        self.advance().transpose()
    }
}

#[cfg(test)]
#[path = "backup_tests.rs"]
mod tests;
