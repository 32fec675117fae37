//! The file by which a host knows that it has begun to join. Stored: fields are only added.

use std::net::{SocketAddr, ToSocketAddrs};

use serde::{Deserialize, Serialize};

use super::layout::Layout;
use crate::failure::Failure;
use crate::output::json_failure;

pub(crate) const FILE: &str = "host.json";

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Record {
    /// The secret with which it repeats its request.
    pub(crate) claim: String,
    pub(crate) region: String,
    pub(crate) address: String,
    pub(crate) port: u16,
    pub(crate) keeper_port: u16,
    pub(crate) is_founder: bool,
    /// It is set once all other files are written.
    pub(crate) name: Option<String>,
    /// The cluster has let it go, so only its own files are left.
    pub(crate) has_left: bool,
}

impl Record {
    pub(crate) fn read(layout: &Layout) -> Result<Option<Record>, Failure> {
        let path = layout.etc().path().join(FILE);
        if !path.exists() {
            return Ok(None);
        }
        serde_json::from_str(&layout.etc().read(FILE)?)
            .map_err(|error| Failure::refused(format!("{} is damaged: {error}", path.display())))
    }

    pub(crate) fn write(&self, layout: &Layout) -> Result<(), Failure> {
        Ok(layout.etc().write(FILE, &serde_json::to_string_pretty(self).map_err(json_failure)?)?)
    }

    /// Where the others reach one of its ports.
    pub(crate) fn advertised(&self, port: u16) -> String {
        if self.address.contains(':') {
            format!("[{}]:{port}", self.address)
        } else {
            format!("{}:{port}", self.address)
        }
    }

    /// Behind a name or a translation, the host listens on all of its addresses.
    pub(crate) fn listening(&self, port: u16) -> String {
        if self.address.parse().is_ok_and(baton_identity::joining::is_local) {
            return self.advertised(port);
        }
        let found = Vec::from_iter((self.address.as_str(), port).to_socket_addrs().into_iter().flatten());
        let has_only_ipv6 = !found.is_empty() && found.iter().all(SocketAddr::is_ipv6);
        format!("{}:{port}", if has_only_ipv6 { "[::]" } else { "0.0.0.0" })
    }
}
