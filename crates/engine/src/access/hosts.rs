//! The hosts that have joined as a whole, and the invitations for further ones.
//!
//! Stored since cluster version 7: append only.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

const KEEPER_SUFFIX: &str = ".keeper";

/// The hosts of a cluster. Processes that were set up by hand belong to none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hosts {
    /// A host has the name of its agent.
    pub by_name: BTreeMap<String, Host>,
    /// By the digest of their secret.
    pub invitations: BTreeMap<String, HostInvitation>,
    /// `baton init` has founded the cluster, and it has never had three votes.
    pub is_forming: bool,
}

/// A machine with an agent, a keeper and perhaps a coordinator.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Host {
    /// Its region.
    pub region: String,
    /// The regions of one site can fail together.
    pub site: String,
    /// Where the other hosts reach it.
    pub address: String,
    /// The id of its coordinator, and the address of that.
    pub coordinator: Option<(u64, String)>,
    /// The digest of a secret of its own, with which it can repeat an interrupted join.
    pub claim: String,
    /// That of its invitation.
    pub issuer: Option<String>,
}

/// It lets one host join.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct HostInvitation {
    /// Until when it can be used, Unix milliseconds.
    pub until_wall_ms: i64,
    /// Who invites.
    pub by: String,
    /// For a coordinator: its issuer, encrypted with the secret of the invitation.
    pub issuer: Option<String>,
}

/// A host that asks to join.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Applicant {
    /// The digest of its invitation's secret.
    pub digest: String,
    /// `None` for the first free name in its region.
    pub name: Option<String>,
    /// Its record. The id of its coordinator is the highest among the members.
    pub host: Host,
    /// The only member of the cluster is its coordinator.
    pub founds: bool,
}

/// A change of the hosts.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum HostChange {
    /// Offers an invitation under the digest of its secret.
    Invite(String, HostInvitation),
    /// Uses an invitation.
    Join(Applicant),
    /// The host with this name asks to be taken out.
    Leave(String),
    /// An administrator takes out a host that does not answer.
    Retire(String),
    /// Three coordinators vote.
    Formed,
}

impl Hosts {
    /// The host that has joined with this claim, and its name.
    pub fn claimed(&self, claim: &str) -> Option<(&String, &Host)> {
        self.by_name.iter().find(|(_, host)| host.claim == claim)
    }

    /// The host whose keeper has a certificate with this full name, and the name of that host.
    pub fn of_keeper(&self, keeper: &str) -> Option<(&String, &Host)> {
        self.by_name.get_key_value(keeper.rsplit('/').next()?.strip_suffix(KEEPER_SUFFIX)?)
    }
}

/// The name in the certificate of a host's keeper.
pub fn keeper_name(host: &str) -> String {
    format!("{host}{KEEPER_SUFFIX}")
}

/// The person as whom root acts on the host of a coordinator.
pub fn root_name(coordinator: u64) -> String {
    format!("root@coordinator-{coordinator}")
}
