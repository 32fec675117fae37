//! Converts roles, invitations and the audit log.

use baton_api as api;

use crate::view::{
    Access, Administrator, Audit, AuditRecord, Grant, IdentityProvider, Invited, Revoked, Time,
};

pub(crate) fn audit(view: api::AuditView) -> Audit {
    let record = |api::AuditRecordView { sequence, at_ms, who, roles, what, about, reason, digest }| {
        AuditRecord { sequence, at: Time::from_ms(at_ms), who, roles, what, about, reason, digest }
    };
    Audit { records: view.records.into_iter().map(record).collect(), revision: view.revision }
}

pub(crate) fn access(view: api::AccessView) -> Access {
    let api::AccessView { grants, invitations, revoked, revision, provider, administrators } = view;
    let at = Time::from_ms;
    let grants = grants.into_iter().map(|one| Grant { to: one.to, role: one.role, plans: one.plans });
    let invited =
        invitations.into_iter().map(|one| Invited { name: one.name, until: at(one.until_ms), by: one.by });
    let revoked = revoked.into_iter().map(|one| Revoked { name: one.name, at: at(one.at_ms) });
    let administrators =
        administrators.into_iter().map(|one| Administrator { name: one.name, until: at(one.until_ms) });
    let provider =
        provider.map(|one| IdentityProvider { issuer: one.issuer, client: one.client, groups: one.groups });
    Access {
        grants: grants.collect(),
        administrators: administrators.collect(),
        invited: invited.collect(),
        revoked: revoked.collect(),
        provider,
        revision,
    }
}
