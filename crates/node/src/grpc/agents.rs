//! The leader's end of an agent's stream. It sends assignments, and receives begins, reports and renewals.

mod admission;
mod commit;
mod open;
mod session;

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use baton_api as api;
use baton_api::agents_server::Agents;
use baton_api::from_agent;
use baton_plan::params::is_region;
use baton_plan::since::Rules;
use futures::Stream;
use futures::future::BoxFuture;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use self::session::Session;
use super::method::method;
use crate::access::claims::caller_of;
use crate::config::Config;
use crate::grpc::convert;
use crate::leader::term::{CurrentTerm, LeaderTerm};
use crate::raft::Cluster;

/// How long an agent may take to send its first message.
const HELLO_TIMEOUT: Duration = Duration::from_secs(3);
/// How long an agent waits here while there is no leader, or a new one begins its term. It asks the other coordinators
/// meanwhile. Thousands of agents that were refused sooner would all ask again during the election.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(2);
/// The same for agents of older versions, which start again after 1.5 s.
const LEGACY_ELECTION_TIMEOUT: Duration = Duration::from_millis(500);
/// How many messages may wait for a slow agent. Beyond that, its session pauses until the agent takes some.
const MAX_QUEUED: usize = 1024;

/// The `Agents` service of one coordinator.
pub(crate) struct AgentsService {
    pub(crate) config: Arc<Config>,
    pub(crate) cluster: Cluster,
    pub(crate) leader_term: CurrentTerm,
}

impl Agents for AgentsService {
    type SessionStream = AgentStream;

    method!(AgentsService, session(Streaming<api::FromAgent>) -> AgentStream, handle_session);
}

impl AgentsService {
    async fn handle_session(
        &self,
        request: Request<Streaming<api::FromAgent>>,
    ) -> Result<Response<AgentStream>, Status> {
        let region = request.metadata().get(api::REGION_METADATA).and_then(|region| region.to_str().ok());
        // Agents of older versions do not send their region.
        let within = if region.is_some() { ELECTION_TIMEOUT } else { LEGACY_ELECTION_TIMEOUT };
        if let Some(region) = region.filter(|region| is_region(region)) {
            self.cluster.contacts().record_agent(region, self.cluster.uptime());
        }
        let Some(leader_term) = self.wait_for_term(within).await else {
            return Err(convert::not_leader(&self.cluster));
        };
        if !leader_term.is_followed() {
            return Err(Status::unavailable("no quorum follows this coordinator; ask the others"));
        }
        let caller = caller_of(request.extensions());
        let mut incoming = request.into_inner();
        let hello = tokio::time::timeout(HELLO_TIMEOUT, incoming.message()).await;
        let hello = hello.map_err(|_| Status::deadline_exceeded("the agent sent no Hello"))??;
        let Some(api::FromAgent { message: Some(from_agent::Message::Hello(hello)) }) = hello else {
            return Err(Status::invalid_argument("the first message of a session must be Hello"));
        };
        let (outgoing, stream) = mpsc::channel(MAX_QUEUED);
        let version = self.cluster.version();
        let cluster = (Rules::of(version).names_journal_owners()).then(|| self.cluster.identity().cluster());
        let welcome = api::Welcome {
            lease_ms: self.config.lease_ms,
            renew_ms: u64::try_from(leader_term.leases().first_pace().as_millis())
                .unwrap_or(self.config.renew_ms),
            leader: self.config.id,
            term: leader_term.number,
            servers: self.cluster.addresses(),
            cluster_version: version,
            cluster: cluster.unwrap_or_default(),
            ..api::Welcome::default()
        };
        let (serves_routes, is_sentinel) = (hello.serves_routes, hello.sentinel.is_some());
        // On a task of its own, so that opening is not interrupted half way if the agent disconnects.
        let opening = tokio::spawn(async move {
            let opened = Session::open(leader_term, outgoing, caller, hello, welcome, &mut incoming).await;
            opened.map(|(session, first)| (session, first, incoming))
        });
        let session = async move {
            if let Ok(Some((session, first, incoming))) = opening.await {
                let (routes, sentinels) = (session.send_routes(), session.send_sentinels());
                tokio::select! {
                    biased;
                    () = session.run(first, incoming) => {}
                    never = routes, if serves_routes => never,
                    never = sentinels, if is_sentinel => never,
                }
            }
        };
        let messages = ReceiverStream::new(stream);
        Ok(Response::new(AgentStream { session: Some(Box::pin(session)), messages }))
    }
}

/// A session's outgoing messages. The task that sends them, which is the connection's, also runs the session. A renewal
/// is therefore answered without waking another task, and there are thousands a second.
pub(crate) struct AgentStream {
    session: Option<BoxFuture<'static, ()>>,
    messages: ReceiverStream<Result<api::ToAgent, Status>>,
}

impl Stream for AgentStream {
    type Item = Result<api::ToAgent, Status>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        if self.session.as_mut().is_some_and(|session| session.as_mut().poll(context).is_ready()) {
            self.session = None;
        }
        Pin::new(&mut self.messages).poll_next(context)
    }
}

impl AgentsService {
    /// Waits until it is clear who leads, and returns the term if this coordinator does. An agent that was refused
    /// during a change of leaders would lose more time by connecting again.
    async fn wait_for_term(&self, within: Duration) -> Option<Arc<LeaderTerm>> {
        let (mut leader_term, mut leadership) = (self.leader_term.clone(), self.cluster.leadership());
        let settled = async {
            loop {
                if let Some(leader_term) = leader_term.borrow_and_update().clone() {
                    return Some(leader_term);
                }
                let seen = leadership.borrow_and_update().clone();
                if !seen.leads && seen.leader.is_some() && !self.cluster.is_leader_missing() {
                    return None;
                }
                tokio::select! {
                    changed = leader_term.changed() => changed.ok()?,
                    changed = leadership.changed() => changed.ok()?,
                }
            }
        };
        tokio::time::timeout(within, settled).await.ok().flatten()
    }
}
