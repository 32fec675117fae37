//! Parses network addresses on the command line.

use std::collections::BTreeMap;
use std::net::{SocketAddr, ToSocketAddrs};

use baton_client::check_address;

/// Parses the address of another process, without resolving it.
pub(crate) fn parse_address(text: &str) -> Result<String, String> {
    check_address(text).map(|()| text.to_owned())
}

/// The same in two parts. An IPv6 address loses its brackets.
pub(crate) fn parse_host_and_port(text: &str) -> Result<(String, u16), String> {
    check_address(text)?;
    let (host, port) = text.rsplit_once(':').unwrap_or_default();
    Ok((host.trim_matches(['[', ']']).to_owned(), port.parse().unwrap_or_default()))
}

/// Parses an address to listen on, and resolves its host name.
pub(crate) fn parse_listen_address(text: &str) -> Result<SocketAddr, String> {
    let addresses = text.to_socket_addrs().map_err(|error| format!("{error}; HOST:PORT is expected"))?;
    let mut addresses: Vec<_> = addresses.collect();
    addresses.sort_by_key(|address| !address.is_ipv4());
    addresses.first().copied().ok_or_else(|| "the host name does not resolve to an address".to_owned())
}

pub(crate) fn parse_peers(text: &str) -> Result<BTreeMap<u64, String>, String> {
    let mut peers = BTreeMap::new();
    for part in text.split(',').map(str::trim).filter(|part| !part.is_empty()) {
        let wrong = || format!("`{part}` is not ID=HOST:PORT, as in 1=127.0.0.1:7001");
        let (id, address) = part.split_once('=').ok_or_else(wrong)?;
        let id = id.parse::<u64>().ok().filter(|id| *id > 0).ok_or_else(wrong)?;
        check_address(address).map_err(|_| wrong())?;
        if peers.insert(id, address.to_owned()).is_some() {
            return Err(format!("member {id} is listed twice"));
        }
    }
    Ok(peers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn peers_are_read_and_mistakes_named() {
        let read = parse_peers("1=127.0.0.1:7001, 2=host:7002").unwrap();
        assert_eq!(read[&2], "host:7002");
        assert!(parse_peers("1=a:1,1=b:2").unwrap_err().contains("member 1 is listed twice"));
        for wrong in ["127.0.0.1:7001", "x=a:1", "1=a", "1=:7", "0=a:1", "1=a:99999"] {
            assert!(parse_peers(wrong).unwrap_err().contains("ID=HOST:PORT"), "{wrong}");
        }
    }
}
