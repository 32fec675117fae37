//! Receives a leader's entries in one stream. Each message is checked and given to Raft before the one before it is
//! durable. The answers keep the order.

use std::sync::{Arc, OnceLock};

use baton_api::Frame;
use baton_storage::codec;
use futures::{Stream, StreamExt as _, stream};
use tonic::{Status, Streaming};

use super::{Frames, PeerService, stopped};
use crate::raft::{AppendRequest, Appended, Cluster, convert};

/// The facts from a stream's frames.
#[derive(Default)]
struct StreamState {
    /// The leader's data folder, which the answers are for.
    leader: OnceLock<String>,
    /// Why a frame was refused, which ends the stream.
    refusal: OnceLock<Status>,
}

impl PeerService {
    /// Handles a stream of frames, and returns the answers.
    pub(super) fn handle_replicate(&self, frames: Streaming<Frame>) -> Frames {
        let (cluster, state) = (self.cluster.clone(), Arc::new(StreamState::default()));
        // An idle stream must not keep the server from ending.
        let requests = requests(self.clone(), frames, Arc::clone(&state)).take_until(cluster.stopped());
        let appended = cluster.raft().stream_append(requests);
        let shared = Arc::clone(&state);
        let answers = appended.map(move |appended| answer(&cluster, &shared, appended));
        let refusal = stream::once(async move { state.refusal.get().cloned().map(Err) });
        Box::pin(answers.chain(refusal.filter_map(std::future::ready)))
    }
}

/// The requests in the frames, up to the first that is refused.
fn requests(
    service: PeerService,
    frames: Streaming<Frame>,
    state: Arc<StreamState>,
) -> impl Stream<Item = AppendRequest> + Send + 'static {
    stream::unfold((service, frames, state), |(service, mut frames, state)| async {
        // If the connection broke, there is nobody to send an error to.
        let frame = frames.message().await.ok()??;
        match service.read_append(&frame).await {
            Ok(request) => {
                state.leader.get_or_init(|| frame.incarnation);
                Some((request, (service, frames, state)))
            }
            Err(status) => {
                state.refusal.get_or_init(|| status);
                None
            }
        }
    })
}

fn answer(cluster: &Cluster, state: &StreamState, appended: Appended) -> Result<Frame, Status> {
    let answer = convert::append_answer(appended.map_err(stopped)?);
    let leader = state.leader.get().map(String::as_str).unwrap_or_default();
    Ok(cluster.identity().frame(leader, codec::encode(&answer)))
}

#[cfg(test)]
#[path = "replicate_tests.rs"]
mod tests;
