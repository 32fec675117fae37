//! One agent's session, after the cluster has accepted the agent.

use std::pin::pin;
use std::sync::Arc;

use baton_api as api;
use baton_api::from_agent::Message;
use baton_api::to_agent;
use baton_engine::Command;
use baton_engine::command::AgentInstance;
use baton_engine::leader::leases::Renewal;
use baton_engine::leader::session::Dispatcher;
use baton_identity::accept::Caller;
use baton_storage::sabotage;
use baton_storage::sabotage::Bug;
use tokio::sync::{mpsc, watch};
use tonic::{Status, Streaming};
use tracing::{Instrument as _, debug_span};

use crate::grpc::convert;
use crate::grpc::message_limits::Limits;
use crate::leader::term::{LeaderTerm, wait_until_set};
use crate::raft::WatchKey;

pub(super) struct Session {
    pub(super) term: Arc<LeaderTerm>,
    pub(super) instance: AgentInstance,
    /// The identity in the agent's certificate.
    pub(super) caller: Caller,
    pub(super) outgoing: Outgoing,
    /// The message sizes that its agent accepts.
    pub(super) limits: Limits,
    pub(super) replaced: watch::Receiver<bool>,
    pub(super) dispatcher: Dispatcher,
    /// Whether the log records that the agent is being stopped.
    pub(super) leaving: bool,
    /// The coordinators' addresses, as the agent was told last.
    pub(super) servers: Vec<String>,
}

/// The agent has disconnected, or this session must end.
pub(super) struct SessionClosed;

/// Where messages for the agent wait.
pub(super) type Outgoing = mpsc::Sender<Result<api::ToAgent, Status>>;

pub(super) async fn send(outgoing: &Outgoing, message: to_agent::Message) -> Result<(), SessionClosed> {
    outgoing.send(Ok(api::ToAgent { message: Some(message) })).await.map_err(|_| SessionClosed)
}

impl Session {
    pub(super) async fn run(mut self, first: Message, mut incoming: Streaming<api::FromAgent>) {
        let mut watch = self.term.cluster.machine().watch(WatchKey::Agent(self.instance.agent.clone()));
        let (mut over, mut replaced) = (self.term.over(), self.replaced.clone());
        let mut over = pin!(wait_until_set(&mut over));
        let mut replaced = pin!(wait_until_set(&mut replaced));
        let queue = self.outgoing.clone();
        let mut gone = self.handle_message(first).await;
        while gone.is_ok() && self.send_effects().await.is_ok() {
            let mut changed = pin!(watch.changed());
            // Most messages from agents are renewals, which change nothing that the agent must be told.
            while gone.is_ok() {
                tokio::select! {
                    message = incoming.message() => gone = match message {
                        Ok(Some(api::FromAgent { message: Some(message) })) => self.handle_message(message).await,
                        _ => Err(SessionClosed),
                    },
                    () = &mut changed, if !self.dispatcher.is_full() => break,
                    // Further effects are built only when the queue is empty.
                    _ = queue.reserve_many(queue.max_capacity()), if self.dispatcher.is_full() => break,
                    servers = self.term.cluster.changed_addresses(&self.servers) => gone = self.send_servers(servers).await,
                    () = &mut over => gone = Err(SessionClosed),
                    () = &mut replaced => gone = Err(SessionClosed),
                }
            }
        }
        self.term.shorten_lease(&self.instance);
        tracing::info!(agent = %self.instance.agent, "session closed");
    }

    /// Sends the agent all routes, and then their changes.
    pub(super) fn send_routes(&self) -> impl Future<Output = !> + use<> {
        let (mut routes, outgoing, mut known) = (self.term.routes.subscribe(), self.outgoing.clone(), None);
        async move {
            routes.mark_changed();
            while routes.changed().await.is_ok() {
                let newest = routes.borrow_and_update().clone();
                // The session notices by itself that the agent is gone.
                let _ = send(&outgoing, to_agent::Message::Routes(newest.encode(known.as_ref()))).await;
                known = Some(newest);
            }
            std::future::pending().await
        }
    }

    /// Sends the agent the other sentinels, now and after each change.
    pub(super) fn send_sentinels(&self) -> impl Future<Output = !> + use<> {
        let (mut sentinels, outgoing) = (self.term.sentinels.subscribe(), self.outgoing.clone());
        let agent = self.instance.agent.clone();
        async move {
            sentinels.mark_changed();
            while sentinels.changed().await.is_ok() {
                let others = sentinels.borrow_and_update().encode(&agent);
                let _ = send(&outgoing, to_agent::Message::Sentinels(others)).await;
            }
            std::future::pending().await
        }
    }

    /// Sends the agent the effects that it has not received in this session.
    async fn send_effects(&mut self) -> Result<(), SessionClosed> {
        let was_busy = self.dispatcher.is_busy();
        let effects = self.term.cluster.read(|state| self.dispatcher.next_effects(state, &self.instance));
        if self.dispatcher.is_busy() && !was_busy {
            self.term.shorten_lease(&self.instance);
        }
        for effect in effects.ok_or(SessionClosed)? {
            let stage = debug_span!(target: "stage", "send", agent = %self.instance.agent, token = effect.key().token);
            let mut message = convert::effect(effect);
            if let to_agent::Message::Assignment(assignment) = &mut message {
                self.limits.remove_unknown_fields(assignment);
                self.limits.truncate_outputs(assignment);
            }
            send(&self.outgoing, message).instrument(stage).await?;
        }
        Ok(())
    }

    async fn handle_message(&mut self, message: Message) -> Result<(), SessionClosed> {
        match message {
            Message::Hello(_) | Message::Recount(_) => return Err(SessionClosed),
            Message::Renew(_) if self.is_revoked() => return Err(SessionClosed),
            Message::Renew(renew) => self.renew(renew).await?,
            Message::Goodbye(_) => {
                self.record_stop().await?;
                send(&self.outgoing, to_agent::Message::Goodbye(api::Goodbye {})).await?;
                return Err(SessionClosed);
            }
            Message::Begin(begin) => self.commit_begin(begin),
            Message::Ready(ready) => self.commit_ready(ready),
            Message::Report(report) => self.commit_report(report),
            Message::DrillMarks(ref found) => self.forward_answer(found.question, message),
            Message::Output(ref read) => self.forward_answer(read.question, message),
            Message::LogPiece(ref piece) => self.forward_answer(piece.question, message),
            Message::CanaryReports(reports) => {
                self.term.canaries.note_reports(&self.instance.agent, reports, self.term.clock.now());
            }
            Message::Answers(report) => {
                self.term.answers.note(&self.instance.agent, report, self.term.clock.now().time_ms);
            }
            Message::QueryAnswer(ref answer) => self.forward_answer(answer.question, message),
        }
        Ok(())
    }

    async fn renew(&mut self, renew: api::Renew) -> Result<(), SessionClosed> {
        if renew.leaving {
            self.record_stop().await?;
        }
        let confirmed = if sabotage::planted(Bug::OneWayHeartbeat) { u64::MAX } else { renew.answered };
        let renewal = Renewal { sequence: renew.sequence, confirmed, busy: self.dispatcher.is_busy() };
        let Some(pace) = self.term.renew_lease(&self.instance, renewal) else {
            // Queries would keep the session alive, and the agent would go on giving this leader's routes to clients.
            return if self.term.is_cut_off() { Err(SessionClosed) } else { Ok(()) };
        };
        let renew_ms = u64::try_from(pace.as_millis()).ok();
        let may_end = Some(renew.leaving && self.is_idle());
        let renewed = api::Renewed { sequence: renew.sequence, renew_ms, may_end, servers: Vec::new() };
        send(&self.outgoing, to_agent::Message::Renewed(renewed)).await
    }

    fn forward_answer(&self, question: u64, message: Message) {
        self.term.questions.answer(&self.instance.agent, question, message);
    }

    /// Writes into the log that the agent is being stopped. If this fails, the agent tells the next leader.
    pub(super) async fn record_stop(&mut self) -> Result<(), SessionClosed> {
        if self.term.cluster.rules().doubts_silence() && !self.leaving {
            let stop = Command::StopAgent { instance: self.instance.clone() };
            self.term.proposer.propose(stop).await.map_err(|_| SessionClosed)?;
            self.leaving = true;
        }
        Ok(())
    }

    /// The agent needs the new addresses once this leader is gone, which may be before its next renewal.
    async fn send_servers(&mut self, servers: Vec<String>) -> Result<(), SessionClosed> {
        self.servers.clone_from(&servers);
        let unasked = api::Renewed { sequence: u64::MAX, servers, ..api::Renewed::default() };
        send(&self.outgoing, to_agent::Message::Renewed(unasked)).await
    }

    /// Whether the agent has no attempts. Once it is leaving, that stays so.
    fn is_idle(&self) -> bool {
        self.term.cluster.read(|state| {
            let agent = state.agents.by_name.get(&self.instance.agent);
            agent.is_none_or(|agent| agent.open.is_empty())
        })
    }

    /// Whether its certificate was revoked meanwhile.
    fn is_revoked(&self) -> bool {
        let Caller::Proven(proven) = &self.caller else { return false };
        self.term.cluster.read(|state| {
            let access = &state.access;
            !access.revoked.is_empty() && !access.is_valid(&proven.name.to_string(), proven.made_s)
        })
    }
}
