//! The engine's state on this member, and the one place that changes it.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use baton_engine::command::LeaderFault;
use baton_engine::retention::DAY_MS;
use baton_engine::run::Run;
use baton_engine::{Batch, Reply, State};
use baton_storage::archive::ArchivePosition;
use futures::{Stream, StreamExt};
use openraft::storage::{EntryResponder, RaftStateMachine, Snapshot};
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder};
use parking_lot::{RwLock, RwLockReadGuard};
use tokio::sync::watch;
use tokio::task::yield_now;

use super::digest::{self, Digests};
use super::snapshot::{Loaded, RaftSnapshot, SnapshotBytes, SnapshotFolder};
use crate::blocking::{in_place, in_place_if, run_blocking_io};
use crate::locks::lock;
use crate::platform::Witness;
use crate::raft::archive::RunArchive;
use crate::raft::types::*;
use crate::threads;

/// How many steps an entry may concern before other tasks get another thread. Applying it then takes milliseconds.
const MAX_INLINE_STEPS: usize = 1000;
/// The same for its commands.
const MAX_INLINE_COMMANDS: usize = 128;
/// A longer wait for the state is worth giving other tasks another thread.
const MAX_INLINE_WAIT: Duration = Duration::from_millis(2);
/// After applying entries for this long, the task lets the heartbeats pass.
const MAX_TURN: Duration = Duration::from_millis(10);

thread_local! {
    static IS_READING: Cell<bool> = const { Cell::new(false) };
}

/// The state after all entries that were applied so far, and the archive of runs at rest.
pub struct Machine {
    state: RwLock<State>,
    archive: Arc<RunArchive>,
    applied: watch::Sender<u64>,
    applied_at: RwLock<Instant>,
    /// The last entry with commands that the state holds; changed under the state's lock.
    changed_by: AtomicU64,
    /// False only if no active run awaits the loss of the leader; changed under the state's lock.
    may_drill_leader: AtomicBool,
    digests: Digests,
    watched: Mutex<BTreeMap<WatchKey, watch::Sender<u64>>>,
}

impl Machine {
    fn new(state: State, archive: Arc<RunArchive>, applied: u64) -> Self {
        Self {
            state: RwLock::new(state),
            archive,
            applied: watch::Sender::new(applied),
            applied_at: RwLock::new(Instant::now()),
            changed_by: AtomicU64::new(applied),
            may_drill_leader: AtomicBool::new(true),
            digests: Digests::default(),
            watched: Mutex::default(),
        }
    }

    /// Reads the state. Nothing is applied while `look` runs, so it must be short. It must not read the state again,
    /// because both would wait forever for an entry between them.
    pub fn read<T>(&self, look: impl FnOnce(&State) -> T) -> T {
        debug_assert!(!IS_READING.replace(true), "the state is read twice");
        let seen = look(&self.state());
        debug_assert!(IS_READING.replace(false));
        seen
    }

    /// Locks the state for reading. If a long entry is being applied, other tasks get another thread meanwhile.
    fn state(&self) -> RwLockReadGuard<'_, State> {
        let wait = || in_place_if(!threads::all_need_state(), || self.state.read());
        self.state.try_read_for(MAX_INLINE_WAIT).unwrap_or_else(wait)
    }

    /// Reads a run, which may be in the archive, as [`Machine::read`]. `None` if there is no such run. Blocks.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn read_run<T>(&self, id: &str, look: impl FnOnce(&State, &Run) -> T) -> io::Result<Option<T>> {
        let seen = self.read(|state| match state.runs.get(id) {
            Some(run) => Ok(look(state, run)),
            None => Err((look, self.archive.find(id))),
        });
        match seen {
            Ok(seen) => Ok(Some(seen)),
            Err((_, None)) => Ok(None),
            Err((look, Some((_, row)))) => self.read_archived(row.count, look),
        }
    }

    /// As [`Machine::read_run`], for the run of a record in the archive. The record of a deleted run can outlast the
    /// plan version without which it cannot be read.
    pub(crate) fn read_archived<T>(
        &self,
        count: u64,
        look: impl FnOnce(&State, &Run) -> T,
    ) -> io::Result<Option<T>> {
        let Some(run) = self.archive.run(count)? else { return Ok(None) };
        Ok(self.read(|state| (!state.is_deleted(&run)).then(|| look(state, &run))))
    }

    /// Returns a run for work that is too long to hold the state's lock. `None` if there is no such run. Blocks.
    pub(crate) fn run(&self, id: &str) -> io::Result<Option<Arc<Run>>> {
        match self.read(|state| state.runs.get(id).map(Arc::clone)) {
            Some(run) => Ok(Some(run)),
            None => self.load(id),
        }
    }

    /// Reads a run from the archive; `None` if it is not there, or deleted. Every member answers alike, whether it has freed
    /// the room of a deleted run or not.
    fn load(&self, id: &str) -> io::Result<Option<Arc<Run>>> {
        let run = self.archive.load(id)?;
        Ok(run.filter(|run| !self.read(|state| state.is_deleted(run))))
    }

    /// The archive of runs at rest.
    pub(crate) fn archive(&self) -> &Arc<RunArchive> {
        &self.archive
    }

    /// A copy of the state, and the last entry with commands that it holds.
    pub(crate) fn copy(&self) -> (u64, State) {
        self.read(|state| (self.changed_by.load(Ordering::Relaxed), state.clone()))
    }

    /// Whether a drill may await the loss of the leader. Takes no lock.
    pub(crate) fn may_drill_leader(&self) -> bool {
        self.may_drill_leader.load(Ordering::Relaxed)
    }

    /// The drill that must lose the leader now, and how.
    pub(crate) fn find_leader_fault(&self) -> Option<(String, LeaderFault)> {
        let state = self.may_drill_leader().then(|| self.state())?;
        let mut drills = state.active.iter().filter(|id| state.awaits_leader_fault(id)).peekable();
        self.may_drill_leader.store(drills.peek().is_some(), Ordering::Relaxed);
        drills.find_map(|id| Some((id.clone(), state.due_leader_fault(id)?)))
    }

    /// Digests of the state after some of its entries.
    pub(crate) fn digests(&self) -> &Digests {
        &self.digests
    }

    /// The index of the last applied entry, as a value that can be watched.
    pub fn applied(&self) -> watch::Receiver<u64> {
        self.applied.subscribe()
    }

    /// The index of the last applied entry.
    pub(crate) fn revision(&self) -> u64 {
        *self.applied.borrow()
    }

    /// Watches one run or one agent: only its own changes wake the caller.
    pub(crate) fn watch(self: &Arc<Self>, what: WatchKey) -> Watch {
        let mut watched = lock(&self.watched);
        let sender = watched.entry(what.clone()).or_insert_with(|| watch::Sender::new(0));
        Watch { changes: Some(sender.subscribe()), machine: Arc::clone(self), what }
    }

    /// Cluster time in milliseconds, as far as this member can tell: the newest stamp, plus what its monotonic clock
    /// has measured since it applied that stamp.
    pub fn time_ms(&self) -> u64 {
        let since = self.applied_at.read().elapsed();
        let stamp_ms = self.read(|state| state.stamp.time_ms);
        stamp_ms.saturating_add(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
    }

    /// Wakes the watchers of everything that the last applied entry changed.
    fn notify_watchers(&self, index: u64) {
        let watched = lock(&self.watched);
        if !watched.is_empty() {
            self.read(|state| {
                let runs = state.touched.iter().cloned().map(WatchKey::Run);
                let agents = state.agents.touched.iter().cloned().map(WatchKey::Agent);
                let told = runs.chain(agents).filter_map(|what| watched.get(&what));
                told.for_each(|sender| _ = sender.send_replace(index));
            });
        }
    }

    fn write<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        match self.state.try_write_for(MAX_INLINE_WAIT) {
            Some(mut state) => change(&mut state),
            None => in_place(|| change(&mut self.state.write())),
        }
    }
}

/// What can be watched: there may be thousands of each.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum WatchKey {
    /// A run, by its id.
    Run(String),
    /// What an agent should be doing, by its name.
    Agent(String),
}

/// Waits for changes of one run or agent.
pub(crate) struct Watch {
    // `None` only while it is dropped.
    changes: Option<watch::Receiver<u64>>,
    machine: Arc<Machine>,
    what: WatchKey,
}

impl Watch {
    /// Returns once it has changed since the last call.
    pub(crate) async fn changed(&mut self) {
        match &mut self.changes {
            // The sender exists as long as anything watches.
            Some(changes) => drop(changes.changed().await),
            None => std::future::pending().await,
        }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        drop(self.changes.take());
        let mut watched = lock(&self.machine.watched);
        if watched.get(&self.what).is_some_and(|sender| sender.receiver_count() == 0) {
            watched.remove(&self.what);
        }
    }
}

/// openraft with this state machine.
pub(crate) type Raft = openraft::Raft<Types, MachineStore>;

/// The state machine as openraft uses it.
pub(crate) struct MachineStore {
    machine: Arc<Machine>,
    last: Option<LogId>,
    membership: StoredMembership,
    snapshots: SnapshotFolder,
    witness: Option<Witness>,
}

impl MachineStore {
    /// Creates a machine with the state of the current snapshot. Blocks.
    pub(crate) fn new(
        snapshots: SnapshotFolder,
        archive: Arc<RunArchive>,
        loaded: Option<Loaded>,
        witness: Option<Witness>,
    ) -> io::Result<(Self, Arc<Machine>)> {
        let Loaded { state, meta, .. } = loaded.unwrap_or_default();
        let applied = meta.last_log_id.map_or(0, |last| last.index);
        let machine = Arc::new(Machine::new(state, archive, applied));
        let (last, membership) = (meta.last_log_id, meta.last_membership);
        let store = Self { machine: Arc::clone(&machine), last, membership, snapshots, witness };
        // The state still holds runs at rest after a restore, or if a version without an archive wrote the snapshot.
        let at_rest = machine.read(State::at_rest);
        store.archive(&at_rest, &BTreeMap::new())?;
        Ok((store, machine))
    }

    fn apply_one(&mut self, entry: Entry) -> io::Result<Vec<Reply>> {
        let index = entry.log_id.index;
        let replies = match entry.payload {
            EntryPayload::Blank => {
                self.notify_witness(index, None);
                Vec::new()
            }
            EntryPayload::Normal(proposal) => self.apply_batch(index, &proposal.batch)?,
            EntryPayload::Membership(membership) => {
                self.machine.archive.set_members(&membership);
                self.membership = StoredMembership::new(Some(entry.log_id), membership);
                self.notify_witness(index, None);
                Vec::new()
            }
        };
        self.last = Some(entry.log_id);
        // After the state, so that nobody sees an index without its changes.
        self.machine.applied.send_replace(index);
        self.machine.notify_watchers(index);
        Ok(replies)
    }

    /// Applies a batch. Archived runs that it names are loaded first. Runs that are at rest after it go into the
    /// archive.
    #[tracing::instrument(target = "stage", name = "apply", level = "debug", skip(self, batch))]
    fn apply_batch(&mut self, index: u64, batch: &Batch) -> io::Result<Vec<Reply>> {
        let is_long = has_file(batch)
            || batch.commands.len() > MAX_INLINE_COMMANDS
            || self.machine.read(|state| state.reach(batch)) > MAX_INLINE_STEPS;
        in_place_if(is_long, || self.apply_here(index, batch))
    }

    fn apply_here(&mut self, index: u64, batch: &Batch) -> io::Result<Vec<Reply>> {
        let machine = &self.machine;
        let absent = machine.read(|state| state.absent(batch));
        let loaded = absent.into_iter().filter_map(|id| machine.load(id).transpose());
        let loaded: Vec<_> = loaded.collect::<io::Result<_>>()?;
        let replies = machine.write(|state| {
            loaded.iter().for_each(|run| state.put_back(Arc::clone(run)));
            machine.changed_by.store(index, Ordering::Relaxed);
            let replies = state.apply(index, batch);
            if state.touched.iter().any(|run| state.awaits_leader_fault(run)) {
                machine.may_drill_leader.store(true, Ordering::Relaxed);
            }
            replies
        });
        *machine.applied_at.write() = Instant::now();
        self.notify_witness(index, Some(batch));
        let at_rest = machine.read(|state| state.newly_at_rest(batch));
        let loaded = loaded.into_iter().map(|run| (run.id.clone(), run)).collect();
        self.archive(&at_rest, &loaded)?;
        if digest::is_due(index) {
            machine.digests.take(machine.copy());
        }
        Ok(replies)
    }

    /// Adds runs to the archive, unless they are unchanged since they were loaded from it, and then removes them from
    /// the state. In this order, a reader finds a run in at least one of the two.
    fn archive(&self, at_rest: &[Arc<Run>], loaded: &BTreeMap<String, Arc<Run>>) -> io::Result<()> {
        for run in at_rest.iter().filter(|run| loaded.get(&run.id) != Some(*run)) {
            let (summary, written) = self.machine.read(|state| (run.summary(&state.plans), state.version));
            self.machine.archive.add(run, summary, written)?;
        }
        if !at_rest.is_empty() {
            self.machine.write(|state| at_rest.iter().for_each(|run| state.take_out(run)));
        }
        Ok(())
    }

    fn notify_witness(&self, index: u64, batch: Option<&Batch>) {
        if let Some(witness) = &self.witness {
            self.machine.read(|state| witness(index, batch, state));
        }
    }
}

impl RaftStateMachine<Types> for MachineStore {
    type SnapshotData = SnapshotBytes;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        Ok((self.last, self.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + OptionalSend,
    {
        let mut turn = Instant::now();
        while let Some(next) = entries.next().await {
            let (entry, responder) = next?;
            let replies = self.apply_one(entry)?;
            if let Some(responder) = responder {
                responder.send(replies);
            }
            if turn.elapsed() > MAX_TURN {
                yield_now().await;
                turn = Instant::now();
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        Builder {
            // The copy shares all data that does not change while the snapshot is written.
            state: self.machine.read(State::clone),
            archived: self.machine.archive.files().mark(),
            machine: Arc::clone(&self.machine),
            meta: SnapshotMeta { last_log_id: self.last, last_membership: self.membership.clone() },
            snapshots: self.snapshots.clone(),
        }
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, bytes: SnapshotBytes) -> io::Result<()> {
        let (snapshots, machine) = (self.snapshots.clone(), Arc::clone(&self.machine));
        let loaded = run_blocking_io(move || snapshots.install(&bytes, &machine.archive)).await?;
        self.last = meta.last_log_id;
        self.membership = meta.last_membership.clone();
        self.machine.archive.set_members(self.membership.membership());
        let applied = meta.last_log_id.map_or(0, |last| last.index);
        self.machine.write(|state| {
            self.machine.changed_by.store(applied, Ordering::Relaxed);
            self.machine.may_drill_leader.store(true, Ordering::Relaxed);
            *state = loaded.state;
        });
        tracing::info!(applied, "caught up by a snapshot");
        self.machine.applied.send_replace(applied);
        lock(&self.machine.watched).values().for_each(|sender| _ = sender.send_replace(applied));
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<RaftSnapshot>> {
        let current = self.snapshots.current()?;
        Ok(current.map(|(meta, snapshot)| Snapshot { meta, snapshot }))
    }
}

/// Writes one snapshot without holding up the task that applies entries.
pub(crate) struct Builder {
    state: State,
    /// The end of the archive that belongs to the snapshot.
    archived: ArchivePosition,
    machine: Arc<Machine>,
    meta: SnapshotMeta,
    snapshots: SnapshotFolder,
}

impl RaftSnapshotBuilder<Types> for Builder {
    type SnapshotData = SnapshotBytes;

    async fn build_snapshot(&mut self) -> io::Result<RaftSnapshot> {
        let state = std::mem::take(&mut self.state);
        let (meta, archived) = (self.meta.clone(), self.archived);
        let deleted_until_ms = state.retention.deleted_until_ms;
        let (snapshots, machine) = (self.snapshots.clone(), Arc::clone(&self.machine));
        run_blocking_io(move || {
            machine.archive.files().sync()?;
            snapshots.write(&meta, archived, state)?;
            // A restart begins with this snapshot or a later one, so it asks for none of these runs. A member that catches up
            // from an older copy is at most a day behind.
            machine.archive.delete_until(deleted_until_ms.saturating_sub(DAY_MS))?;
            let (meta, snapshot) = snapshots
                .current()?
                .ok_or_else(|| io::Error::other("the snapshot that was just written is gone"))?;
            Ok(Snapshot { meta, snapshot })
        })
        .await
    }
}
