//! Measures the copies of datasets: regularly, before a condition reads them, and before a promotion.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use baton_engine::data::{Comparison, CopyState, Measurement, Reading};
use baton_engine::effect::{Evaluation, Purpose, Query, QueryAnswer, Unanswered};
use baton_engine::{Command, Stamp, State};
use baton_plan::dataset::LagProbe;
use baton_plan::expression::{Expression, Facts};
use baton_plan::params::ParamScope;
use baton_plan::plan::StepIndex;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::blocking::run_blocking;
use crate::clock::wall_ms;
use crate::leader::conditions;
use crate::leader::measurements::CopyId;
use crate::leader::questions::Lane;
use crate::leader::schedule::{LastCheck, RegularCheck, Schedule};
use crate::leader::term::LeaderTerm;
use crate::locks::lock;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The interval of a copy for which a step or a lease waits. It grows if there are many.
const AWAITED_INTERVAL_MS: u64 = 500;
const MAX_AWAITED_PER_SECOND: u64 = 20;
/// The pause before a measurement is repeated.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// How long agents get to connect to a new leader.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// How long the comparison with the home may take. A gate waits for it when the home is gone.
const HOME_TIMEOUT_MS: u64 = 3000;
/// Outputs with this prefix are the parameters of a second call, which asks the home.
const HOME_PREFIX: &str = "home_";

type Outputs = BTreeMap<String, String>;

/// Measures each copy at its interval while this coordinator leads.
pub(super) async fn follow(term: &Arc<LeaderTerm>) {
    let mut schedule = Schedule::default();
    let mut running = BTreeSet::new();
    let mut tasks = JoinSet::new();
    let turn = Arc::new(Semaphore::new(1));
    loop {
        sleep(POLL_INTERVAL).await;
        while let Some(Ok(id)) = tasks.try_join_next() {
            running.remove(&id);
        }
        let awaited = term.cluster.read(State::awaited_datasets);
        let checks = term.cluster.read(|state| regular_checks(state, &awaited));
        lock(&term.measurements).retain(|id, _| checks.contains_key(id));
        let Stamp { time_ms, wall_ms } = term.clock.now();
        for (id, _) in schedule.poll(&checks, time_ms) {
            if running.insert(id.clone()) {
                let version = checks[&id].version;
                schedule.record(
                    id.clone(),
                    LastCheck { version, began_ms: time_ms, wall_ms, needs_retry: false },
                );
                let (term, turn, is_awaited) = (Arc::clone(term), Arc::clone(&turn), awaited.contains(&id.0));
                tasks.spawn(async move {
                    let began = term.clock.now();
                    if measure(&term, Lane::Measurement, &id).await.is_some() && is_awaited {
                        conditions::reopen_gates(&term, &id.0, began, &turn).await;
                    }
                    id
                });
            }
        }
    }
}

/// The check of each copy that has a probe. The `awaited` datasets are measured more often.
fn regular_checks(state: &State, awaited: &BTreeSet<String>) -> BTreeMap<CopyId, RegularCheck> {
    let awaited_ms = AWAITED_INTERVAL_MS.max(awaited.len() as u64 * 1000 / MAX_AWAITED_PER_SECOND);
    let measured = state.all_copies().filter(|copy| copy.copy.behind.is_some());
    let entries = measured.map(|copy| {
        let id = (copy.dataset.about.name.clone(), copy.region.to_owned());
        let is_urgent =
            awaited.contains(&id.0)
                && !copy.copy.by.is_periodic()
                && copy.copy.behind.as_ref().is_some_and(|probe| {
                    !live_agents(state, &probe.region, probe.agent.as_deref()).is_empty()
                });
        let interval_ms = if is_urgent { awaited_ms.min(copy.interval_ms()) } else { copy.interval_ms() };
        (id, RegularCheck { version: copy.state.generation, first_ms: 0, interval_ms })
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

/// The copies of these datasets that a condition can read.
pub(super) fn readable(
    named: BTreeMap<String, BTreeSet<String>>,
    facts: &Facts,
) -> BTreeMap<String, BTreeSet<String>> {
    // A condition such as `data.orders[params.to]` names its copy through a parameter or an item.
    let values = facts.params.values().map(|(_, value)| value).chain(&facts.item);
    let regions = BTreeSet::from_iter(values.filter(|value| baton_plan::params::is_region(value)).cloned());
    named.into_iter().map(|(data, own)| (data, &own | &regions)).collect()
}

/// Measures the copies that a condition can read, and adds them to its facts.
pub(super) async fn measure_for(
    term: &LeaderTerm,
    named: BTreeMap<String, BTreeSet<String>>,
    evaluation: &mut Evaluation,
) {
    let (began, copies) = (term.clock.now(), readable(named, &evaluation.facts));
    for (data, regions) in &copies {
        for region in regions {
            measure(term, Lane::Run, &(data.clone(), region.clone())).await;
        }
    }
    term.cluster.read(|state| add_facts(state, copies, began, evaluation));
}

/// Adds what the log has of these copies to the facts of a condition. Their measurement `began` then.
pub(super) fn add_facts(
    state: &State,
    copies: BTreeMap<String, BTreeSet<String>>,
    began: Stamp,
    Evaluation { run, facts, losses, .. }: &mut Evaluation,
) {
    for (data, regions) in copies {
        let known = facts.data.entry(data.clone()).or_default();
        for region in regions {
            let copy = state.copy(&data, &region).map(|copy| copy.status(wall_ms()).facts());
            known.insert(region.clone(), copy.unwrap_or_default());
            let if_writing_ms = state.loss_if_writing_ms(run, &data, &region, began);
            losses.by_copy.extend(if_writing_ms.map(|ms| ((data.clone(), region), ms)));
        }
    }
}

/// Measures the copies that a step is about to promote.
pub(super) async fn measure_promoted(term: &LeaderTerm, run: &str, index: StepIndex) {
    for id in term.cluster.read(|state| state.promoted_by(run, index)) {
        if term
            .cluster
            .read(|state| state.copy(&id.0, &id.1).is_some_and(|copy| !copy.is_measured_after_end()))
        {
            measure(term, Lane::Run, &id).await;
        }
    }
}

/// The probes of one measurement.
struct Probes {
    lane: Lane,
    copy: LagProbe,
    /// That of the dataset's entry for its home, unless the home's region is silent.
    home: Option<LagProbe>,
    /// Whether the cluster version can store positions.
    compares: bool,
}

/// Measures one copy, and writes the result to the log. The next leader needs it if this one dies with the home.
async fn measure(term: &LeaderTerm, lane: Lane, id: &CopyId) -> Option<()> {
    let (data, region) = id;
    let turn = Arc::clone(lock(&term.measurements).entry(id.clone()).or_default());
    if lane == Lane::Run {
        turn.wanted.notify_waiters();
    }
    let mut wanted = pin!(turn.wanted.notified());
    let _turn = turn.lock.lock().await;
    let (generation, probes, before) = term.cluster.read(|state| {
        let copy = state.copy(data, region)?;
        let home = copy.dataset.copies.get(&copy.state.home).filter(|_| copy.home_lost_wall_ms.is_none());
        let probes = Probes {
            lane,
            copy: copy.copy.behind.clone()?,
            home: home.and_then(|home| home.behind.clone()),
            compares: state.rules().compares_positions(),
        };
        Some((copy.state.generation, probes, copy.recorded().cloned().unwrap_or_default()))
    })?;
    let mut attempt = 0;
    let after = loop {
        let (mut measurement, comparison) = tokio::select! {
            biased;
            () = &mut wanted, if lane != Lane::Run => return None,
            found = run_probes(term, id, &probes, attempt) => found,
        };
        measurement.home_heard_wall_ms = home_heard_wall_ms(term, data).filter(|_| !is_home_closed(term, id));
        let has_positions =
            comparison.copy.is_some() || !comparison.home.is_empty() || before.has_positions();
        let (after, is_worse) = term.cluster.read(|state| {
            let copy = state.copy(data, region).filter(|copy| copy.state.generation == generation)?;
            let (mut after, now_ms) = (before.clone(), wall_ms());
            if has_positions {
                after.add_comparison(&measurement, &comparison);
            } else {
                after.add(&measurement, copy.copy.by, copy.home_lost_wall_ms);
            }
            let problems = |known: &CopyState| copy.status_of(known, now_ms).problems;
            let (old, new) = (problems(&before), problems(&after));
            Some((after, new.iter().any(|problem| !old.contains(problem))))
        })?;
        // A new problem must show twice, so that a write in flight or one broken agent raises no alarm.
        if (!is_worse && after.failure.is_none()) || attempt > 0 {
            break after;
        }
        attempt += 1;
        sleep(RETRY_INTERVAL).await;
    };
    let command =
        Command::RecordCopy { data: data.clone(), copy: region.clone(), generation, state: Box::new(after) };
    // A gate would judge the last measurement instead, and ask a needless question.
    term.propose_until_known(command).await;
    Some(())
}

/// Asks the copy and its home. Each attempt prefers another agent.
async fn run_probes(
    term: &LeaderTerm,
    id: &CopyId,
    probes: &Probes,
    attempt: usize,
) -> (Measurement, Comparison) {
    let mut comparison = Comparison::default();
    let (asked, outputs) = ask(term, probes.lane, &probes.copy, attempt).await;
    let mut measurement =
        Measurement { wall_ms: asked.wall_ms, outputs, home_error: None, home_heard_wall_ms: None };
    (comparison.copy_asked, comparison.home_asked_ms) = (asked, asked.time_ms);
    let Ok(outputs) = &mut measurement.outputs else { return (measurement, comparison) };

    let followed = followed_home(&probes.copy, outputs);
    let named = probes.home.as_ref().filter(|_| probes.compares && outputs.contains_key("position"));
    if !outputs.contains_key("home_position") {
        comparison.home_asked_ms = term.clock.now().time_ms;
    }
    let (followed, named) = tokio::join!(
        ask_home(term, probes.lane, id, followed.as_ref(), attempt),
        ask_home(term, probes.lane, id, named, attempt)
    );
    match followed {
        Ok(of_home) => outputs.extend(of_home),
        Err(reason) => measurement.home_error = Some(reason),
    }
    if !probes.compares {
        return (measurement, comparison);
    }
    let named = named.unwrap_or_default();
    let homes = [Reading::parse(outputs, HOME_PREFIX), Reading::parse(&named, "")];
    let homes: Result<Vec<_>, _> = homes.into_iter().filter_map(Result::transpose).collect();
    match Reading::parse(outputs, "").and_then(|copy| Ok((copy, homes?))) {
        Ok(readings) => (comparison.copy, comparison.home) = readings,
        Err(reason) => measurement.outputs = Err(reason),
    }
    // The copy answered first, so it may have the home's position by now.
    for pause in [Duration::ZERO, RETRY_INTERVAL] {
        if comparison.is_behind() {
            sleep(pause).await;
            let (asked, outputs) = ask(term, probes.lane, &probes.copy, attempt).await;
            if let Ok(Some(copy)) = outputs.and_then(|outputs| Reading::parse(&outputs, "")) {
                (comparison.copy_asked, comparison.copy) = (asked, Some(copy));
            }
        }
    }
    (measurement, comparison)
}

/// The probe for the server that a copy follows, if the copy's outputs name one.
fn followed_home(probe: &LagProbe, outputs: &Outputs) -> Option<LagProbe> {
    let given = |name: &String| Some((name.clone(), outputs.get(&format!("{HOME_PREFIX}{name}"))?.clone()));
    let given: Outputs = probe.params.keys().filter_map(given).collect();
    let mut probe = (!given.is_empty()).then(|| probe.clone())?;
    probe.params.extend(given);
    Some(probe)
}

async fn ask_home(
    term: &LeaderTerm,
    lane: Lane,
    id: &CopyId,
    probe: Option<&LagProbe>,
    attempt: usize,
) -> Result<Outputs, String> {
    let Some(probe) = probe else { return Ok(Outputs::new()) };
    let probe = LagProbe { timeout_ms: probe.timeout_ms.min(HOME_TIMEOUT_MS), ..probe.clone() };
    let limit = Duration::from_millis(HOME_TIMEOUT_MS) + RETRY_INTERVAL;
    let closed = async {
        while !term.cluster.read(|state| state.is_home_fenced(&id.0)) {
            sleep(POLL_INTERVAL).await;
        }
    };
    tokio::select! {
        biased;
        () = closed => Err("it is fenced".to_owned()),
        answer = timeout(limit, ask(term, lane, &probe, attempt)) => {
            answer.map_or_else(|_| Err("it does not answer in time".to_owned()), |(_, outputs)| outputs)
        }
    }
}

fn is_home_closed(term: &LeaderTerm, (data, region): &CopyId) -> bool {
    term.cluster.read(|state| state.copy(data, region).is_some_and(|copy| copy.is_home_closed()))
}

/// Runs a probe. Returns when it was requested, and its outputs.
async fn ask(
    term: &LeaderTerm,
    lane: Lane,
    probe: &LagProbe,
    mut turn: usize,
) -> (Stamp, Result<Outputs, String>) {
    let deadline = Instant::now() + CONNECT_TIMEOUT;
    loop {
        let agents = term.cluster.read(|state| live_agents(state, &probe.region, probe.agent.as_deref()));
        let asked = term.clock.now();
        let Some(agent) = agents.get(turn % agents.len().max(1)) else {
            let reason = match &probe.agent {
                Some(agent) => format!("agent {agent} is not live in region {}", probe.region),
                None => format!("region {} has no live agent", probe.region),
            };
            return (asked, Err(reason));
        };
        let answer = query(term, lane, agent, probe).await;
        if answer.is_ok() || Instant::now() >= deadline {
            return (asked, outputs_of(agent, answer));
        }
        turn += 1;
        sleep(RETRY_INTERVAL).await;
    }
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
    lane: Lane,
    agent: &str,
    probe: &LagProbe,
) -> Result<QueryAnswer, Unanswered> {
    let LagProbe { params, timeout_ms, .. } = probe;
    match Query::new(&probe.command, Purpose::Perform, *timeout_ms, |text| text.render(&ParamScope(params))) {
        Ok(query) => {
            term.questions
                .query(lane, agent, &query.with_params(params.clone()).with_region(&probe.region))
                .await
        }
        Err(missing) => Ok(QueryAnswer { message: missing.to_string(), ..QueryAnswer::default() }),
    }
}

fn outputs_of(agent: &str, answer: Result<QueryAnswer, Unanswered>) -> Result<Outputs, String> {
    match answer {
        Ok(answer) if answer.succeeded => {
            Ok(answer.outputs.into_iter().filter(|(_, value)| !value.is_empty()).collect())
        }
        Ok(answer) => Err(format!("{} (agent {agent})", answer.message)),
        Err(reason) => Err(format!("agent {agent} {reason}")),
    }
}
