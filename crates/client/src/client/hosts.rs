//! Hosts that join and leave as a whole.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_api as api;

use crate::view::{Host, HostList};
use crate::{Client, Error, Origin};

impl Client {
    /// Lists the hosts.
    ///
    /// # Errors
    /// As for every read.
    pub async fn list_hosts(&self) -> Result<HostList, Error> {
        let view = |api::HostView { name, region, address, coordinator, is_live, services }| Host {
            name,
            region,
            address,
            coordinator,
            live: is_live,
            services,
        };
        let answer = self.ask(None, api::ListHostsRequest {}, rpc!(list_hosts)).await?;
        Ok(HostList { hosts: answer.hosts.into_iter().map(view).collect() })
    }

    /// Lets one host join with the secret that has this digest, and returns the addresses of the coordinators.
    /// With an encrypted issuer, the host gets a coordinator.
    ///
    /// # Errors
    /// As for every write.
    pub async fn invite_host(
        &self,
        digest: String,
        issuer: Option<String>,
        within: Duration,
        origin: &Origin,
    ) -> Result<Vec<String>, Error> {
        let Origin { request_id, operator, .. } = origin.clone();
        let within_ms = within.as_millis().try_into().unwrap_or(u64::MAX);
        let request = api::InviteHostRequest { request_id, operator, digest, within_ms, issuer };
        Ok(self.ask(Some(&origin.request_id), request, rpc!(invite_host)).await?.servers)
    }

    /// Takes a dead host out of the cluster, and returns the changes as sentences.
    ///
    /// # Errors
    /// [`Error::Refused`] if it answers, has a primary, or is needed for the quorum.
    pub async fn retire_host(
        &self,
        name: &str,
        dry_run: bool,
        origin: &Origin,
    ) -> Result<Vec<String>, Error> {
        let Origin { request_id, operator, .. } = origin.clone();
        let request = api::RetireHostRequest { request_id, operator, name: name.to_owned(), dry_run };
        Ok(self
            .with_whole_deadline()
            .ask(Some(&origin.request_id), request, rpc!(retire_host))
            .await?
            .changes)
    }

    /// The same for the host whose agent has the certificate of this client.
    ///
    /// # Errors
    /// [`Error::Refused`] if it has a primary, or is needed for the quorum.
    pub async fn leave_host(&self, dry_run: bool) -> Result<Vec<String>, Error> {
        Ok(self
            .with_whole_deadline()
            .ask(None, api::LeaveHostRequest { dry_run }, rpc!(leave_host))
            .await?
            .changes)
    }

    /// For `baton discover`: the answer or the failure of each agent. Its JSON can change with any release.
    #[doc(hidden)]
    pub async fn discover(
        &self,
        question: String,
    ) -> Result<BTreeMap<String, Result<String, String>>, Error> {
        let api::DiscoverResponse { answers, failures } =
            self.with_whole_deadline().ask(None, api::DiscoverRequest { question }, rpc!(discover)).await?;
        let answers = answers.into_iter().map(|(agent, text)| (agent, Ok(text)));
        Ok(answers.chain(failures.into_iter().map(|(agent, why)| (agent, Err(why)))).collect())
    }
}
