//! A small record that is replaced often, in a file with two slots. Writes alternate between the slots, so a torn write
//! leaves the previous record intact.

use std::fs::File;
use std::io;
use std::marker::PhantomData;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use crate::codec::{self, Record};
use crate::file;
use crate::sync;

/// A record that is kept in two slots.
pub trait Slotted: Record {
    /// The size of a slot in bytes.
    const SLOT_BYTES: usize;

    /// Counts writes: if both slots are intact, the larger count is the newer record.
    fn seq(&self) -> u64;
}

/// Why a slot file cannot be read or written.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Neither slot can be read, or a newer Baton wrote one of them.
    #[error("{}: neither slot can be read: {reason}", .path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The first slot's error, or that of the slot that a newer Baton wrote.
        reason: codec::Error,
    },
    /// An error of the file system.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// The open file.
#[derive(Debug)]
pub struct SlotFile<R> {
    file: File,
    path: PathBuf,
    record_type: PhantomData<fn(R)>,
}

impl<R: Slotted> SlotFile<R> {
    /// Creates the file durably, with `first` in both slots.
    ///
    /// # Errors
    /// Those of the file system.
    pub fn create(path: &Path, first: &R) -> Result<Self, Error> {
        // Both slots exist from the start, so later writes do not change the file's length, and `fdatasync` writes only
        // the slot.
        let mut bytes = encode_slot(first)?;
        bytes.resize(2 * R::SLOT_BYTES, 0);
        bytes.copy_within(..R::SLOT_BYTES, R::SLOT_BYTES);
        file::write_durably(path, &bytes)?;
        Ok(Self::open(path)?.0)
    }

    /// Opens the file and reads the newer intact slot.
    ///
    /// # Errors
    /// As [`Error`]; [`io::ErrorKind::NotFound`] if the file does not exist.
    pub fn open(path: &Path) -> Result<(Self, R), Error> {
        let file = file::open_to_update(path)?;
        let record = read_newer(&file, path)?;
        let path = path.to_path_buf();
        Ok((Self { file, path, record_type: PhantomData }, record))
    }

    /// Writes a slot and syncs it. The record's `seq` selects the slot, so it must rise by one with each write.
    ///
    /// # Errors
    /// Those of the file system; a failed sync must not be retried.
    pub fn write(&self, record: &R) -> Result<(), Error> {
        let at = record.seq() % 2 * R::SLOT_BYTES as u64;
        self.file
            .write_all_at(&encode_slot(record)?, at)
            .and_then(|()| sync::data(&self.file))
            .map_err(|error| file::named("write", &self.path, &error).into())
    }
}

fn encode_slot<R: Slotted>(record: &R) -> io::Result<Vec<u8>> {
    let mut bytes = codec::encode(record);
    if bytes.len() > R::SLOT_BYTES {
        return Err(io::Error::other("a record is larger than its slot"));
    }
    bytes.resize(R::SLOT_BYTES, 0);
    Ok(bytes)
}

fn read_newer<R: Slotted>(file: &File, path: &Path) -> Result<R, Error> {
    let read = |slot: u64| -> io::Result<Result<R, codec::Error>> {
        let mut bytes = vec![0; R::SLOT_BYTES];
        let at = slot * R::SLOT_BYTES as u64;
        match file.read_exact_at(&mut bytes, at) {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                Ok(Err(codec::Error::Truncated { have: 0, need: R::SLOT_BYTES }))
            }
            Err(error) => Err(file::named("read", path, &error)),
            Ok(()) => Ok(codec::decode_first(&bytes).map(|(record, _)| record)),
        }
    };
    match (read(0)?, read(1)?) {
        (Ok(a), Ok(b)) => Ok(if a.seq() > b.seq() { a } else { b }),
        // A slot with a newer format is not torn: a newer Baton wrote it, and the older record must not be used
        // instead.
        (Err(newer @ codec::Error::Newer { .. }), _) | (_, Err(newer @ codec::Error::Newer { .. })) => {
            Err(Error::Unreadable { path: path.to_path_buf(), reason: newer })
        }
        (Ok(whole), Err(_)) | (Err(_), Ok(whole)) => Ok(whole),
        (Err(reason), Err(_)) => Err(Error::Unreadable { path: path.to_path_buf(), reason }),
    }
}
