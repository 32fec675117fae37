//! Who may do what, and certificates.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use baton_api as api;
use baton_identity::connect::Tls;
use baton_identity::credentials::Credentials;
use baton_identity::folder::{Folder, SERVERS};

use crate::view::{Access, Audit, ChangeResult, Grant, IdentityProvider, Permit, Time};
use crate::{Client, Error, Origin, convert};

/// A change of who may do what. People, programs, groups and agents are named as in certificates: `person/ana`,
/// `program/ci`, `group/sre`, `agent/east/east-1`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum AccessChange {
    /// Give a role.
    Grant(Grant),
    /// Take a role away.
    Withdraw(Grant),
    /// Let somebody get a certificate, once.
    Invite {
        /// The name that the certificate will contain.
        name: String,
        /// The digest of the invitation's secret.
        digest: String,
        /// How long the invitation is valid.
        within: Duration,
    },
    /// Refuse the certificates that somebody has now.
    Revoke {
        /// The name in the certificates.
        name: String,
    },
    /// Let people log in at this identity provider; `None` ends that.
    Provider(Option<IdentityProvider>),
    /// Link an account at the identity provider to a person.
    Assign {
        /// The id of the account there.
        account: String,
        /// The person.
        name: String,
    },
}

impl Client {
    /// As [`Client::connect`], for a cluster with certificates. `certs` is the folder with the caller's own. Without
    /// servers, the folder says where the cluster is, and [`Client::cluster_status`] keeps that up to date.
    ///
    /// # Errors
    /// [`Error::Usage`] if the folder has no valid certificate, or an address is invalid.
    pub fn connect_as<S: AsRef<str>>(certs: &Path, servers: &[S]) -> Result<Self, Error> {
        let folder = Folder::at(certs);
        let wrong = |error: baton_identity::Error| Error::Usage(error.to_string());
        let credentials = Credentials::open(folder.clone()).map_err(wrong)?;
        let expired =
            credentials.own().filter(|own| own.ends_s * 1000 <= jiff::Timestamp::now().as_millisecond());
        if let Some(own) = expired {
            return Err(Error::Usage(format!(
                "the certificate of {} expired at {}: log in again with `baton login`, or ask for another invitation",
                own.name,
                Time::from_ms(own.ends_s * 1000)
            )));
        }
        let cluster_name = credentials.own().map(|own| own.cluster.into());
        let connect = Arc::new(Tls::new(credentials));
        if !servers.is_empty() {
            return Ok(Self { cluster_name, ..Self::connect_over(connect, servers)? });
        }
        let known = folder.read(SERVERS).map_err(wrong)?;
        let client = Self::connect_over(connect, &known.trim().split(',').collect::<Vec<_>>())?;
        Ok(Self { folder: Some(Arc::new(folder)), cluster_name, ..client })
    }

    /// Changes who may do what.
    ///
    /// # Errors
    /// As for every write.
    pub async fn change_access(&self, change: &AccessChange, origin: &Origin) -> Result<ChangeResult, Error> {
        let mut request = api::ChangeAccessRequest {
            request_id: origin.request_id.clone(),
            operator: origin.operator.clone(),
            ..Default::default()
        };
        let word = match change {
            AccessChange::Grant(grant) | AccessChange::Withdraw(grant) => {
                (request.to, request.role) = (grant.to.clone(), grant.role.clone());
                request.plans.clone_from(&grant.plans);
                if matches!(change, AccessChange::Grant(_)) { "grant" } else { "withdraw" }
            }
            AccessChange::Invite { name, digest, within } => {
                (request.to, request.digest) = (name.clone(), digest.clone());
                request.within_ms = convert::to_ms(*within);
                "invite"
            }
            AccessChange::Revoke { name } => {
                request.to.clone_from(name);
                "revoke"
            }
            AccessChange::Assign { account, name } => {
                (request.to, request.account) = (name.clone(), account.clone());
                "assign"
            }
            AccessChange::Provider(provider) => {
                let IdentityProvider { issuer, client, groups } = provider.clone().unwrap_or_default();
                request.provider = Some(api::IdentityProvider { issuer, client, groups });
                "provider"
            }
        };
        request.change = word.to_owned();
        let name = request.to.clone();
        let answer = self.ask(Some(&origin.request_id), request, rpc!(change_access)).await?;
        Ok(ChangeResult { name, revision: answer.revision })
    }

    /// One page of the audit log, after the record with this number. More records may follow.
    ///
    /// # Errors
    /// As for every read.
    pub async fn audit(&self, after: u64, stale: bool) -> Result<Audit, Error> {
        let request = api::GetAuditRequest { after, limit: 0, stale };
        self.ask(None, request, rpc!(get_audit)).await.map(convert::view)
    }

    /// What the caller may do. Permits add up. Empty if the cluster has no certificates, or the coordinator is too old to say.
    ///
    /// # Errors
    /// As for every read.
    pub async fn permits(&self, stale: bool) -> Result<Vec<Permit>, Error> {
        Ok(convert::view(self.ask(None, api::GetAccessRequest { stale }, rpc!(get_access)).await?.permits))
    }

    /// Who has which role, who is invited, and whose certificates are refused.
    ///
    /// # Errors
    /// As for every read.
    pub async fn access(&self, stale: bool) -> Result<Access, Error> {
        self.ask(None, api::GetAccessRequest { stale }, rpc!(get_access)).await.map(convert::view)
    }
}
