//! Serves the connections of a coordinator.
//!
//! Agents beyond the first few hundred have threads of their own. After a leader's death thousands of them ask at once,
//! and on the main threads their questions delay Raft's messages for longer than an election may take: no leader would
//! last. The first few hundred cannot do that, and with them every message takes one wake-up less.

mod deadline;

use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::task::Poll;
use std::time::Duration;

use baton_api::agents_server::SERVICE_NAME as AGENTS;
use baton_api::leases_server::SERVICE_NAME as LEASES;
use baton_api::peer_server::SERVICE_NAME as PEER;
use futures::future::BoxFuture;
use futures::{FutureExt as _, Stream, StreamExt as _};
use hyper::body::Incoming;
use hyper::rt::Executor;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::body::Body;
use tonic::codegen::http::{Request, Response};

use crate::connections::Connection;
use crate::tasks::spawn;
use crate::threads;

/// The maximum number of agents that are served on the main threads.
const MAX_MAIN_AGENTS: usize = 256;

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
    let agent_slots = Arc::new(Semaphore::new(MAX_MAIN_AGENTS));
    let mut connections = pin!(connections);
    while let Some(connection) = connections.next().await {
        if let Ok(connection) = connection {
            serve_connection(Arc::clone(&handler), connection, ConnectionThreads::new(&agent_slots));
        }
    }
}

/// Serves one connection here, until its first call shows that it belongs on other threads.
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
        let moves_to = poll_fn(|context| match (served.as_mut().poll(context), placement.own_threads()) {
            (Poll::Ready(_), _) => Poll::Ready(None),
            (Poll::Pending, Some(threads)) => Poll::Ready(Some(threads)),
            (Poll::Pending, None) => Poll::Pending,
        });
        if let Some(threads) = moves_to.await {
            threads.spawn(served);
        }
    });
}

/// Where one connection is served. Its first call decides, because each client uses one service.
#[derive(Debug, Clone)]
struct ConnectionThreads {
    agent_slots: Arc<Semaphore>,
    group: Arc<OnceLock<ThreadGroup>>,
}

#[derive(Debug)]
enum ThreadGroup {
    Main { _agent_slot: Option<OwnedSemaphorePermit> },
    Apart(Option<&'static Handle>),
}

impl ConnectionThreads {
    fn new(agent_slots: &Arc<Semaphore>) -> ConnectionThreads {
        ConnectionThreads { agent_slots: Arc::clone(agent_slots), group: Arc::default() }
    }

    fn record_call(&self, path: &str) {
        self.group.get_or_init(|| match path.split('/').nth(1) {
            Some(PEER) => ThreadGroup::Main { _agent_slot: None },
            Some(LEASES) => ThreadGroup::Apart(threads::KEEPERS.get()),
            Some(AGENTS) => match Arc::clone(&self.agent_slots).try_acquire_owned() {
                Ok(slot) => ThreadGroup::Main { _agent_slot: Some(slot) },
                Err(_) => ThreadGroup::Apart(threads::AGENTS.get()),
            },
            _ => ThreadGroup::Apart(threads::BACKGROUND.get()),
        });
    }

    /// `None` for the main threads.
    fn own_threads(&self) -> Option<&'static Handle> {
        match self.group.get()? {
            ThreadGroup::Main { .. } => None,
            ThreadGroup::Apart(threads) => *threads,
        }
    }
}

impl<F> Executor<F> for ConnectionThreads
where
    F: Future<Output: Send> + Send + 'static,
{
    fn execute(&self, call: F) {
        match self.own_threads() {
            Some(threads) => threads.spawn(call),
            None => tokio::spawn(call),
        };
    }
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

    /// Calls this service, and returns the name of the thread that answered.
    async fn thread_of(channel: &Channel, service: &str) -> String {
        let request = Request::post(format!("http://server/{service}/Call")).body(Body::empty()).unwrap();
        let answer = channel.clone().oneshot(request).await.unwrap().into_body().collect().await.unwrap();
        String::from_utf8(answer.to_bytes().to_vec()).unwrap()
    }

    async fn is_apart(channel: &Channel, service: &str) -> bool {
        thread_of(channel, service).await == "agents"
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn only_members_and_agents_share_the_threads_of_raft() {
        let server = Server::start();
        let main = tokio::spawn(async { thread::current().name().unwrap().to_owned() }).await.unwrap();
        for service in [PEER, AGENTS] {
            assert_eq!(thread_of(&server.connect(), service).await, main);
        }
        assert_eq!(thread_of(&server.connect(), LEASES).await, "keepers");
        for service in [baton_api::operator_server::SERVICE_NAME, "signals", "v1"] {
            assert_eq!(thread_of(&server.connect(), service).await, "background");
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn only_agents_too_many_have_threads_of_their_own() {
        let server = Server::start();
        let mut first: Vec<_> = (0..MAX_MAIN_AGENTS).map(|_| server.connect()).collect();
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
