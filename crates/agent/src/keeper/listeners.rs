//! Finds out whether a server listens on a port.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use futures::future::join_all;
use tokio::net::TcpStream;
use tokio::time::timeout;

const CONNECT_TIMEOUT: Duration = Duration::from_millis(200);
/// The state `LISTEN` in the kernel's list.
const LISTEN: &str = "0A";

/// Those of the addresses at which no server listens.
pub(super) async fn find_unserved(wanted: BTreeSet<SocketAddr>) -> BTreeSet<SocketAddr> {
    let tried = find_unlisted(wanted).into_iter().map(|address| async move {
        // Only a connection finds a server that is in a container.
        let ip = if address.ip().is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { address.ip() };
        let connected = timeout(CONNECT_TIMEOUT, TcpStream::connect((ip, address.port()))).await;
        (!matches!(connected, Ok(Ok(_)))).then_some(address)
    });
    join_all(tried).await.into_iter().flatten().collect()
}

/// Asks the kernel first. Servers count connections that send nothing, and some then block the client.
fn find_unlisted(mut wanted: BTreeSet<SocketAddr>) -> BTreeSet<SocketAddr> {
    let files = ["/proc/net/tcp", "/proc/net/tcp6"].into_iter().filter_map(|path| File::open(path).ok());
    // The listeners come first. For any line after them, the kernel searches its whole table of connections.
    let mut listeners = files.flat_map(|file| {
        BufReader::with_capacity(64, file).lines().skip(1).map_while(|line| parse_listener(&line.ok()?))
    });
    while !wanted.is_empty()
        && let Some(own) = listeners.next()
    {
        let fits = |ip: IpAddr| ip.is_unspecified() || own.ip().is_unspecified() || own.ip() == ip;
        wanted.retain(|address| address.port() != own.port() || !fits(address.ip()));
    }
    wanted
}

/// An address is written as words of 32 bits, each in the order of this machine.
fn parse_listener(line: &str) -> Option<SocketAddr> {
    let [_, local, _, LISTEN, ..] = Vec::from_iter(line.split_whitespace())[..] else { return None };
    let (host, port) = local.split_once(':')?;
    let word = |at: usize| Some(u32::from_str_radix(host.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    let bytes = (0..host.len()).step_by(8).map(word).collect::<Option<Vec<_>>>()?.concat();
    let ip = <[u8; 4]>::try_from(&bytes[..])
        .map(IpAddr::from)
        .or(<[u8; 16]>::try_from(&bytes[..]).map(IpAddr::from));
    Some(SocketAddr::new(ip.ok()?.to_canonical(), u16::from_str_radix(port, 16).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listener_is_found_without_a_connection() {
        let server = std::net::TcpListener::bind("127.0.0.7:0").unwrap();
        let served = server.local_addr().unwrap();
        let other = SocketAddr::from(([127, 0, 0, 8], served.port()));
        assert_eq!(find_unlisted([served, other].into()), [other].into());
    }
}
