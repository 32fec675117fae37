//! Raft's messages to the other members.

mod acknowledged;
mod call_back;
mod contacts;
mod in_flight;
mod link;
mod log_ends;
pub(super) mod peers;
mod pipeline;
#[cfg(test)]
pub(crate) mod pipes;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use baton_api::peer_client::PeerClient;
use futures::Stream;
use openraft::base::{BoxFuture, BoxStream};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError};
use openraft::network::{Backoff, RPCOption, stream_append_sequential};
use openraft::raft::{
    SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::{OptionalSend, RaftNetworkFactory, RaftNetworkV2};
use tonic::transport::Channel;
use tracing::{Instrument as _, debug_span};

use self::acknowledged::Acknowledged;
use self::link::{CallError, Link};
use self::log_ends::LogEnds;
use self::peers::{Peers, Purpose};
use crate::raft::members::identity::MemberIdentity;
use crate::raft::store::convert;
use crate::raft::store::formats::{VoteAnswer, VoteRequestRecord};
use crate::raft::store::log_store::LogStore;
use crate::raft::store::snapshot::{RaftSnapshot, SnapshotBytes};
use crate::raft::types::*;

/// Pause before a member that could not be reached is tried again.
const BACKOFF: Duration = Duration::from_millis(50);

/// Creates the links to the other members.
#[derive(Clone)]
pub(crate) struct Network {
    identity: Arc<MemberIdentity>,
    peers: Peers,
    acknowledged: Acknowledged,
    log_ends: LogEnds,
    is_muted: Arc<AtomicBool>,
}

impl Network {
    pub(crate) fn new(identity: Arc<MemberIdentity>, peers: Peers, store: LogStore) -> Self {
        Self {
            identity,
            peers,
            acknowledged: Acknowledged::default(),
            log_ends: LogEnds::new(store),
            is_muted: Arc::default(),
        }
    }

    /// Stops or resumes all heartbeats, including those that reads ask for.
    pub(super) fn mute_heartbeats(&self, is_muted: bool) {
        self.is_muted.store(is_muted, Ordering::Relaxed);
    }

    /// Asks a member for a pre-vote without Raft. `None` if there is no answer in time.
    pub(super) async fn ask_for_pre_vote(
        &self,
        id: u64,
        target: &Member,
        request: &VoteRequestRecord,
        within: Duration,
    ) -> Option<VoteAnswer> {
        self.link(id, target, Purpose::Heartbeat).ask_for_pre_vote(request, within).await.ok()
    }

    fn link(&self, id: u64, target: &Member, purpose: Purpose) -> Link {
        Link {
            id,
            acknowledged: self.acknowledged.clone(),
            log_ends: self.log_ends.clone(),
            is_muted: Arc::clone(&self.is_muted),
            identity: Arc::clone(&self.identity),
            peers: self.peers.clone(),
            target: target.clone(),
            purpose,
        }
    }
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Link;

    async fn new_client(&mut self, id: u64, target: &Member) -> Link {
        self.link(id, target, Purpose::Log)
    }

    async fn new_heartbeat_client(&mut self, id: u64, target: &Member) -> Link {
        self.link(id, target, Purpose::Heartbeat)
    }

    async fn new_snapshot_client(&mut self, id: u64, target: &Member) -> Link {
        self.link(id, target, Purpose::Snapshot)
    }
}

type Answers<'s> = Result<BoxStream<'s, Result<AppendResult, RPCError<Types>>>, RPCError<Types>>;

impl RaftNetworkV2<Types> for Link {
    type SnapshotData = SnapshotBytes;

    async fn append_entries(
        &mut self,
        request: AppendRequest,
        option: RPCOption,
    ) -> Result<AppendResult, RPCError<Types>> {
        if self.purpose == Purpose::Heartbeat && self.is_muted.load(Ordering::Relaxed) {
            return Err(CallError::Muted.into());
        }
        let record = convert::append_record(&request);
        let asked = self.acknowledged.ask(self.id, &record);
        let send = |mut client: PeerClient<Channel>, frame| async move { client.append(frame).await };
        let call = self.call(self.purpose, &record, self.append_timeout(&option), send);
        let answer = match request.entries.last() {
            None => call.await?,
            Some(last) => {
                let through = last.log_id.index;
                call.instrument(debug_span!(target: "stage", "replicate", to = self.id, through)).await?
            }
        };
        Ok(self.check_answer(&asked, answer)?)
    }

    fn stream_append<'s, S>(&'s mut self, input: S, option: RPCOption) -> BoxFuture<'s, Answers<'s>>
    where
        S: Stream<Item = AppendRequest> + OptionalSend + Unpin + 'static,
    {
        match self.purpose {
            Purpose::Log => Box::pin(async { Ok(pipeline::replicate(self, Box::pin(input), option)) }),
            Purpose::Heartbeat | Purpose::Snapshot => stream_append_sequential(self, input, option),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        let record = convert::vote_request_record(&request);
        let send = |mut client: PeerClient<Channel>, frame| async move { client.vote(frame).await };
        let answer = self.call(Purpose::Heartbeat, &record, option.hard_ttl(), send).await?;
        self.log_ends.record_vote(self.id, &answer);
        Ok(convert::vote_response(answer))
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        let record = convert::vote_request_record(&request);
        Ok(convert::vote_response(self.ask_for_pre_vote(&record, option.hard_ttl()).await?))
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: RaftSnapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        let vote = convert::vote_record(&vote);
        let answer = tokio::select! {
            answer = self.send_snapshot(vote, snapshot.snapshot) => answer,
            closed = cancel => return Err(closed.into()),
        };
        let answer = answer.map_err(RPCError::from)?;
        Ok(SnapshotResponse::new(convert::vote(answer.vote)))
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Types>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<Types>, RPCError<Types>> {
        let record = convert::transfer_record(&request);
        let send =
            |mut client: PeerClient<Channel>, frame| async move { client.transfer_leader(frame).await };
        let answer = self.call(Purpose::Heartbeat, &record, option.hard_ttl(), send).await?;
        Ok(convert::transfer_response(answer))
    }

    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(std::iter::repeat(BACKOFF)))
    }
}
