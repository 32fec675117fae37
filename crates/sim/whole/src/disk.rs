//! A simulated disk for raft's log. Writes wait for a sync. A crash keeps some of the waiting writes, in order, and
//! loses the rest.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use baton_storage::hard_state::Identity;
use baton_storage::log::{Done, LogDisk, Reached, Recovered, random_id};
use baton_storage::position::{Position, Vote};
use tokio::sync::Notify;

/// Free space, bytes. Full disks are tested elsewhere.
const FREE_BYTES: u64 = 1 << 40;

/// A write that waits for the next sync.
enum Write {
    Entry(Position, Vec<u8>),
    Vote(Vote),
    Purge(Position),
    Committed(Option<Position>),
    /// Calls back when all writes before it are durable.
    Callback(Done),
}

/// The durable content of a disk, and the writes that wait.
#[derive(Default)]
struct DiskContent {
    identity: Option<Identity>,
    cluster: String,
    vote: Option<Vote>,
    committed: Option<Position>,
    purged: Option<Position>,
    entries: BTreeMap<u64, (Position, Vec<u8>)>,
    waiting: Vec<Write>,
    /// When each entry was appended, since the last start or truncation.
    appended_at: BTreeMap<u64, SystemTime>,
}

/// The disk of a member. Clones share it, and it survives the member's process.
#[derive(Clone, Default)]
pub(crate) struct Disk(Arc<Mutex<DiskContent>>);

impl DiskContent {
    fn last(&self) -> Option<Position> {
        self.entries.values().next_back().map(|(position, _)| *position).max(self.purged)
    }

    /// Makes a write durable. Returns the callback if it has one.
    fn persist(&mut self, write: Write) -> Option<Done> {
        match write {
            Write::Entry(position, body) => drop(self.entries.insert(position.index, (position, body))),
            Write::Vote(vote) => self.vote = Some(vote),
            Write::Committed(committed) => self.committed = committed,
            Write::Purge(through) => {
                self.purged = Some(through);
                self.entries = self.entries.split_off(&(through.index + 1));
            }
            Write::Callback(done) => return Some(done),
        }
        None
    }
}

impl Disk {
    fn lock(&self) -> MutexGuard<'_, DiskContent> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Opens the disk for a new process. `survives` gets the number of writes that waited when the last process ended,
    /// and returns how many of them were kept.
    pub(crate) fn open(
        &self,
        node: u64,
        sync_ms: u64,
        survives: impl Fn(usize) -> usize,
    ) -> io::Result<(Arc<dyn LogDisk>, Recovered)> {
        let mut content = self.lock();
        content.appended_at.clear();
        let waited = std::mem::take(&mut content.waiting);
        let survivors = survives(waited.len());
        for write in waited.into_iter().take(survivors) {
            // The process that waited for this callback has ended.
            drop(content.persist(write));
        }
        if content.identity.is_none() {
            content.identity = Some(Identity { node, incarnation: random_id()? });
        }
        let identity = content.identity.clone().ok_or_else(|| io::Error::other("no identity"))?;
        let found = Recovered {
            identity,
            cluster: content.cluster.clone(),
            vote: content.vote,
            committed: content.committed.filter(|committed| Some(*committed) <= content.last()),
            purged: content.purged,
            entries: content.entries.values().cloned().collect(),
            dropped: 0,
        };
        let log = SimulatedLog { disk: self.clone(), reached: Arc::default(), sync_request: Arc::default() };
        log.reached.set(content.vote, content.last());
        drop(content);
        tokio::spawn(sync(self.clone(), Arc::clone(&log.reached), Arc::clone(&log.sync_request), sync_ms));
        Ok((Arc::new(log), found))
    }

    /// When the running process appended an entry, unless it has truncated the log since.
    pub(crate) fn appended_at(&self, index: u64) -> Option<SystemTime> {
        self.lock().appended_at.get(&index).copied()
    }

    /// Makes the first `count` waiting writes durable, and calls back in order.
    fn flush(&self, reached: &Reached, count: usize) {
        let mut content = self.lock();
        let writes: Vec<Write> = content.waiting.drain(..count).collect();
        let callbacks: Vec<Done> = writes.into_iter().filter_map(|write| content.persist(write)).collect();
        reached.set(content.vote, content.last());
        drop(content);
        callbacks.into_iter().for_each(|done| done(Ok(())));
    }
}

/// Syncs the disk when asked to. A sync covers the writes that wait when it begins.
async fn sync(disk: Disk, reached: Arc<Reached>, sync_request: Arc<Notify>, longest_ms: u64) {
    loop {
        sync_request.notified().await;
        let count = disk.lock().waiting.len();
        tokio::time::sleep(Duration::from_micros(fastrand::u64(100..=1000 * longest_ms.max(1)))).await;
        // A truncation can have flushed some of them in the meantime.
        let count = disk.lock().waiting.len().min(count);
        disk.flush(&reached, count);
        if !disk.lock().waiting.is_empty() {
            sync_request.notify_one();
        }
    }
}

/// The log of one process on a [`Disk`].
struct SimulatedLog {
    disk: Disk,
    reached: Arc<Reached>,
    sync_request: Arc<Notify>,
}

impl SimulatedLog {
    fn write(&self, writes: impl IntoIterator<Item = Write>) {
        self.disk.lock().waiting.extend(writes);
        self.sync_request.notify_one();
    }

    fn flush(&self) {
        let count = self.disk.lock().waiting.len();
        self.disk.flush(&self.reached, count);
    }
}

impl LogDisk for SimulatedLog {
    fn append(&self, entries: Vec<(Position, Vec<u8>)>, done: Done) -> io::Result<()> {
        self.disk.lock().appended_at.extend(entries.iter().map(|(at, _)| (at.index, SystemTime::now())));
        let entries = entries.into_iter().map(|(position, body)| Write::Entry(position, body));
        self.write(entries.chain([Write::Callback(done)]));
        Ok(())
    }

    fn save_vote(&self, vote: Vote, done: Done) -> io::Result<()> {
        self.write([Write::Vote(vote), Write::Callback(done)]);
        Ok(())
    }

    fn note_committed(&self, committed: Option<Position>) {
        self.disk.lock().waiting.push(Write::Committed(committed));
    }

    fn join_cluster(&self, cluster: &str) -> io::Result<()> {
        self.flush();
        self.disk.lock().cluster = cluster.to_owned();
        Ok(())
    }

    fn truncate_after(&self, after: Option<Position>) -> io::Result<()> {
        self.disk.lock().appended_at.clear();
        self.flush();
        let mut content = self.disk.lock();
        let first = after.map_or(0, |position| position.index + 1);
        content.entries.split_off(&first);
        self.reached.set(content.vote, content.last());
        Ok(())
    }

    fn purge(&self, through: Position) -> io::Result<()> {
        self.disk.lock().waiting.push(Write::Purge(through));
        Ok(())
    }

    fn reached(&self) -> Arc<Reached> {
        Arc::clone(&self.reached)
    }

    fn free_bytes(&self) -> io::Result<u64> {
        Ok(FREE_BYTES)
    }
}
