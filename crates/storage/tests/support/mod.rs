//! What the tests of the log share.
#![allow(dead_code, reason = "each test binary uses its own part")]

use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};

use baton_storage::log::{Done, Log, LogDisk, OpenError, Recovered};
use baton_storage::position::{Position, Vote};

/// Opens the log of member 1; a failure of the disk ends the test.
pub(crate) fn open(folder: &Path) -> Result<(Log, Recovered), OpenError> {
    Log::open(folder, 1, Arc::new(|error| panic!("the disk failed: {error}")))
}

/// What stands between a write and its answer: sled's own file, or the journal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kept {
    Sled,
    Journal,
}

pub(crate) const BOTH: [Kept; 2] = [Kept::Sled, Kept::Journal];

/// The same, and what is acknowledged stands there from now on.
pub(crate) fn open_with(folder: &Path, kept: Kept) -> Result<(Log, Recovered), OpenError> {
    let (log, found) = open(folder)?;
    if kept == Kept::Journal {
        log.keep_journal()?;
    }
    Ok((log, found))
}

pub(crate) fn at(term: u64, index: u64) -> Position {
    Position { term, index }
}

pub(crate) fn vote(term: u64, node: u64) -> Vote {
    Vote { term, node, committed: false }
}

/// Bytes that tell which entry they belong to.
pub(crate) fn body(index: u64, len: usize) -> Vec<u8> {
    (0..len).map(|i| (index as usize * 31 + i) as u8).collect()
}

/// A callback, and where to wait for it.
pub(crate) fn done() -> (Done, Receiver<std::io::Result<()>>) {
    let (answer, answered) = channel();
    let done = Box::new(move |result| answer.send(result).unwrap());
    (done, answered)
}

/// Makes a write, and waits until it is durable or has failed.
pub(crate) fn durably(write: impl FnOnce(Done) -> std::io::Result<()>) -> std::io::Result<()> {
    let (done, answered) = done();
    write(done)?;
    answered.recv().unwrap()
}

/// Appends one entry of this length in term 1, and waits for the answer.
pub(crate) fn append_sized(log: &Log, index: u64, len: usize) -> std::io::Result<()> {
    durably(|done| log.append(vec![(at(1, index), body(index, len))], done))
}

/// Appends entries with small bodies and waits until they are durable.
pub(crate) fn append(log: &Log, term: u64, indexes: impl IntoIterator<Item = u64>) {
    let entries = indexes.into_iter().map(|i| (at(term, i), body(i, 100))).collect();
    durably(|done| log.append(entries, done)).unwrap();
}

pub(crate) fn save_vote(log: &Log, vote: Vote) {
    durably(|done| log.save_vote(vote, done)).unwrap();
}

/// The indexes that were recovered, after a check of each body.
pub(crate) fn indexes(recovered: &Recovered) -> Vec<u64> {
    for (position, bytes) in &recovered.entries {
        assert_eq!(*bytes, body(position.index, bytes.len()));
    }
    recovered.entries.iter().map(|(p, _)| p.index).collect()
}
