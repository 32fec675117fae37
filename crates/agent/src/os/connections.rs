//! Lists TCP listeners and connections, and resets connections, through netlink. The layouts are those of the kernel's `inet_diag.h`.

use std::net::{IpAddr, SocketAddr};
use std::os::fd::OwnedFd;

use rustix::io::Errno;
use rustix::net::{AddressFamily, SocketFlags, SocketType, netlink, socket_with};

use super::nftables::{TCP, exchange};

const LIST: u16 = 20;
const DESTROY: u16 = 21;
const REQUEST: u16 = 0x1;
const DUMP: u16 = 0x300;
const HEADER_BYTES: usize = 16;
const ID_BYTES: usize = 48;
const IPV4: u8 = 2;
const IPV6: u8 = 10;
/// `ESTABLISHED`, `FIN_WAIT1` and `CLOSE_WAIT`, in which the other end may wait for something.
const CONNECTED: u32 = 1 << 1 | 1 << 4 | 1 << 8;
const LISTENING: u32 = 1 << 10;

/// This host's end of a connection, or a listener.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Connection {
    pub(crate) local: SocketAddr,
    pub(crate) remote: SocketAddr,
    pub(crate) user: u32,
    pub(crate) inode: u32,
    family: u8,
    /// It has the socket's cookie. With addresses alone, the kernel would take the listener for a connection that has ended.
    id: [u8; ID_BYTES],
}

pub(crate) fn list() -> Result<Vec<Connection>, Errno> {
    list_in(CONNECTED)
}

/// Unlike `/proc/net/tcp`, this does not make the kernel search its whole table of connections.
pub(crate) fn list_listeners() -> Result<Vec<Connection>, Errno> {
    list_in(LISTENING)
}

fn list_in(states: u32) -> Result<Vec<Connection>, Errno> {
    let (socket, mut connections) = (open_socket()?, Vec::new());
    for family in [IPV4, IPV6] {
        let answer = exchange(&socket, &request(LIST, DUMP, family, states, &[0; ID_BYTES]))?;
        let mut rest = &answer[..];
        while let Some(length) = rest.first_chunk().map(|length| u32::from_ne_bytes(*length) as usize)
            && let Some((message, next)) = rest.split_at_checked(length.next_multiple_of(4).max(HEADER_BYTES))
        {
            connections.extend(parse(&message[HEADER_BYTES..]));
            rest = next;
        }
    }
    Ok(connections)
}

/// Ends each connection, and sends a reset to its other end.
pub(crate) fn reset(connections: &[Connection]) -> Result<(), Errno> {
    let socket = open_socket()?;
    for connection in connections {
        match exchange(&socket, &request(DESTROY, 0, connection.family, CONNECTED, &connection.id)) {
            Ok(_) | Err(Errno::NOENT | Errno::STALE) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

fn open_socket() -> Result<OwnedFd, Errno> {
    socket_with(AddressFamily::NETLINK, SocketType::RAW, SocketFlags::CLOEXEC, Some(netlink::SOCK_DIAG))
}

fn request(kind: u16, flags: u16, family: u8, states: u32, id: &[u8; ID_BYTES]) -> Vec<u8> {
    let body = [&[family, TCP, 0, 0][..], &states.to_ne_bytes(), id].concat();
    let length = (HEADER_BYTES + body.len()) as u32;
    [&length.to_ne_bytes()[..], &kind.to_ne_bytes(), &(REQUEST | flags).to_ne_bytes(), &[0; 8], &body]
        .concat()
}

fn parse(body: &[u8]) -> Option<Connection> {
    let (family, id): (u8, [u8; ID_BYTES]) = (*body.first()?, *body.get(4..)?.first_chunk()?);
    let address = |port_at: usize, host_at: usize| {
        let host = match family {
            IPV4 => IpAddr::from(*id[host_at..].first_chunk::<4>()?),
            _ => IpAddr::from(*id[host_at..].first_chunk::<16>()?),
        };
        Some(SocketAddr::new(host.to_canonical(), u16::from_be_bytes(*id[port_at..].first_chunk()?)))
    };
    let number = |at: usize| Some(u32::from_ne_bytes(*body.get(at..)?.first_chunk()?));
    let (user, inode) = (number(64)?, number(68)?);
    Some(Connection { local: address(0, 4)?, remote: address(2, 20)?, user, inode, family, id })
}
