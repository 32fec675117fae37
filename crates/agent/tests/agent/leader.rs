//! A simulated leader: it welcomes agents, answers as the test says, and records their messages.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use baton_api::agents_server::{Agents, AgentsServer};
use baton_api::{
    Assignment, AttemptKey, BeginAnswer, FromAgent, Hello, LEADER_METADATA, QueryAnswer, Refused, Renewed,
    Report, ReportAcknowledged, Stop, ToAgent, Welcome, from_agent, to_agent,
};
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio_stream::StreamExt;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status, Streaming};

use crate::bench::{wait_for, wait_until};

/// A lease whose end a test can wait for, and that outlasts a stall of a loaded machine.
pub(crate) const SHORT_LEASE_MS: u64 = 4000;

/// How the leader behaves, and the messages that it has received.
#[derive(Debug, Default)]
pub(crate) struct Script {
    pub(crate) lease_ms: u64,
    /// Answers renewals.
    pub(crate) renews: bool,
    /// Commits Begins.
    pub(crate) begins: bool,
    /// Does not answer a Begin.
    pub(crate) ignores_begins: bool,
    /// Acknowledges reports.
    pub(crate) acknowledges: bool,
    /// The id of the cluster; empty before cluster version 2.
    pub(crate) cluster: String,
    pub(crate) term: u64,
    /// How many tokens it has chosen itself.
    granted: u64,
    /// The open assignments and stop requests. They are sent again to every agent that connects.
    assigned: BTreeMap<u64, Assignment>,
    stopped: BTreeMap<u64, Stop>,
    pub(crate) hellos: Vec<Hello>,
    pub(crate) begun: Vec<AttemptKey>,
    pub(crate) reports: Vec<Report>,
    pub(crate) query_answers: BTreeMap<u64, QueryAnswer>,
    /// The sessions that carried a goodbye, by number. An agent may repeat it within a session.
    pub(crate) goodbyes: BTreeSet<usize>,
    pub(crate) dies_at_goodbye: bool,
    /// If set, redirects agents to the leader at this address.
    pub(crate) succeeded_by: Option<String>,
    /// Refuses every agent with this reason.
    pub(crate) refuses: Option<String>,
    session: Option<mpsc::UnboundedSender<Result<ToAgent, Status>>>,
}

/// The simulated leader's gRPC server. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Leader {
    pub(crate) address: String,
    script: Arc<Mutex<Script>>,
}

impl Leader {
    pub(crate) async fn start() -> Leader {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let script = Script {
            lease_ms: 30_000,
            renews: true,
            begins: true,
            acknowledges: true,
            term: 1,
            ..Script::default()
        };
        let address = listener.local_addr().unwrap().to_string();
        let leader = Leader { address, script: Arc::new(Mutex::new(script)) };
        let service = AgentsServer::new(leader.clone());
        let incoming = TcpIncoming::from(listener).with_nodelay(Some(true));
        let server = tonic::transport::Server::builder().add_service(service);
        tokio::spawn(server.serve_with_incoming(incoming));
        leader
    }

    pub(crate) fn script<T>(&self, access: impl FnOnce(&mut Script) -> T) -> T {
        access(&mut self.script.lock().unwrap())
    }

    /// Sends on the newest session. The message is lost if the agent has just left it.
    pub(crate) fn send(&self, message: to_agent::Message) {
        if let Some(session) = self.script(|script| script.session.clone()) {
            let _ = session.send(Ok(ToAgent { message: Some(message) }));
        }
    }

    pub(crate) fn assign(&self, assignment: Assignment) {
        let token = assignment.key.as_ref().map_or(0, |key| key.token);
        self.script(|script| script.assigned.insert(token, assignment.clone()));
        self.send(to_agent::Message::Assignment(assignment));
    }

    /// Sends an assignment, and waits for its report.
    pub(crate) async fn carry_out(&self, assignment: Assignment) -> Report {
        let token = assignment.key.as_ref().unwrap().token;
        self.assign(assignment);
        self.report(token).await
    }

    /// A new token, above those that tests choose themselves.
    pub(crate) fn next_token(&self) -> u64 {
        self.script(|script| {
            script.granted += 1;
            1000 + script.granted
        })
    }

    pub(crate) fn stop(&self, key: AttemptKey, reason: &str) {
        let (token, reason) = (key.token, reason.to_owned());
        let stop = Stop { key: Some(key), reason };
        self.script(|script| script.stopped.insert(token, stop.clone()));
        self.send(to_agent::Message::Stop(stop));
    }

    /// Waits for the `Hello` with this number, counted from 1.
    pub(crate) async fn hello(&self, number: usize) -> Hello {
        let hello = || self.script(|script| script.hellos.get(number - 1).cloned());
        wait_for("the agent greets", hello).await
    }

    /// Waits for the first report of a token.
    pub(crate) async fn report(&self, token: u64) -> Report {
        wait_for(&format!("a report of token {token}"), || self.find_report(token)).await
    }

    pub(crate) fn find_report(&self, token: u64) -> Option<Report> {
        self.script(|script| {
            let of = |report: &&Report| report.key.as_ref().is_some_and(|key| key.token == token);
            script.reports.iter().find(of).cloned()
        })
    }

    /// The tokens for which the agent has asked to begin, each once. It repeats the question in a new session.
    pub(crate) fn begun_tokens(&self) -> Vec<u64> {
        let tokens: BTreeSet<u64> = self.script(|script| script.begun.iter().map(|key| key.token).collect());
        tokens.into_iter().collect()
    }

    /// Stops answering renewals, and waits until the last lease that it has granted is over.
    pub(crate) async fn let_lease_expire(&self) {
        self.script(|script| script.renews = false);
        let (since, lease) = (Instant::now(), Duration::from_millis(self.script(|script| script.lease_ms)));
        wait_until("the lease runs out", || since.elapsed() > lease).await;
    }

    /// Ends the agent's session, as a death of the leader does.
    pub(crate) fn close_session(&self) {
        self.script(|script| script.session = None);
    }

    fn handle_message(&self, message: from_agent::Message) {
        let answer = self.script(|script| match message {
            from_agent::Message::QueryAnswer(answer) => {
                script.query_answers.insert(answer.question, answer);
                None
            }
            from_agent::Message::Goodbye(_) => {
                script.goodbyes.insert(script.hellos.len());
                if script.dies_at_goodbye && script.goodbyes.len() == 1 {
                    script.session = None;
                }
                Some(to_agent::Message::Goodbye(baton_api::Goodbye {}))
            }
            from_agent::Message::Renew(renew) => {
                // A leaving agent may exit once it has no open assignments.
                let may_end = Some(renew.leaving && script.assigned.is_empty());
                let answer = Renewed { sequence: renew.sequence, may_end, ..Renewed::default() };
                script.renews.then_some(to_agent::Message::Renewed(answer))
            }
            from_agent::Message::Begin(begin) => {
                script.begun.extend(begin.key.clone());
                let (begun, reason) = (script.begins, "withdrawn".to_owned());
                let answer = BeginAnswer { key: begin.key, begun, reason };
                (!script.ignores_begins).then_some(to_agent::Message::BeginAnswer(answer))
            }
            from_agent::Message::Report(report) => {
                let key = report.key.clone();
                let token = key.as_ref().map_or(0, |key| key.token);
                script.assigned.remove(&token);
                script.stopped.remove(&token);
                script.reports.push(report);
                let answer = ReportAcknowledged { key };
                script.acknowledges.then_some(to_agent::Message::ReportAcknowledged(answer))
            }
            _ => None,
        });
        answer.into_iter().for_each(|answer| self.send(answer));
    }
}

type Down = UnboundedReceiverStream<Result<ToAgent, Status>>;

#[tonic::async_trait]
impl Agents for Leader {
    type SessionStream = Down;

    async fn session(&self, request: Request<Streaming<FromAgent>>) -> Result<Response<Down>, Status> {
        if let Some(leader) = self.script(|script| script.succeeded_by.clone()) {
            let mut status = Status::failed_precondition("another coordinator leads");
            status.metadata_mut().insert(LEADER_METADATA, leader.parse().unwrap());
            return Err(status);
        }
        let mut inbound = request.into_inner();
        let Some(Ok(FromAgent { message: Some(from_agent::Message::Hello(hello)) })) = inbound.next().await
        else {
            return Err(Status::invalid_argument("no greeting"));
        };
        let (session, outbound) = mpsc::unbounded_channel();
        self.script(|script| {
            let welcome = to_agent::Message::Welcome(Welcome {
                lease_ms: script.lease_ms,
                renew_ms: 100,
                leader: 1,
                term: script.term,
                cluster: script.cluster.clone(),
                ..Welcome::default()
            });
            let refused = script.refuses.clone().map(|reason| to_agent::Message::Refused(Refused { reason }));
            let message = Some(refused.unwrap_or(welcome));
            let _ = session.send(Ok(ToAgent { message }));
            script.hellos.push(hello);
            let knows = !script.cluster.is_empty();
            let has_begun = |token: &u64| knows && script.begun.iter().any(|key| key.token == *token);
            let assigned = script.assigned.iter();
            let assigned = assigned.map(|(token, one)| Assignment { begun: has_begun(token), ..one.clone() });
            let assigned = assigned.map(to_agent::Message::Assignment);
            let stopped = script.stopped.values().cloned().map(to_agent::Message::Stop);
            for message in assigned.chain(stopped).map(Some) {
                let _ = session.send(Ok(ToAgent { message }));
            }
            script.session = Some(session);
        });
        let leader = self.clone();
        tokio::spawn(async move {
            while let Some(Ok(FromAgent { message })) = inbound.next().await {
                message.into_iter().for_each(|message| leader.handle_message(message));
            }
        });
        Ok(Response::new(UnboundedReceiverStream::new(outbound)))
    }
}
