//! Connects to a member's gRPC service in the same process, over pipes in memory. For tests.

use std::future::{Ready, ready};
use std::io;

use baton_api::peer_server::{Peer, PeerServer};
use baton_transport::connect::{Connect, Connecting};
use futures::StreamExt as _;
use hyper_util::rt::TokioIo;
use tokio::io::DuplexStream;
use tokio::sync::mpsc;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::transport::{Channel, Endpoint, Server};
use tower::service_fn;

const PIPE_BYTES: usize = 1 << 20;

/// Connects to one service, whatever the address.
#[derive(Debug, Clone)]
pub(crate) struct Pipes(mpsc::UnboundedSender<DuplexStream>);

impl Pipes {
    /// Serves `door` as long as the runtime runs.
    pub(crate) fn to<P: Peer>(door: PeerServer<P>) -> Self {
        let (pipes, connections) = mpsc::unbounded_channel();
        let connections = UnboundedReceiverStream::new(connections).map(Ok::<_, !>);
        tokio::spawn(Server::builder().add_service(door).serve_with_incoming(connections));
        Self(pipes)
    }

    fn open(&self) -> Ready<io::Result<TokioIo<DuplexStream>>> {
        let (near, far) = tokio::io::duplex(PIPE_BYTES);
        ready(self.0.send(far).map(|()| TokioIo::new(near)).map_err(io::Error::other))
    }
}

impl Connect for Pipes {
    fn connect_lazy(&self, to: &Endpoint) -> Channel {
        let pipes = self.clone();
        to.connect_with_connector_lazy(service_fn(move |_| pipes.open()))
    }

    fn connect(&self, to: &Endpoint) -> Connecting {
        let (to, pipes) = (to.clone(), self.clone());
        Box::pin(async move { to.connect_with_connector(service_fn(move |_| pipes.open())).await })
    }
}
