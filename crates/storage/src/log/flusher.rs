//! The thread that makes the log durable. It takes everything that is waiting, flushes once and answers in order. It
//! writes the hard state at once if a vote depends on it, and otherwise a few milliseconds later.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use super::journal::{Journal, Put};
use super::watchdog::{FlushTimer, Watchdog};
use super::worker::Worker;
use super::{Done, LogEnd, OnFailure, Reached};
use crate::ballast::is_full;
use crate::db::Db;
use crate::hard_state::{self, HardState, HardStateFile};

/// A request to make a change durable, and its callback.
pub(super) type FlushRequest = (Change, Done);

pub(super) enum Change {
    Write(LogEnd, Vec<Put>),
    Cluster(String),
    Journal,
}

/// The files that the thread writes.
pub(super) struct Files {
    pub(super) db: Db,
    pub(super) folder: PathBuf,
    pub(super) file: HardStateFile,
    /// With a journal, entries are durable once they are in it. Without one, the database is flushed.
    pub(super) journal: Option<Journal>,
}

/// Starts the thread.
pub(super) fn start(
    files: Files,
    written: HardState,
    log_end: LogEnd,
    reached: Arc<Reached>,
    flushing: FlushTimer,
    on_failure: OnFailure,
) -> io::Result<Worker<FlushRequest>> {
    let watchdog = Watchdog::start(flushing, on_failure.clone())?;
    // The file can be a few milliseconds older than the database.
    let LogEnd { vote, last, chain, .. } = log_end;
    let state = HardState { vote, last, chain, ..written.clone() };
    let (behind_since, failure) = (None, None);
    let mut rounds =
        FlushLoop { files, written, behind_since, state, reached, watchdog, on_failure, failure };
    Worker::start("baton-flush", move |requests| rounds.run(&requests))
}

struct FlushLoop {
    files: Files,
    /// The hard state in the file.
    written: HardState,
    /// Since when the file has been behind the database.
    behind_since: Option<Instant>,
    /// The hard state that matches the database.
    state: HardState,
    reached: Arc<Reached>,
    watchdog: Watchdog,
    on_failure: OnFailure,
    /// The first write or sync that failed.
    failure: Option<(io::ErrorKind, String)>,
}

/// How long the hard state may be behind the database.
const MAX_HARD_STATE_LAG: Duration = Duration::from_millis(20);

impl FlushLoop {
    fn run(&mut self, requests: &Receiver<FlushRequest>) {
        while let Some(first) = self.next(requests) {
            let round = std::iter::once(first).chain(requests.try_iter());
            let Round { next, log_end, puts, waiting, journal } = gather(&self.state, round);
            if self.failure.is_none() {
                let made = self.make_durable(next, log_end, puts);
                let made = made.and_then(|()| if journal { self.keep_journal() } else { Ok(()) });
                self.record_failure(made);
            }
            // After a failure the content of the disk is unknown, so every later request fails too.
            for done in waiting {
                done(match &self.failure {
                    None => Ok(()),
                    Some((kind, text)) => Err(io::Error::new(*kind, text.clone())),
                });
            }
        }
    }

    /// Waits for the next request; `None` once the log is closed. If none arrives in time, it writes an outdated hard
    /// state.
    fn next(&mut self, requests: &Receiver<FlushRequest>) -> Option<FlushRequest> {
        let Some(since) = self.behind_since.filter(|_| self.failure.is_none()) else {
            return requests.recv().ok();
        };
        requests.recv_timeout(MAX_HARD_STATE_LAG.saturating_sub(since.elapsed())).ok().or_else(|| {
            let written = self.write_hard_state();
            self.record_failure(written);
            requests.recv().ok()
        })
    }

    /// Keeps a failure, and reports it.
    fn record_failure(&mut self, result: io::Result<()>) {
        if let Err(error) = result {
            (self.on_failure)(&error);
            self.failure = Some((error.kind(), error.to_string()));
        }
    }

    /// Writes the journal or flushes the database first: the hard state must never claim more than they hold.
    fn make_durable(&mut self, next: HardState, log_end: Option<LogEnd>, puts: Vec<Put>) -> io::Result<()> {
        let watched = self.watchdog.begin();
        let stage =
            tracing::debug_span!(target: "stage", "fsync", through = next.last.map(|last| last.index));
        stage.in_scope(|| match (&mut self.files.journal, log_end) {
            (Some(journal), Some(log_end)) => journal.write(&log_end, puts),
            (Some(_), None) => Ok(()),
            (None, _) => self.files.db.flush(),
        })?;
        self.reached.set(next.vote, next.last);
        self.state = next;
        self.behind_since.get_or_insert_with(Instant::now);
        drop(watched);
        if self.is_hard_state_due() { self.write_hard_state() } else { Ok(()) }
    }

    /// Whether the hard state must be written before the requests are answered. That is so for a vote, the cluster's id
    /// and a truncation. New entries can wait a little: the database holds them, and the other members remember how far
    /// this member's data reached. The hard state serves only to detect a database that went back in time.
    fn is_hard_state_due(&self) -> bool {
        let (new, old) = (&self.state, &self.written);
        let was_truncated = new.last.map(|last| last.index) < old.last.map(|last| last.index);
        let late = self.behind_since.is_some_and(|since| since.elapsed() >= MAX_HARD_STATE_LAG);
        (new.vote, &new.cluster) != (old.vote, &old.cluster) || was_truncated || late
    }

    /// Starts the journal. The hard state records this first: a program that does not know the journal must refuse the data
    /// before any entry is only there.
    fn keep_journal(&mut self) -> io::Result<()> {
        if self.files.journal.is_some() {
            return Ok(());
        }
        let journal = match Journal::start(&self.files.folder, &self.files.db, 0) {
            Err(error) if is_full(&error) => {
                tracing::warn!(%error, "there is no room for the log's journal: it is tried again at the next start");
                return Ok(());
            }
            started => started?,
        };
        self.files.journal = Some(journal);
        // Both slots, because a program that cannot read the newer one would use the other.
        self.write_hard_state()?;
        self.write_hard_state()
    }

    fn write_hard_state(&mut self) -> io::Result<()> {
        let _watched = self.watchdog.begin();
        self.state.seq = self.written.seq + 1;
        self.state.journal = self.files.journal.as_ref().map(Journal::sequence);
        self.files.file.write(&self.state).map_err(|error| match error {
            hard_state::Error::Io(error) => error,
            other => io::Error::other(other.to_string()),
        })?;
        self.written = self.state.clone();
        self.behind_since = None;
        Ok(())
    }
}

/// All requests that were waiting at once.
struct Round {
    /// The hard state after it.
    next: HardState,
    /// The end of the log after it; `None` if nothing was written to the log.
    log_end: Option<LogEnd>,
    puts: Vec<Put>,
    waiting: Vec<Done>,
    /// Whether to keep a journal from now on.
    journal: bool,
}

fn gather(state: &HardState, requests: impl Iterator<Item = FlushRequest>) -> Round {
    let (puts, waiting) = (Vec::new(), Vec::new());
    let mut round = Round { next: state.clone(), log_end: None, puts, waiting, journal: false };
    for (change, done) in requests {
        match change {
            Change::Write(log_end, mut puts) => {
                round.log_end = Some(log_end);
                round.puts.append(&mut puts);
                let next = &mut round.next;
                (next.vote, next.last, next.chain) = (log_end.vote, log_end.last, log_end.chain);
                // Entries may be committed elsewhere before they are durable here.
                if log_end.committed.map(|c| c.index) <= log_end.last.map(|l| l.index) {
                    next.committed = log_end.committed;
                }
            }
            Change::Cluster(cluster) => round.next.cluster = cluster,
            Change::Journal => round.journal = true,
        }
        round.waiting.push(done);
    }
    round
}
