//! The service for the other members. A frame's sender, addressee and cluster are checked before anything is done for
//! it.

mod replicate;

use std::pin::Pin;

use baton_api::peer_server::{Peer, PeerServer};
use baton_api::{Frame, IdentifyRequest, Identity, SET_BACK_METADATA, WatchRequest};
use baton_storage::codec::{self, Record};
use futures::{Stream, StreamExt};
use tonic::metadata::MetadataValue;
use tonic::{Request, Response, Status, Streaming};

use super::method::method;
use crate::blocking::{in_place_if, run_blocking_io};
use crate::raft::formats::{
    Append, ArchiveRequest, SnapshotAnswer, SnapshotPart, Transfer, VoteRequestRecord,
};
use crate::raft::{AppendRequest, Cluster, MESSAGE_LIMIT, Member, Refusal, convert, stale_data};

/// A larger frame is decoded while another thread answers heartbeats.
const MAX_INLINE_BYTES: usize = 1 << 20;

/// The answer to a member whose frame is refused.
fn refused(refusal: Refusal) -> Status {
    let mut status = Status::failed_precondition(refusal.to_string());
    if matches!(refusal, Refusal::Disowned { .. }) {
        status.metadata_mut().insert(SET_BACK_METADATA, MetadataValue::from_static("true"));
    }
    status
}

type Answer = Result<Response<Frame>, Status>;

/// Frames for another member.
type Frames = Pin<Box<dyn Stream<Item = Result<Frame, Status>> + Send>>;

/// The `Peer` service of one coordinator.
#[derive(Clone)]
pub struct PeerService {
    cluster: Cluster,
}

impl Cluster {
    /// The gRPC service for the other members.
    pub fn peer_service(&self) -> PeerServer<PeerService> {
        PeerServer::new(PeerService { cluster: self.clone() })
            .max_decoding_message_size(MESSAGE_LIMIT)
            .max_encoding_message_size(MESSAGE_LIMIT)
    }
}

impl PeerService {
    /// Checks a frame and reads its body.
    fn open<R: Record>(&self, frame: &Frame) -> Result<R, Status> {
        let membership = self.cluster.membership();
        self.cluster.identity().check(frame, &membership).map_err(refused)?;
        stale_data::exit_if_behind(self.cluster.identity(), frame.from, frame.remembered);
        self.cluster.identity().remember(frame);
        in_place_if(frame.body.len() > MAX_INLINE_BYTES, || codec::decode(&frame.body)).map_err(unreadable)
    }

    /// Refuses a request that needs disk space when there is too little.
    fn require_disk_space(&self) -> Result<(), Status> {
        match self.cluster.is_low_on_disk() {
            true => Err(Status::resource_exhausted("this coordinator's disk is almost full")),
            false => Ok(()),
        }
    }

    /// Reads a leader's frame. A member without a cluster joins the leader's.
    async fn read_from_leader<R: Record>(&self, frame: &Frame) -> Result<R, Status> {
        let record = self.open(frame)?;
        if self.cluster.identity().cluster().is_empty() {
            let joined = self.cluster.join(frame.cluster.clone()).await;
            joined.map_err(|error| Status::internal(error.to_string()))?;
        }
        Ok(record)
    }

    /// Reads a leader's request to append entries, and checks that this member may follow it.
    async fn read_append(&self, frame: &Frame) -> Result<AppendRequest, Status> {
        let record: Append = self.read_from_leader(frame).await?;
        if !record.entries.is_empty() {
            self.require_disk_space()?;
        }
        self.cluster.check_append(frame.from, &record).map_err(Status::failed_precondition)?;
        self.cluster.record_leader_message(record.vote.term);
        convert::append_request(record).map_err(unreadable)
    }

    /// Reads a candidate's request, if this member may vote for a candidate with such a log now.
    fn read_vote_request(&self, frame: &Frame) -> Result<VoteRequestRecord, Status> {
        let record: VoteRequestRecord = self.open(frame)?;
        let blocker = self.cluster.lost_entries_reason().or_else(|| self.cluster.vote_blocker(record.last));
        blocker.map_or(Ok(record), |blocker| Err(Status::unavailable(blocker)))
    }

    /// The sender of a snapshot. It may have joined or moved since the snapshot was taken, and since the last entry that
    /// this member has, so memberships count only if an older release sends no address.
    fn sender_of(&self, frame: &Frame, in_snapshot: Option<&Member>) -> Member {
        let membership = self.cluster.membership();
        let known = in_snapshot.or(membership.get_node(&frame.from)).cloned().unwrap_or_default();
        let address = if frame.address.is_empty() { known.address } else { frame.address.clone() };
        Member { address, incarnation: frame.incarnation.clone(), ..known }
    }

    fn answer<R: Record>(&self, to: &Frame, record: &R) -> Answer {
        let body = codec::encode(record);
        Ok(Response::new(self.cluster.identity().frame(&to.incarnation, body)))
    }
}

impl Peer for PeerService {
    type ArchiveStream = Frames;
    type ReplicateStream = Frames;
    type WatchStream = Frames;

    method!(PeerService, identify(IdentifyRequest) -> Identity, handle_identify);
    method!(PeerService, watch(WatchRequest) -> Frames, handle_watch);
    method!(PeerService, append(Frame) -> Frame, handle_append);
    method!(PeerService, vote(Frame) -> Frame, handle_vote);
    method!(PeerService, pre_vote(Frame) -> Frame, handle_pre_vote);
    method!(PeerService, snapshot(Streaming<Frame>) -> Frame, handle_snapshot);
    method!(PeerService, archive(Frame) -> Frames, handle_archive);
    method!(PeerService, transfer_leader(Frame) -> Frame, handle_transfer_leader);
    method!(PeerService, replicate(Streaming<Frame>) -> Frames, |service, request| async move {
        Ok(Response::new(service.handle_replicate(request.into_inner())))
    });
}

impl PeerService {
    async fn handle_identify(&self, request: Request<IdentifyRequest>) -> Result<Response<Identity>, Status> {
        let asker = request.into_inner();
        if asker.stopping {
            self.cluster.record_peer_stop(&asker);
        }
        let remembered = self.cluster.identity().recall(&asker.incarnation);
        let cannot_call_back = asker.call_back && self.cluster.cannot_connect_to(&asker).await;
        Ok(Response::new(Identity { remembered, cannot_call_back, ..self.cluster.introduce().await }))
    }

    async fn handle_watch(&self, _: Request<WatchRequest>) -> Result<Response<Frames>, Status> {
        Ok(Response::new(Box::pin(futures::stream::pending().take_until(self.cluster.stopped()))))
    }

    async fn handle_append(&self, request: Request<Frame>) -> Answer {
        let frame = request.into_inner();
        let request = self.read_append(&frame).await?;
        let response = self.cluster.raft().append_entries(request).await;
        let answer = convert::append_answer(response.map_err(stopped)?);
        self.answer(&frame, &answer)
    }

    async fn handle_vote(&self, request: Request<Frame>) -> Answer {
        let frame = request.into_inner();
        let record = self.read_vote_request(&frame)?;
        let (raft, is_transfer) = (self.cluster.raft(), record.transfer);
        let mut request = convert::vote_request(record);
        if is_transfer {
            // The record does not say who has handed over. No read relies on Raft's lease, so any leader counts.
            let followed = raft.with_raft_state(|state| *state.vote_ref()).await;
            request.leadership_transfer_from = Some(followed.map_err(stopped)?);
        }
        let response = raft.vote(request).await;
        self.answer(&frame, &convert::vote_answer(response.map_err(stopped)?))
    }

    async fn handle_pre_vote(&self, request: Request<Frame>) -> Answer {
        let frame = request.into_inner();
        let record = self.read_vote_request(&frame)?;
        if record.transfer {
            return self.answer(&frame, &self.cluster.answer_takeover(&record).await);
        }
        let response = self.cluster.raft().pre_vote(convert::vote_request(record)).await;
        self.answer(&frame, &convert::vote_answer(response.map_err(stopped)?))
    }

    async fn handle_snapshot(&self, request: Request<Streaming<Frame>>) -> Answer {
        self.require_disk_space()?;
        let mut frames = request.into_inner();
        let mut incoming = self.cluster.snapshots().incoming().map_err(internal)?;
        let mut last = None;
        while let Some(frame) = frames.message().await? {
            let part: SnapshotPart = self.read_from_leader(&frame).await?;
            let bytes = part.bytes;
            let added = run_blocking_io(move || incoming.add(&bytes).map(|()| incoming));
            incoming = added.await.map_err(internal)?;
            last = Some((frame, part.vote));
        }
        let (frame, vote) = last.ok_or_else(|| Status::invalid_argument("received an empty snapshot"))?;
        let (snapshot, archived) = run_blocking_io(move || incoming.finish()).await.map_err(internal)?;
        let sender = self.sender_of(&frame, snapshot.meta.last_membership.membership().get_node(&frame.from));
        let fetched = self.cluster.fetch_archive(&sender, archived).await;
        // The leader logs a refusal with this code.
        fetched.map_err(|error| {
            Status::failed_precondition(format!(
                "the ended runs of the snapshot cannot be fetched from member {} at `{}`: {error}",
                frame.from, sender.address
            ))
        })?;
        self.cluster.note_confirmation(vote.term);
        let raft = self.cluster.raft();
        let response = raft.install_full_snapshot(convert::vote(vote), snapshot).await;
        let vote = convert::vote_record(&response.map_err(stopped)?.vote);
        self.answer(&frame, &SnapshotAnswer { vote })
    }

    async fn handle_archive(&self, request: Request<Frame>) -> Result<Response<Frames>, Status> {
        let frame = request.into_inner();
        let ArchiveRequest { from, to } = self.open(&frame)?;
        let files = self.cluster.machine().archive().files();
        if !files.holds(from) || !files.holds(to) {
            return Err(Status::failed_precondition(
                "the requester's archive of ended runs differs from this member's, so this member cannot complete it",
            ));
        }
        let (cluster, incarnation) = (self.cluster.clone(), frame.incarnation);
        let parts = self.cluster.archive_parts(from.count, to.count);
        let parts = parts
            .map(move |part| part.map(|part| cluster.identity().frame(&incarnation, part)).map_err(internal));
        Ok(Response::new(Box::pin(parts)))
    }

    async fn handle_transfer_leader(&self, request: Request<Frame>) -> Answer {
        let frame = request.into_inner();
        let record: Transfer = self.open(&frame)?;
        self.require_disk_space()?;
        let request = convert::transfer_request(record);
        let response = self.cluster.raft().handle_transfer_leader(request).await;
        let answer = convert::transfer_answer(response.map_err(stopped)?);
        self.answer(&frame, &answer)
    }
}

fn unreadable(error: codec::Error) -> Status {
    Status::invalid_argument(format!("a frame cannot be read: {error}"))
}

fn stopped(error: impl std::fmt::Display) -> Status {
    Status::unavailable(format!("this coordinator is stopping: {error}"))
}

fn internal(error: impl std::fmt::Display) -> Status {
    Status::internal(format!("the snapshot could not be stored: {error}"))
}
