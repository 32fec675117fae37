//! Cuts or delays the traffic between this host and some networks, except traffic with a coordinator.

use std::collections::{BTreeSet, VecDeque};
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::os::fd::OwnedFd;
use std::time::{Duration, Instant};
use std::{io, thread};

use baton_plan::duration;
use nfq::Queue;
use rustix::io::Errno;

use super::Params;
use crate::os::nftables::{Chain, Condition, End, Rule, TCP, Verdict, create_table};

/// All rules must fit into one netlink message.
const MAX_NETWORKS: usize = 16;
const MAX_DELAY_MS: u64 = 60_000;
/// Packets that may wait. Further ones pass without a delay.
const MAX_WAITING: u32 = 16_384;
/// Queue numbers that are tried. Other programs usually take small ones.
const QUEUES: std::ops::Range<u16> = 47_000..47_100;
const QUEUE_INTERVAL: Duration = Duration::from_millis(1);

const UDP: u8 = 17;
const ICMP_V6: u8 = 58;
/// The types of ICMPv6 with which a host finds its neighbours and routers. Traffic with a coordinator needs them.
const NEIGHBOUR_DISCOVERY: [u8; 4] = [133, 134, 135, 136];

/// Each chain, with the end of its packets that is the other host.
const REMOTE_ENDS: [(Chain, End); 2] = [(Chain::Input, End::Source), (Chain::Output, End::Destination)];

/// Cuts the traffic as long as the returned socket is open.
pub(super) fn cut(params: &Params, table: &str, coordinators: &str) -> Result<OwnedFd, String> {
    let traffic = Traffic::parse(params, resolve(coordinators)?)?;
    let mut rules = traffic.exemptions();
    match params.how.as_str() {
        "" | "drop" => {}
        "reject" => {
            // The resets themselves must pass.
            let reset = [Condition::Protocol(TCP), Condition::Bits { offset: 13, mask: 0x04, value: 0x04 }];
            let accept = |chain| Rule { chain, conditions: reset.into(), verdict: Verdict::Accept };
            rules.extend([Chain::Input, Chain::Output].map(accept));
            let mut resets = traffic.rules(Verdict::Reset);
            resets.retain(|rule| !rule.conditions.contains(&Condition::Protocol(UDP)));
            resets.iter_mut().for_each(|rule| rule.conditions.insert(0, Condition::Protocol(TCP)));
            rules.extend(resets);
        }
        other => return Err(format!("`how` is `{other}`; write `drop` or `reject`")),
    }
    rules.extend(traffic.rules(Verdict::Drop));
    create_table(table, &rules).map_err(|error| explain(&error.into()))
}

/// Delays arriving packets as long as the returned socket is open. Delaying those that leave would also throttle TCP.
pub(super) fn slow(params: &Params, table: &str, coordinators: &str) -> Result<OwnedFd, String> {
    let traffic = Traffic::parse(params, resolve(coordinators)?)?;
    let delay_ms = duration::parse(&params.delay).ok().filter(|ms| (1..=MAX_DELAY_MS).contains(ms));
    let delay_ms =
        delay_ms.ok_or_else(|| format!("`delay` is `{}`; write one from `1ms` to `1m`", params.delay))?;
    let (queue, number) = open_queue().map_err(|error| explain(&error))?;
    let delaying =
        thread::Builder::new().spawn(move || delay_packets(queue, Duration::from_millis(delay_ms)));
    delaying.map_err(|error| format!("cannot start a thread: {error}"))?;
    let create = |verdict| {
        let mut rules = [traffic.exemptions(), traffic.rules(verdict)].concat();
        rules.retain(|rule| rule.chain == Chain::Input);
        create_table(table, &rules)
    };
    let table = match create(Verdict::Queue(number)) {
        Err(Errno::NOENT) => create(Verdict::QueueTarget(number)),
        created => created,
    };
    table.map_err(|error| explain(&error.into()))
}

fn explain(error: &io::Error) -> String {
    let advice = match error.kind() {
        io::ErrorKind::PermissionDenied => "the agent needs the capability CAP_NET_ADMIN",
        _ => "it needs Linux 5.12 or later with nftables",
    };
    format!("the kernel refuses the network fault: {error}; {advice}")
}

/// The addresses of the coordinators. If one is unknown, it cannot be spared, so there is no fault.
fn resolve(coordinators: &str) -> Result<BTreeSet<SocketAddr>, String> {
    let mut addresses = BTreeSet::new();
    for name in coordinators.split(',') {
        let found = name.to_socket_addrs();
        addresses.extend(
            found.map_err(|error| format!("cannot find the coordinator `{name}` to spare it: {error}"))?,
        );
    }
    Ok(addresses)
}

/// The traffic that a fault affects.
#[derive(Debug)]
struct Traffic {
    networks: Vec<(IpAddr, u8)>,
    port: Option<u16>,
    coordinators: BTreeSet<SocketAddr>,
}

impl Traffic {
    fn parse(params: &Params, coordinators: BTreeSet<SocketAddr>) -> Result<Traffic, String> {
        let port = match params.port.trim() {
            "" => None,
            text => {
                let port = text.parse::<u16>().ok().filter(|port| *port > 0);
                Some(port.ok_or_else(|| format!("`port` is `{text}`; write a number from 1 to 65535"))?)
            }
        };
        let networks =
            params.to.split(',').map(|text| parse_network(text.trim())).collect::<Result<Vec<_>, _>>()?;
        if networks.len() > MAX_NETWORKS {
            return Err(format!("`to` has {} networks; the limit is {MAX_NETWORKS}", networks.len()));
        }
        let is_named = |coordinator: &&SocketAddr| {
            networks.contains(&host(coordinator.ip())) && port.is_none_or(|port| port == coordinator.port())
        };
        if let Some(coordinator) = coordinators.iter().find(is_named) {
            return Err(format!(
                "a fault never affects the coordinator at {coordinator}; name another address, or the `port` of another service"
            ));
        }
        Ok(Traffic { networks, port, coordinators })
    }

    /// Rules that let traffic with the coordinators pass. Without a port, they spare the coordinators' whole hosts.
    fn exemptions(&self) -> Vec<Rule> {
        let mut rules = Vec::new();
        for (chain, remote) in REMOTE_ENDS {
            let mut accept = |conditions| rules.push(Rule { chain, conditions, verdict: Verdict::Accept });
            for coordinator in &self.coordinators {
                let (address, prefix) = host(coordinator.ip());
                // A coordinator may run on this host too, so its address can be at either end.
                for end in [End::Source, End::Destination] {
                    let port = Condition::Port(end, coordinator.port());
                    accept(vec![Condition::Network(end, address, prefix), Condition::Protocol(TCP), port]);
                }
                if self.port.is_none() {
                    accept(vec![Condition::Network(remote, address, prefix)]);
                }
            }
            for value in NEIGHBOUR_DISCOVERY {
                accept(vec![Condition::Protocol(ICMP_V6), Condition::Bits { offset: 0, mask: 0xff, value }]);
            }
        }
        rules
    }

    /// Rules that give the traffic this verdict.
    fn rules(&self, verdict: Verdict) -> Vec<Rule> {
        let ports: Vec<Vec<Condition>> = self.port.map_or(vec![Vec::new()], |port| {
            let at = |protocol, end| vec![Condition::Protocol(protocol), Condition::Port(end, port)];
            [TCP, UDP].map(|protocol| [at(protocol, End::Source), at(protocol, End::Destination)]).concat()
        });
        let mut rules = Vec::new();
        for (chain, remote) in REMOTE_ENDS {
            for (address, prefix) in &self.networks {
                let network = [Condition::Network(remote, *address, *prefix)];
                for port in &ports {
                    rules.push(Rule { chain, conditions: [&network[..], port].concat(), verdict });
                }
            }
        }
        rules
    }
}

/// The network that has only this address.
fn host(address: IpAddr) -> (IpAddr, u8) {
    let address = address.to_canonical();
    (address, if address.is_ipv4() { 32 } else { 128 })
}

fn parse_network(text: &str) -> Result<(IpAddr, u8), String> {
    let (address, prefix) =
        text.split_once('/').map_or((text, None), |(address, prefix)| (address, Some(prefix)));
    let network = address.parse().ok().map(host).and_then(|(address, longest)| {
        let prefix = prefix.map_or(Some(longest), |prefix| prefix.parse().ok())?;
        (prefix <= longest).then_some((address, prefix))
    });
    network.ok_or_else(|| {
        format!("`{text}` in `to` is not an address or a network; write one like `10.0.1.0/24`")
    })
}

/// Binds a queue that no other process has, and returns it with its number.
fn open_queue() -> io::Result<(Queue, u16)> {
    let mut queue = Queue::open()?;
    // The kernel gives the same error for a queue that is taken and for a missing capability.
    let number = QUEUES.into_iter().find(|number| queue.bind(*number).is_ok());
    let number = number.ok_or(io::ErrorKind::PermissionDenied)?;
    queue.set_queue_max_len(number, MAX_WAITING)?;
    queue.set_fail_open(number, true)?;
    queue.set_copy_range(number, 0)?;
    queue.set_nonblocking(true);
    Ok((queue, number))
}

fn delay_packets(mut queue: Queue, delay: Duration) -> ! {
    let mut waiting = VecDeque::new();
    loop {
        let received = queue.recv().map(|packet| waiting.push_back((Instant::now() + delay, packet)));
        while waiting.front().is_some_and(|(due, _)| *due <= Instant::now())
            && let Some((_, mut packet)) = waiting.pop_front()
        {
            packet.set_verdict(nfq::Verdict::Accept);
            // The kernel may have dropped the packet meanwhile, with its interface.
            let _ = queue.verdict(packet);
        }
        if received.is_err() {
            thread::sleep(QUEUE_INTERVAL);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn traffic(to: &str, port: &str) -> Result<Traffic, String> {
        let params = Params { to: to.into(), port: port.into(), ..Params::default() };
        Traffic::parse(&params, BTreeSet::from(["10.0.1.1:7400".parse().unwrap()]))
    }

    #[test]
    fn a_fault_that_names_a_coordinator_is_refused() {
        for (to, port) in [("10.0.1.1", ""), ("10.0.2.0/24, 10.0.1.1/32", "7400"), ("::ffff:10.0.1.1", "")] {
            assert!(traffic(to, port).unwrap_err().contains("never affects the coordinator"), "{to}");
        }
        assert!(traffic("10.0.1.1", "5432").is_ok());
    }

    #[test]
    fn the_host_of_a_coordinator_is_spared_unless_a_port_is_named() {
        let conditions = vec![Condition::Network(End::Destination, "10.0.1.1".parse().unwrap(), 32)];
        let whole_host = Rule { chain: Chain::Output, conditions, verdict: Verdict::Accept };
        assert!(traffic("10.0.1.0/24", "").unwrap().exemptions().contains(&whole_host));
        assert!(!traffic("10.0.1.0/24", "5432").unwrap().exemptions().contains(&whole_host));
    }

    #[test]
    fn wrong_networks_and_ports_are_named() {
        for to in ["", "db.test", "10.0.1.0/33", "10.0.1.0/", "10.0.1.2,", "fd00::/129"] {
            assert!(traffic(to, "").unwrap_err().contains("not an address or a network"), "{to}");
        }
        for port in ["0", "65536", "http"] {
            assert!(traffic("10.0.1.2", port).unwrap_err().contains("`port`"), "{port}");
        }
        assert!(traffic(&["10.0.1.2"; MAX_NETWORKS + 1].join(","), "").unwrap_err().contains("the limit is"));
    }
}
