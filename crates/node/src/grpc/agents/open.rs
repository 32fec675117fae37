//! Opens sessions: the agent identifies itself, and the cluster accepts or refuses it.

use std::sync::Arc;

use baton_api as api;
use baton_api::{from_agent, to_agent};
use baton_engine::leader::session::{Dispatcher, join_command, stop_abandoned};
use baton_engine::{Command, State};
use baton_identity::accept::Caller;
use baton_storage::sabotage;
use baton_storage::sabotage::Bug;
use tonic::Streaming;

use super::session::{Outgoing, Session, send};
use super::{HELLO_TIMEOUT, admission};
use crate::grpc::convert;
use crate::grpc::message_limits::Limits;
use crate::leader::propose::ProposeError;
use crate::leader::term::LeaderTerm;

impl Session {
    /// Opens a session, and adds the agent to the cluster once it has shown that it receives the leader's messages.
    /// Only a round trip counts as a sign of life (the matrix's P01), and an agent sends its first message only after
    /// the Welcome. Returns that message with the session; `None` if the agent was refused or stayed silent, or the
    /// term is over.
    pub(super) async fn open(
        term: Arc<LeaderTerm>,
        outgoing: Outgoing,
        caller: Caller,
        hello: api::Hello,
        mut welcome: api::Welcome,
        incoming: &mut Streaming<api::FromAgent>,
    ) -> Option<(Session, from_agent::Message)> {
        let cluster = &term.cluster;
        let held = hello.held.iter().map(convert::key).collect::<Vec<_>>();
        let (release, starts, answers_queries) = (hello.release.clone(), hello.starts, hello.answers_queries);
        let (limits, is_leaving, sends_canaries) =
            (Limits::of(&release), hello.leaving, hello.sends_canaries);
        let (sentinel, other_sentinels) = (hello.sentinel.clone(), hello.other_sentinels.clone());
        let own = cluster.identity().cluster();
        let reports_answers = hello.reports_answers;
        if let Some(reason) = cluster.read(|state| {
            admission::certificate_mismatch(&caller, &hello)
                .or_else(|| admission::journal_mismatch(&hello, &own, state))
        }) {
            refuse_and_record(&term, &outgoing, &hello.name, &hello.region, reason).await;
            return None;
        }
        let join = convert::join(hello);
        // This comes before its session opens, which would keep the right agent out.
        if let Ok(join) = &join
            && let Some(reason) = cluster.read(|state| state.wrong_host(join))
        {
            refuse(&outgoing, reason.clone()).await;
            let (agent, region) = (join.instance.agent.clone(), join.region.clone());
            if cluster.read(|state| state.is_refusal_due(&agent)) {
                // If this fails, it is tried again when the agent connects again.
                let _ = term.proposer.propose(Command::RefuseAgent { agent, region, reason }).await;
            }
            return None;
        }
        let admitted = join.and_then(|join| {
            let replaced = term.sessions().open(&join.instance, &join.host, &release)?;
            Ok((join, replaced))
        });
        let (join, replaced) = match admitted {
            Ok(admitted) => admitted,
            Err(reason) => {
                refuse(&outgoing, reason).await;
                return None;
            }
        };
        let (instance, region) = (join.instance.clone(), join.region.clone());
        let (version, servers) = (welcome.cluster_version, welcome.servers.clone());
        if sabotage::planted(Bug::OneWayHeartbeat) {
            term.grant_lease(&instance);
        }
        let wanted = cluster.read(|state| {
            (welcome.epoch, welcome.recount) =
                (state.reconciliation.epoch, state.reconciliation.wants(&instance));
            welcome.recount
        });
        send(&outgoing, to_agent::Message::Welcome(welcome)).await.ok()?;
        let recount = if wanted { Some(receive_recount(incoming).await?) } else { None };
        let first = receive(incoming).await?;
        // The lease starts before the agent joins, so that it is never granted anything without one. If the expiry of
        // its last lease is still being decided, the agent has to connect again.
        let before = term.grant_lease(&instance)?;
        if let Some(command) = cluster.read(|state| join_command(state, join, is_leaving)) {
            match term.proposer.propose(command).await {
                Ok(_) => {}
                Err(ProposeError::Rejected(rejection)) => {
                    term.leases().undo_grant(&instance, before);
                    refuse_and_record(&term, &outgoing, &instance.agent, &region, rejection.to_string())
                        .await;
                    return None;
                }
                // The agent connects again, to the leader of that time.
                Err(_) => return None,
            }
        }
        if let Some(recount) = recount {
            // This must be committed before the agent is sent anything. If it fails, the agent connects again.
            term.proposer.propose(convert::recount(instance.clone(), &recount)).await.ok()?;
        }
        term.answers.connect(&instance.agent, reports_answers, term.clock.now().time_ms);
        term.questions.connect(&instance.agent, &outgoing, answers_queries);
        term.canaries.connect(&instance.agent, &outgoing, sends_canaries);
        term.hear_sentinel(&instance.agent, sentinel, other_sentinels);
        tracing::info!(agent = %instance.agent, "session opened");
        let (dispatcher, leaving) = (Dispatcher::new(version), false);
        let mut session =
            Session { term, instance, caller, outgoing, limits, replaced, dispatcher, leaving, servers };
        if is_leaving {
            session.record_stop().await.ok()?;
        }
        let agent = &session.instance.agent;
        // A drain applies to the process that was running then. A new one takes steps again.
        let is_drained = |state: &State| state.agents.by_name.get(agent).is_some_and(|known| known.drained);
        if starts && session.term.cluster.read(is_drained) {
            session.term.end_drain(agent).await.ok()?;
        }
        for stop in session.term.cluster.read(|state| stop_abandoned(state, agent, held.into_iter())) {
            send(&session.outgoing, convert::effect(stop)).await.ok()?;
        }
        Some((session, first))
    }
}

/// Waits for the content of an agent's journal. Renewals may arrive first.
async fn receive_recount(incoming: &mut Streaming<api::FromAgent>) -> Option<api::Recount> {
    loop {
        match receive(incoming).await? {
            from_agent::Message::Renew(_) => {}
            from_agent::Message::Recount(recount) => return Some(recount),
            _ => return None,
        }
    }
}

/// The agent's next message; `None` if it is gone or silent.
async fn receive(incoming: &mut Streaming<api::FromAgent>) -> Option<from_agent::Message> {
    tokio::time::timeout(HELLO_TIMEOUT, incoming.message()).await.ok()?.ok()??.message
}

/// Refuses an agent, and records why, for people who wait for it.
async fn refuse_and_record(term: &LeaderTerm, outgoing: &Outgoing, agent: &str, region: &str, why: String) {
    refuse(outgoing, why.clone()).await;
    if let Some(news) = term.cluster.read(|state| admission::refusal_command(agent, region, &why, state)) {
        // If this fails, it is tried again when the agent connects again.
        let _ = term.proposer.propose(news).await;
    }
}

async fn refuse(outgoing: &Outgoing, reason: String) {
    tracing::warn!(reason, "an agent is refused");
    let _ = send(outgoing, to_agent::Message::Refused(api::Refused { reason })).await;
}
