//! Handles requests about roles, the audit, enrollment and certificate renewal.

use baton_api::{
    self as api, ChangeAccessRequest, ChangeAccessResponse, EnrollRequest, GetAccessRequest, GetAuditRequest,
    RenewCertificateRequest,
};
use baton_engine::access::{Access, AccessChange, Account, Grant, IdentityProvider, Invitation, ROLES};
use baton_engine::audit::AuditRecord;
use baton_engine::command::Request as By;
use baton_engine::{Answer, Command};
use baton_identity::accept::Caller;
use baton_identity::authority::{AGENT, LOGIN, PERSON};
use baton_identity::credentials::Credentials;
use baton_identity::invitation::digest_of;
use baton_identity::name::{Name, VerifiedIdentity, group, is_word};
use baton_identity::oidc::token::Person;
use time::Duration;
use tokio::time::timeout;
use tonic::{Code, Status};

use super::{Handled, OperatorService, unexpected, without_roles};
use crate::access::permits::permits;
use crate::access::roles::names;
use crate::clock::wall_ms;

/// Records of the audit in one page, if the caller sets no limit.
const DEFAULT_PAGE_SIZE: usize = 1000;

/// The longest time for which an invitation can be used, milliseconds.
pub(super) const MAX_INVITATION_MS: u64 = 30 * 24 * 3_600_000;

/// A leader that has lost its quorum must not keep people from logging in.
const AUDIT_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(2);

impl OperatorService {
    pub(super) async fn handle_change_access(
        &self,
        request: ChangeAccessRequest,
    ) -> Handled<ChangeAccessResponse> {
        let change = parse_change(&request, wall_ms()).map_err(Status::invalid_argument)?;
        if matches!(change, AccessChange::Invite { .. }) {
            self.credentials()?;
        }
        let ChangeAccessRequest { request_id, operator, digest, .. } = request;
        let command = Command::ChangeAccess { request: without_roles(request_id, operator), change };
        let refusal =
            "this cluster cannot do this yet: upgrade all members, then run `baton cluster upgrade finalize`";
        self.require_version(command.needs_version(), refusal)?;
        let revision = match self.commit(command).await {
            // Each attempt to invite has another expiry, so only its secret shows that it is the same request.
            Err(status)
                if status.metadata().contains_key(api::REUSED_ID_METADATA)
                    && self.cluster.read(|state| state.access.invitations.contains_key(&digest)) =>
            {
                self.cluster.machine().revision()
            }
            committed => committed?,
        };
        Ok(ChangeAccessResponse { revision })
    }

    /// Returns all access settings to administrators. Other callers see only their own roles.
    pub(super) async fn handle_get_access(
        &self,
        request: GetAccessRequest,
        caller: &Caller,
    ) -> Handled<api::AccessView> {
        let revision = self.revision(request.stale).await?;
        let mut answer = self.cluster.read(|state| api::AccessView {
            permits: permits(caller, state),
            ..view(&state.access, revision)
        });
        if let Caller::Proven(proven) = caller
            && self.require_role(caller, "admin", None).is_err()
        {
            let own = names(proven);
            answer.grants.retain(|grant| own.contains(&grant.to));
            answer.administrators.clear();
            (answer.invitations, answer.revoked) = Default::default();
        }
        Ok(answer)
    }

    pub(super) async fn handle_get_audit(&self, request: GetAuditRequest) -> Handled<api::AuditView> {
        let limit = if request.limit == 0 { DEFAULT_PAGE_SIZE } else { request.limit as usize };
        let revision = self.revision(request.stale).await?;
        let records = self.cluster.read(|state| {
            let records = state.audit.records.iter().filter(|record| record.sequence > request.after);
            records.take(limit).map(|record| audit_view(record)).collect()
        });
        Ok(api::AuditView { records, revision })
    }

    pub(super) async fn handle_get_provider(
        &self,
        _: api::GetProviderRequest,
    ) -> Handled<api::IdentityProvider> {
        Ok(self.provider().map(provider).unwrap_or_default())
    }

    /// Issues a certificate for the secret of an invitation, or for an ID token.
    pub(super) async fn handle_enroll(&self, request: EnrollRequest) -> Handled<api::Enrolled> {
        self.credentials()?;
        if !request.token.is_empty() {
            let person = self.logins.person(&self.provider()?, &request.token).await?;
            let name = self.admit_person(&person, &request.request).await?;
            return self.sign(&request.request, &Name::Person(name), &person.groups, LOGIN);
        }
        let digest = digest_of(&request.secret);
        // The same request again, after a leader has died, gets the same name.
        let id = format!("enroll/{digest}/{}", digest_of(&request.request));
        let name =
            self.admit(without_roles(id, "invitation".into()), AccessChange::Accept { digest }).await?;
        let name =
            Name::parse(&name).ok_or_else(|| Status::internal(format!("`{name}` is not a valid name")))?;
        let time = if matches!(name, Name::Agent { .. }) { AGENT } else { PERSON };
        self.sign(&request.request, &name, &[], time)
    }

    /// Proposes a change that admits a caller, and returns the caller's name in the cluster.
    async fn admit(&self, request: By, change: AccessChange) -> Result<String, Status> {
        match self.propose(Command::ChangeAccess { request, change }).await? {
            (_, Answer::Accepted { name }) => Ok(name),
            (_, other) => Err(unexpected(&other)),
        }
    }

    /// Returns the cluster's name for a person who has logged in. Only the first login needs a leader.
    pub(super) async fn admit_person(&self, person: &Person, request: &str) -> Result<String, Status> {
        let Person { id, name, .. } = person;
        let known = self.cluster.read(|state| state.access.accounts.get(id).cloned());
        let name = known.as_ref().unwrap_or(name);
        let by = without_roles(format!("login/{}", digest_of(request)), name.clone());
        let change = AccessChange::Admit(Account { id: id.clone(), name: name.clone() });
        if let Some(known) = known {
            return self.audit_login(by, change).await.map(|()| known);
        }
        if !self.cluster.rules().has_accounts() {
            return Ok(name.clone());
        }
        self.admit(by, change).await.inspect_err(|status| {
            if status.code() == Code::Aborted {
                self.refusals.note(format!("account {id}"), &format!("login as person/{name}"));
            }
        })
    }

    /// Records the login of a known account while there is a leader, and sends the caller there.
    async fn audit_login(&self, by: By, change: AccessChange) -> Result<(), Status> {
        if !self.cluster.rules().audits_answers() {
            return Ok(());
        }
        if let Err(redirect) = self.require_leader() {
            let has_leader = self.cluster.leader_id().is_some() && !self.cluster.is_leader_missing();
            return if has_leader { Err(redirect) } else { Ok(()) };
        }
        let person = by.operator.clone();
        if !matches!(timeout(AUDIT_TIMEOUT, self.admit(by, change)).await, Ok(Ok(_))) {
            tracing::warn!(person, "the login could not be recorded in the audit log");
        }
        Ok(())
    }

    /// Issues a new certificate to a caller with a valid one, or to an agent with an expired one.
    pub(super) async fn handle_renew_certificate(
        &self,
        request: RenewCertificateRequest,
        caller: &Caller,
    ) -> Handled<api::Enrolled> {
        self.credentials()?;
        let proven = match caller {
            Caller::Proven(proven) => proven.clone(),
            _ if request.expired.is_empty() => {
                return Err(Status::permission_denied("there is no certificate to renew; log in first"));
            }
            // An agent may have been away for long. Its key shows that it is the same one.
            _ => self.verify_expired_agent(&request.expired, &request.request)?,
        };
        let time = Duration::seconds(proven.ends_s - proven.made_s);
        // The provider knows whether the person still has access. While it is unreachable, the last login stays valid.
        if time <= LOGIN
            && let Ok(provider) = self.provider()
            && self.logins.is_reachable(&provider).await
        {
            return Err(Status::aborted(format!("log in again at {}: `baton login`", provider.issuer)));
        }
        self.sign(&request.request, &proven.name, &proven.groups, time)
    }

    pub(super) fn sign(
        &self,
        request: &str,
        name: &Name,
        groups: &[String],
        time: Duration,
    ) -> Handled<api::Enrolled> {
        let credentials = self.credentials()?;
        let own = credentials.own().ok_or_else(|| Status::internal("this coordinator has no certificate"))?;
        let signed = credentials.folder().authority(&own.cluster);
        let signed = signed.and_then(|authority| authority.sign(request, name, groups, time));
        let certificates = signed.map_err(|error| Status::aborted(error.to_string()))?;
        tracing::info!(%name, "signed a certificate");
        Ok(api::Enrolled { certificates, name: name.to_string(), servers: self.cluster.addresses() })
    }

    fn verify_expired_agent(&self, certificates: &str, request: &str) -> Result<VerifiedIdentity, Status> {
        let proven = self.credentials()?.verify_expired(certificates, request);
        let proven = proven.map_err(|error| Status::permission_denied(error.to_string()))?;
        let name = &proven.name;
        let problem = if !matches!(name, Name::Agent { .. }) {
            "has expired"
        } else if !self.cluster.read(|state| state.access.is_valid(&name.to_string(), proven.made_s)) {
            "was revoked"
        } else {
            return Ok(proven);
        };
        Err(Status::permission_denied(format!(
            "the certificate of {name} {problem}; ask for another invitation"
        )))
    }

    pub(super) fn credentials(&self) -> Result<&Credentials, Status> {
        self.credentials.as_ref().ok_or_else(|| {
            Status::aborted(
                "this cluster has no certificates; `baton cert init` makes them, and `baton server --certs DIR` uses them",
            )
        })
    }

    pub(super) fn provider(&self) -> Result<IdentityProvider, Status> {
        let provider = self.cluster.read(|state| state.access.provider.clone());
        provider.ok_or_else(|| {
            Status::aborted("this cluster has no identity provider; ask an administrator for an invitation")
        })
    }
}

/// Reads a change. The error says what is wrong with it.
fn parse_change(request: &ChangeAccessRequest, now_ms: i64) -> Result<AccessChange, String> {
    let ChangeAccessRequest { change, to, role, plans, digest, within_ms, account, .. } = request;
    if change == "provider" {
        return parse_provider(request.provider.clone().unwrap_or_default()).map(AccessChange::SetProvider);
    }
    let to = match (to.strip_prefix("group/").map(group), Name::parse(to)) {
        (Some(Some(group)), _) => format!("group/{group}"),
        (None, Some(Name::Coordinator(_))) if change != "revoke" => return Err(no_such_person(to)),
        (None, Some(name)) => name.to_string(),
        _ => return Err(no_such_person(to)),
    };
    let grant = || {
        if !is_word(role) {
            let roles = ROLES.join(", ");
            return Err(format!(
                "`{role}` is not a valid role; use one of {roles}, or a role that an approval requires"
            ));
        }
        let plans = if plans.is_empty() { "*".to_owned() } else { plans.clone() };
        Ok(Grant { to: to.clone(), role: role.clone(), plans })
    };
    match change.as_str() {
        "grant" => grant().map(AccessChange::Grant),
        "withdraw" => grant().map(AccessChange::Withdraw),
        "revoke" => Ok(AccessChange::Revoke { name: to.clone() }),
        "invite" if *within_ms == 0 || *within_ms > MAX_INVITATION_MS => {
            Err("an invitation is valid for 30 days at most".to_owned())
        }
        "invite" => {
            let until_wall_ms = now_ms.saturating_add_unsigned(*within_ms);
            let invitation = Invitation { name: to.clone(), until_wall_ms, by: request.operator.clone() };
            Ok(AccessChange::Invite { digest: digest.clone(), invitation })
        }
        "assign" => match to.strip_prefix("person/") {
            Some(name) if !account.is_empty() => {
                Ok(AccessChange::Assign(Account { id: account.clone(), name: name.to_owned() }))
            }
            _ => Err("name a person, and the id of an account at the identity provider".to_owned()),
        },
        other => Err(format!("`{other}` is not a valid change of access")),
    }
}

fn no_such_person(to: &str) -> String {
    format!(
        "`{to}` is not a valid name: give a person, a program or an agent, in letters, digits and `-._@+`, or a \
         group"
    )
}

/// Parses a provider. If all fields are empty, the provider is removed.
fn parse_provider(provider: api::IdentityProvider) -> Result<Option<IdentityProvider>, String> {
    let api::IdentityProvider { issuer, client, groups } = provider;
    if issuer.is_empty() && client.is_empty() && groups.is_empty() {
        return Ok(None);
    }
    if !issuer.starts_with("https://") && !issuer.starts_with("http://") {
        return Err(format!(
            "`{issuer}` is not the URL of an identity provider; write one such as https://id.example.com"
        ));
    }
    if client.trim().is_empty() {
        return Err(format!("{issuer} needs a client id; give the one that it has issued for this cluster"));
    }
    let groups = if groups.is_empty() { "groups".to_owned() } else { groups };
    Ok(Some(IdentityProvider { issuer, client, groups }))
}

fn audit_view(record: &AuditRecord) -> api::AuditRecordView {
    let AuditRecord { sequence, at, who, roles, what, about, reason, digest } = record.clone();
    api::AuditRecordView { sequence, at_ms: at.stamp.wall_ms, who, roles, what, about, reason, digest }
}

fn provider(known: IdentityProvider) -> api::IdentityProvider {
    let IdentityProvider { issuer, client, groups } = known;
    api::IdentityProvider { issuer, client, groups }
}

pub(super) fn now_s() -> i64 {
    wall_ms().div_euclid(1000)
}

fn view(access: &Access, revision: u64) -> api::AccessView {
    let grants =
        access.grants.iter().cloned().map(|Grant { to, role, plans }| api::GrantView { to, role, plans });
    let administrators = access
        .administrators_at(now_s())
        .map(|(name, one)| api::AdministratorView { name: name.clone(), until_ms: one.ends_s * 1000 });
    let invitations = access.invitations.values().map(|invitation| api::InvitationView {
        name: invitation.name.clone(),
        until_ms: invitation.until_wall_ms,
        by: invitation.by.clone(),
    });
    let invitations = invitations.chain(access.hosts.invitations.values().map(|one| api::InvitationView {
        name: "host".to_owned(),
        until_ms: one.until_wall_ms,
        by: one.by.clone(),
    }));
    let revoked =
        access.revoked.iter().map(|(name, at_s)| api::RevokedView { name: name.clone(), at_ms: at_s * 1000 });
    api::AccessView {
        grants: grants.collect(),
        administrators: administrators.collect(),
        invitations: invitations.collect(),
        revoked: revoked.collect(),
        revision,
        provider: access.provider.clone().map(provider),
        permits: Vec::new(),
    }
}
