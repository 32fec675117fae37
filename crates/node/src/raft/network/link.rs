//! The link to one other member, which checks and decodes every frame. Every call has a deadline: without one,
//! replication hangs on a member that was cut off, even after the partition has ended.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use baton_api::peer_client::PeerClient;
use baton_api::{Frame, SET_BACK_METADATA};
use baton_storage::codec::{self, Record};
use baton_storage::position::Vote as VoteRecord;
use futures::{FutureExt as _, StreamExt as _};
use openraft::errors::{NetworkError, RPCError, Unreachable};
use openraft::network::RPCOption;
use tonic::transport::Channel;
use tonic::{Code, Response, Status};

use super::acknowledged::{Acknowledged, SentAppend};
use super::log_ends::LogEnds;
use super::peers::{Peers, Purpose};
use crate::blocking::run_blocking_io;
use crate::raft::election::stale_data;
use crate::raft::leadership::end;
use crate::raft::members::identity::{MemberIdentity, Refusal};
use crate::raft::store::convert;
use crate::raft::store::formats::*;
use crate::raft::store::snapshot::SnapshotBytes;
use crate::raft::types::*;

/// How long entries may take: a slow disk needs time for a flush. Heartbeats have a connection of their own.
const APPEND_TIMEOUT: Duration = Duration::from_secs(2);
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(60);
const SNAPSHOT_PART_BYTES: usize = 1024 * 1024;

/// One member, over one connection.
pub(crate) struct Link {
    pub(crate) id: u64,
    pub(crate) acknowledged: Acknowledged,
    pub(crate) log_ends: LogEnds,
    pub(crate) is_muted: Arc<AtomicBool>,
    pub(crate) identity: Arc<MemberIdentity>,
    pub(crate) peers: Peers,
    pub(crate) target: Member,
    pub(crate) purpose: Purpose,
}

/// Why a call had no answer.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CallError {
    #[error("no answer within {} ms", .0.as_millis())]
    Late(Duration),
    #[error("{}", .0.message())]
    Refused(Box<Status>),
    #[error("it has stopped answering")]
    Ended,
    #[error("this leader is silent, because no quorum answers it")]
    Muted,
    #[error("it sent an answer without a request")]
    Unasked,
    #[error("an answer cannot be read: {0}")]
    Unreadable(#[from] codec::Error),
    #[error(transparent)]
    Untrusted(#[from] Refusal),
    #[error("the address cannot be used: {0}")]
    Address(#[from] tonic::transport::Error),
}

impl From<CallError> for RPCError<Types> {
    fn from(error: CallError) -> Self {
        match &error {
            // A member that may only be busy is asked again at once, an unreachable one after a pause.
            CallError::Late(_) => Self::Network(NetworkError::new(&error)),
            _ => Self::Unreachable(Unreachable::new(&error)),
        }
    }
}

impl From<Status> for CallError {
    fn from(status: Status) -> Self {
        Self::Refused(Box::new(status))
    }
}

impl Link {
    /// Sends one record in a frame, and waits for the answer. Votes go over the connection for heartbeats. It is open
    /// between followers too, because they use it to ask each other for their identity.
    pub(crate) async fn call<Q: Record, A: Record, F>(
        &self,
        over: Purpose,
        question: &Q,
        within: Duration,
        send: impl FnOnce(PeerClient<Channel>, Frame) -> F,
    ) -> Result<A, CallError>
    where
        F: Future<Output = Result<Response<Frame>, Status>>,
    {
        self.check_trusted()?;
        let frame = self.frame(codec::encode(question));
        self.answer(within, send(self.client(over)?, frame)).await
    }

    pub(super) async fn ask_for_pre_vote(
        &self,
        request: &VoteRequestRecord,
        within: Duration,
    ) -> Result<VoteAnswer, CallError> {
        let send = |mut client: PeerClient<Channel>, frame| async move { client.pre_vote(frame).await };
        self.call(Purpose::Heartbeat, request, within, send).await
    }

    async fn answer<A: Record>(
        &self,
        within: Duration,
        call: impl Future<Output = Result<Response<Frame>, Status>>,
    ) -> Result<A, CallError> {
        let answer = tokio::time::timeout(within, self.peers.wait_for_network().then(|()| call)).await;
        let answer = answer.map_err(|_| CallError::Late(within))?;
        let answer = answer.inspect_err(|status| self.handle_refusal(status))?;
        self.read(&answer.into_inner())
    }

    fn read<A: Record>(&self, frame: &Frame) -> Result<A, CallError> {
        stale_data::exit_if_behind(&self.identity, self.id, frame.remembered);
        self.identity.remember(frame);
        Ok(codec::decode(&frame.body)?)
    }

    /// Acts on a refusal: ends the process if this member's data was set back, and logs other reasons.
    pub(crate) fn handle_refusal(&self, status: &Status) {
        if status.metadata().contains_key(SET_BACK_METADATA) {
            // The next member to be asked might not know that, and would accept this member's vote.
            end(status.message());
        }
        if status.code() == Code::FailedPrecondition {
            self.peers.note_refusal(&self.peers.address_of(&self.target), status.message());
        }
    }

    /// Reads a member's answer to entries.
    ///
    /// # Errors
    /// If it cannot be read, or denies what was acknowledged. In that case the member is not trusted any more.
    pub(crate) fn appended(&self, asked: &SentAppend, frame: &Frame) -> Result<AppendResult, CallError> {
        self.check_answer(asked, self.read(frame)?)
    }

    /// # Errors
    /// If this answer denies what was acknowledged.
    pub(crate) fn check_answer(
        &self,
        asked: &SentAppend,
        answer: AppendAnswer,
    ) -> Result<AppendResult, CallError> {
        if self.acknowledged.record_answer(self.id, asked, &answer) {
            self.identity.distrust(&self.target.incarnation);
            self.check_trusted().inspect_err(|refusal| tracing::error!(member = self.id, "{refusal}"))?;
        }
        convert::append_result(answer, asked.after, asked.through).ok_or(CallError::Unasked)
    }

    /// How long entries may take.
    pub(crate) fn append_timeout(&self, option: &RPCOption) -> Duration {
        match self.purpose {
            Purpose::Heartbeat => option.hard_ttl(),
            Purpose::Log | Purpose::Snapshot => option.hard_ttl().max(APPEND_TIMEOUT),
        }
    }

    pub(crate) fn check_trusted(&self) -> Result<(), Refusal> {
        self.identity.check_trusted(&self.target.incarnation)
    }

    pub(crate) fn frame(&self, body: Vec<u8>) -> Frame {
        self.identity.frame(&self.target.incarnation, body)
    }

    pub(crate) fn client(&self, purpose: Purpose) -> Result<PeerClient<Channel>, tonic::transport::Error> {
        self.peers.client(&self.peers.address_of(&self.target), purpose)
    }

    pub(crate) async fn send_snapshot(
        &self,
        vote: VoteRecord,
        snapshot: SnapshotBytes,
    ) -> Result<SnapshotAnswer, CallError> {
        self.check_trusted()?;
        let mut client = self.client(Purpose::Snapshot)?;
        let identity = Arc::clone(&self.identity);
        let to = self.target.incarnation.clone();
        let address = self.peers.noted_address(identity.incarnation()).unwrap_or_default();
        let frames = futures::stream::unfold(Some(0), move |at: Option<u64>| {
            let (identity, to, snapshot) = (Arc::clone(&identity), to.clone(), snapshot.clone());
            async move {
                let at = at?;
                let read = move || snapshot.read_at(at, SNAPSHOT_PART_BYTES);
                let bytes = run_blocking_io(read).await.unwrap_or_default();
                // An empty part is the last one. A read error also ends the snapshot, too early, and the receiver
                // notices that.
                let next = (!bytes.is_empty()).then(|| at + bytes.len() as u64);
                let part = SnapshotPart { vote, bytes };
                Some((identity.frame(&to, codec::encode(&part)), next))
            }
        });
        let frames = frames.map(move |frame| Frame { address: address.clone(), ..frame });
        self.answer(SNAPSHOT_TIMEOUT, client.snapshot(frames)).await
    }
}
