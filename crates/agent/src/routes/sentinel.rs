//! Starts the answers for the clients of Redis Sentinel, and feeds them from the routes.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use baton_drivers::sentinel::{self, Directory, Peer, Settings, Side};
use baton_transport::local::source_for;
use futures::future::join_all;
use tokio::net::lookup_host;
use tokio::sync::watch;
use tokio::time::timeout;

use super::Routes;
use crate::os::open_files;

/// The clients of Sentinel cannot name a limit themselves.
const MAX_REPLICA_LAG_S: u32 = 30;
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);
/// No network has this address, so the default route leads to it.
const ELSEWHERE: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1));

/// Returns this agent as the others shall name it.
pub(crate) async fn serve(
    settings: Settings,
    coordinators: &[String],
    mut routes: watch::Receiver<Routes>,
) -> anyhow::Result<Peer> {
    open_files::allow(sentinel::OPEN_FILES);
    let (host, port) = match settings.announce.clone() {
        Some(address) => address,
        None => (find_host(settings.listen, coordinators).await.to_string(), settings.listen.port()),
    };
    let own = Peer { host, port, aliases: settings.aliases.clone(), is_down: false };
    let (sender, receiver) = watch::channel(directory(&routes.borrow_and_update()));
    tokio::spawn(async move {
        while routes.changed().await.is_ok() {
            sender.send_replace(directory(&routes.borrow_and_update()));
        }
    });
    sentinel::serve(settings, own.clone(), receiver, crate::secret::read).await?;
    tracing::info!(host = own.host, port, "answers as a sentinel");
    Ok(own)
}

/// For a listener on all addresses: the one from which this host reaches the coordinators.
async fn find_host(listen: SocketAddr, coordinators: &[String]) -> IpAddr {
    if !listen.ip().is_unspecified() {
        return listen.ip();
    }
    let found = join_all(coordinators.iter().map(|name| timeout(LOOKUP_TIMEOUT, lookup_host(name)))).await;
    let others = found.into_iter().flatten().flatten().flatten().map(|address| address.ip());
    let mut sources = others.chain([ELSEWHERE]).filter_map(source_for);
    let is_reachable = |own: &IpAddr| !own.is_loopback() && (own.is_ipv4() || listen.is_ipv6());
    sources.find(is_reachable).unwrap_or(Ipv4Addr::LOCALHOST.into())
}

fn directory(routes: &Routes) -> Directory {
    let peers = routes.sentinels.as_ref().map(|others| others.values().cloned().collect());
    let mut directory = Directory { peers, is_current: routes.is_current, ..Directory::default() };
    for (side, route) in routes.redis_sides() {
        let service = side.split_once('/').map_or(side, |(service, _)| service);
        directory.services.entry(service.to_owned()).or_default().push(Side {
            values: route.redis.clone(),
            is_primary: route.is_used == Some(true),
            is_down: route.is_down,
            is_readable: route.lag_s.is_some_and(|lag_s| lag_s < MAX_REPLICA_LAG_S),
        });
    }
    directory
}
