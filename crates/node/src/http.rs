//! Serves the HTTP interface on the coordinators' own port.
//!
//! Each request becomes gRPC calls over a connection inside this process. That connection carries the sender's identity, so
//! the calls pass the same checks and the same audit as all others. A follower cannot prove that identity to the leader,
//! and must not use its own: it redirects a sender with a certificate, and passes on only requests that have none.
//! A leader that is replaced during a request does the same.

use std::io;
use std::sync::Arc;

use baton_client::Client;
use baton_http::{Problem, Session};
use baton_identity::accept::Caller;
use baton_transport::connect::{Connect, Connecting, Tcp};
use futures::FutureExt as _;
use hyper_util::rt::TokioIo;
use tokio::io::{DuplexStream, duplex};
use tokio::runtime::Handle;
use tokio::sync::watch;
use tonic::body::Body;
use tonic::codegen::http::{Request, Response, Uri};
use tonic::transport::{Channel, Endpoint};
use tower::Service;

use crate::access::claims::caller_of;
use crate::access::layer::AccessLayer;
use crate::connections::Connection;
use crate::raft::Cluster;
use crate::{serving, threads};

/// The buffer of a connection inside this process.
const PIPE_BYTES: usize = 64 << 10;

/// The services of the port, with the HTTP interface beside them.
pub(crate) struct HttpRouter {
    cluster: Cluster,
    local: LocalConnect,
    /// For senders without TLS. They have no identity, so they can share connections.
    unsecured: Result<Client, baton_client::Error>,
}

impl HttpRouter {
    /// `address` is the one under which the cluster knows this coordinator.
    pub(crate) fn new(services: AccessLayer, address: &str) -> Self {
        let (cluster, services) = (services.cluster.clone(), Arc::new(services));
        let (caller, runtime) = (Caller::Unsecured, Handle::current());
        let local = LocalConnect {
            services,
            address: address.into(),
            caller,
            runtime,
            leader: watch::Sender::default(),
        };
        Self { cluster, unsecured: local.clone().into_client(), local }
    }

    /// Answers a request to any path of the port.
    pub(crate) async fn route(self: Arc<Self>, request: Request<Body>) -> Response<Body> {
        if !request.uri().path().starts_with(baton_http::PREFIX) {
            return Arc::clone(&self.local.services).answer(request).await;
        }
        let (leader, mut named) = watch::channel(None);
        let session = self.session(caller_of(request.extensions()), leader);
        let leader = async move {
            let leader = named.wait_for(Option::is_some).await.ok().and_then(|leader| leader.clone());
            match leader {
                Some(leader) => leader,
                None => std::future::pending().await,
            }
        };
        let handled = baton_http::handle_until_deposed(request, session, leader);
        let handled = threads::HTTP.or_current().spawn(handled).await;
        let handled = handled.map_err(|error| Problem::from(baton_client::Error::Other(error.to_string())));
        handled.unwrap_or_else(Problem::into_response).map(Body::new)
    }

    fn session(&self, caller: Caller, leader: watch::Sender<Option<String>>) -> Result<Session, Problem> {
        let (client, redirect) = match caller {
            Caller::Unsecured => (self.unsecured.clone()?, None),
            Caller::Anonymous => return Err(Problem::without_certificate()),
            caller => {
                let leadership = self.cluster.leadership().borrow().clone();
                let other = leadership.leader.filter(|_| !leadership.leads);
                let client = LocalConnect { caller, leader, ..self.local.clone() }.into_client()?;
                (client, other.map(|(_, leader)| format!("https://{}", leader.address)))
            }
        };
        Ok(Session { client, operator: None, redirect })
    }
}

/// Connects a client to this coordinator in the name of a caller. It never uses the coordinator's certificate.
#[derive(Clone)]
struct LocalConnect {
    services: Arc<AccessLayer>,
    address: Arc<str>,
    caller: Caller,
    /// Where the services run.
    runtime: Handle,
    /// Gets the URL of another coordinator when the client is sent there.
    leader: watch::Sender<Option<String>>,
}

impl LocalConnect {
    fn into_client(self) -> Result<Client, baton_client::Error> {
        let address = Arc::clone(&self.address);
        Client::connect_over(Arc::new(self), &[address])
    }

    fn is_own(&self, uri: &Uri) -> bool {
        uri.authority().is_some_and(|authority| *authority == *self.address)
    }

    /// Whether the call leaves this process, over TCP and without any identity.
    fn is_forwarded(&self, to: &Endpoint) -> bool {
        self.caller == Caller::Unsecured && !self.is_own(to.uri())
    }

    fn connector(
        &self,
    ) -> impl Service<Uri, Response = TokioIo<DuplexStream>, Error = io::Error, Future: Send> + use<> {
        let local = self.clone();
        tower::service_fn(move |to| local.clone().open_pipe(to))
    }

    async fn open_pipe(self, to: Uri) -> io::Result<TokioIo<DuplexStream>> {
        if !self.is_own(&to) {
            // A new leader names itself until it is ready, and after a move that is not the address that it knows.
            let other = to.authority().filter(|_| !self.services.cluster.leadership().borrow().leads);
            self.leader.send_replace(other.map(|leader| format!("https://{leader}")));
            return Err(io::Error::other("the leader has changed; send the request again"));
        }
        let (near, far) = duplex(PIPE_BYTES);
        let far = Connection { wire: Box::new(far), caller: self.caller };
        let handler: serving::Handler =
            Arc::new(move |request| Arc::clone(&self.services).answer(request).boxed());
        self.runtime.spawn(serving::serve(handler, futures::stream::iter([Ok(far)])).boxed());
        Ok(TokioIo::new(near))
    }
}

impl Connect for LocalConnect {
    fn connect_lazy(&self, to: &Endpoint) -> Channel {
        if self.is_forwarded(to) {
            return Tcp.connect_lazy(to);
        }
        to.connect_with_connector_lazy(self.connector())
    }

    fn connect(&self, to: &Endpoint) -> Connecting {
        if self.is_forwarded(to) {
            return Tcp.connect(to);
        }
        let (to, connector) = (to.clone(), self.connector());
        Box::pin(async move { to.connect_with_connector(connector).await })
    }
}

impl std::fmt::Debug for LocalConnect {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LocalConnect").field("caller", &self.caller).finish_non_exhaustive()
    }
}
