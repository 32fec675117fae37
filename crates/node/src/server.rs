//! Runs a coordinator from start to end.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::Context;
use baton_api::agents_server::AgentsServer;
use baton_api::leases_server::LeasesServer;
use baton_api::operator_server::OperatorServer;
use baton_identity::accept::accept;
use baton_identity::connect::Tls;
use baton_identity::credentials::Credentials;
use baton_identity::folder::Folder;
use baton_identity::name::Name;
use futures::future::BoxFuture;
use futures::{FutureExt as _, Stream, StreamExt, TryStreamExt as _};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpSocket};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::service::Routes;
use tonic::transport::server::{Connected, TcpIncoming};

use crate::access::layer::AccessLayer;
use crate::access::refusals::Refusals;
use crate::certificate;
use crate::config::Config;
use crate::connections::{Connection, limit_connections};
use crate::grpc::agents::AgentsService;
use crate::grpc::leases::{self, LeasesService};
use crate::grpc::operator::{Logins, OperatorService};
use crate::http::HttpRouter;
use crate::leader::duties::follow_leadership;
use crate::observe::Observation;
use crate::platform::Platform;
use crate::raft::Cluster;
use crate::serving;
use crate::signals::SignalService;
use crate::tasks::spawn;

/// The largest request in bytes: the text of a plan, with ample reserve.
const MAX_REQUEST_BYTES: usize = 16 << 20;

/// How many connections may wait to be accepted, because all agents connect at once after a takeover. The kernel limits
/// this to `net.core.somaxconn`. A client that finds the queue full tries again a second later.
const BACKLOG: u32 = 16_384;

/// Pause after a connection could not be accepted.
const ACCEPT_PAUSE: Duration = Duration::from_millis(250);

/// Runs a coordinator until `shutdown` completes, and hands over leadership before it ends.
///
/// # Errors
/// An address, data or a membership that cannot be used.
pub async fn run(config: Config, shutdown: impl Future<Output = ()> + Send) -> anyhow::Result<()> {
    run_boxed(config, shutdown.boxed()).await
}

/// The compiler builds a future in the crate that polls it. The box keeps the coordinator's code in this crate, which is
/// built in parallel with others.
fn run_boxed(config: Config, shutdown: BoxFuture<'_, ()>) -> BoxFuture<'_, anyhow::Result<()>> {
    listen_and_serve(config, shutdown).boxed()
}

async fn listen_and_serve(config: Config, shutdown: BoxFuture<'_, ()>) -> anyhow::Result<()> {
    let files = allow_many_connections();
    let address = config.listen;
    let listener = listen(address)
        .with_context(|| format!("cannot listen on {address}; does another process use it?"))?;
    let Some(folder) = config.certs.clone() else {
        if !address.ip().is_loopback() {
            tracing::warn!(%address, "anyone who can reach this address has full access; `baton cert init` secures a cluster");
        }
        let connections = TcpIncoming::from(listener).with_nodelay(Some(true));
        let connections = limit_connections(connections.map_ok(Connection::accepted), files);
        return coordinate(config, Platform::default(), connections, shutdown).await;
    };
    let credentials = Credentials::open(Folder::at(folder))?;
    require_own_certificate(&credentials, config.id)?;
    let connections =
        accept(TcpListenerStream::new(listener).then(pause_after_error), credentials.clone(), config.plain);
    let connect = Arc::new(Tls { credentials: credentials.clone(), plain: config.plain });
    let platform = Platform { connect, credentials: Some(credentials), ..Platform::default() };
    let connections = limit_connections(connections.map_ok(Connection::accepted), files);
    coordinate(config, platform, connections, shutdown).await
}

/// Refuses the certificate of another coordinator, which others would take this one for.
fn require_own_certificate(credentials: &Credentials, id: u64) -> anyhow::Result<()> {
    let name = credentials.own().map(|own| own.name);
    match name == Some(Name::Coordinator(id)) {
        true => Ok(()),
        false => anyhow::bail!(
            "the certificates in {} are those of {}, and this is coordinator {id}; give each coordinator its own folder",
            credentials.folder().path().display(),
            name.map_or_else(|| "nobody".to_owned(), |name| name.to_string())
        ),
    }
}

/// Raises the limit of open files, because every agent holds a connection. Many systems start a process with a limit of
/// 1024, and allow more on request. Returns the limit.
fn allow_many_connections() -> usize {
    let allowed = getrlimit(Resource::Nofile);
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: allowed.maximum, ..allowed }) {
        tracing::warn!(%error, "no more than {:?} files can be open at once, connections included", allowed.current);
    }
    let files = getrlimit(Resource::Nofile).current;
    files.and_then(|files| usize::try_from(files).ok()).unwrap_or(usize::MAX)
}

fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    // After a restart, ended connections can still occupy the port.
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    baton_transport::dial::retransmit_steadily(&socket);
    socket.listen(BACKLOG)
}

/// Pauses after a connection could not be accepted for lack of descriptors or memory. It is still in the queue, and
/// trying again without a pause would use up a whole core.
async fn pause_after_error<C>(connection: io::Result<C>) -> io::Result<C> {
    if let Err(error) = &connection
        && !matches!(error.kind(), io::ErrorKind::ConnectionAborted | io::ErrorKind::ConnectionReset)
    {
        tracing::warn!(%error, "a connection cannot be accepted yet");
        tokio::time::sleep(ACCEPT_PAUSE).await;
    }
    connection
}

/// Runs a coordinator as [`run`] does, but on this platform and with these connections.
///
/// # Errors
/// Data or a membership that cannot be used.
pub async fn serve<C: AsyncRead + AsyncWrite + Connected + Unpin + Send + 'static>(
    config: Config,
    platform: Platform,
    connections: impl Stream<Item = io::Result<C>>,
    shutdown: impl Future<Output = ()> + Send,
) -> anyhow::Result<()> {
    coordinate(config, platform, connections.map_ok(Connection::accepted), shutdown).await
}

async fn coordinate(
    config: Config,
    platform: Platform,
    connections: impl Stream<Item = io::Result<Connection>>,
    shutdown: impl Future<Output = ()>,
) -> anyhow::Result<()> {
    #[cfg(feature = "sabotage")]
    crate::sabotage::plant();
    let config = Arc::new(config);
    let (connect, credentials) = (Arc::clone(&platform.connect), platform.credentials.clone());
    // The set ends its task when this function returns.
    let (mut renewing, opened) = (JoinSet::new(), Arc::new(OnceLock::new()));
    if let Some(credentials) = credentials.clone() {
        renewing.spawn(certificate::keep_current(credentials, Arc::clone(&config), Arc::clone(&opened)));
    }
    let cluster = Cluster::open(Arc::clone(&config), platform).await?;
    opened.get_or_init(|| cluster.clone());
    let (leader_term, current) = watch::channel(None);
    if let Some(address) = config.observe {
        let observation = Observation::new(cluster.clone(), credentials.clone(), current.clone());
        let address = baton_observe::serve(address, Arc::new(observation))
            .await
            .with_context(|| format!("cannot serve metrics on {address}; does another process use it?"))?;
        tracing::info!(%address, "answers monitoring");
    }
    let was_secured = cluster.read(|state| !state.access.grants.is_empty());
    if credentials.is_none() && was_secured {
        tracing::warn!(
            "this cluster has roles, and without --certs they are not checked: everyone has full access"
        );
    }
    let leading = spawn(follow_leadership(Arc::clone(&config), cluster.clone(), leader_term));
    let refusals = Arc::new(Refusals::new(current.clone()));
    let operator = Arc::new(OperatorService {
        config: Arc::clone(&config),
        cluster: cluster.clone(),
        leader_term: current.clone(),
        credentials,
        logins: Logins::default(),
        refusals: Arc::clone(&refusals),
    });
    let signals = SignalService { operator: Arc::clone(&operator), connect: Arc::clone(&connect) };
    let agents =
        AgentsService { config: Arc::clone(&config), cluster: cluster.clone(), leader_term: current.clone() };
    let leases = LeasesService { connect, cluster: cluster.clone(), leader_term: current.clone() };
    let operator = OperatorServer::from_arc(operator).max_decoding_message_size(MAX_REQUEST_BYTES);
    let routes = Routes::new(cluster.peer_service())
        .add_service(operator)
        .add_service(signals)
        .add_service(LeasesServer::new(leases).max_decoding_message_size(leases::MAX_REQUEST_BYTES))
        .add_service(AgentsServer::new(agents).max_decoding_message_size(MAX_REQUEST_BYTES));
    let services = AccessLayer { services: routes.prepare(), cluster: cluster.clone(), refusals, current };
    let router = Arc::new(HttpRouter::new(services, &config.advertise));
    let handler: serving::Handler = Arc::new(move |request| Arc::clone(&router).route(request).boxed());
    let server = serving::serve(handler, connections.then(pause_after_error));
    tracing::info!(id = config.id, region = %config.region, address = %config.listen, "listening");
    baton_observe::started();
    let formed = async {
        cluster.join_or_create().await?;
        if let Some(sentence) = cluster.placement_warning().await {
            tracing::warn!("{sentence}");
        }
        if !config.peers.is_empty() && !cluster.has_members_at(&config.peers) {
            tracing::info!(
                "--peers names other members than the cluster has; it counts only at the first start"
            );
        }
        anyhow::Result::<()>::Err(cluster.removed().await)
    };
    let ended = tokio::select! {
        () = server => Err(anyhow::anyhow!("the coordinator has stopped")),
        refused = formed => refused,
        () = shutdown => {
            cluster.hand_over().await;
            Ok(())
        }
    };
    leading.abort();
    if ended.is_ok() {
        cluster.announce_shutdown().await;
    }
    cluster.shutdown().await.ok();
    ended
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn what_cannot_be_accepted_is_asked_for_after_a_pause_and_nothing_else() {
        let no_descriptors = || io::Error::from_raw_os_error(rustix::io::Errno::MFILE.raw_os_error());
        let given_up = io::Error::from(io::ErrorKind::ConnectionAborted);
        let came = [Ok(1), Err(no_descriptors()), Err(given_up), Err(no_descriptors()), Ok(2)];
        let start = tokio::time::Instant::now();
        let accepted: Vec<_> = futures::stream::iter(came)
            .then(pause_after_error)
            .filter_map(async |one| one.ok())
            .collect()
            .await;
        assert_eq!(accepted, [1, 2]);
        assert_eq!(start.elapsed(), 2 * ACCEPT_PAUSE);
    }
}
