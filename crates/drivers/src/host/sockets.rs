//! The sockets in the agent's network. The layouts of the messages are those of the kernel's `unix_diag.h`.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use anyhow::Result;
use rustix::net::{
    AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink, recv, send, socket_with,
};

use super::files;

const LISTENING: &str = "0A";
const HEADER_BYTES: usize = 16;
/// The kinds of messages.
const ERROR: u16 = 2;
const DONE: u16 = 3;
const LIST: u16 = 20;
const REQUEST_ALL: u16 = 0x301;
const CONNECTED: u32 = 1 << 1;
/// The attributes of a socket. The request has one bit for each.
const NAME: u16 = 0;
const PEER: u16 = 2;

/// The inode and the address of each TCP listener.
pub(crate) fn tcp_listeners() -> Result<Vec<(u32, SocketAddr)>> {
    // The listeners come first, and a busy host has many thousands of connections.
    read_tcp_while(|state| state == LISTENING)
}

/// The same for all TCP sockets.
pub(crate) fn tcp_sockets() -> Result<Vec<(u32, SocketAddr)>> {
    read_tcp_while(|_| true)
}

fn read_tcp_while(is_wanted: fn(&str) -> bool) -> Result<Vec<(u32, SocketAddr)>> {
    let mut all = Vec::new();
    for table in ["/proc/self/net/tcp", "/proc/self/net/tcp6"] {
        let Some(file) = files::optional(File::open(table), table.as_ref())? else { continue };
        all.extend(BufReader::new(file).lines().skip(1).map_while(|line| parse_tcp(&line.ok()?, is_wanted)));
    }
    Ok(all)
}

fn parse_tcp(line: &str, is_wanted: fn(&str) -> bool) -> Option<(u32, SocketAddr)> {
    let [_, local, _, state, _, _, _, _, _, inode, ..] = Vec::from_iter(line.split_whitespace())[..] else {
        return None;
    };
    is_wanted(state).then_some(())?;
    let (host, port) = local.split_once(':')?;
    let words = (0..host.len())
        .step_by(8)
        .map(|at| Some(u32::from_str_radix(host.get(at..at + 8)?, 16).ok()?.to_ne_bytes()));
    let bytes = words.collect::<Option<Vec<_>>>()?.concat();
    let host = <[u8; 4]>::try_from(&bytes[..])
        .map(IpAddr::from)
        .or_else(|_| <[u8; 16]>::try_from(&bytes[..]).map(IpAddr::from));
    Some((
        inode.parse().ok()?,
        SocketAddr::new(host.ok()?.to_canonical(), u16::from_str_radix(port, 16).ok()?),
    ))
}

/// The inodes of the clients that are connected to these Unix sockets. An abstract name begins with `@`.
pub(crate) fn clients_of(sockets: &[PathBuf]) -> Result<Vec<u32>> {
    let link =
        socket_with(AddressFamily::NETLINK, SocketType::RAW, SocketFlags::CLOEXEC, Some(netlink::SOCK_DIAG))?;
    let (family, shown): (u8, u32) = (1, 1 << NAME | 1 << PEER);
    let body =
        [[family, 0, 0, 0], CONNECTED.to_ne_bytes(), [0; 4], shown.to_ne_bytes(), [0; 4], [0; 4]].concat();
    let length = u32::try_from(HEADER_BYTES + body.len())?;
    let request =
        [&length.to_ne_bytes()[..], &LIST.to_ne_bytes(), &REQUEST_ALL.to_ne_bytes(), &[0; 8], &body].concat();
    send(&link, &request, SendFlags::empty())?;
    let (mut clients, mut buffer) = (Vec::new(), vec![0; 1 << 16]);
    loop {
        let (length, _) = recv(&link, &mut buffer[..], RecvFlags::empty())?;
        for message in
            split(&buffer[..length], |rest| Some(u32::from_ne_bytes(*rest.first_chunk()?) as usize))
        {
            match message.get(4..).and_then(read_u16) {
                Some(DONE) => return Ok(clients),
                Some(ERROR) | None => {
                    anyhow::bail!("the kernel does not list Unix sockets; load the module unix_diag")
                }
                _ => clients.extend(parse_client(message, sockets)),
            }
        }
    }
}

fn read_u16(bytes: &[u8]) -> Option<u16> {
    bytes.first_chunk().copied().map(u16::from_ne_bytes)
}

/// Messages and attributes begin with their length, and are aligned to four bytes.
fn split(mut rest: &[u8], length: fn(&[u8]) -> Option<usize>) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let part = rest.get(..length(rest).filter(|length| *length >= 4)?)?;
        rest = rest.get(part.len().next_multiple_of(4)..).unwrap_or_default();
        Some(part)
    })
}

/// The server's end of a connection has the name of the socket.
fn parse_client(message: &[u8], sockets: &[PathBuf]) -> Option<u32> {
    let attribute = |kind: u16| {
        let mut all = split(message.get(2 * HEADER_BYTES..)?, |rest| read_u16(rest).map(usize::from));
        all.find(|one| read_u16(&one[2..]) == Some(kind)).map(|one| &one[4..])
    };
    let name = String::from_utf8_lossy(attribute(NAME)?).trim_end_matches('\0').replace('\0', "@");
    sockets.iter().find(|socket| files::is_same(socket, Path::new(&name)))?;
    Some(u32::from_ne_bytes(*attribute(PEER)?.first_chunk()?))
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;
    use std::os::fd::AsFd;
    use std::os::unix::net::{UnixListener, UnixStream};

    use super::*;

    fn inode(socket: impl AsFd) -> u32 {
        rustix::fs::fstat(socket).unwrap().st_ino.try_into().unwrap()
    }

    #[test]
    fn listeners_and_the_clients_of_one_socket_are_found() {
        let listener = TcpListener::bind("127.0.0.7:0").unwrap();
        assert!(tcp_listeners().unwrap().contains(&(inode(&listener), listener.local_addr().unwrap())));

        let folder = tempfile::tempdir().unwrap();
        let paths = ["own", "other"].map(|name| folder.path().join(name));
        let connections = paths.each_ref().map(|path| {
            let listener = UnixListener::bind(path).unwrap();
            (UnixStream::connect(path).unwrap(), listener.accept().unwrap())
        });
        assert_eq!(clients_of(&paths[..1]).unwrap(), [inode(&connections[0].0)]);
    }
}
