//! Finds out whether a server listens on a port, and where else it does.

use std::collections::BTreeSet;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use baton_lease::Coverage;
use futures::future::join_all;
use tokio::net::TcpSocket;
use tokio::time::timeout;

use super::processes::Process;
use crate::os::connections::{Connection, list_listeners};

const CONNECT_TIMEOUT: Duration = Duration::from_millis(200);

fn serves(listener: &Connection, port: &SocketAddr) -> bool {
    covers(port, &listener.local) || covers(&listener.local, port)
}

/// Whether all that reaches an address passes this port.
pub(super) fn covers(port: &SocketAddr, address: &SocketAddr) -> bool {
    port.port() == address.port() && (port.ip().is_unspecified() || port.ip() == address.ip())
}

/// Those of the addresses at which no server listens. An error says nothing about any server.
pub(super) async fn find_unserved(wanted: BTreeSet<SocketAddr>) -> io::Result<BTreeSet<SocketAddr>> {
    let tried = find_unlisted(wanted).into_iter().map(|address| async move {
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
    listeners: &[Connection],
    processes: &[Process],
) -> Coverage {
    let mut coverage = Coverage::Complete;
    for port in ports {
        let Some(own) = listeners.iter().find(|listener| serves(listener, port)) else {
            // The second look is for a server that has just started.
            if std::net::TcpStream::connect_timeout(&target(*port), CONNECT_TIMEOUT).is_ok()
                && !find_unlisted([*port].into()).is_empty()
            {
                return Coverage::Forwarded(*port);
            }
            coverage = Coverage::Unknown;
            continue;
        };
        if processes.iter().any(|process| process.user == own.user && process.publishes(port.port())) {
            return Coverage::Forwarded(*port);
        }
        let missed = listeners.iter().find(|other| {
            other.local.port() == port.port()
                && !protected.iter().any(|protected| covers(protected, &other.local))
                && (serves(other, port) || may_be_one_server(own, other, processes))
        });
        if let Some(missed) = missed {
            return Coverage::Misses(missed.local);
        }
    }
    coverage
}

fn may_be_one_server(own: &Connection, other: &Connection, processes: &[Process]) -> bool {
    let mut owners =
        processes.iter().filter(|process| process.user == other.user && process.has_socket(other.inode));
    own.user == other.user && owners.next().is_none_or(|process| process.has_socket(own.inode))
}

fn target(port: SocketAddr) -> SocketAddr {
    if port.ip().is_unspecified() { (Ipv4Addr::LOCALHOST, port.port()).into() } else { port }
}

/// Asks the kernel first. Servers count connections that send nothing, and some then block the client.
pub(super) fn find_unlisted(mut wanted: BTreeSet<SocketAddr>) -> BTreeSet<SocketAddr> {
    let listeners = list_listeners().unwrap_or_default();
    wanted.retain(|address| !listeners.iter().any(|listener| serves(listener, address)));
    wanted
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
        assert_eq!(find_unlisted([served, other].into()), [other].into());
    }

    #[test]
    fn a_second_address_of_the_server_is_a_gap() {
        let first = TcpListener::bind("127.0.0.7:0").unwrap();
        let own = first.local_addr().unwrap();
        let other = SocketAddr::from(([127, 0, 0, 8], own.port()));
        let judge = |protected: &[SocketAddr]| {
            let protected = BTreeSet::from_iter(protected.iter().copied());
            judge_coverage(&[own].into(), &protected, &list_listeners().unwrap(), &processes::list().unwrap())
        };
        assert_eq!(judge(&[own]), Coverage::Complete);
        let _second = TcpListener::bind(other).unwrap();
        assert_eq!(judge(&[own]), Coverage::Misses(other));
        assert_eq!(judge(&[own, other]), Coverage::Complete);
    }
}
