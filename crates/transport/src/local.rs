//! The addresses of this host. The kernel's routes tell them, and no packet is sent.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, UdpSocket};

/// The address from which this host would reach another.
pub fn source_for(other: IpAddr) -> Option<IpAddr> {
    let any: IpAddr =
        if other.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    Some(socket.connect((other, 9)).and_then(|()| socket.local_addr()).ok()?.ip())
}

/// Whether this host has an address. With `ip_nonlocal_bind`, a socket can take any address, and still cannot send from a foreign one.
pub fn is_local(ip: IpAddr) -> bool {
    ip.is_loopback()
        || match ip {
            IpAddr::V4(_) => {
                !ip.is_unspecified()
                    && UdpSocket::bind((ip, 0)).and_then(|socket| socket.connect((ip, 9))).is_ok()
            }
            IpAddr::V6(_) => source_for(ip) == Some(ip),
        }
}
