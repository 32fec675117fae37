//! Stored: append-only (see CONTRIBUTING). The agent's memory: a file of facts. Each fact is synced before the
//! agent acts upon it.
//!
//! The file is `header | line | line | …`, each in the codec's envelope. The header has the journal's ID, which is the
//! agent's incarnation: an agent that loses its journal counts as another agent. A line has the hash of everything
//! before it, so that a changed, missing or misplaced line is noticed. A last line that a crash cut off was never acted
//! upon, and is dropped.

mod fact;
mod writer;

#[cfg(test)]
mod released;
#[cfg(test)]
mod tests;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use baton_storage::codec::{self, Record};
use baton_storage::file::write_durably;
use serde::{Deserialize, Serialize};

pub use fact::{Fact, Facts, Newest, Open, Owner, Started};

pub(crate) use fact::hash;
pub(crate) use writer::Journal;

/// The first record of the file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Header {
    /// 128 random bits in hex.
    incarnation: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Line {
    previous: u64,
    fact: Fact,
}

impl Record for Header {
    const MAGIC: u8 = 0xa3;
    const VERSION: u16 = 1;
}

impl Record for Line {
    const MAGIC: u8 = 0xa4;
    const VERSION: u16 = 3;

    /// Each line has the oldest version possible, so agents can go back until the cluster version is raised.
    fn version(&self) -> u16 {
        self.fact.version()
    }

    fn upgrade(version: u16, body: &[u8]) -> Result<Line, codec::Error> {
        match version {
            1 | 2 => codec::decode_body(body),
            found => Err(codec::Error::Unreadable { found, known: Self::VERSION }),
        }
    }
}

/// Why a journal cannot be continued.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    /// There is none, or an empty one: the agent begins a new one.
    #[error("there is no journal")]
    Missing,
    /// Its bytes have changed: the agent begins a new one.
    #[error("the journal is damaged at byte {at}: {what}")]
    Damaged { at: usize, what: String },
    /// A newer Baton wrote it. It cannot be read, and must be kept.
    #[error("{path} cannot be read: {what}", path = path.display())]
    Newer { path: PathBuf, what: codec::Error },
    #[error("{path}: {what}", path = path.display())]
    Io { path: PathBuf, what: io::Error },
}

/// What the file holds, and where it ends.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Contents {
    pub(crate) incarnation: String,
    pub(crate) facts: Facts,
    /// Hash of everything up to the end.
    chain_hash: u64,
    /// Bytes up to the end of the last whole line.
    length: usize,
}

/// Reads the journal without changing it.
///
/// # Errors
/// See [`Error`]; only after `Missing` and `Damaged` may the agent begin a new journal.
pub(crate) fn read(path: &Path) -> Result<Contents, Error> {
    match fs::read(path) {
        Ok(bytes) => replay(&bytes, path),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Err(Error::Missing),
        Err(what) => Err(Error::Io { path: path.to_owned(), what }),
    }
}

/// Writes a new journal with this ID, durably.
pub(crate) fn create(path: &Path, incarnation: &str, facts: &Facts) -> io::Result<Contents> {
    let (bytes, chain_hash) = compact(incarnation, facts);
    write_durably(path, &bytes)?;
    Ok(Contents { incarnation: incarnation.into(), facts: facts.clone(), chain_hash, length: bytes.len() })
}

/// The whole file with as few lines as possible, and the hash of its last line.
fn compact(incarnation: &str, facts: &Facts) -> (Vec<u8>, u64) {
    let mut bytes = codec::encode(&Header { incarnation: incarnation.to_owned() });
    let mut chain_hash = hash(&bytes);
    for fact in facts.lines() {
        append_line(&mut bytes, &mut chain_hash, fact);
    }
    (bytes, chain_hash)
}

fn append_line(bytes: &mut Vec<u8>, chain_hash: &mut u64, fact: Fact) {
    let line = codec::encode(&Line { previous: *chain_hash, fact });
    // The line contains the previous hash, so its own hash covers all lines.
    *chain_hash = hash(&line);
    bytes.extend_from_slice(&line);
}

/// For the fuzzer: no input may cause a panic.
#[cfg(feature = "fuzzing")]
pub(crate) fn read_bytes(bytes: &[u8]) {
    let _ = replay(bytes, Path::new(""));
    baton_storage::fuzzing::read::<Header>(bytes);
    baton_storage::fuzzing::read::<Line>(bytes);
}

/// `path` is only for the error's text.
fn replay(bytes: &[u8], path: &Path) -> Result<Contents, Error> {
    if bytes.is_empty() {
        return Err(Error::Missing);
    }
    let damaged = |at, what: codec::Error| match what {
        codec::Error::Newer { .. } | codec::Error::Unreadable { .. } => {
            Error::Newer { path: path.to_owned(), what }
        }
        what => Error::Damaged { at, what: what.to_string() },
    };
    let (header, mut at) = codec::decode_first::<Header>(bytes).map_err(|error| damaged(0, error))?;
    let mut chain_hash = hash(&bytes[..at]);
    let mut facts = Facts::default();
    while !is_torn_tail(&bytes[at..]) {
        let (line, used) = codec::decode_first::<Line>(&bytes[at..]).map_err(|error| damaged(at, error))?;
        if line.previous != chain_hash {
            return Err(Error::Damaged { at, what: "it does not follow the line before it".into() });
        }
        chain_hash = hash(&bytes[at..at + used]);
        facts.absorb(line.fact);
        at += used;
    }
    Ok(Contents { incarnation: header.incarnation, facts, chain_hash, length: at })
}

/// Whether the rest is empty, or what a crash during a write leaves: a line that is cut off, or zeros where the file's
/// length reached the disk before its bytes. Whether a synced line is missing shows in the attempts' directories
/// (`data_dir.rs`).
fn is_torn_tail(rest: &[u8]) -> bool {
    let cut = || matches!(codec::decode_first::<Line>(rest), Err(codec::Error::Truncated { .. }));
    rest.iter().all(|byte| *byte == 0) || cut()
}
