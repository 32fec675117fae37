//! Answers the keepers of the other sides.

use std::collections::VecDeque;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::sync::Arc;

use baton_api::leases_server::{Leases, LeasesServer};
use baton_api::{RenewLeasesRequest, RenewLeasesResponse, WatchLeasesRequest, WatchLeasesResponse};
use baton_identity::accept::{Caller, accept};
use baton_lease::{Doubt, Report, region_of};
use futures::{Stream, StreamExt};
use rustix::net::{Shutdown, shutdown};
use tokio::net::{TcpListener, TcpStream};
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status};

use super::Shared;
use super::sources::ANSWER_TIMEOUT;

const MAX_REQUEST_BYTES: usize = 64 << 10;
const MAX_CONNECTIONS: usize = 64;

pub(super) async fn serve(shared: Arc<Shared>, listener: TcpListener) -> Result<(), tonic::transport::Error> {
    let (credentials, incoming) =
        (shared.credentials.clone(), limit(TcpIncoming::from(listener).with_nodelay(Some(true))));
    let service = LeasesServer::from_arc(shared).max_decoding_message_size(MAX_REQUEST_BYTES);
    let server = Server::builder().http2_keepalive_interval(Some(ANSWER_TIMEOUT));
    match credentials {
        Some(credentials) => server.serve_with_incoming(service, accept(incoming, credentials, false)).await,
        None => server.serve_with_incoming(service, incoming).await,
    }
}

/// Ends the oldest connection for each further one, so that idle ones neither use up the descriptors nor lock the other keepers out.
fn limit(incoming: TcpIncoming) -> impl Stream<Item = io::Result<TcpStream>> {
    let mut open: VecDeque<OwnedFd> = VecDeque::new();
    incoming.then(move |accepted| {
        open.extend(accepted.as_ref().ok().and_then(|stream| stream.as_fd().try_clone_to_owned().ok()));
        if open.len() > MAX_CONNECTIONS
            && let Some(oldest) = open.pop_front()
        {
            let _ = shutdown(oldest, Shutdown::Both);
        }
        async {
            // The task of the oldest must notice the end before its descriptor is free.
            tokio::task::yield_now().await;
            accepted
        }
    })
}

#[tonic::async_trait]
impl Leases for Shared {
    async fn renew_leases(
        &self,
        request: Request<RenewLeasesRequest>,
    ) -> Result<Response<RenewLeasesResponse>, Status> {
        let caller = request.extensions().get().cloned().unwrap_or(Caller::Unsecured);
        let mut contested = Vec::new();
        let permits = request.into_inner().reports.into_iter().filter_map(|(service, text)| {
            let asking = serde_json::from_str::<Report>(&text).ok()?;
            let keeper = &asking.status.keeper;
            caller.can_be_agent(&keeper.name, region_of(&keeper.region)).then_some(())?;
            let mut sides = self.sides();
            let side = sides.get_mut(&service)?;
            if let Some(doubt) = side.doubt(&asking) {
                contested.extend((doubt == Doubt::Contested).then_some(service));
                return None;
            }
            let permit = side.answer(asking)?;
            Some((service, serde_json::to_string(&permit).ok()?))
        });
        let permits = permits.collect();
        Ok(Response::new(RenewLeasesResponse { permits, contested, ..Default::default() }))
    }

    async fn watch_leases(
        &self,
        _: Request<WatchLeasesRequest>,
    ) -> Result<Response<WatchLeasesResponse>, Status> {
        Err(Status::unimplemented("this is a keeper; give --servers the addresses of the coordinators"))
    }
}
