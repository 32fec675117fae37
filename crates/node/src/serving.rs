//! Serves the connections of a coordinator.
//!
//! Agents beyond the first few hundred have threads of their own. After a leader's death thousands of them ask at once,
//! and on shared threads their questions delay Raft's messages for longer than an election may take: no leader would
//! last. The first few hundred cannot do that, and with them every message takes one wake-up less.

mod deadline;

use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::task::Poll;
use std::time::Duration;

use baton_api::agents_server::SERVICE_NAME as AGENTS;
use futures::future::BoxFuture;
use futures::{FutureExt as _, Stream, StreamExt as _};
use hyper::body::Incoming;
use hyper::rt::Executor;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use tokio::runtime::{Handle, Runtime};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};

use crate::blocking::has_threads;
use crate::connections::Connection;
use crate::tasks::spawn;

/// The maximum number of agents that are served on the shared threads.
const MAX_SHARED_AGENTS: usize = 256;

/// The most calls at once on one connection. A client's further ones wait on its side.
const MAX_CALLS: u32 = 1024;

/// How long a connection may be idle before it is pinged, and how soon it must answer. Pings are needed because a lost
/// region closes no connection.
const PING_INTERVAL: Duration = Duration::from_secs(30);
const PING_TIMEOUT: Duration = Duration::from_secs(30);

/// Answers requests. Their extensions have the caller.
pub(crate) type Handler = Arc<dyn Fn(Request<Body>) -> BoxFuture<'static, Response<Body>> + Send + Sync>;

/// Serves these connections until there are no more.
pub(crate) async fn serve(handler: Handler, connections: impl Stream<Item = io::Result<Connection>>) {
    let shared_slots =
        Arc::new(Semaphore::new(if has_threads() { MAX_SHARED_AGENTS } else { Semaphore::MAX_PERMITS }));
    let mut connections = pin!(connections);
    while let Some(connection) = connections.next().await {
        if let Ok(connection) = connection {
            serve_connection(Arc::clone(&handler), connection, ConnectionThreads::new(&shared_slots));
        }
    }
}

/// Serves one connection on the shared threads. It moves to the agents' threads if it belongs to an agent beyond
/// [`MAX_SHARED_AGENTS`].
fn serve_connection(handler: Handler, Connection { wire, caller }: Connection, placement: ConnectionThreads) {
    let called = placement.clone();
    let service = service_fn(move |request: Request<Incoming>| {
        called.record_call(request.uri().path());
        let mut request = request.map(Body::new);
        request.extensions_mut().insert(caller.clone());
        deadline::within(deadline::limit(request.headers()), handler(request)).map(Ok::<_, !>)
    });
    let mut http = Builder::new(placement.clone());
    http.http1().timer(TokioTimer::new());
    http.http2()
        .timer(TokioTimer::new())
        .max_concurrent_streams(MAX_CALLS)
        .keep_alive_interval(PING_INTERVAL)
        .keep_alive_timeout(PING_TIMEOUT);
    let mut served = Box::pin(http.serve_connection(TokioIo::new(wire), service).into_owned());
    spawn(async move {
        let moves_to = poll_fn(|context| match (served.as_mut().poll(context), placement.agent_threads()) {
            (Poll::Ready(_), _) => Poll::Ready(None),
            (Poll::Pending, Some(threads)) => Poll::Ready(Some(threads)),
            (Poll::Pending, None) => Poll::Pending,
        });
        if let Some(threads) = moves_to.await {
            threads.spawn(served);
        }
    });
}

/// Where one connection is served.
#[derive(Debug, Clone)]
struct ConnectionThreads {
    shared_slots: Arc<Semaphore>,
    /// Set at the first call of an agent: its permit for the shared threads, or `None` if there was none left.
    agent: Arc<OnceLock<Option<OwnedSemaphorePermit>>>,
}

impl ConnectionThreads {
    fn new(shared_slots: &Arc<Semaphore>) -> ConnectionThreads {
        ConnectionThreads { shared_slots: Arc::clone(shared_slots), agent: Arc::default() }
    }

    /// Tries to take a permit for the shared threads at the first call of an agent.
    fn record_call(&self, path: &str) {
        if path.trim_start_matches('/').starts_with(AGENTS) {
            self.agent.get_or_init(|| Arc::clone(&self.shared_slots).try_acquire_owned().ok());
        }
    }

    /// The agents' threads, if this connection is an agent's and got no permit.
    fn agent_threads(&self) -> Option<&'static Handle> {
        matches!(self.agent.get(), Some(None)).then(agent_runtime).flatten()
    }
}

impl<F> Executor<F> for ConnectionThreads
where
    F: Future<Output: Send> + Send + 'static,
{
    fn execute(&self, call: F) {
        match self.agent_threads() {
            Some(threads) => threads.spawn(call),
            None => tokio::spawn(call),
        };
    }
}

/// Threads that serve only agents; `None` if the system gives none.
fn agent_runtime() -> Option<&'static Handle> {
    static OWN: OnceLock<Option<Runtime>> = OnceLock::new();
    let cores = || std::thread::available_parallelism().map_or(1, usize::from);
    OWN.get_or_init(|| start_runtime("agents", cores().div_ceil(2))).as_ref().map(Runtime::handle)
}

/// Starts a runtime that is separate from Raft's; `None` if the system provides no threads.
pub(crate) fn start_runtime(name: &str, threads: usize) -> Option<Runtime> {
    tokio::runtime::Builder::new_multi_thread()
        .thread_name(name)
        .worker_threads(threads)
        .enable_all()
        .build()
        .ok()
}

#[cfg(test)]
mod tests {
    use std::thread;

    use futures::stream::unfold;
    use http_body_util::BodyExt as _;
    use tokio::io::duplex;
    use tokio::sync::mpsc;
    use tonic::codegen::http::Uri;
    use tonic::transport::{Channel, Endpoint};
    use tower::ServiceExt as _;

    use super::*;

    /// A server that answers every call with the name of the thread that it is on.
    struct Server(mpsc::UnboundedSender<io::Result<Connection>>);

    impl Server {
        fn start() -> Server {
            let (dialled, arriving) = mpsc::unbounded_channel();
            let connections = unfold(arriving, async |mut arriving| Some((arriving.recv().await?, arriving)));
            let answer = || async {
                Response::new(Body::new(thread::current().name().unwrap_or_default().to_owned()))
            };
            tokio::spawn(serve(Arc::new(move |_| answer().boxed()), Box::pin(connections)));
            Server(dialled)
        }

        /// A connection of its own.
        fn connect(&self) -> Channel {
            let dialled = self.0.clone();
            let dial = tower::service_fn(move |_: Uri| {
                let (here, there) = duplex(1024);
                assert!(dialled.send(Ok(Connection::accepted(there))).is_ok());
                async { Ok::<_, io::Error>(TokioIo::new(here)) }
            });
            Endpoint::from_static("http://server").connect_with_connector_lazy(dial)
        }
    }

    /// Calls this service, and tells whether the threads for agents answered.
    async fn is_apart(channel: &Channel, service: &str) -> bool {
        let request = Request::post(format!("http://server/{service}/Call")).body(Body::empty()).unwrap();
        let answer = channel.clone().oneshot(request).await.unwrap().into_body().collect().await.unwrap();
        answer.to_bytes() == "agents"
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn only_agents_too_many_have_threads_of_their_own() {
        let server = Server::start();
        let mut first: Vec<_> = (0..MAX_SHARED_AGENTS).map(|_| server.connect()).collect();
        for agent in &first {
            assert!(!is_apart(agent, AGENTS).await);
        }
        let one_more = server.connect();
        assert!(is_apart(&one_more, AGENTS).await);
        assert!(!is_apart(&server.connect(), "baton.v1.Runs").await);
        assert!(!is_apart(&first[0], AGENTS).await);

        // An agent that leaves makes room for the next.
        first.pop();
        while is_apart(&server.connect(), AGENTS).await {}
        assert!(is_apart(&one_more, AGENTS).await);
    }
}
