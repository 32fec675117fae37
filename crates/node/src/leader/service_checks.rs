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
use crate::leader::schedule::{LastCheck, RegularCheck, Schedule};
use crate::leader::term::LeaderTerm;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The pause before a surprising answer is confirmed.
const CONFIRM_INTERVAL: Duration = Duration::from_secs(1);
/// How many services are checked at once.
const MAX_RUNNING: usize = 8;

/// Checks each service at its interval while this coordinator leads.
pub(super) async fn follow(term: &Arc<LeaderTerm>) {
    let mut schedule = Schedule::default();
    let mut running = BTreeSet::new();
    let mut tasks = JoinSet::new();
    loop {
        tokio::select! {
            () = sleep(POLL_INTERVAL) => {}
            Some(Ok(name)) = tasks.join_next() => drop(running.remove(&name)),
        }
        let Stamp { time_ms, wall_ms } = term.clock.now();
        for (name, _) in schedule.poll(&term.cluster.read(regular_checks), time_ms) {
            if running.len() < MAX_RUNNING && running.insert(name.clone()) {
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
        let interval_ms = state.service(name)?.0.check.as_ref()?.interval_ms;
        Some((name.to_owned(), RegularCheck { version: 0, first_ms: 0, interval_ms }))
    });
    checks.collect()
}

async fn check_region(term: &LeaderTerm, service: &str, region: String) -> Option<()> {
    let (check, generation) = term.cluster.read(|state| {
        let (file, record) = state.service(service).filter(|(_, record)| !record.is_changing())?;
        Some((file.check.clone()?, record.generation))
    })?;
    let active = ask(term, &check, &region, 0).await?;
    if term.cluster.read(|state| state.is_service_news(service, &region, active)) {
        sleep(CONFIRM_INTERVAL).await;
        ask(term, &check, &region, 1).await.filter(|again| *again == active)?;
        // If this fails, the next answer is news too.
        let command = Command::RecordServiceCheck { service: service.to_owned(), region, generation, active };
        term.proposer.propose(command).await.ok()?;
    }
    Some(())
}

/// Whether the service is active in the region, if an agent can tell. Each turn prefers another agent.
async fn ask(term: &LeaderTerm, check: &ServiceCheck, region: &str, turn: usize) -> Option<bool> {
    let params = BTreeMap::from([("region".to_owned(), region.to_owned())]);
    let only = check.agent.as_ref().map(|agent| agent.render(&ParamScope(&params))).transpose().ok()?;
    let agents = term.cluster.read(|state| live_agents(state, region, only.as_deref()));
    let agent = agents.get(turn % agents.len().max(1))?;
    let query =
        Query::new(&check.command, Purpose::Ask, check.timeout_ms, |text| text.render(&ParamScope(&params)));
    let mut query = query.ok()?.with_params(params);
    query.environment.insert("BATON_REGION".to_owned(), region.to_owned());
    match term.questions.query(agent, &query).await.ok()?.exit_code? {
        0 => Some(true),
        1 => Some(false),
        _ => None,
    }
}
