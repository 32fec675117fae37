//! The only way into the log. All waiting commands go into one entry (group commit). While an entry is on its way to a
//! quorum, the next one collects commands, but not for long, because the quorum may be far away.

use std::time::Duration;

use baton_engine::{Answer, Batch, Command, Rejection, Reply, Stamp};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until};
use tracing::field::Empty;
use tracing::{Instrument as _, Level, debug_span};

use crate::budget::count_within;
use crate::clock::Clock;
use crate::raft::{Cluster, WriteError};
use crate::tasks::spawn;

/// The most commands in one entry. It must be small enough to be replicated well within the election timeout.
const MAX_BATCH: usize = 512;
/// An entry takes no further command once it has so many bytes, for the same reason.
const MAX_BATCH_BYTES: usize = 1 << 20;
/// How long an entry collects commands while others are under way. If the quorum is near, those finish earlier.
const BATCH_WINDOW: Duration = Duration::from_millis(10);
/// The most entries that are under way at once.
const MAX_IN_FLIGHT: usize = 64;
/// How long a quorum may take to answer. After that, the caller is told that the outcome is unknown.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(4);
/// The pause before a proposal is repeated that no quorum has answered.
pub(super) const RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// Why a proposal failed, or has an unknown outcome.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum ProposeError {
    /// The engine refused the command, or it is too large; nothing changed.
    #[error("{0}")]
    Rejected(Rejection),
    /// This coordinator does not lead; nothing was written.
    #[error("this coordinator does not lead")]
    NotLeader,
    /// It may or may not have been written: repeat it with the same request id.
    #[error("no quorum has answered: {0}")]
    Unknown(String),
}

/// The index of a command's log entry, and what the engine answered.
pub(crate) type Proposed = Result<(u64, Answer), ProposeError>;

struct Proposal {
    command: Command,
    bytes: usize,
    reply: oneshot::Sender<Proposed>,
    stamped: Option<oneshot::Sender<Stamp>>,
}

/// Puts commands into the log on behalf of one leader term.
#[derive(Clone)]
pub(crate) struct Proposer {
    proposals: mpsc::Sender<Proposal>,
}

impl Proposer {
    /// Starts proposing; ends when the last clone is dropped.
    pub(crate) fn start(cluster: Cluster, clock: Clock, term: u64) -> Proposer {
        let (proposals, waiting) = mpsc::channel(4 * MAX_BATCH);
        spawn(propose_all(cluster, clock, term, waiting));
        Proposer { proposals }
    }

    /// How many commands wait for a place in the log.
    pub(crate) fn pending(&self) -> usize {
        self.proposals.max_capacity() - self.proposals.capacity()
    }

    /// Waits until the command is committed and applied, or refused.
    pub(crate) async fn propose(&self, command: Command) -> Proposed {
        let bytes = command.check_size().map_err(ProposeError::Rejected)?;
        self.propose_measured(command, bytes).await
    }

    /// Proposes a command whose size [`Command::check_size`] has returned.
    pub(crate) async fn propose_measured(&self, command: Command, bytes: usize) -> Proposed {
        self.send(command, bytes, None).await
    }

    /// As [`Proposer::propose`], and tells the time of the entry as soon as that is on its way to the quorum.
    pub(super) async fn propose_stamped(
        &self,
        command: Command,
        stamped: oneshot::Sender<Stamp>,
    ) -> Proposed {
        let bytes = command.check_size().map_err(ProposeError::Rejected)?;
        self.send(command, bytes, Some(stamped)).await
    }

    async fn send(
        &self,
        command: Command,
        bytes: usize,
        stamped: Option<oneshot::Sender<Stamp>>,
    ) -> Proposed {
        let (reply, answer) = oneshot::channel();
        let sent = self.proposals.send(Proposal { command, bytes, reply, stamped }).await;
        sent.map_err(|_| ProposeError::NotLeader)?;
        answer.await.unwrap_or(Err(ProposeError::NotLeader))
    }
}

/// Writes the waiting commands in entries. Raft gets the entries in order, because each one is started before the next
/// is collected.
async fn propose_all(cluster: Cluster, clock: Clock, term: u64, mut waiting: mpsc::Receiver<Proposal>) {
    let mut proposals = Vec::new();
    let mut in_flight = FuturesUnordered::new();
    let mut next = Instant::now();
    loop {
        let alone = in_flight.is_empty();
        let full = in_flight.len() == MAX_IN_FLIGHT;
        let collected = async {
            if !alone {
                sleep_until(next).await;
            }
            match proposals.len() {
                0 => waiting.recv_many(&mut proposals, MAX_BATCH).await,
                left => left,
            }
        };
        let taken = tokio::select! {
            biased;
            Some(()) = in_flight.next() => continue,
            taken = collected, if !full => taken,
        };
        if taken == 0 {
            break;
        }
        next = Instant::now() + BATCH_WINDOW;
        let fitting = count_within(MAX_BATCH_BYTES, proposals.iter().map(|proposal| proposal.bytes));
        let stamp = clock.now();
        for stamped in proposals[..fitting].iter_mut().filter_map(|proposal| proposal.stamped.take()) {
            let _ = stamped.send(stamp);
        }
        let (commands, callers) = proposals.drain(..fitting).map(|p| (p.command, p.reply)).unzip();
        in_flight.push(write_and_reply(&cluster, Batch { stamp, term, commands }, callers));
    }
    while in_flight.next().await.is_some() {}
}

async fn write_and_reply(cluster: &Cluster, batch: Batch, callers: Vec<oneshot::Sender<Proposed>>) {
    // The fields of a command can have plans, parameters and outputs.
    let kind =
        |command: &Command| format!("{command:?}").chars().take_while(char::is_ascii_alphabetic).collect();
    let summary = tracing::enabled!(Level::DEBUG)
        .then(|| Vec::<String>::from_iter(batch.commands.iter().map(kind)).join(", "));
    let began = Instant::now();
    let written = write(cluster, batch).await;
    tracing::debug!(took = ?began.elapsed(), commands = summary, "has written");
    for (position, caller) in callers.into_iter().enumerate() {
        // A caller that has gone away needs no answer.
        let _ = caller.send(answer_to(&written, position));
    }
}

async fn write(cluster: &Cluster, batch: Batch) -> Result<(u64, Vec<Reply>), ProposeError> {
    let stage = debug_span!(target: "stage", "propose", commands = batch.commands.len(), index = Empty);
    match tokio::time::timeout(QUORUM_TIMEOUT, cluster.write(batch).instrument(stage.clone())).await {
        Ok(Ok(written)) => {
            stage.record("index", written.0);
            Ok(written)
        }
        Ok(Err(WriteError::NotLeader { .. })) => Err(ProposeError::NotLeader),
        Ok(Err(WriteError::Unknown(reason))) => Err(ProposeError::Unknown(reason)),
        Err(_) => Err(ProposeError::Unknown(format!("within {} s", QUORUM_TIMEOUT.as_secs()))),
    }
}

fn answer_to(written: &Result<(u64, Vec<Reply>), ProposeError>, position: usize) -> Proposed {
    let (index, replies) = written.as_ref().map_err(Clone::clone)?;
    match replies.get(position) {
        Some(Ok(answer)) => Ok((*index, answer.clone())),
        Some(Err(Rejection::Deposed)) => Err(ProposeError::NotLeader),
        Some(Err(rejection)) => Err(ProposeError::Rejected(rejection.clone())),
        None => Err(ProposeError::Unknown("the engine answered only some commands of the entry".into())),
    }
}
