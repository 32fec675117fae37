//! Takes the sides that the cluster has on this host. An answer of the leader never ends the protection of an enrolled side.
//!
//! A keeper that does not learn services still takes the further ports of those that it has.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use anyhow::{bail, ensure};
use baton_api::LeasedSide;
use baton_identity::authority::host;
use baton_identity::credentials::Credentials;
use baton_lease::{KeeperId, WATCH_MARK, region_of};
use baton_transport::local::is_local;
use futures::future::join_all;
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::listeners::covers;
use super::side::Side;
use super::{Config, Shared};

/// A name or an address can come to this host without news from the leader.
const REVIEW_INTERVAL: Duration = Duration::from_secs(10);
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) async fn follow(shared: &Shared, id: &KeeperId, config: &Config) {
    let mut leased = shared.leased.subscribe();
    loop {
        let _ = timeout(REVIEW_INTERVAL, leased.changed()).await;
        let Some(listed) = leased.borrow_and_update().clone() else { continue };
        let mut all = [listed.sides, listed.watched].concat();
        all.retain(|side| config.learns || config.protected.contains_key(service_of(side)));
        let members = shared.members.borrow().clone();
        let hosts = BTreeSet::from_iter(
            all.iter().map(|side| side.host.clone()).chain(members.iter().filter_map(|member| host(member))),
        );
        let found =
            join_all(hosts.into_iter().map(async |host| is_own(&host, id).await.then_some(host))).await;
        let hosts = BTreeSet::from_iter(found.into_iter().flatten());

        let own = Vec::from_iter(all.iter().filter(|side| hosts.contains(&side.host)));
        let coordinators =
            members.iter().filter(|member| host(member).is_some_and(|host| hosts.contains(&host)));
        let mut reserved =
            Vec::from_iter(coordinators.filter_map(|member| member.rsplit(':').next()?.parse().ok()));
        reserved.extend(config.observe.iter().chain([&config.listen]).map(SocketAddr::port));
        take_all(&mut shared.sides(), &own, &reserved, id, config);
        shared.news.notify_one();

        // After a boot, all coordinators in the flags may have been replaced.
        if let Some(folder) = shared.credentials.as_ref().filter(|_| config.learns).map(Credentials::folder) {
            let _ = tokio::task::spawn_blocking(move || folder.keep_servers(&members)).await;
        }
    }
}

/// The lease of a watched service has another name than the service.
fn service_of(side: &LeasedSide) -> &str {
    side.service.split(WATCH_MARK).next().unwrap_or_default()
}

async fn is_own(name: &str, id: &KeeperId) -> bool {
    host(&id.address).is_some_and(|advertised| advertised.eq_ignore_ascii_case(name))
        || timeout(LOOKUP_TIMEOUT, lookup_host((name, 0)))
            .await
            .into_iter()
            .flatten()
            .flatten()
            .any(|found| is_local(found.ip()))
}

fn take_all(
    sides: &mut BTreeMap<String, Side>,
    own: &[&LeasedSide],
    reserved: &[u16],
    id: &KeeperId,
    config: &Config,
) {
    sides.retain(|service, side| {
        side.is_enrolled()
            || config.protected.contains_key(service)
            || own.iter().any(|one| one.service == *service)
    });
    for leased in own {
        if let Err(error) = take(sides, leased, reserved, id, config) {
            tracing::error!(service = leased.service, "cannot protect a side on this host: {error:#}");
        }
    }
}

fn take(
    sides: &mut BTreeMap<String, Side>,
    leased: &LeasedSide,
    reserved: &[u16],
    id: &KeeperId,
    config: &Config,
) -> anyhow::Result<()> {
    let LeasedSide { service, host, port, further_ports, member } = leased;
    let is_watched = service != service_of(leased);
    ensure!(is_watched || baton_plan::params::is_region(service), "its name cannot be that of a journal");
    let place = |port: &u32| {
        let address = SocketAddr::new(protected_ip(host), u16::try_from(*port)?);
        ensure!(!reserved.contains(&address.port()), "Baton itself uses the port {port}");
        let overlaps = |side: &Side| {
            !is_watched
                && side.is_enforced()
                && side.protected().iter().any(|other| covers(other, &address) || covers(&address, other))
        };
        if let Some((other, _)) = sides.iter().find(|(other, side)| *other != service && overlaps(side)) {
            bail!(
                "the port {port} belongs to {other}; name each address with --protect, or use --forget {other}={port}"
            );
        }
        Ok(address)
    };
    let mut ports = config.protected.get(service_of(leased)).cloned().unwrap_or_default();
    if config.learns && ports.iter().all(|given| u32::from(given.port()) != *port) {
        ports.push(place(port)?);
    }
    // The finding about a further port stays until that port is protected.
    let further = Vec::from_iter(further_ports.iter().flat_map(place));
    let mut id = id.clone();
    if region_of(member) == id.region {
        id.region.clone_from(member);
    }
    let mut side =
        match sides.remove(service).filter(|side| side.is_enrolled() || side.keeper.id().region == id.region)
        {
            Some(side) => side,
            None if is_watched => Side::watch(id, service, ports.clone()),
            None => Side::start(id, service, ports.clone(), config)?,
        };
    let learnt = side.learn(ports, u16::try_from(*port).ok(), &further);
    sides.insert(service.clone(), side);
    learnt
}

/// All addresses of the host. In an experiment on one machine, each further address of loopback stands for a host.
fn protected_ip(host: &str) -> IpAddr {
    let own = host.parse::<Ipv4Addr>().ok().filter(|ip| ip.is_loopback() && *ip != Ipv4Addr::LOCALHOST);
    own.map_or(Ipv6Addr::UNSPECIFIED.into(), IpAddr::V4)
}
