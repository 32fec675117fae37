//! Runs the checks of services on the agents of their regions. Only an answer that changes a record goes into the log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use baton_engine::effect::{Purpose, Query};
use baton_engine::{Command, Stamp, State};
use baton_plan::params::ParamScope;
use baton_plan::service::ServiceCheck;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::leader::copies::live_agents;
use crate::leader::questions::Lane;
use crate::leader::schedule::{LastCheck, RegularCheck, Schedule};
use crate::leader::term::LeaderTerm;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The pause before a surprising answer is confirmed.
const CONFIRM_INTERVAL: Duration = Duration::from_secs(1);
/// The interval while the check of a side is awaited.
const DUE_INTERVAL_MS: u64 = 1000;

/// Checks each service at its interval while this coordinator leads.
pub(super) async fn follow(term: &Arc<LeaderTerm>) {
    let mut schedule = Schedule::default();
    let mut running = BTreeSet::new();
    let mut tasks = JoinSet::new();
    loop {
        sleep(POLL_INTERVAL).await;
        while let Some(Ok(name)) = tasks.try_join_next() {
            running.remove(&name);
        }
        let Stamp { time_ms, wall_ms } = term.clock.now();
        for (name, _) in schedule.poll(&term.cluster.read(regular_checks), time_ms) {
            if running.insert(name.clone()) {
                schedule.record(
                    name.clone(),
                    LastCheck { version: 0, began_ms: time_ms, wall_ms, needs_retry: false },
                );
                let term = Arc::clone(term);
                tasks.spawn(async move {
                    let regions = term.cluster.read(|state| Some(state.service(&name)?.0.regions.clone()));
                    for region in regions.unwrap_or_default() {
                        check_region(&term, &name, region).await;
                    }
                    name
                });
            }
        }
    }
}

fn regular_checks(state: &State) -> BTreeMap<String, RegularCheck> {
    let checks = state.service_names().filter_map(|name| {
        let (service, _) = state.service(name)?;
        let usual_ms = service.check.as_ref()?.interval_ms;
        let is_due = service.regions.iter().any(|region| {
            (state.is_check_due(name, region) || state.may_have_restarted(name, region))
                && state.answers(region)
        });
        let interval_ms = if is_due { usual_ms.min(DUE_INTERVAL_MS) } else { usual_ms };
        Some((name.to_owned(), RegularCheck { version: 0, first_ms: 0, interval_ms }))
    });
    checks.collect()
}

async fn check_region(term: &LeaderTerm, service: &str, region: String) -> Option<()> {
    let (check, generation) = term.cluster.read(|state| {
        let (file, record) = state.service(service).filter(|(_, record)| !record.is_changing())?;
        Some((file.check.clone()?, record.generation))
    })?;
    let first = ask(term, &check, &region, 0).await.ok();
    let is_news = |state: &State| match first {
        Some(active) => state.is_service_news(service, &region, active),
        None => {
            state.rules().judges_serving()
                && (!state.has_failed_check(service, &region) || state.is_check_due(service, &region))
                && state.answers(&region)
        }
    };
    if term.cluster.read(is_news) {
        sleep(CONFIRM_INTERVAL).await;
        let service = service.to_owned();
        let command = match ask(term, &check, &region, 1).await {
            Ok(active) if first == Some(active) => {
                Command::RecordServiceCheck { service, region, generation, active }
            }
            Err(reason) if first.is_none() => Command::RecordFailedCheck { service, region, reason },
            _ => return None,
        };
        // If this fails, the next answer is news too.
        term.proposer.propose(command).await.ok()?;
    }
    Some(())
}

/// Whether the service is active in the region, or why no agent can tell. Each turn prefers another agent.
async fn ask(term: &LeaderTerm, check: &ServiceCheck, region: &str, turn: usize) -> Result<bool, String> {
    let params = BTreeMap::from([("region".to_owned(), region.to_owned())]);
    let only = check.agent.as_ref().map(|agent| agent.render(&ParamScope(&params))).transpose();
    let only = only.map_err(|missing| missing.to_string())?;
    let agents = term.cluster.read(|state| live_agents(state, region, only.as_deref()));
    let agent = agents.get(turn % agents.len().max(1)).ok_or("no agent that may run it is live")?;
    let query =
        Query::new(&check.command, Purpose::Ask, check.timeout_ms, |text| text.render(&ParamScope(&params)));
    let query = query.map_err(|missing| missing.to_string())?.with_params(params).with_region(region);
    let answer = term
        .questions
        .query(Lane::Service, agent, &query)
        .await
        .map_err(|_| format!("agent {agent} did not answer"))?;
    match answer.exit_code {
        Some(0) => Ok(true),
        Some(1) => Ok(false),
        Some(code) => Err(format!("it exited with code {code} on {agent}: {}", answer.message)),
        None => Err(format!("it could not start on {agent}, or did not end in time")),
    }
}
