//! The servers and the sentinels as clients see them. Pure.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::directory::{Directory, Peer, Side};

/// The host and the port.
pub(super) type Address = [String; 2];

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct View {
    /// By each name under which clients know a service.
    pub(super) primaries: BTreeMap<String, Primary>,
    pub(super) own: Address,
    pub(super) has_leader: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Primary {
    /// While it is down, the last one.
    pub(super) address: Address,
    pub(super) state: State,
    /// Each with whether it is up.
    pub(super) replicas: BTreeMap<Address, bool>,
    /// The same for the other sentinels. `None` if the leader does not name them.
    pub(super) sentinels: Option<BTreeMap<Address, bool>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum State {
    Up,
    /// This agent has no leader and finds no primary. Another agent may know one.
    SubjectivelyDown,
    /// The leader says that there is no primary, or that it is down.
    ObjectivelyDown,
}

impl View {
    /// The view after this one. `found` has the primary of each service that has one now.
    pub(super) fn next(&self, own: &Peer, directory: &Directory, found: &BTreeMap<&str, &Side>) -> View {
        let names = directory.services.keys().chain(own.aliases.keys());
        let primaries = names.filter_map(|name| {
            let service = own.service_of(name);
            let sides = directory.services.get(service)?;
            let last = || {
                let named = self.primaries.get(name).map(|last| last.address.clone());
                named.or_else(|| sides.iter().find(|side| side.is_primary).map(Side::address))
            };
            let (address, state) = match found.get(service) {
                Some(side) => (side.address(), State::Up),
                None if directory.is_current => (last()?, State::ObjectivelyDown),
                None => (last()?, State::SubjectivelyDown),
            };
            let replicas = sides.iter().map(|side| (side.address(), side.is_readable));
            let replicas = replicas.filter(|(replica, _)| *replica != address).collect();
            let sentinels = directory.peers.as_ref().map(|peers| {
                let others = peers.iter().filter(|peer| own.can_refer_to(peer, name));
                others.map(|peer| (peer.address(), !peer.is_down)).collect()
            });
            Some((name.clone(), Primary { address, state, replicas, sentinels }))
        });
        View { primaries: primaries.collect(), own: own.address(), has_leader: directory.is_current }
    }

    /// Whether any other agent would serve a client at least as well.
    pub(super) fn knows_nothing(&self) -> bool {
        !self.has_leader && self.primaries.values().all(|primary| primary.state != State::Up)
    }
}

impl Side {
    fn address(&self) -> Address {
        ["host", "port"].map(|name| self.values.get(name).cloned().unwrap_or_default())
    }
}

impl Peer {
    fn address(&self) -> Address {
        [self.host.clone(), self.port.to_string()]
    }

    fn service_of<'a>(&'a self, name: &'a str) -> &'a str {
        self.aliases.get(name).map_or(name, String::as_str)
    }

    fn is_on_loopback(&self) -> bool {
        self.host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    }

    /// Two groups of agents can give one name, such as `mymaster`, to different services.
    fn can_refer_to(&self, other: &Peer, name: &str) -> bool {
        other.address() != self.address()
            && other.service_of(name) == self.service_of(name)
            && (self.is_on_loopback() || !other.is_on_loopback())
    }
}

/// A sentinel has 40 hexadecimal digits as its name.
pub(super) fn sentinel_id(address: &Address) -> String {
    format!("{:08x}", crc32c::crc32c(address.join(":").as_bytes())).repeat(5)
}

#[cfg(test)]
impl View {
    /// The service `cache`.
    pub(super) fn of(
        host: &str,
        state: State,
        replicas: &[(&str, bool)],
        sentinels: &[(&str, bool)],
    ) -> View {
        let at = |hosts: &[(&str, bool)], port: &str| {
            hosts.iter().map(|&(host, is_up)| ([host.into(), port.into()], is_up)).collect()
        };
        let primary = Primary {
            address: [host.into(), "6379".into()],
            state,
            replicas: at(replicas, "6379"),
            sentinels: Some(at(sentinels, "26379")),
        };
        View {
            primaries: [("cache".into(), primary)].into(),
            own: ["here".into(), "26379".into()],
            has_leader: state != State::SubjectivelyDown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn side(host: &str, is_readable: bool) -> Side {
        let values = [("host".into(), host.into()), ("port".into(), "6379".into())].into();
        Side { values, is_primary: false, is_down: false, is_readable }
    }

    fn peer(host: &str, aliases: &[(&str, &str)]) -> Peer {
        let aliases = aliases.iter().map(|&(name, service)| (name.into(), service.into())).collect();
        Peer { host: host.into(), port: 26379, aliases, is_down: false }
    }

    fn directory(peers: Vec<Peer>, is_current: bool) -> Directory {
        let services = [("cache".into(), vec![side("east", false), side("west", true)])].into();
        Directory { services, peers: Some(peers), is_current }
    }

    #[test]
    fn the_last_primary_stays_as_one_that_is_down() {
        let serving = View::of("east", State::Up, &[("west", true)], &[]);
        for (is_current, state) in [(true, State::ObjectivelyDown), (false, State::SubjectivelyDown)] {
            let next = serving.next(&peer("here", &[]), &directory(Vec::new(), is_current), &[].into());
            assert_eq!(next, View::of("east", state, &[("west", true)], &[]));
        }
    }

    #[test]
    fn clients_hear_only_of_agents_that_they_reach_and_that_mean_the_same_service() {
        let alias = [("mymaster", "cache")];
        let peers = vec![
            peer("alike", &alias),
            peer("here", &alias),
            peer("127.0.0.1", &alias),
            peer("plain", &[]),
            peer("unlike", &[("mymaster", "queue")]),
        ];
        let east = side("east", false);
        let view =
            View::default().next(&peer("here", &alias), &directory(peers, true), &[("cache", &east)].into());
        let named = |name: &str| {
            Vec::from_iter(view.primaries[name].sentinels.iter().flatten().map(|([host, _], _)| host.clone()))
        };
        assert_eq!(named("mymaster"), ["alike"]);
        assert_eq!(named("cache"), ["alike", "plain", "unlike"]);
    }
}
