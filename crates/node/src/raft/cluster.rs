//! Raft as the rest of the node sees it.

use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use anyhow::Context;
use baton_engine::leader::contact_table::ContactTable;
use baton_engine::{Batch, Command, Reply, State};
use baton_plan::stored::{FIRST, FormatVersion};
use baton_storage::log::LogDisk;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ClientWriteError, ForwardToLeader, LinearizableReadError, RaftError};
use openraft::{Instant, RaftMetrics, ReadPolicy};
use tokio::sync::watch;

use super::election::earlier_leaders::Confirmations;
use super::election::first_vote::FirstVote;
use super::election::leader_watch::LeaderWatch;
use super::election::peer_memory::PeerMemoryStore;
use super::leadership::Leadership;
use super::members::identity::MemberIdentity;
use super::network::Network;
use super::network::peers::Peers;
use super::store::convert;
use super::store::log_store::LogStore;
use super::store::snapshot::SnapshotFolder;
use super::store::state_machine::{Machine, Raft};
use super::types::*;
use crate::blocking::in_place;
use crate::clock::Clock;
use crate::config::Config;

/// How long a read may wait for a quorum to confirm the leader.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// This member's part in the cluster. A clone is another handle to the same.
#[derive(Clone)]
pub struct Cluster(pub(super) Arc<Inner>);

pub(super) struct Inner {
    pub(super) config: Arc<Config>,
    pub(super) identity: Arc<MemberIdentity>,
    pub(super) raft: Raft,
    pub(super) store: LogStore,
    pub(super) log: Arc<dyn LogDisk>,
    pub(super) machine: Arc<Machine>,
    pub(super) snapshots: SnapshotFolder,
    pub(super) peers: Peers,
    pub(super) network: Network,
    pub(super) leadership: watch::Receiver<Leadership>,
    pub(super) low_on_disk: AtomicBool,
    /// Free bytes on the disk at the last check; `u64::MAX` before the first.
    pub(super) free_bytes: AtomicU64,
    pub(super) first_vote: FirstVote,
    /// Set if this member follows no leader, because it has committed entries that the others have lost.
    pub(super) lost_entries: OnceLock<String>,
    /// The file with what this member knows of the others.
    pub(super) peer_memory_file: PeerMemoryStore,
    /// When this process began to serve.
    pub(super) started: std::time::Instant,
    /// What this member waits for before it belongs to a cluster.
    pub(super) waits_for: Mutex<Option<String>>,
    pub(super) leader_watch: LeaderWatch,
    pub(super) confirmations: Mutex<Confirmations>,
    /// Which other regions it hears.
    pub(super) contacts: Mutex<ContactTable>,
    /// Held while the members are being changed.
    pub(super) changing: tokio::sync::Mutex<()>,
}

/// Why a batch was not written, or has an unknown outcome.
#[derive(Debug, Clone, thiserror::Error)]
pub enum WriteError {
    /// It was not written: another member leads, or none.
    #[error("this coordinator does not lead")]
    NotLeader {
        /// The leader, if it is known.
        leader: Option<Member>,
    },
    /// It may or may not be committed: repeat it with the same request ids.
    #[error("the write's outcome is not known: {0}")]
    Unknown(String),
}

/// Why a read cannot be linearizable now.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ReadError {
    /// Another member leads, or none.
    #[error("this coordinator does not lead")]
    NotLeader {
        /// The leader, if it is known.
        leader: Option<Member>,
    },
    /// No quorum confirmed the leader, or Raft has failed.
    #[error("{0}")]
    Unavailable(String),
}

impl Cluster {
    /// See [`Peers::cut_off`].
    pub(crate) fn cut_off(&self, duration: Duration) {
        self.0.peers.cut_off(duration);
    }

    /// See [`Peers::wait_for_network`].
    pub(crate) async fn wait_for_network(&self) {
        self.0.peers.wait_for_network().await;
    }

    /// Writes a batch and waits until it is committed and applied here. Returns its log index and the answers to its
    /// commands.
    ///
    /// # Errors
    /// As [`WriteError`].
    pub async fn write(&self, batch: Batch) -> Result<(u64, Vec<Reply>), WriteError> {
        if self.is_low_on_disk() {
            // This member is handing over. Another one will lead, unless none has room on its disk.
            return Err(WriteError::NotLeader { leader: None });
        }
        let needed = batch.commands.iter().map(Command::needs_version).max();
        let written = self.read(|state| state.version).max(FormatVersion(needed.unwrap_or(FIRST)));
        let proposal = convert::downgrade(Proposal { batch: Arc::new(batch), written });
        match self.0.raft.client_write(proposal).await {
            Ok(written) => Ok((written.log_id.index, written.data)),
            Err(RaftError::APIError(ClientWriteError::ForwardToLeader(forward))) => {
                Err(WriteError::NotLeader { leader: self.other_leader(forward) })
            }
            Err(error) => Err(WriteError::Unknown(error.to_string())),
        }
    }

    /// Makes sure that [`Cluster::machine`] shows everything that was acknowledged before this call. Returns a log
    /// index that the state includes.
    ///
    /// # Errors
    /// As [`ReadError`].
    pub async fn linearize(&self) -> Result<u64, ReadError> {
        let unavailable = |reason| Err(ReadError::Unavailable(reason));
        let read = async {
            // Before its first commit, a leader also counts answers that it has derived from votes (`network/log_ends`).
            self.wait_for_first_commit().await;
            let term = self.0.leadership.borrow().term;
            self.note_confirmation(term);
            self.0.raft.ensure_linearizable(ReadPolicy::ReadIndex).await
        };
        match tokio::time::timeout(READ_TIMEOUT, read).await {
            Ok(Ok(read)) => Ok(read.log_id().index),
            Ok(Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(forward)))) => {
                Err(ReadError::NotLeader { leader: self.other_leader(forward) })
            }
            Ok(Err(RaftError::APIError(LinearizableReadError::QuorumNotEnough(short)))) => {
                let ids: Vec<_> = short.got.iter().map(|id| format!("coordinator {id}")).collect();
                unavailable(format!("no quorum answers it, only {}", ids.join(", ")))
            }
            Ok(Err(error)) => unavailable(error.to_string()),
            Err(_) => unavailable(format!("no quorum answers it within {} s", READ_TIMEOUT.as_secs())),
        }
    }

    /// While this member leads, waits until it has applied an entry of its own term, and so everything that was committed
    /// before.
    pub(crate) async fn wait_for_first_commit(&self) {
        let is_waiting = |now: &RaftMetrics<Types>| {
            let applied_term = now.last_applied.map(|last| convert::position(last).term);
            now.state.is_leader() && applied_term < Some(now.current_term)
        };
        let mut metrics = self.0.raft.metrics();
        while is_waiting(&metrics.borrow_watched()) {
            if metrics.changed().await.is_err() {
                return;
            }
        }
    }

    /// The state, as far as it is applied here.
    pub fn machine(&self) -> &Arc<Machine> {
        &self.0.machine
    }

    /// Reads the state as [`Machine::read`].
    pub(crate) fn read<T>(&self, look: impl FnOnce(&State) -> T) -> T {
        self.0.machine.read(look)
    }

    /// Reads a copy of the state, so that a long look at all services holds up no entry and no renewal of a lease.
    pub(crate) fn read_copy<T>(&self, look: impl FnOnce(&State) -> T) -> T {
        in_place(|| look(&self.read(State::clone)))
    }

    /// The clock for a new leader. It counts from when this member received the newest stamp, so that it includes the
    /// time without a leader: the old leader's last entry is often applied only after the election.
    pub(crate) fn resume_clock(&self) -> Clock {
        let stamp_ms = self.read(|state| state.stamp.time_ms);
        match self.0.store.received_at(stamp_ms) {
            Some(received_at) => Clock::resume(stamp_ms, received_at),
            None => Clock::resume(self.0.machine.time_ms(), std::time::Instant::now()),
        }
    }

    /// Who leads, as a value that can be watched.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.0.leadership.clone()
    }

    /// The leader, if one is known.
    pub(crate) fn leader_id(&self) -> Option<u64> {
        self.0.leadership.borrow().leader_id()
    }

    /// Completes when Raft has stopped.
    pub(crate) fn stopped(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut leadership = self.leadership();
        async move { while leadership.changed().await.is_ok() {} }
    }

    /// Whether a quorum has acknowledged this leader within `lately`. The time counts from when the quorum was asked,
    /// because no other leader can have been elected before that. A leader that is cut off from the others still
    /// believes that it leads.
    pub fn is_followed(&self, lately: Duration) -> bool {
        let metrics = self.0.raft.metrics();
        let metrics = metrics.borrow_watched();
        // Raft records only what others acknowledge, but a single member is its own quorum.
        let alone = metrics.membership_config.membership().voter_ids().count() == 1;
        let acked = metrics.last_quorum_acked.as_deref();
        metrics.state.is_leader() && (alone || acked.is_some_and(|acked| acked.elapsed() <= lately))
    }

    /// Stops Raft without handing over leadership; see [`Cluster::hand_over`].
    ///
    /// # Errors
    /// If Raft had failed before.
    pub async fn shutdown(&self) -> anyhow::Result<()> {
        let ended = self.0.raft.shutdown().await;
        self.write_memory(true).await;
        ended.context("Raft has stopped")
    }

    /// The leader to ask instead. Raft may name this member itself, when its lease has expired; that counts as none.
    fn other_leader(&self, forward: ForwardToLeader<Types>) -> Option<Member> {
        let other = forward.leader_id != Some(self.0.config.id);
        forward.leader_node.filter(|_| other)
    }

    pub(crate) fn raft(&self) -> &Raft {
        &self.0.raft
    }

    pub(crate) fn identity(&self) -> &MemberIdentity {
        &self.0.identity
    }

    pub(crate) fn snapshots(&self) -> &SnapshotFolder {
        &self.0.snapshots
    }

    /// How long this member has been running. It is the monotonic clock of leases and contacts.
    pub(crate) fn uptime(&self) -> Duration {
        self.0.started.elapsed()
    }

    /// The region of this member.
    pub(crate) fn region(&self) -> &str {
        &self.0.config.region
    }

    pub(crate) fn membership(&self) -> Membership {
        let metrics = self.0.raft.metrics();
        let metrics = metrics.borrow_watched();
        metrics.membership_config.membership().clone()
    }

    /// All members, by id.
    pub(crate) fn members(&self) -> Vec<(u64, Member)> {
        members_where(&self.membership(), |_| true)
    }

    /// All members but this one.
    pub(super) fn other_members(&self) -> Vec<(u64, Member)> {
        members_where(&self.membership(), |id| id != self.0.config.id)
    }

    /// How long the members may need to replace a silent leader: its lease ends, and then an election timeout.
    pub(crate) fn takeover_ms(&self) -> u64 {
        2 * self.0.config.election_ms.1
    }

    /// The members with a vote.
    pub(crate) fn voters(&self) -> Vec<(u64, Member)> {
        let membership = self.membership();
        members_where(&membership, |id| is_voter(&membership, id))
    }
}
