//! Finds out whether a server listens on a port, and where else it does.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use baton_lease::Coverage;
use futures::future::join_all;
use tokio::net::TcpSocket;
use tokio::time::timeout;

use super::processes::Process;

const CONNECT_TIMEOUT: Duration = Duration::from_millis(200);
/// The state `LISTEN` in the kernel's list.
const LISTEN: &str = "0A";

#[derive(Debug, Clone, Copy)]
struct Listener {
    address: SocketAddr,
    user: u32,
    inode: u64,
}

impl Listener {
    fn serves(&self, port: &SocketAddr) -> bool {
        covers(port, &self.address) || covers(&self.address, port)
    }
}

/// Whether all that reaches an address passes this port.
pub(super) fn covers(port: &SocketAddr, address: &SocketAddr) -> bool {
    port.port() == address.port() && (port.ip().is_unspecified() || port.ip() == address.ip())
}

/// Those of the addresses at which no server listens. An error says nothing about any server.
pub(super) async fn find_unserved(wanted: BTreeSet<SocketAddr>) -> io::Result<BTreeSet<SocketAddr>> {
    let tried = find_unlisted(wanted)?.into_iter().map(|address| async move {
        // Only a connection finds a server that is in a container.
        let target = target(address);
        let socket = if target.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        let connected = timeout(CONNECT_TIMEOUT, socket.connect(target)).await;
        Ok((!matches!(connected, Ok(Ok(_)))).then_some(address))
    });
    join_all(tried).await.into_iter().filter_map(Result::transpose).collect()
}

/// Whether the `protected` ports close all the ways to the servers at `ports`. It blocks.
pub(super) fn judge_coverage(
    ports: &BTreeSet<SocketAddr>,
    protected: &BTreeSet<SocketAddr>,
    processes: &[Process],
) -> io::Result<Coverage> {
    let listeners = read_listeners()?.collect::<io::Result<Vec<Listener>>>()?;
    let mut coverage = Coverage::Complete;
    for port in ports {
        let Some(own) = listeners.iter().find(|listener| listener.serves(port)) else {
            // The second look is for a server that has just started.
            if std::net::TcpStream::connect_timeout(&target(*port), CONNECT_TIMEOUT).is_ok()
                && !find_unlisted([*port].into())?.is_empty()
            {
                return Ok(Coverage::Forwarded(*port));
            }
            coverage = Coverage::Unknown;
            continue;
        };
        if processes.iter().any(|process| process.user == own.user && process.publishes(port.port())) {
            return Ok(Coverage::Forwarded(*port));
        }
        let missed = listeners.iter().find(|other| {
            other.address.port() == port.port()
                && !protected.iter().any(|protected| covers(protected, &other.address))
                && (other.serves(port) || may_be_one_server(own, other, processes))
        });
        if let Some(missed) = missed {
            return Ok(Coverage::Misses(missed.address));
        }
    }
    Ok(coverage)
}

fn may_be_one_server(own: &Listener, other: &Listener, processes: &[Process]) -> bool {
    let mut owners =
        processes.iter().filter(|process| process.user == other.user && process.has_socket(other.inode));
    own.user == other.user && owners.next().is_none_or(|process| process.has_socket(own.inode))
}

fn target(port: SocketAddr) -> SocketAddr {
    if port.ip().is_unspecified() { (Ipv4Addr::LOCALHOST, port.port()).into() } else { port }
}

/// Asks the kernel first. Servers count connections that send nothing, and some then block the client.
fn find_unlisted(mut wanted: BTreeSet<SocketAddr>) -> io::Result<BTreeSet<SocketAddr>> {
    let mut listeners = read_listeners()?;
    while !wanted.is_empty()
        && let Some(listener) = listeners.next().transpose()?
    {
        wanted.retain(|address| !listener.serves(address));
    }
    Ok(wanted)
}

fn read_listeners() -> io::Result<impl Iterator<Item = io::Result<Listener>>> {
    let opened = ["/proc/net/tcp", "/proc/net/tcp6"].into_iter().map(File::open);
    let files =
        opened.filter(|file| !file.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::NotFound));
    // The listeners come first. For any line after them, the kernel searches its whole table of connections.
    Ok(files.collect::<io::Result<Vec<File>>>()?.into_iter().flat_map(|file| {
        let lines = BufReader::with_capacity(64, file).lines().skip(1);
        lines.map_while(|line| line.map(|line| parse_listener(&line)).transpose())
    }))
}

/// An address is written as words of 32 bits, each in the order of this machine.
fn parse_listener(line: &str) -> Option<Listener> {
    let [_, local, _, LISTEN, _, _, _, user, _, inode, ..] = Vec::from_iter(line.split_whitespace())[..]
    else {
        return None;
    };
    let (host, port) = local.split_once(':')?;
    let word = |at: usize| Some(u32::from_str_radix(host.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    let bytes = (0..host.len()).step_by(8).map(word).collect::<Option<Vec<_>>>()?.concat();
    let ip = <[u8; 4]>::try_from(&bytes[..])
        .map(IpAddr::from)
        .or(<[u8; 16]>::try_from(&bytes[..]).map(IpAddr::from));
    let address = SocketAddr::new(ip.ok()?.to_canonical(), u16::from_str_radix(port, 16).ok()?);
    Some(Listener { address, user: user.parse().ok()?, inode: inode.parse().ok()? })
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;
    use crate::keeper::processes;

    #[test]
    fn a_listener_is_found_without_a_connection() {
        let server = TcpListener::bind("127.0.0.7:0").unwrap();
        let served = server.local_addr().unwrap();
        let other = SocketAddr::from(([127, 0, 0, 8], served.port()));
        assert_eq!(find_unlisted([served, other].into()).unwrap(), [other].into());
    }

    #[test]
    fn a_second_address_of_the_server_is_a_gap() {
        let first = TcpListener::bind("127.0.0.7:0").unwrap();
        let own = first.local_addr().unwrap();
        let other = SocketAddr::from(([127, 0, 0, 8], own.port()));
        let judge = |protected: &[SocketAddr]| {
            let protected = BTreeSet::from_iter(protected.iter().copied());
            judge_coverage(&[own].into(), &protected, &processes::list().unwrap()).unwrap()
        };
        assert_eq!(judge(&[own]), Coverage::Complete);
        let _second = TcpListener::bind(other).unwrap();
        assert_eq!(judge(&[own]), Coverage::Misses(other));
        assert_eq!(judge(&[own, other]), Coverage::Complete);
    }
}
