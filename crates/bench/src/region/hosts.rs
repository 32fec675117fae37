//! The hosts of managed services. Each is a network namespace on one bridge, with a keeper and the ports of its servers.

use std::fs::File;
use std::net::TcpListener;
use std::os::fd::{AsFd as _, AsRawFd as _};
use std::path::Path;
use std::process::Command;

use anyhow::ensure;
use rustix::thread::{UnshareFlags, move_into_link_name_space, unshare_unsafe};

use crate::BenchArgs;
use crate::process::BatonProcess;

/// The address of the coordinators.
pub(super) const BRIDGE: &str = "10.0.0.1";
/// A keeper protects no more ports than this.
pub(super) const SERVICES_PER_HOST: usize = 32;
const FIRST_PORT: usize = 5000;

pub(super) struct Host {
    pub(super) keeper: BatonProcess,
    _servers: Vec<TcpListener>,
}

fn ip(arguments: &str) -> anyhow::Result<()> {
    let status = Command::new("/usr/sbin/ip").args(arguments.split(' ')).status()?;
    ensure!(status.success(), "`ip {arguments}` has failed");
    Ok(())
}

/// Connects the namespace of this process.
pub(super) fn make_bridge() -> anyhow::Result<()> {
    ip("link set lo up")?;
    // Without an address of its own, a bridge would lose it with the host that it has taken it from.
    ip("link add hub up address 02:00:00:00:00:01 type bridge")?;
    ip(&format!("address add {BRIDGE}/8 dev hub"))
}

/// The host and the port of a service in the region with this number.
pub(super) fn address_of(service: usize, region: usize) -> (String, usize) {
    let host = service / SERVICES_PER_HOST;
    (format!("10.{}.{}.{}", region + 1, host / 250, host % 250 + 1), FIRST_PORT + service % SERVICES_PER_HOST)
}

impl Host {
    /// Starts the host of these services. Its keeper ends with the calling thread.
    pub(super) fn start(
        bench: &BenchArgs,
        dir: &Path,
        (number, region): (usize, &str),
        services: &[usize],
        coordinators: &str,
    ) -> anyhow::Result<Host> {
        let (name, (address, _)) = (format!("{region}{}", services[0]), address_of(services[0], number));
        let hub = File::open("/proc/thread-self/ns/net")?;
        // SAFETY: only the network namespace changes, and so no thread loses a descriptor.
        unsafe { unshare_unsafe(UnshareFlags::NEWNET) }?;
        let hub_path = format!("/proc/{}/fd/{}", std::process::id(), hub.as_raw_fd());
        ip(&format!("link add eth0 up type veth peer name {name} netns {hub_path}"))?;
        ip(&format!("address add {address}/8 dev eth0"))?;
        ip("link set lo up")?;
        let ports = Vec::from_iter(services.iter().map(|service| (service, address_of(*service, number).1)));
        let servers = ports.iter().map(|(_, port)| TcpListener::bind(format!("{address}:{port}")));
        let servers = servers.collect::<Result<_, _>>()?;
        let protected =
            Vec::from_iter(ports.iter().map(|(service, port)| format!("s{service}={port}"))).join(",");
        let flags =
            ["--protect", &protected, "--listen", &format!("{address}:7000"), "--servers", coordinators];
        let keeper = BatonProcess::start(bench, dir, ("keeper", region), &name, &flags)?;
        move_into_link_name_space(hub.as_fd(), None)?;
        ip(&format!("link set {name} master hub up"))?;
        Ok(Host { keeper, _servers: servers })
    }
}
