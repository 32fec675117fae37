//! Coordinators in this process, over loopback, for tests of raft.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicUsize, Ordering};
use std::time::Duration;

use baton_engine::command::{AgentInstance, Join};
use baton_engine::{Batch, Command, Reply, Stamp};
use baton_node::Platform;
use baton_node::config::Config;
use baton_node::raft::Cluster;
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::body::Body;
use tonic::codegen::http::{Request, Uri};
use tonic::transport::Server;
use tower::util::MapRequestLayer;

/// Far beyond what anything here takes: only a test that would fail waits this long.
const PATIENCE: Duration = Duration::from_secs(60);

pub(crate) const ALL: &[u64] = &[1, 2, 3];

/// One coordinator that runs.
pub(crate) struct Node {
    pub(crate) cluster: Cluster,
    /// How often it was asked for a stream of entries.
    streams: Arc<AtomicUsize>,
    accepts: Arc<AtomicBool>,
    stop: oneshot::Sender<()>,
    server: JoinHandle<()>,
}

/// The members of one cluster, running or not, with their data.
pub(crate) struct Site {
    pub(crate) folder: Arc<TempDir>,
    pub(crate) peers: BTreeMap<u64, String>,
    pub(crate) nodes: BTreeMap<u64, Node>,
    snapshot_after: u64,
    /// Members that do not know of streams of entries.
    pub(crate) older: BTreeSet<u64>,
    /// The cluster time of what is written.
    pub(crate) time_ms: u64,
}

impl Site {
    /// Three members whose ports the system chose; none runs yet.
    pub(crate) async fn new() -> Self {
        let mut peers = BTreeMap::new();
        let (host, mut held) = (own_host(), Vec::new());
        for id in 1..=3 {
            let listener = TcpListener::bind((host.as_str(), 0)).await.unwrap();
            peers.insert(id, listener.local_addr().unwrap().to_string());
            held.push(listener);
        }
        let folder = Arc::new(tempfile::tempdir().unwrap());
        // Members write until the runtime ends. One that cannot write ends the process, and so all tests.
        let held_to_the_end = Arc::clone(&folder);
        tokio::spawn(async move {
            let _folder = held_to_the_end;
            std::future::pending::<()>().await;
        });
        let (nodes, older) = (BTreeMap::new(), BTreeSet::new());
        Self { folder, peers, nodes, snapshot_after: 5000, older, time_ms: 0 }
    }

    /// Three members that run and have formed a cluster.
    pub(crate) async fn formed() -> Self {
        Self::with_snapshots_after(5000).await
    }

    /// As [`Site::formed`], with a snapshot after this many entries.
    pub(crate) async fn with_snapshots_after(entries: u64) -> Self {
        let mut site = Self { snapshot_after: entries, ..Self::new().await };
        site.start_all().await;
        site
    }

    /// Starts every member that does not run, and waits until each belongs to the cluster.
    pub(crate) async fn start_all(&mut self) {
        for id in 1..=3 {
            if !self.nodes.contains_key(&id) {
                self.start(id).await.unwrap();
            }
        }
        for node in self.nodes.values() {
            within(node.cluster.join_or_create()).await.unwrap();
        }
    }

    /// Starts one member, without waiting for the others.
    pub(crate) async fn start(&mut self, id: u64) -> anyhow::Result<()> {
        let config = Arc::new(self.config(id));
        let cluster = within(open(config.clone())).await?;
        let listener = within(bind(config.listen)).await;
        let (stop, stopped) = oneshot::channel::<()>();
        let (streams, is_older) = (Arc::new(AtomicUsize::new(0)), self.older.contains(&id));
        let counted = Arc::clone(&streams);
        let door = MapRequestLayer::new(move |request| watch_streams(request, &counted, is_older));
        // Dropping the sender stops the server as well.
        let (connections, stopped) = (TcpListenerStream::new(listener), async { _ = stopped.await });
        let accepts = Arc::new(AtomicBool::new(true));
        let is_open = Arc::clone(&accepts);
        let connections = connections.filter(move |_| is_open.load(Ordering::Relaxed));
        let server = Server::builder().layer(door).add_service(cluster.peer_service());
        let server = server.serve_with_incoming_shutdown(connections, stopped);
        let server = tokio::spawn(async { server.await.unwrap() });
        let node = Node { cluster, streams, accepts, stop, server };
        self.nodes.insert(id, node);
        Ok(())
    }

    /// Stops a member as it stands: what it had not made durable is gone.
    pub(crate) async fn stop(&mut self, id: u64) {
        let node = self.nodes.remove(&id).unwrap();
        node.cluster.shutdown().await.unwrap();
        node.stop.send(()).unwrap();
        within(node.server).await.unwrap();
    }

    /// Lets a member drop new connections, and keep the old ones.
    pub(crate) fn close_port(&self, id: u64) {
        self.nodes[&id].accepts.store(false, Ordering::Relaxed);
    }

    pub(crate) async fn stop_all(&mut self) {
        for id in self.nodes.keys().copied().collect::<Vec<_>>() {
            self.stop(id).await;
        }
    }

    pub(crate) fn data(&self, id: u64) -> std::path::PathBuf {
        self.folder.path().join(format!("member-{id}"))
    }

    pub(crate) fn config(&self, id: u64) -> Config {
        let listen: SocketAddr = self.peers[&id].parse().unwrap();
        let mut config = Config::new(id, format!("region-{id}"), listen, self.data(id), self.peers.clone());
        // Tests run beside compilers and other tests; nothing here depends on how fast a leader is
        // replaced.
        config.heartbeat_ms = 100;
        config.election_ms = (500, 1000);
        config.snapshot_after = self.snapshot_after;
        config
    }

    pub(crate) fn cluster(&self, id: u64) -> &Cluster {
        &self.nodes[&id].cluster
    }

    /// Waits until a member was asked for a stream of entries.
    pub(crate) async fn streamed_to(&self, id: u64) {
        until(async || (self.nodes[&id].streams.load(Ordering::Relaxed) > 0).then_some(())).await;
    }

    /// The member that leads, once a majority knows it.
    pub(crate) async fn leader(&self) -> u64 {
        until(async || {
            let seen =
                || self.nodes.iter().map(|(id, node)| (*id, node.cluster.leadership().borrow().clone()));
            let known_by = |id| {
                seen().filter(|(_, seen)| seen.leader.as_ref().is_some_and(|known| known.0 == id)).count()
            };
            seen().find(|(id, seen)| seen.leads && known_by(*id) >= 2).map(|(id, _)| id)
        })
        .await
    }

    /// The member that leads, and the two others.
    pub(crate) async fn roles(&self) -> (u64, [u64; 2]) {
        let leader = self.leader().await;
        let others: Vec<_> = (1..=3).filter(|id| *id != leader).collect();
        (leader, [others[0], others[1]])
    }

    /// Writes commands through whoever leads, again and again until it is done.
    pub(crate) async fn write(&self, commands: Vec<Command>) -> (u64, Vec<Reply>) {
        until(async || {
            let leader = self.leader().await;
            let cluster = self.cluster(leader);
            let term = cluster.leadership().borrow().term;
            let take = Command::BeginTerm { node: leader };
            let commands = std::iter::once(take).chain(commands.clone()).collect();
            // Not leading any more, or not known: the next one decides.
            let stamp = Stamp { time_ms: self.time_ms, wall_ms: 0 };
            cluster.write(Batch { stamp, ..batch(term, commands) }).await.ok()
        })
        .await
    }

    /// As [`Site::write`], and waits until these members have applied the commands.
    pub(crate) async fn write_to(&self, members: &[u64], commands: Vec<Command>) -> Vec<Reply> {
        let (index, replies) = self.write(commands).await;
        for id in members {
            self.applied(*id, index).await;
        }
        replies
    }

    /// Waits until a member has applied the log up to `index`.
    pub(crate) async fn applied(&self, id: u64, index: u64) {
        let mut applied = self.cluster(id).machine().applied();
        within(applied.wait_for(|applied| *applied >= index)).await.unwrap();
    }

    /// The names of the agents that a member knows.
    pub(crate) fn agents(&self, id: u64) -> Vec<String> {
        let machine = self.cluster(id).machine();
        machine.read(|state| state.agents.by_name.keys().cloned().collect())
    }
}

/// Counts requests for a stream of entries. For an older member, they become calls of a method that does not exist.
fn watch_streams(mut request: Request<Body>, streams: &AtomicUsize, is_older: bool) -> Request<Body> {
    if request.uri().path() == "/baton.v1.Peer/Replicate" {
        streams.fetch_add(1, Ordering::Relaxed);
        if is_older {
            *request.uri_mut() = Uri::from_static("/baton.v1.Peer/Unknown");
        }
    }
    request
}

/// A loopback address that no other site uses, so that no other test gets the port of a member that does not run.
fn own_host() -> String {
    static SITES: AtomicU32 = AtomicU32::new(0);
    let (process, site) = (std::process::id(), SITES.fetch_add(1, Ordering::Relaxed));
    format!("127.{}.{}.{}", 1 + process / 250 % 250, 1 + process % 250, 1 + site % 250)
}

/// A stop in the same process leaves the lock for a moment to tasks that are ending.
async fn open(config: Arc<Config>) -> anyhow::Result<Cluster> {
    loop {
        match Cluster::open(config.clone(), Platform::default()).await {
            Err(error) if error.to_string().contains("in use by another process") => {
                tokio::task::yield_now().await;
            }
            other => return other,
        }
    }
}

async fn bind(address: SocketAddr) -> TcpListener {
    loop {
        match TcpListener::bind(address).await {
            Ok(listener) => return listener,
            Err(_) => tokio::task::yield_now().await,
        }
    }
}

pub(crate) fn batch(term: u64, commands: Vec<Command>) -> Batch {
    Batch { stamp: Stamp::default(), term, commands }
}

/// A command that leaves a trace: an agent of that name is known afterwards.
pub(crate) fn join(name: &str) -> Command {
    Command::JoinAgent(Join {
        instance: AgentInstance { agent: name.into(), incarnation: "journal".into() },
        region: "east".into(),
        host: "host".into(),
        boot: "boot".into(),
        slots: 1,
        labels: BTreeMap::new(),
    })
}

/// Asks until there is an answer.
pub(crate) async fn until<T>(ask: impl AsyncFn() -> Option<T>) -> T {
    within(async {
        loop {
            if let Some(answer) = ask().await {
                return answer;
            }
            // Leaves the processor to what is being waited for.
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    })
    .await
}

/// Waits, but not for ever.
pub(crate) async fn within<T>(wait: impl IntoFuture<Output = T>) -> T {
    let waited = tokio::time::timeout(PATIENCE, wait.into_future()).await;
    waited.expect("it did not happen within a minute")
}

/// Bytes of all files below a folder.
pub(crate) fn size(folder: &Path) -> u64 {
    let entries = std::fs::read_dir(folder).unwrap().map(Result::unwrap);
    let size = |entry: std::fs::DirEntry| match entry.file_type().unwrap().is_dir() {
        true => size(&entry.path()),
        false => entry.metadata().unwrap().len(),
    };
    entries.map(size).sum()
}
