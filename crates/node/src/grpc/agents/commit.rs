//! Puts an agent's begins and reports into the log.

use std::sync::Arc;

use baton_api as api;
use baton_api::to_agent;
use baton_engine::{Command, Rejection, State};
use baton_plan::managed::Job;
use baton_storage::sabotage;
use baton_storage::sabotage::Bug;

use super::session::{Session, send};
use crate::grpc::convert;
use crate::grpc::message_limits::shorten_report;
use crate::leader::drills::hold_report;
use crate::leader::outdated::SideName;
use crate::leader::propose::ProposeError;
use crate::leader::successors::await_successors;
use crate::tasks::spawn;

/// Reports of attempts that took longer than this are late, for the planted bug that drops them.
const LATE_MS: u64 = 1500;

impl Session {
    /// Commits a begin on a task of its own, so that several can share one log entry.
    pub(super) fn commit_begin(&self, begin: api::Begin) {
        let Some(key) = begin.key else { return };
        let command = Command::Begin { instance: self.instance.clone(), key: convert::key(&key) };
        let (term, outgoing) = (Arc::clone(&self.term), self.outgoing.clone());
        let early = sabotage::planted(Bug::SendBeforeCommit);
        spawn(async move {
            let answer = |begun, reason| {
                to_agent::Message::BeginAnswer(api::BeginAnswer { key: Some(key.clone()), begun, reason })
            };
            if early {
                let _ = send(&outgoing, answer(true, String::new())).await;
            }
            await_successors(&term, &convert::key(&key)).await;
            let (begun, reason) = match term.proposer.propose(command).await {
                Ok(_) => (true, String::new()),
                Err(ProposeError::Rejected(rejection)) => (false, rejection.to_string()),
                // No answer: the agent asks again in its next session.
                Err(_) => return,
            };
            let _ = send(&outgoing, answer(begun, reason)).await;
        });
    }

    /// Commits that a process is ready, unless the log has it already. The agent repeats it, so it gets no answer.
    pub(super) fn commit_ready(&self, api::Ready { key, outputs }: api::Ready) {
        let Some(key) = key.as_ref().map(convert::key) else { return };
        if self.term.cluster.read(|state| state.awaits_ready(&self.instance, &key)) {
            let command = Command::Ready { instance: self.instance.clone(), key, outputs };
            let term = Arc::clone(&self.term);
            spawn(async move { _ = term.proposer.propose(command).await });
        }
    }

    pub(super) fn commit_report(&self, mut report: api::Report) {
        shorten_report(&mut report);
        // In cluster version 1, an attempt that lacks outputs counts as succeeded. The version only rises, so the entry
        // can hold the field.
        report.lacks = report.lacks.filter(|_| self.term.cluster.rules().checks_outputs());
        if !self.term.cluster.rules().types_causes() {
            report.set_cause(api::Cause::Other);
        } else if report.cause() == api::Cause::Unspecified {
            report.set_cause(convert::legacy::cause(&report));
        }
        let key = report.key.clone();
        let (term, outgoing) = (Arc::clone(&self.term), self.outgoing.clone());
        let command = match convert::report(self.instance.clone(), report) {
            Ok(command) => command,
            Err(reason) => {
                return tracing::error!(agent = %self.instance.agent, reason, "a report cannot be read");
            }
        };
        let dropped =
            sabotage::planted(Bug::DropLateResult) && key.as_ref().is_some_and(|key| self.is_late(key));
        spawn(async move {
            if let Some(key) = &key {
                hold_report(&term, &key.run).await;
            }
            let side = key.as_ref().and_then(|key| term.cluster.read(|state| side_of(state, key)));
            match term.propose_and_ask(command, Vec::from_iter(side)).await {
                _ if dropped => {}
                Ok(_) => {}
                // A report of a run that this cluster never had, or with names that it never gave, can only be dropped.
                Err(ProposeError::Rejected(rejection @ (Rejection::NotFound(_) | Rejection::Invalid(_)))) => {
                    tracing::warn!(%rejection, "dropped a report about an unknown attempt");
                }
                Err(_) => return,
            }
            let acknowledged = to_agent::Message::ReportAcknowledged(api::ReportAcknowledged { key });
            let _ = send(&outgoing, acknowledged).await;
        });
    }

    /// Whether the attempt began so long ago that its lease may have expired since, or another leader been elected.
    fn is_late(&self, key: &api::AttemptKey) -> bool {
        let now_ms = self.term.clock.now().time_ms;
        self.term.cluster.read(|state| {
            let steps = state.runs.get(&key.run).map(|run| &run.steps);
            let mut attempts = steps.into_iter().flatten().flat_map(|step| &step.attempts);
            let begun = attempts.find(|attempt| attempt.token == key.token).and_then(|attempt| attempt.begun);
            begun.is_some_and(|begun| now_ms.saturating_sub(begun.stamp.time_ms) > LATE_MS)
        })
    }
}

/// The side of a managed service that an attempt may have changed.
fn side_of(state: &State, key: &api::AttemptKey) -> Option<SideName> {
    let (name, _) = Job::of_plan(&state.runs.get(&key.run)?.plan)?;
    let mut sides = state.service(name)?.1.managed()?.sides.iter();
    let (region, _) = sides.find(|(_, side)| side.attempts.contains_key(&key.token))?;
    Some((name.to_owned(), region.clone()))
}
