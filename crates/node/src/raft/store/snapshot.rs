//! Snapshots as plain files. One is current, and it is replaced completely or not at all.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use baton_engine::State;
use baton_storage::advice::REPLACE;
use baton_storage::archive::ArchivePosition;
use baton_storage::{codec, file};

use super::convert;
use super::formats::{SnapshotHead, SnapshotState};
use crate::locks::lock;
use crate::raft::archive::RunArchive;
use crate::raft::types::{SnapshotMeta, Types};

/// A complete snapshot in openraft's type.
pub(crate) type RaftSnapshot = openraft::alias::SnapshotOf<Types, SnapshotBytes>;

/// The bytes of a snapshot in an open file, which stays readable after a newer snapshot replaces it.
#[derive(Debug, Clone)]
pub(crate) struct SnapshotBytes(Arc<File>);

impl SnapshotBytes {
    /// Reads up to `len` bytes from `at`; fewer only at the end. Blocks.
    pub(crate) fn read_at(&self, at: u64, len: usize) -> io::Result<Vec<u8>> {
        let rest = self.0.metadata()?.len().saturating_sub(at);
        let len = len.min(usize::try_from(rest).unwrap_or(usize::MAX));
        let mut bytes = vec![0; len];
        self.0.read_exact_at(&mut bytes, at)?;
        Ok(bytes)
    }

    fn read_all(&self) -> io::Result<Vec<u8>> {
        self.read_at(0, usize::MAX)
    }
}

/// The folder that snapshots are kept in.
#[derive(Clone)]
pub(crate) struct SnapshotFolder {
    path: PathBuf,
    current: Arc<Mutex<Option<SnapshotMeta>>>,
    /// Held while the next snapshot is written.
    writing: Arc<Mutex<()>>,
}

/// A snapshot that was read.
#[derive(Default)]
pub(crate) struct Loaded {
    pub(crate) meta: SnapshotMeta,
    /// The end of the archive that belongs to the state.
    pub(crate) archived: ArchivePosition,
    pub(crate) state: State,
}

impl SnapshotFolder {
    /// Opens the folder, and reads the current snapshot if there is one. Blocks.
    ///
    /// # Errors
    /// If the snapshot cannot be read. Its content is not in the log any more.
    pub(crate) fn open(path: &Path) -> anyhow::Result<(Self, Option<Loaded>)> {
        file::create_folder_durably(path)?;
        let folder = Self { path: path.to_path_buf(), current: Arc::default(), writing: Arc::default() };
        folder.remove_unfinished()?;
        let loaded = match fs::read(folder.current_path()) {
            Ok(bytes) => Some(decode(&bytes).map_err(|error| {
                anyhow::anyhow!(
                    "the snapshot {} cannot be read: {error}: this member's data is damaged. {REPLACE}",
                    folder.current_path().display()
                )
            })?),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(error.into()),
        };
        *lock(&folder.current) = loaded.as_ref().map(|loaded| loaded.meta.clone());
        Ok((folder, loaded))
    }

    /// The current snapshot.
    pub(crate) fn current(&self) -> io::Result<Option<(SnapshotMeta, SnapshotBytes)>> {
        let current = lock(&self.current);
        let Some(meta) = current.clone() else { return Ok(None) };
        let file = File::open(self.current_path())?;
        Ok(Some((meta, SnapshotBytes(Arc::new(file)))))
    }

    /// Makes a snapshot of `state` the current one, unless a newer one has arrived meanwhile. The archive before
    /// `archived` must be durable already. Blocks.
    pub(crate) fn write(
        &self,
        meta: &SnapshotMeta,
        archived: ArchivePosition,
        state: State,
    ) -> io::Result<()> {
        let _writing = lock(&self.writing);
        // Raft may ask for the current snapshot meanwhile, so that lock is held only for the replacement.
        if !is_newer(meta, lock(&self.current).as_ref()) {
            return Ok(());
        }
        let path = self.current_path();
        let unfinished = file::unfinished_name(&path)?;
        let write = || {
            let mut file = File::create(&unfinished)?;
            codec::encode_to(&convert::snapshot_head(meta, archived), &mut file)?;
            codec::encode_to(&SnapshotState(state), &mut file)?;
            Ok(file)
        };
        let file = write().map_err(|error| file::named("write", &path, &error))?;
        let mut current = lock(&self.current);
        file::rename_durably(&file, &unfinished, &path)?;
        *current = Some(meta.clone());
        Ok(())
    }

    /// Makes a snapshot from another member the current one, and returns its state. The archive that belongs to it must
    /// be there already. Blocks.
    pub(crate) fn install(&self, bytes: &SnapshotBytes, archive: &RunArchive) -> io::Result<Loaded> {
        let bytes = bytes.read_all()?;
        let loaded = decode(&bytes).map_err(io::Error::other)?;
        if !archive.seek(loaded.archived)? {
            return Err(io::Error::other("received a snapshot without its archive"));
        }
        archive.files().sync()?;
        let _writing = lock(&self.writing);
        let mut current = lock(&self.current);
        if is_newer(&loaded.meta, current.as_ref()) {
            file::write_durably(&self.current_path(), &bytes)?;
            *current = Some(loaded.meta.clone());
        }
        Ok(loaded)
    }

    /// A file for incoming bytes. It has no name, and disappears when it is dropped.
    pub(crate) fn incoming(&self) -> io::Result<Incoming> {
        let path = self.path.join(format!("incoming.{:016x}", fastrand::u64(..)));
        let file = File::options().read(true).write(true).create_new(true).open(&path)?;
        fs::remove_file(&path)?;
        Ok(Incoming(file))
    }

    fn remove_unfinished(&self) -> io::Result<()> {
        for entry in fs::read_dir(&self.path)? {
            let path = entry?.path();
            if path != self.current_path() {
                file::remove_durably(&path)?;
            }
        }
        Ok(())
    }

    fn current_path(&self) -> PathBuf {
        self.path.join("current")
    }
}

/// A snapshot on its way in.
pub(crate) struct Incoming(File);

impl Incoming {
    /// Adds bytes at the end. Blocks.
    pub(crate) fn add(&mut self, bytes: &[u8]) -> io::Result<()> {
        io::Write::write_all(&mut self.0, bytes)
    }

    /// Returns the complete snapshot, and the end of the archive that belongs to it. Blocks.
    pub(crate) fn finish(self) -> io::Result<(RaftSnapshot, ArchivePosition)> {
        let bytes = SnapshotBytes(Arc::new(self.0));
        let loaded = decode(&bytes.read_all()?).map_err(io::Error::other)?;
        Ok((RaftSnapshot { meta: loaded.meta, snapshot: bytes }, loaded.archived))
    }
}

fn is_newer(meta: &SnapshotMeta, current: Option<&SnapshotMeta>) -> bool {
    current.is_none_or(|current| meta.last_log_id > current.last_log_id)
}

fn decode(bytes: &[u8]) -> Result<Loaded, codec::Error> {
    let (head, used) = codec::decode_first::<SnapshotHead>(bytes)?;
    let SnapshotState(mut state) = codec::decode(&bytes[used..])?;
    state.intern_agents();
    let archived = head.archived;
    let meta = convert::snapshot_meta(head)?;
    Ok(Loaded { meta, archived, state })
}
