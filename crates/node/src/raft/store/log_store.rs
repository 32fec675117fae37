//! Raft's log as openraft needs it. It is durable in [`baton_storage::log`], and in memory since the last purge, so
//! that a running cluster never reads it from disk.

use std::fmt::Debug;
use std::io;
use std::ops::RangeBounds;
use std::path::Path;
use std::sync::{Arc, RwLock};
use std::time::Instant;

use baton_storage::codec;
use baton_storage::hard_state::Identity;
use baton_storage::log::{Log, LogDisk, OnFailure, Recovered};
use baton_storage::position::Position;
use baton_storage::sabotage::{self, Bug};
use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::{EntryPayload, LogState, OptionalSend, RaftLogReader};
use tokio::sync::oneshot;

use super::convert;
use super::formats::Append;
use super::log_cache::LogCache;
use crate::blocking::{run_blocking, run_blocking_io};
use crate::locks::{read_lock, write_lock};
use crate::raft::types::*;

/// Entries are sent to a follower in messages of about this many bytes.
const MESSAGE_BYTES: usize = 1024 * 1024;

/// The log; a clone is another handle to the same one.
#[derive(Clone)]
pub(crate) struct LogStore {
    log: Arc<dyn LogDisk>,
    cache: Arc<RwLock<Cache>>,
}

/// What the log held when it was opened, apart from the entries.
pub(crate) struct Opened {
    pub(crate) store: LogStore,
    pub(crate) identity: Identity,
    pub(crate) cluster: String,
    pub(crate) purged: Option<LogId>,
}

#[derive(Default)]
struct Cache {
    entries: LogCache,
    purged: Option<LogId>,
    vote: Option<Vote>,
    committed: Option<LogId>,
    /// The cluster time of the batch that was appended last, and when that was.
    received: Option<(u64, Instant)>,
}

impl LogStore {
    /// Opens the log of member `node`. Blocks.
    ///
    /// # Errors
    /// As [`Log::open`], or an entry that cannot be decoded.
    pub(crate) fn open(folder: &Path, node: u64, failure: OnFailure) -> anyhow::Result<Opened> {
        let (log, found) = Log::open(folder, node, failure)?;
        Self::over(Arc::new(log), found)
    }

    /// The log on any disk, with what was found there.
    ///
    /// # Errors
    /// An entry that cannot be decoded.
    pub(crate) fn over(log: Arc<dyn LogDisk>, found: Recovered) -> anyhow::Result<Opened> {
        if found.dropped > 0 {
            tracing::info!(
                entries = found.dropped,
                "the log's end was half written when the process ended; that write had not been acknowledged"
            );
        }
        let Recovered { identity, cluster, vote, committed, purged, entries, .. } = found;
        let mut cache = Cache {
            purged: purged.map(convert::log_id),
            vote: vote.map(convert::vote),
            committed: committed.map(convert::log_id),
            ..Cache::default()
        };
        for (at, body) in entries {
            cache.entries.load(at, body)?;
        }
        let purged = cache.purged;
        Ok(Opened { store: Self { log, cache: Arc::new(RwLock::new(cache)) }, identity, cluster, purged })
    }

    /// Every entry after `index`.
    ///
    /// # Errors
    /// An entry that cannot be decoded.
    pub(crate) fn entries_after(&self, index: Option<u64>) -> io::Result<Vec<Entry>> {
        let first = index.map_or(0, |index| index + 1);
        read_lock(&self.cache).entries.range(first..)
    }

    /// The log on disk.
    pub(crate) fn log(&self) -> &Arc<dyn LogDisk> {
        &self.log
    }

    /// The first committed entry here that a leader contradicts. `before` is an entry that was committed before this
    /// member started.
    pub(crate) fn first_conflict(&self, before: Option<Position>, asked: &Append) -> Option<Position> {
        let cache = read_lock(&self.cache);
        // A leader that was frozen or cut off can still offer entries that were never committed. Raft refuses its old vote.
        if cache.vote.is_some_and(|vote| convert::vote_record(&vote).is_after(&asked.vote)) {
            return None;
        }
        let committed = before.max(cache.committed.map(convert::position));
        first_conflict(committed, asked, |index| cache.entries.at(index))
    }

    /// The position of the last entry.
    pub(crate) fn last(&self) -> Option<Position> {
        let cache = read_lock(&self.cache);
        cache.entries.last().or(cache.purged).map(convert::position)
    }

    /// The size of all entries.
    pub(crate) fn bytes(&self) -> usize {
        read_lock(&self.cache).entries.bytes()
    }

    /// The position of the last committed entry.
    pub(crate) fn committed(&self) -> Option<Position> {
        read_lock(&self.cache).committed.map(convert::position)
    }

    pub(crate) fn contains(&self, position: Position) -> bool {
        read_lock(&self.cache).entries.at(position.index) == Some(position)
    }

    /// When the last batch was appended, if it has this cluster time and this process appended it.
    pub(crate) fn received_at(&self, stamp_ms: u64) -> Option<Instant> {
        read_lock(&self.cache).received.filter(|(time_ms, _)| *time_ms == stamp_ms).map(|(_, at)| at)
    }

    /// The newest membership among the entries.
    pub(crate) fn membership(&self) -> Option<Membership> {
        let cache = read_lock(&self.cache);
        let mut payloads = cache.entries.newest_first().filter_map(|entry| Some(entry.ok()?.payload));
        payloads.find_map(|payload| match payload {
            EntryPayload::Membership(membership) => Some(membership),
            _ => None,
        })
    }
}

impl RaftLogReader<Types> for LogStore {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<Entry>> {
        read_lock(&self.cache).entries.range(range)
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        read_lock(&self.cache).entries.first_of(start..end, MESSAGE_BYTES)
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(read_lock(&self.cache).vote)
    }
}

impl RaftLogStorage<Types> for LogStore {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let cache = read_lock(&self.cache);
        let last = cache.entries.last();
        Ok(LogState { last_purged_log_id: cache.purged, last_log_id: last.or(cache.purged) })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let (answer, answered) = oneshot::channel();
        let done = Box::new(move |result| {
            // This fails only if Raft has stopped waiting below.
            let _ = answer.send(result);
        });
        self.log.save_vote(convert::vote_record(vote), done)?;
        answered.await.map_err(io::Error::other)??;
        write_lock(&self.cache).vote = Some(*vote);
        Ok(())
    }

    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        self.log.note_committed(committed.map(convert::position));
        write_lock(&self.cache).committed = committed;
        Ok(())
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(read_lock(&self.cache).committed)
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let stage = tracing::debug_span!(target: "stage", "append", through = tracing::field::Empty);
        let _appending = stage.enter();
        let mut bodies = Vec::new();
        {
            // Entries are readable before they are durable, so that a follower's flush overlaps the leader's.
            let mut cache = write_lock(&self.cache);
            for entry in entries {
                if let EntryPayload::Normal(proposal) = &entry.payload {
                    cache.received = Some((proposal.batch.stamp.time_ms, Instant::now()));
                }
                let body = codec::encode(&convert::payload(&entry));
                let at = convert::position(entry.log_id);
                cache.entries.add(entry, body.as_slice().into());
                bodies.push((at, body));
            }
        }
        stage.record("through", bodies.last().map(|(at, _)| at.index));
        if sabotage::planted(Bug::EarlyAppendAck) {
            callback.io_completed(Ok(()));
            return self.log.append(bodies, Box::new(drop));
        }
        let done = Box::new(move |result| callback.io_completed(result));
        self.log.append(bodies, done)
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        let log = Arc::clone(&self.log);
        let after = last.map(convert::position);
        let first = after.map_or(0, |at| at.index + 1);
        run_blocking_io(move || log.truncate_after(after)).await?;
        write_lock(&self.cache).entries.truncate(first);
        Ok(())
    }

    async fn purge(&mut self, through: LogId) -> io::Result<()> {
        self.log.purge(convert::position(through))?;
        let mut cache = write_lock(&self.cache);
        cache.purged = Some(through);
        let given_up = cache.entries.purge(through.index + 1);
        drop(cache);
        // Freeing thousands of entries takes a moment, which would hold up Raft's own task.
        drop(run_blocking(move || drop(given_up)));
        Ok(())
    }
}

/// The first committed entry here where the leader has a different one. `own` returns the position of an entry in this
/// log.
fn first_conflict(
    committed: Option<Position>,
    request: &Append,
    own: impl Fn(u64) -> Option<Position>,
) -> Option<Position> {
    let committed = committed?.index;
    let positions = request.after.into_iter().chain(request.entries.iter().map(|entry| entry.at));
    let mut positions = positions.take_while(|at| at.index <= committed);
    positions.find_map(|at| own(at.index).filter(|own| *own != at))
}

#[cfg(test)]
mod tests {
    use baton_storage::position::Vote;

    use super::*;

    #[test]
    fn a_leader_may_replace_what_was_never_committed_and_nothing_else() {
        let at = |term, index| Position { term, index };
        let own = |index| (index <= 9).then_some(at(2, index));
        let vote = Vote { term: 3, node: 1, committed: true };
        let says = |after| Append { vote, after: Some(after), entries: Vec::new(), committed: None };
        let committed = Some(at(2, 7));
        assert_eq!(first_conflict(committed, &says(at(2, 7)), own), None);
        assert_eq!(first_conflict(committed, &says(at(3, 8)), own), None);
        assert_eq!(first_conflict(committed, &says(at(3, 7)), own), Some(at(2, 7)));
        assert_eq!(first_conflict(None, &says(at(3, 7)), own), None);
    }
}
