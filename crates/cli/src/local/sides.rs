//! The sides of managed services that run on this machine, and so need its keepers.

use std::net::IpAddr;

use baton_client::view::{Service, ServiceSide};

/// A side whose keeper can run here.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LocalSide {
    pub(crate) service: String,
    pub(crate) region: String,
    /// The value of `--protect`, after the name of the service.
    pub(crate) address: String,
}

impl LocalSide {
    pub(super) fn keeper_name(&self) -> String {
        format!("{}-{}", self.region, self.service)
    }
}

/// The sides of a service with data whose hosts are loopback addresses.
pub(super) fn local_sides(service: &Service) -> Vec<LocalSide> {
    let local = |side: &ServiceSide| {
        let (host, port) = (side.host.as_deref()?, side.port.filter(|_| side.open.is_some())?);
        let ip: IpAddr = if host == "localhost" { [127, 0, 0, 1].into() } else { host.parse().ok()? };
        let shares_port =
            service.sides.iter().any(|other| other.region != side.region && other.port == side.port);
        let address = if shares_port {
            std::net::SocketAddr::new(ip, port.try_into().ok()?).to_string()
        } else {
            port.to_string()
        };
        ip.is_loopback().then(|| LocalSide {
            service: service.name.clone(),
            region: side.region.clone(),
            address,
        })
    };
    service.sides.iter().filter_map(local).collect()
}
