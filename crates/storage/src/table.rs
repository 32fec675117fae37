//! Typed records in sled's one tree. A record longer than a part is stored under several consecutive keys. Its envelope
//! has its length, so a record that a power cut left half written is detected.

use std::io;
use std::marker::PhantomData;

use crate::codec::{self, Record};
use crate::layout::{self, PART_BYTES, Prefix};

/// One kind of record, by index.
pub struct Table<R> {
    tree: sled::Tree,
    prefix: Prefix,
    record: PhantomData<fn() -> R>,
}

/// Why a record cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// An error of the disk.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The stored bytes cannot be decoded.
    #[error("record {index}: {error}")]
    Codec {
        /// The record's index.
        index: u64,
        /// What is wrong.
        error: codec::Error,
    },
}

impl<R: Record> Table<R> {
    pub(crate) fn new(tree: sled::Tree, prefix: Prefix) -> Self {
        Self { tree, prefix, record: PhantomData }
    }

    /// Writes a record at a free index, or over a record with the same number of parts. It is durable after the next
    /// flush, and never before an earlier write is.
    ///
    /// # Errors
    /// Those of the disk. After one, the database accepts no more writes.
    pub fn put(&self, index: u64, record: &R) -> io::Result<()> {
        self.put_encoded(index, &codec::encode(record))
    }

    /// As [`Table::put`], for a record that is already encoded.
    ///
    /// # Errors
    /// As [`Table::put`].
    pub fn put_encoded(&self, index: u64, bytes: &[u8]) -> io::Result<()> {
        for (part, value) in bytes.chunks(PART_BYTES).enumerate() {
            let part = u16::try_from(part).map_err(io::Error::other)?;
            self.tree.insert(layout::key(self.prefix, index, part), value)?;
        }
        Ok(())
    }

    /// Reads a record.
    ///
    /// # Errors
    /// As [`Error`].
    pub fn get(&self, index: u64) -> Result<Option<R>, Error> {
        self.range(index, index).next().map(|(_, r)| r).transpose()
    }

    /// Reads the records from `first` to `last`, both included, in order.
    pub fn range(&self, first: u64, last: u64) -> impl Iterator<Item = (u64, Result<R, Error>)> {
        let mut parts = self.parts(first, last).peekable();
        std::iter::from_fn(move || {
            let (index, mut bytes) = match parts.next()? {
                Ok((index, value)) => (index, value.to_vec()),
                Err(error) => return Some((0, Err(error.into()))),
            };
            while let Some(Ok((_, value))) =
                parts.next_if(|part| part.as_ref().is_ok_and(|(next, _)| *next == index))
            {
                bytes.extend_from_slice(&value);
            }
            let record = codec::decode(&bytes).map_err(|error| Error::Codec { index, error });
            Some((index, record))
        })
    }

    /// Removes the record at `index`, last part first, so that a half-removed record is detected as cut off.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn remove(&self, index: u64) -> io::Result<()> {
        let parts = self.tree.range(self.keys(index, index)).rev();
        for part in parts {
            self.tree.remove(part?.0)?;
        }
        Ok(())
    }

    /// Removes all records from `first` on, the last first, and returns their number.
    pub(crate) fn remove_from(&self, first: u64) -> io::Result<usize> {
        // sled's iterator repeats an error without end, so the first one must end the loop.
        let mut indexes =
            self.parts(first, u64::MAX).map(|part| Ok(part?.0)).collect::<io::Result<Vec<_>>>()?;
        indexes.dedup();
        indexes.iter().rev().try_for_each(|index| self.remove(*index))?;
        Ok(indexes.len())
    }

    /// Removes at most `limit` parts of the records up to `last`, the lowest first, and returns
    /// whether there may be more.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn remove_through(&self, last: u64, limit: usize) -> io::Result<bool> {
        let mut removed = 0;
        for part in self.tree.range(self.keys(0, last)).take(limit) {
            self.tree.remove(part?.0)?;
            removed += 1;
        }
        Ok(removed == limit)
    }

    fn keys(&self, first: u64, last: u64) -> std::ops::RangeInclusive<[u8; layout::KEY_LEN]> {
        layout::key(self.prefix, first, 0)..=layout::key(self.prefix, last, u16::MAX)
    }

    fn parts(&self, first: u64, last: u64) -> impl Iterator<Item = io::Result<(u64, sled::IVec)>> + use<R> {
        self.tree.range(self.keys(first, last)).map(|part| {
            let (key, value) = part?;
            let (index, _) = layout::parse(&key)
                .ok_or_else(|| io::Error::other("a key of an unknown shape is in the database"))?;
            Ok((index, value))
        })
    }
}
