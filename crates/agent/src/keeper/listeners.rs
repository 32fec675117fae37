//! Finds out whether a server listens on a port.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::time::timeout;

const CONNECT_TIMEOUT: Duration = Duration::from_millis(200);
/// The state `LISTEN` in the kernel's list.
const LISTEN: &str = "0A";

/// The listening sockets of this host. Servers count connections that send nothing, and some then block the client.
pub(super) struct Listeners(BTreeSet<SocketAddr>);

impl Listeners {
    pub(super) fn read() -> Listeners {
        let files = ["/proc/net/tcp", "/proc/net/tcp6"].into_iter().filter_map(|path| File::open(path).ok());
        // The listeners come first, and there may be very many connections after them.
        let of_file = |file: File| {
            BufReader::with_capacity(256, file).lines().skip(1).map_while(|line| parse_listener(&line.ok()?))
        };
        Listeners(files.flat_map(of_file).collect())
    }

    /// Whether a server has this address. Only a connection finds one that is in a container.
    pub(super) async fn contains(&self, wanted: SocketAddr) -> bool {
        let is_any = wanted.ip().is_unspecified();
        let fits = |own: &SocketAddr| {
            own.port() == wanted.port() && (is_any || own.ip().is_unspecified() || own.ip() == wanted.ip())
        };
        let ip = if is_any { Ipv4Addr::LOCALHOST.into() } else { wanted.ip() };
        self.0.iter().any(fits)
            || matches!(timeout(CONNECT_TIMEOUT, TcpStream::connect((ip, wanted.port()))).await, Ok(Ok(_)))
    }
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
        assert!(Listeners::read().0.contains(&server.local_addr().unwrap()));
    }
}
