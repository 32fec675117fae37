//! Measures the copies of datasets: regularly, and before a condition reads them. Most values stay in the leader's memory.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use baton_engine::data::{CopyState, Measurement};
use baton_engine::effect::{Purpose, Query, QueryAnswer, Unanswered};
use baton_engine::{Command, Stamp, State};
use baton_plan::dataset::LagProbe;
use baton_plan::expression::{CopyFacts, Expression, Facts};
use baton_plan::params::ParamScope;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::blocking::run_blocking;
use crate::clock::wall_ms;
use crate::leader::measurements::CopyId;
use crate::leader::schedule::{LastCheck, RegularCheck, Schedule};
use crate::leader::term::LeaderTerm;
use crate::locks::lock;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The pause before a measurement is repeated.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// How long agents get to connect to a new leader.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the comparison with the home may take. A gate waits for it when the home is gone.
const HOME_TIMEOUT_MS: u64 = 3000;
/// Outputs with this prefix are the parameters of a second call, which asks the home.
const HOME_PREFIX: &str = "home_";

/// Measures each copy at its interval while this coordinator leads.
pub(super) async fn follow(term: &Arc<LeaderTerm>) {
    let mut schedule = Schedule::default();
    let mut running = BTreeSet::new();
    let mut tasks = JoinSet::new();
    loop {
        sleep(POLL_INTERVAL).await;
        while let Some(Ok(id)) = tasks.try_join_next() {
            running.remove(&id);
        }
        let checks = term.cluster.read(regular_checks);
        lock(&term.measurements).retain(|id, _| checks.contains_key(id));
        let Stamp { time_ms, wall_ms } = term.clock.now();
        for (id, _) in schedule.poll(&checks, time_ms) {
            if running.insert(id.clone()) {
                let version = checks[&id].version;
                schedule.record(
                    id.clone(),
                    LastCheck { version, began_ms: time_ms, wall_ms, needs_retry: false },
                );
                let term = Arc::clone(term);
                tasks.spawn(async move {
                    measure(&term, &id, false).await;
                    id
                });
            }
        }
    }
}

/// The check of each copy that has a probe.
fn regular_checks(state: &State) -> BTreeMap<CopyId, RegularCheck> {
    let measured = state.all_copies().filter(|copy| copy.copy.behind.is_some());
    let entries = measured.map(|copy| {
        let id = (copy.dataset.about.name.clone(), copy.region.to_owned());
        (id, RegularCheck { version: copy.state.generation, first_ms: 0, interval_ms: copy.interval_ms() })
    });
    entries.collect()
}

/// The datasets that a condition reads, each with the copies that it names.
pub(super) async fn named_by(expression: &Expression) -> BTreeMap<String, BTreeSet<String>> {
    if expression.reads(&["data"]) == Some(false) {
        return BTreeMap::new();
    }
    let expression = expression.clone();
    run_blocking(move || expression.references().data).await.unwrap_or_default()
}

/// Measures the copies that a condition can read, and adds them to its facts.
pub(super) async fn add_facts(
    term: &LeaderTerm,
    named: BTreeMap<String, BTreeSet<String>>,
    facts: &mut Facts,
) {
    for (data, mut regions) in named {
        // A condition such as `data.orders[params.to]` names its copy through a parameter or an item.
        let values = facts.params.values().map(|(_, value)| value).chain(&facts.item);
        regions.extend(values.filter(|value| baton_plan::params::is_region(value)).cloned());
        let mut copies = BTreeMap::new();
        for region in regions {
            let id = (data.clone(), region);
            measure(term, &id, true).await;
            let read = |state: &State| state.copy(&id.0, &id.1).map(|copy| copy.status(wall_ms()).facts());
            let known: CopyFacts = term.cluster.read(read).unwrap_or_default();
            copies.insert(id.1, known);
        }
        facts.data.insert(data, copies);
    }
}

/// Measures one copy, and writes the result to the log if it is news or `must_record` is set.
async fn measure(term: &LeaderTerm, id: &CopyId, must_record: bool) -> Option<()> {
    let (data, region) = id;
    let (generation, probe, recorded) = term.cluster.read(|state| {
        let copy = state.copy(data, region)?;
        Some((copy.state.generation, copy.copy.behind.clone()?, copy.recorded().cloned()))
    })?;
    let slot = Arc::clone(lock(&term.measurements).entry(id.clone()).or_default());
    let mut slot = slot.lock().await;
    let remembered = slot.take().filter(|(known, _)| *known == generation).map(|(_, known)| known);
    let before = remembered.or(recorded).unwrap_or_default();
    let mut attempt = 0;
    let (after, is_news) = loop {
        let mut measurement = run_probe(term, &probe, attempt).await;
        measurement.home_heard_wall_ms = home_heard_wall_ms(term, data);
        let (after, is_news, is_worse) = term.cluster.read(|state| {
            let copy = state.copy(data, region).filter(|copy| copy.state.generation == generation)?;
            let (mut after, now_ms) = (before.clone(), wall_ms());
            after.add(&measurement, copy.copy.by, copy.home_lost_wall_ms);
            let problems = |known: &CopyState| copy.status_of(known, now_ms).problems;
            let (old, new) = (problems(&before), problems(&after));
            let is_worse = new.iter().any(|problem| !old.contains(problem));
            let is_news = copy.needs_record(&after, now_ms);
            Some((after, is_news, is_worse))
        })?;
        // A new problem must show twice, so that a write in flight or one broken agent raises no alarm.
        if (!is_worse && after.failure.is_none()) || attempt > 0 {
            break (after, is_news);
        }
        attempt += 1;
        sleep(RETRY_INTERVAL).await;
    };
    if is_news || must_record {
        let state = Box::new(after.clone());
        let command = Command::RecordCopy { data: data.clone(), copy: region.clone(), generation, state };
        // If this fails, the next measurement is news too.
        let _ = term.proposer.propose(command).await;
    }
    *slot = Some((generation, after));
    Some(())
}

/// Runs a probe at the copy, and again at the home if its outputs ask for that. Each attempt prefers another agent.
async fn run_probe(term: &LeaderTerm, probe: &LagProbe, attempt: usize) -> Measurement {
    let measurement_at =
        |wall_ms, outputs| Measurement { wall_ms, outputs, home_error: None, home_heard_wall_ms: None };
    let deadline = Instant::now() + CONNECT_TIMEOUT;
    let mut turn = attempt;
    let (agent, began_ms, answer) = loop {
        let agents = term.cluster.read(|state| live_agents(state, &probe.region, probe.agent.as_deref()));
        let Some(agent) = agents.get(turn % agents.len().max(1)).cloned() else {
            let reason = match &probe.agent {
                Some(agent) => format!("agent {agent} is not live in region {}", probe.region),
                None => format!("region {} has no live agent", probe.region),
            };
            return measurement_at(wall_ms(), Err(reason));
        };
        let began_ms = wall_ms();
        let answer = query(term, &agent, probe, &probe.params, probe.timeout_ms).await;
        if answer.is_ok() || Instant::now() >= deadline {
            break (agent, began_ms, answer);
        }
        turn += 1;
        sleep(RETRY_INTERVAL).await;
    };
    let mut measurement = measurement_at(began_ms, outputs_of(&agent, answer));
    let Ok(outputs) = &mut measurement.outputs else { return measurement };
    let mut params = probe.params.clone();
    let mut asks_home = false;
    for (name, value) in &mut params {
        if let Some(new) = outputs.get(&format!("{HOME_PREFIX}{name}")) {
            value.clone_from(new);
            asks_home = true;
        }
    }
    if asks_home {
        let answer = query(term, &agent, probe, &params, probe.timeout_ms.min(HOME_TIMEOUT_MS)).await;
        match outputs_of(&agent, answer) {
            Ok(of_home) => outputs.extend(of_home),
            Err(reason) => measurement.home_error = Some(reason),
        }
    }
    measurement
}

/// When an agent in the home of a dataset last renewed its lease.
fn home_heard_wall_ms(term: &LeaderTerm, data: &str) -> Option<i64> {
    let instances: Vec<_> = term.cluster.read(|state| {
        let home = &state.dataset(data)?.1.home;
        let agents = state.agents.by_name.values().filter(|agent| agent.live && agent.join.region == *home);
        Some(agents.map(|agent| agent.join.instance.clone()).collect())
    })?;
    let renewed = instances.iter().filter_map(|instance| term.leases().last_renewal(instance)).max()?;
    Some(wall_ms() - i64::try_from(term.cluster.uptime().saturating_sub(renewed).as_millis()).ok()?)
}

/// The live agents of a region, or the `only` one that may be asked.
pub(super) fn live_agents(state: &State, region: &str, only: Option<&str>) -> Vec<String> {
    let agents = state.agents.by_name.iter().filter(|(name, agent)| {
        agent.live && agent.join.region == region && only.is_none_or(|only| only == *name)
    });
    agents.map(|(name, _)| name.clone()).collect()
}

async fn query(
    term: &LeaderTerm,
    agent: &str,
    probe: &LagProbe,
    params: &BTreeMap<String, String>,
    timeout_ms: u64,
) -> Result<QueryAnswer, Unanswered> {
    match Query::new(&probe.command, Purpose::Perform, timeout_ms, |text| text.render(&ParamScope(params))) {
        Ok(query) => term.questions.query(agent, &query.with_params(params.clone())).await,
        Err(missing) => Ok(QueryAnswer { message: missing.to_string(), ..QueryAnswer::default() }),
    }
}

fn outputs_of(
    agent: &str,
    answer: Result<QueryAnswer, Unanswered>,
) -> Result<BTreeMap<String, String>, String> {
    match answer {
        Ok(answer) if answer.succeeded => {
            Ok(answer.outputs.into_iter().filter(|(_, value)| !value.is_empty()).collect())
        }
        Ok(answer) => Err(format!("{} (agent {agent})", answer.message)),
        Err(reason) => Err(format!("agent {agent} {reason}")),
    }
}
