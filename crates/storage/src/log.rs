//! Raft's log and vote on disk. Entries are in order, and a checksum chain links them. Writing an entry only puts it
//! into the database's memory. One thread then flushes for all waiting writers at once, and answers them in order. A
//! vote is also in the hard state before it is answered.

mod checkpoint;
mod disk;
mod fault;
mod flusher;
mod journal;
pub(crate) mod records;
mod recover;
mod replay;
mod sweeper;
mod watchdog;
mod worker;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::time::Duration;

use crate::ballast;
use crate::codec;
use crate::db::Db;
use crate::hard_state::Identity;
use crate::layout::Prefix;
use crate::position::{Position, Reach, Vote};
use crate::table::{self, Table};

use flusher::{Change, FlushRequest};
use journal::Put;
use records::{Entry, PURGED, Purged, VOTE};
use recover::{RecoveredLog, recover};
use sweeper::Sweeper;
use watchdog::FlushTimer;
use worker::{Worker, closed_error};

pub use disk::LogDisk;
pub use fault::OpenError;

/// Called once, on the flusher's thread, when something is durable or has failed.
pub type Done = Box<dyn FnOnce(io::Result<()>) + Send>;

/// Called when a write or a sync failed. What is on disk is unknown then, so the process must end instead of trying
/// again.
pub type OnFailure = Arc<dyn Fn(&io::Error) + Send + Sync>;

/// What the log held when it was opened.
#[derive(Debug, PartialEq, Eq)]
pub struct Recovered {
    /// Who this member is.
    pub identity: Identity,
    /// The cluster's id; empty before the first start.
    pub cluster: String,
    /// The last vote.
    pub vote: Option<Vote>,
    /// An entry known to be committed, if any.
    pub committed: Option<Position>,
    /// The last entry that was purged: a snapshot holds it.
    pub purged: Option<Position>,
    /// The entries after it.
    pub entries: Vec<(Position, Vec<u8>)>,
    /// How many entries at the end were dropped because a crash left them half written. They were never acknowledged.
    pub dropped: usize,
}

/// The vote and the end of the log, for the next hard state.
#[derive(Debug, Clone, Copy, Default)]
struct LogEnd {
    vote: Option<Vote>,
    last: Option<Position>,
    /// The checksum chained over all entries up to `last`.
    chain: u32,
    committed: Option<Position>,
    purged: Option<Purged>,
}

/// The open log. Entries and votes are one sequence, so all writes must come from one thread.
pub struct Log {
    db: Db,
    folder: PathBuf,
    entries: Table<Entry>,
    log_end: Mutex<LogEnd>,
    on_failure: OnFailure,
    flusher: Worker<FlushRequest>,
    sweeper: Sweeper,
    reached: Arc<Reached>,
    flushing: FlushTimer,
}

/// How far the data on disk reaches, as of the last sync; never more than the disk holds.
#[derive(Debug, Default)]
pub struct Reached(Mutex<Reach>);

impl Reached {
    /// The current value.
    pub fn get(&self) -> Reach {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sets the value after a sync.
    pub fn set(&self, vote: Option<Vote>, last: Option<Position>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Reach::of(vote, last);
    }
}

impl Log {
    /// Opens or creates the log of member `node` in `folder`.
    ///
    /// # Errors
    /// As [`OpenError`]. If the data is damaged or went back in time, the member must not serve.
    pub fn open(folder: &Path, node: u64, on_failure: OnFailure) -> Result<(Self, Recovered), OpenError> {
        let RecoveredLog { files, state, log_end, recovered } = recover(folder, node)?;
        let (db, folder) = (files.db.clone(), folder.to_path_buf());
        let (reached, flushing) = (Arc::new(Reached::default()), FlushTimer::default());
        // From the database, because the hard state may be a moment behind it.
        reached.set(log_end.vote, log_end.last);
        let flusher =
            flusher::start(files, state, log_end, reached.clone(), flushing.clone(), on_failure.clone())?;
        let sweeper = Sweeper::start(db.table(Prefix::Log), on_failure.clone())?;
        if let Some(purged) = recovered.purged {
            // A crash may have interrupted the sweep.
            sweeper.sweep(purged.index);
        }
        let (entries, log_end) = (db.table(Prefix::Log), Mutex::new(log_end));
        let log = Self { db, folder, entries, log_end, on_failure, flusher, sweeper, reached, flushing };
        Ok((log, recovered))
    }

    /// The size of the database on disk, in bytes.
    ///
    /// # Errors
    /// Those of the file system, and as [`Db::check_blobs`].
    pub fn size_bytes(&self) -> io::Result<u64> {
        self.db.check_blobs()?;
        self.db.size_bytes()
    }

    /// The last entry and the chain's value after truncating the log to `at`. If the log does not hold `at`, they are
    /// those of the last purge.
    fn end_at(&self, at: Option<Position>) -> io::Result<(Option<Position>, u32)> {
        if let Some(position) = at
            && let Some(entry) = self.entries.get(position.index).map_err(to_io_error)?
        {
            return Ok((at, entry.chain));
        }
        let purges: Table<Purged> = self.db.table(Prefix::Head);
        let purged = purges.get(PURGED).map_err(to_io_error)?;
        Ok(purged.map_or((None, 0), |p| (Some(p.position), p.chain)))
    }

    fn report_failure<T>(&self, result: io::Result<T>) -> io::Result<T> {
        result.inspect_err(|error| (self.on_failure)(error))
    }

    /// Asks the flusher and waits for its answer.
    fn make_durable(&self, change: Change) -> io::Result<()> {
        let (answer, answered) = mpsc::sync_channel(1);
        // Sending fails only if the caller below has stopped waiting.
        self.flusher.submit((change, Box::new(move |result| drop(answer.send(result)))))?;
        answered.recv().unwrap_or_else(|_| Err(closed_error()))
    }

    fn log_end(&self) -> MutexGuard<'_, LogEnd> {
        self.log_end.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl LogDisk for Log {
    fn append(&self, entries: Vec<(Position, Vec<u8>)>, done: Done) -> io::Result<()> {
        let mut log_end = self.log_end();
        let mut puts = Vec::with_capacity(entries.len());
        for (position, body) in entries {
            let entry = Entry::chained(log_end.chain, position, body);
            check_order(log_end.last, position)?;
            let (index, record) = (position.index, codec::encode(&entry));
            self.report_failure(self.entries.put_encoded(index, &record))?;
            log_end.chain = entry.chain;
            log_end.last = Some(position);
            puts.push(Put { index, record });
        }
        self.flusher.submit((Change::Write(*log_end, puts), done))
    }

    fn save_vote(&self, vote: Vote, done: Done) -> io::Result<()> {
        let mut log_end = self.log_end();
        let votes: Table<Vote> = self.db.table(Prefix::Head);
        self.report_failure(votes.put(VOTE, &vote))?;
        log_end.vote = Some(vote);
        self.flusher.submit((Change::Write(*log_end, Vec::new()), done))
    }

    fn note_committed(&self, committed: Option<Position>) {
        self.log_end().committed = committed;
    }

    fn join_cluster(&self, cluster: &str) -> io::Result<()> {
        self.make_durable(Change::Cluster(cluster.to_owned()))
    }

    fn truncate_after(&self, after: Option<Position>) -> io::Result<()> {
        let mut log_end = self.log_end();
        let first = after.map_or(0, |position| position.index + 1);
        let Some(last) = log_end.last.filter(|last| last.index >= first) else { return Ok(()) };
        (log_end.last, log_end.chain) = self.end_at(after)?;
        // The hard state goes first: it must never claim more entries than the database holds.
        self.make_durable(Change::Write(*log_end, Vec::new()))?;
        for index in (first..=last.index).rev() {
            self.report_failure(self.entries.remove(index))?;
        }
        Ok(())
    }

    fn purge(&self, through: Position) -> io::Result<()> {
        let mut log_end = self.log_end();
        let purges: Table<Purged> = self.db.table(Prefix::Head);
        let purged = purges.get(PURGED).map_err(to_io_error)?;
        if purged.is_some_and(|purged| purged.position.index >= through.index) {
            return Ok(());
        }
        let beyond = log_end.last.is_none_or(|last| last.index < through.index);
        let chain = match beyond {
            true => records::chain_start(through),
            false => self.end_at(Some(through))?.1,
        };
        let purged = Purged { position: through, chain };
        self.report_failure(purges.put(PURGED, &purged))?;
        log_end.purged = Some(purged);
        if beyond {
            log_end.last = Some(through);
            log_end.chain = chain;
        }
        self.sweeper.sweep(through.index);
        Ok(())
    }

    fn keep_journal(&self) -> io::Result<()> {
        self.make_durable(Change::Journal)
    }

    fn reached(&self) -> Arc<Reached> {
        Arc::clone(&self.reached)
    }

    fn flushing_for(&self) -> Option<Duration> {
        self.flushing.time()
    }

    fn free_bytes(&self) -> io::Result<u64> {
        ballast::free_bytes(&self.folder)
    }
}

fn check_order(last: Option<Position>, next: Position) -> io::Result<()> {
    // The first entry of a log may have any index, because a snapshot can precede it.
    match last {
        Some(last) if next.index != last.index + 1 => Err(io::Error::new(
            io::ErrorKind::InvalidInput,
            format!("the entry {next} does not follow the entry {last}"),
        )),
        _ => Ok(()),
    }
}

fn to_io_error(error: table::Error) -> io::Error {
    match error {
        table::Error::Io(error) => error,
        error => io::Error::new(io::ErrorKind::InvalidData, error.to_string()),
    }
}

/// Sixteen random bytes in hexadecimal: an incarnation or a cluster's id.
///
/// # Errors
/// If the system has no random source.
pub fn random_id() -> io::Result<String> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes)?;
    Ok(bytes.iter().map(|byte| format!("{byte:02x}")).collect())
}
