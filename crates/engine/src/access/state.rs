//! Who may do what, who was invited, and whose certificates count no more.
//!
//! People, programs and agents have the names of their certificates: `person/ana`, `program/ci`, `agent/east/east-1`.
//! Stored in the snapshot since cluster version 2: append only.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::stored::{since_3, since_5, since_7};
use serde::{Deserialize, Serialize};

use crate::access::hosts::{HostChange, Hosts};
use crate::access::login_link::{LoginLink, OfferedLink};

/// Roles that may do something by themselves, each also what those before it may. Others only count in approvals.
pub const ROLES: [&str; 4] = ["viewer", "operator", "author", "admin"];

/// Everything about access.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Access {
    /// Who has which role.
    pub grants: BTreeSet<Grant>,
    /// Invitations that nobody has used, by the digest of their secret.
    pub invitations: BTreeMap<String, Invitation>,
    /// Names whose certificates count only if they were made after this time, Unix seconds.
    pub revoked: BTreeMap<String, i64>,
    /// Where people log in.
    pub provider: Option<IdentityProvider>,
    /// The names of people here, by their accounts at the provider. People can change their names there, but not the id of
    /// their account.
    #[serde(with = "since_3")]
    pub accounts: BTreeMap<String, String>,
    /// The people who have used an administrator's certificate. Such certificates are made without the cluster.
    #[serde(with = "since_3")]
    pub administrators: BTreeMap<String, Administrator>,
    /// Links that log in to the console, by the digest of their secret.
    #[serde(with = "since_5")]
    pub links: BTreeMap<String, OfferedLink>,
    /// The address of the leader's console.
    #[serde(with = "since_5")]
    pub console_url: Option<String>,
    /// The hosts that have joined as a whole.
    #[serde(with = "since_7")]
    pub hosts: Hosts,
}

/// The newest certificate of an administrator that the cluster has seen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Administrator {
    /// When it was made, Unix seconds.
    pub made_s: i64,
    /// When it ends, Unix seconds.
    pub ends_s: i64,
}

/// An identity provider that speaks OpenID Connect.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct IdentityProvider {
    /// Its address, as its tokens name it.
    pub issuer: String,
    /// Under which name it knows this cluster.
    pub client: String,
    /// The claim that lists a person's groups.
    pub groups: String,
}

/// A role of a person, a program or a group.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Grant {
    /// `person/ana`, `program/ci` or `group/sre`.
    pub to: String,
    /// One of [`ROLES`], or a name that approvals ask for.
    pub role: String,
    /// The plans for which it counts: a name, or one that ends with `*`.
    pub plans: String,
}

/// An invitation: its secret can be exchanged for a certificate once.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Invitation {
    /// Whom the certificate will name.
    pub name: String,
    /// Until when it can be used, Unix milliseconds.
    pub until_wall_ms: i64,
    /// Who invites.
    pub by: String,
}

/// A change of who may do what.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AccessChange {
    /// Give a role.
    Grant(Grant),
    /// Take a role away.
    Withdraw(Grant),
    /// Invite somebody.
    Invite {
        /// The digest of the invitation's secret.
        digest: String,
        /// The invitation.
        invitation: Invitation,
    },
    /// Use an invitation.
    Accept {
        /// The digest of its secret.
        digest: String,
    },
    /// Refuse the certificates that somebody has now.
    Revoke {
        /// Whom they name.
        name: String,
    },
    /// Let people log in at this provider; `None` ends that.
    SetProvider(Option<IdentityProvider>),
    /// Somebody logs in at the provider for the first time.
    Admit(Account),
    /// Say whose account it is.
    Assign(Account),
    /// Somebody uses the certificate of an administrator for the first time.
    Recognize {
        /// Whom it names.
        name: String,
        /// The certificate.
        administrator: Administrator,
    },
    /// Let a person log in to the console once.
    CreateLink {
        /// The digest of the link's secret.
        digest: String,
        /// Whom it logs in.
        link: LoginLink,
    },
    /// Use such a link.
    UseLink {
        /// The digest of its secret.
        digest: String,
    },
    /// Let a host in, or take one out.
    Host(Box<HostChange>),
}

/// An account at the provider, and whose it is.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Account {
    /// Its id there: the claim `sub`.
    pub id: String,
    /// The person, without `person/`.
    pub name: String,
}

impl Grant {
    /// Whether it counts for this plan. Without a plan, it must count for all.
    pub fn covers(&self, plan: Option<&str>) -> bool {
        plan.map_or(self.plans == "*", |plan| covers(&self.plans, plan))
    }
}

/// Whether a name, or a pattern that ends with `*`, includes this plan.
pub fn covers(plans: &str, plan: &str) -> bool {
    plans.strip_suffix('*').map_or(plans == plan, |start| plan.starts_with(start))
}

impl Access {
    /// Administrators by certificate whose certificates count at this time.
    pub fn administrators_at(&self, now_s: i64) -> impl Iterator<Item = (&String, &Administrator)> {
        let counts = move |(name, one): &(&String, &Administrator)| {
            one.ends_s > now_s && self.is_valid(name, one.made_s)
        };
        self.administrators.iter().filter(counts)
    }

    /// Whether a certificate that was made at this time still counts.
    pub fn is_valid(&self, name: &str, made_s: i64) -> bool {
        self.revoked.get(name).is_none_or(|revoked_s| made_s > *revoked_s)
    }
}
