//! Checks whether plans would work now: regularly, and on request.

mod answers;
mod outlooks;
mod recoveries;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use baton_engine::plans::PlanKind;
use baton_engine::readiness::{CheckResult, Scenario, Survey};
use baton_engine::{Command, State};
use baton_plan::ready::DEFAULT_INTERVAL_MS;
use tokio::time::{Instant, sleep};

use self::answers::Answers;
use self::outlooks::ForecastCache;
use self::recoveries::Recoveries;
use super::forecasts::run_low_priority;
use super::schedule::{LastCheck, RegularCheck, Schedule};
use super::term::LeaderTerm;
use crate::clock::wall_ms;
use crate::locks::lock;
use crate::raft::Cluster;

/// How many plans are checked together.
pub(crate) const MAX_PLANS: usize = 8;
/// How soon a check notices that a recovery has begun.
const PAUSE_CHECK_INTERVAL: Duration = Duration::from_millis(100);
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Agents need a moment to find a new leader, and a new plan is often started at once.
const SETTLE_MS: u64 = 10_000;
/// The leader rests for this many times as long as it has computed, which keeps the checks near 1 % of a core.
const REST_FACTOR: u32 = 100;
/// The leader rests only when it owes more than this, so a small cluster never waits.
const MAX_OWED_REST: Duration = Duration::from_secs(600);

/// The checks of readiness in one term.
#[derive(Default)]
pub(crate) struct Checker {
    /// Locked during a check, so that requests cannot multiply the load on agents.
    answers: tokio::sync::Mutex<Answers>,
    outlooks: Arc<ForecastCache>,
    /// The last regular check of each plan and each recovery of a service. The log has only those with a new result.
    schedule: Mutex<Schedule<Scenario>>,
}

impl Checker {
    /// When a regular check last ended in this term, Unix milliseconds.
    pub(crate) fn checked_wall_ms(&self, scenario: &Scenario) -> Option<i64> {
        lock(&self.schedule).last(scenario).map(|last| last.wall_ms)
    }
}

/// The results of some plans.
#[derive(Default)]
pub(crate) struct Round {
    /// One is missing if a run has paused its check.
    pub(crate) results: BTreeMap<Scenario, CheckResult>,
    /// How long the leader has computed for them.
    cost: Duration,
}

/// Checks the plans in turn while this coordinator leads.
pub(super) async fn follow(term: &LeaderTerm) {
    let began_ms = term.clock.now().time_ms;
    let mut rested_at = Instant::now();
    let mut is_idle = true;
    let mut recoveries = Recoveries::default();
    loop {
        let owed = rested_at.saturating_duration_since(Instant::now() + MAX_OWED_REST);
        sleep(if is_idle { owed.max(POLL_INTERVAL) } else { owed }).await;
        recoveries.refresh(&term.cluster);
        let due = term.cluster.read(|state| due_checks(state, term, &recoveries.scenarios, began_ms));
        is_idle = true;
        if let Some(fresh_ms) = due.iter().map(|(_, fresh_ms)| *fresh_ms).max() {
            let scenarios = due.into_iter().map(|(scenario, _)| scenario).collect();
            let round = check(term, scenarios, fresh_ms).await;
            rested_at = rested_at.max(Instant::now()) + round.cost * REST_FACTOR;
            is_idle = round.results.len() < MAX_PLANS;
        }
    }
}

/// The checks of the next round, as [`Schedule::poll`] returns them.
fn due_checks(
    state: &State,
    term: &LeaderTerm,
    recoveries: &[Scenario],
    began_ms: u64,
) -> Vec<(Scenario, u64)> {
    if !state.rules().checks_readiness() || state.run_that_pauses_checks().is_some() {
        return Vec::new();
    }
    let plans = state.plans.keys().filter(|name| PlanKind::of(name) == PlanKind::Registered);
    let scenarios = plans.map(|name| Scenario::regular(name)).chain(recoveries.iter().cloned());
    let checks = scenarios.filter_map(|scenario| {
        let newest = state.plans.get(&scenario.plan)?.version(None)?;
        let interval_ms = match &newest.plan.ready.0 {
            _ if scenario.is_regular() => state.check_interval_ms(&newest.plan)?,
            Some(ready) => ready.every_ms?,
            None => DEFAULT_INTERVAL_MS,
        };
        let first_ms = newest.registered.stamp.time_ms.max(began_ms) + SETTLE_MS.min(interval_ms);
        Some((scenario, RegularCheck { version: newest.version.into(), first_ms, interval_ms }))
    });
    let mut schedule = lock(&term.readiness.schedule);
    // A change of a service ends the results of its plans.
    schedule.retain(|scenario| state.recorded_check(scenario).is_some());
    let due = schedule.poll(&checks.collect(), term.clock.now().time_ms).into_iter();
    due.filter(|(scenario, _)| state.run_that_pauses_check_of(&scenario.plan).is_none())
        .take(MAX_PLANS)
        .collect()
}

/// Checks some plans, and records the regular checks whose result has changed. Reuses the answers that agents have given
/// since the cluster time `fresh_ms`.
pub(crate) async fn check(term: &LeaderTerm, mut scenarios: Vec<Scenario>, fresh_ms: u64) -> Round {
    let checker = &term.readiness;
    let mut answers = checker.answers.lock().await;
    let machine = term.cluster.machine();
    let time_ms = term.clock.now().time_ms;
    let state = machine.read(|state| {
        scenarios.retain(|scenario| state.run_that_pauses_check_of(&scenario.plan).is_none());
        (!scenarios.is_empty()).then(|| state.copy_for_survey())
    });
    let Some(state) = state else { return Round::default() };
    let outlooks = Arc::clone(&checker.outlooks);
    let history = machine.clone();
    let prepare = move || {
        let began = std::time::Instant::now();
        let surveys: Vec<_> = scenarios.iter().filter_map(|scenario| state.survey(scenario).ok()).collect();
        let outlooks: Vec<_> = surveys.iter().map(|survey| outlooks.get(&history, survey)).collect();
        (surveys, outlooks, began.elapsed())
    };
    let Some((mut surveys, outlooks, cost)) = run_low_priority(prepare).await else {
        return Round::default();
    };
    machine.read(|state| surveys.iter_mut().for_each(|survey| survey.check_data(state, wall_ms())));
    let queries = surveys.iter().flat_map(Survey::queries);
    tokio::select! {
        biased;
        () = wait_for_run(&term.cluster) => return Round { cost, ..Round::default() },
        () = answers.refresh(&term.questions, queries, fresh_ms, time_ms) => {}
    }
    let mut results = BTreeMap::new();
    for (survey, outlook) in surveys.iter().zip(outlooks) {
        let result = survey.judge(|agent, query| answers.get(agent, query), outlook, wall_ms());
        if record(term, survey, &result).await {
            let CheckResult { version, wall_ms, ready, .. } = result;
            let last = LastCheck {
                version: version.into(),
                began_ms: time_ms,
                wall_ms,
                needs_retry: ready.is_none(),
            };
            lock(&checker.schedule).record(survey.scenario.clone(), last);
        }
        results.insert(survey.scenario.clone(), result);
    }
    Round { results, cost }
}

async fn wait_for_run(cluster: &Cluster) {
    while cluster.read(|state| state.run_that_pauses_checks().is_none()) {
        sleep(PAUSE_CHECK_INTERVAL).await;
    }
}

/// Writes the result of a regular check to the log if it has changed. Returns whether the log has it.
async fn record(term: &LeaderTerm, survey: &Survey, result: &CheckResult) -> bool {
    let plan = &survey.scenario.plan;
    if !term.cluster.rules().checks_readiness()
        || !term.cluster.read(|state| state.is_checked_regularly(survey))
    {
        return false;
    }
    let is_known =
        |state: &State| state.recorded_check(&survey.scenario).is_some_and(|known| known.is_same(result));
    if term.cluster.read(is_known) {
        return true;
    }
    if let (Some(false), Some(problem)) = (result.ready, result.problems.first()) {
        tracing::warn!(
            event = "not_ready",
            plan,
            step = problem.step,
            what = problem.what,
            "a plan would not work now"
        );
    }
    let command = Command::RecordReadiness { plan: plan.clone(), result: Box::new(result.clone()) };
    term.proposer.propose(command).await.is_ok()
}
