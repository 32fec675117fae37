//! The status of the cluster, which is available even without a leader.

use std::sync::PoisonError;
use std::time::Duration;

use baton_api as api;
use baton_api::operator_client::OperatorClient;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::{CallResult, PAUSE_MS, missing_certificate_error};
use crate::next_call::{NextCall, classify};
use crate::view::ClusterStatus;
use crate::{Client, Error, convert};

/// Limit for collecting the reasons of a failure. A coordinator asks all others for less than half a second before it
/// answers.
const WARNINGS_TIMEOUT: Duration = Duration::from_millis(1500);

/// How often [`Client::follow_members`] asks.
const MEMBERS_INTERVAL: Duration = Duration::from_secs(2);

/// TLS errors for a certificate from another authority.
const FOREIGN_AUTHORITY_ERRORS: [&str; 2] =
    ["invalid peer certificate: BadSignature", "invalid peer certificate: UnknownIssuer"];

/// The system's error for an unknown host name.
const NO_SUCH_NAME: &str = "failed to lookup address information";

/// Why a coordinator has returned no status.
#[derive(Debug, Default)]
pub(super) struct StatusError {
    text: String,
    /// The final answer to the caller, if asking again changes nothing.
    error: Option<Box<Error>>,
}

fn is_from_leader(status: &api::ClusterStatus) -> bool {
    status.leader == Some(status.answered_by)
}

/// The members' addresses. `None` without a leader, because the coordinator that answered may have been left behind.
fn member_addresses(status: &ClusterStatus) -> Option<Vec<String>> {
    status.leader.map(|_| status.members.iter().map(|member| member.address.clone()).collect())
}

impl Client {
    /// Lets this client and its clones ask the cluster's present members too, so that a program that runs for a long
    /// time outlasts the coordinators with which it began. Never returns.
    pub async fn follow_members(&self) -> ! {
        loop {
            if let Some(members) = self.cluster_status().await.ok().as_ref().and_then(member_addresses) {
                *self.members.lock().unwrap_or_else(PoisonError::into_inner) = members;
            }
            sleep(MEMBERS_INTERVAL).await;
        }
    }

    /// Stores the members' addresses in the folder that named the coordinators, unless it names only proxies or tunnels.
    fn store_members(&self, status: &ClusterStatus) {
        if let Some((folder, members)) = self.folder.as_ref().zip(member_addresses(status))
            && folder.servers_after(&[]).iter().any(|server| members.contains(server))
            && let Err(error) = folder.keep_servers(&members)
        {
            tracing::debug!(%error, "the coordinators' new addresses cannot be saved");
        }
    }

    /// The cluster's status from its leader or, if there is none, from one of the coordinators.
    ///
    /// # Errors
    /// [`Error::NoQuorum`] if no coordinator answers.
    pub async fn cluster_status(&self) -> Result<ClusterStatus, Error> {
        let deadline = Instant::now() + self.deadline;
        let mut failure = self.no_quorum(None);
        loop {
            match timeout_at(deadline, self.ask_all()).await {
                Ok(Ok(status)) => {
                    let status = convert::view(status);
                    self.store_members(&status);
                    return Ok(status);
                }
                // Asking again changes nothing.
                Ok(Err(StatusError { error: Some(error), .. })) => return Err(*error),
                Ok(Err(StatusError { text, error: None })) => failure.last = Some(text),
                Err(_) => {
                    failure.waited = self.deadline;
                    return Err(Error::NoQuorum(failure));
                }
            }
            let pause = Duration::from_millis(fastrand::u64(PAUSE_MS));
            let _ = timeout_at(deadline, sleep(pause)).await;
        }
    }

    /// The status from the leader, even if it is not among the client's servers. A follower's status can lag behind an
    /// acknowledged write. `None` if no leader answers.
    ///
    /// # Errors
    /// As for [`Client::cluster_status`].
    pub async fn leader_status(&self) -> Result<Option<ClusterStatus>, Error> {
        let status = self.cluster_status().await?;
        if status.leader == Some(status.answered_by) {
            return Ok(Some(status));
        }
        let Some(leader) = status.leading_member() else { return Ok(None) };
        let status = self.ask_status(&leader.address).await.ok();
        Ok(status.filter(is_from_leader).map(convert::view))
    }

    /// The warnings of coordinators that still answer. The request's deadline has passed already, so this has a short
    /// limit of its own.
    pub(super) async fn collect_warnings(&self) -> Vec<String> {
        let asked = timeout(WARNINGS_TIMEOUT, self.ask_all()).await;
        asked.ok().and_then(Result::ok).map(|status| status.warnings).unwrap_or_default()
    }

    /// Asks all coordinators at once. Returns the leader's answer as soon as it arrives, otherwise the one with the
    /// highest term.
    async fn ask_all(&self) -> Result<api::ClusterStatus, StatusError> {
        let servers = self.known_servers();
        let mut answers: FuturesUnordered<_> =
            servers.iter().map(|address| self.ask_status(address)).collect();
        let mut best: Option<api::ClusterStatus> = None;
        let mut last = StatusError::default();
        let mut unknown_names = 0;
        while let Some(answer) = answers.next().await {
            unknown_names += usize::from(answer.as_ref().is_err_and(|why| why.text.contains(NO_SUCH_NAME)));
            match answer {
                Ok(status) if is_from_leader(&status) => return Ok(status),
                Ok(status) if best.as_ref().is_none_or(|best| best.term < status.term) => best = Some(status),
                Ok(_) => {}
                Err(why) if last.error.is_none() => last = why,
                Err(_) => {}
            }
        }
        if unknown_names == servers.len() {
            last.error = Some(Box::new(Error::NotFound(format!(
                "{}: check --servers or BATON_SERVERS, and the name server of this machine; the cluster itself may be working",
                last.text
            ))));
        }
        best.ok_or(last)
    }

    pub(super) async fn ask_status(&self, address: &str) -> Result<api::ClusterStatus, StatusError> {
        let call = |mut operator: OperatorClient<_>| {
            let request = api::GetClusterStatusRequest {};
            async move { Ok(operator.get_cluster_status(request).await?.into_inner()) }.boxed()
        };
        match self.try_one(address, self.attempt, &call).await {
            CallResult::Answered(status) => Ok(status),
            CallResult::NotSent(text)
                if FOREIGN_AUTHORITY_ERRORS.iter().any(|words| text.contains(words)) =>
            {
                let error = Error::Refused(format!(
                    "{text}: your certificates belong to another cluster, or its root certificate was replaced; set BATON_CERTS to the \
                     right folder"
                ));
                Err(StatusError { text, error: Some(Box::new(error)) })
            }
            CallResult::NotSent(text) => Err(StatusError { text, error: None }),
            CallResult::Failed(status) => {
                self.connections.forget(address);
                let error = match classify(&status) {
                    NextCall::Final(error) => Some(error),
                    NextCall::AsksForCertificate => Some(missing_certificate_error(address)),
                    NextCall::AskLeader(_) | NextCall::Again(_) => None,
                };
                Err(StatusError {
                    text: format!("{address}: {}", status.message()),
                    error: error.map(Box::new),
                })
            }
            CallResult::Silent { .. } => {
                self.connections.forget(address);
                Err(StatusError { text: format!("{address}: no answer"), error: None })
            }
        }
    }
}
