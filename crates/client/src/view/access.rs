//! Roles, invitations, revocations and the audit log.

use serde::{Deserialize, Serialize};

use super::Time;

/// The access settings of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Access {
    /// Who has which role.
    pub grants: Vec<Grant>,
    /// Unused invitations.
    pub invited: Vec<Invited>,
    /// Names whose certificates were revoked.
    pub revoked: Vec<Revoked>,
    /// Where people log in.
    pub provider: Option<IdentityProvider>,
    /// Administrators by certificate, who need no granted role.
    pub administrators: Vec<Administrator>,
    /// The log index of the newest change that this includes.
    pub revision: u64,
}

/// An administrator by certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Administrator {
    /// `person/ana`.
    pub name: String,
    /// When the certificate expires.
    pub until: Time,
}

/// An identity provider that speaks OpenID Connect.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct IdentityProvider {
    /// Its issuer URL, as it appears in its tokens.
    pub issuer: String,
    /// The client id of this cluster.
    pub client: String,
    /// The claim that lists a person's groups.
    pub groups: String,
}

/// A role of a person, a program or a group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Grant {
    /// `person/ana`, `program/ci` or `group/sre`.
    pub to: String,
    /// The role.
    pub role: String,
    /// For which plans: `*` means all.
    pub plans: String,
}

/// An invitation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Invited {
    /// The name that the certificate will contain.
    pub name: String,
    /// Until when it can be used.
    pub until: Time,
    /// Who created it.
    pub by: String,
}

/// A name whose certificates were revoked.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Revoked {
    /// The name.
    pub name: String,
    /// Certificates issued after this time are valid.
    pub at: Time,
}

/// The audit log, oldest record first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Audit {
    /// The records.
    pub records: Vec<AuditRecord>,
    /// The log index of the newest change that this includes.
    pub revision: u64,
}

/// One recorded request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditRecord {
    /// The record's number, starting at 1.
    pub sequence: u64,
    /// The time of the request.
    pub at: Time,
    /// The caller.
    pub who: String,
    /// The roles that they had, or claimed.
    pub roles: Vec<String>,
    /// The action.
    pub what: String,
    /// The object of the action.
    pub about: String,
    /// The reason that the caller gave.
    pub reason: String,
    /// The digest of this record and all before it.
    pub digest: String,
}

/// What a caller may do with some plans. Decisions have the names of [`DecisionKind`](crate::DecisionKind).
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Permit {
    /// The name of a plan, or the start of names and `*`.
    pub plans: String,
    /// The built-in roles that the caller's roles include.
    pub roles: Vec<String>,
    /// The decisions about runs, and about steps that ask for no role.
    pub decisions: Vec<String>,
    /// The roles that count in approvals.
    pub approves_as: Vec<String>,
    /// The decisions about an approval that asks for one of these roles.
    pub when_asked: Vec<String>,
    /// The decisions about an approval that asks only for other roles.
    pub when_not_asked: Vec<String>,
}

impl Permit {
    /// Whether it is for this plan.
    pub fn covers(&self, plan: &str) -> bool {
        self.plans.strip_suffix('*').map_or(self.plans == plan, |start| plan.starts_with(start))
    }

    /// The decisions about something that asks for one of these roles, or for none.
    pub fn decisions_for(&self, asked: &[String]) -> &[String] {
        match asked {
            [] => &self.decisions,
            _ if asked.iter().any(|role| self.approves_as.contains(role)) => &self.when_asked,
            _ => &self.when_not_asked,
        }
    }
}
