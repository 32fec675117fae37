//! Checks whether plans would work now: regularly in `schedule`, and when somebody asks.

mod answers;
pub(super) mod checker;
mod outlooks;
pub(super) mod schedule;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use baton_engine::effect::readiness::{Scenario, Survey};
use baton_engine::readiness::CheckResult;
use baton_engine::{Command, State};
use baton_plan::since;

use self::checker::LastCheck;
use super::forecasts::run_low_priority;
use super::term::LeaderTerm;
use crate::clock::wall_ms;
use crate::locks::lock;
use crate::raft::Cluster;

/// How many plans are checked together.
pub(crate) const MAX_PLANS: usize = 8;
/// How soon a check notices that a recovery has begun.
const PAUSE_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// The results of some plans.
#[derive(Default)]
pub(crate) struct Round {
    /// By plan. A plan is missing if a run has paused its check.
    pub(crate) results: BTreeMap<String, CheckResult>,
    /// How long the leader has computed for them.
    cost: Duration,
}

/// Checks some plans, and records the regular checks whose result has changed. An agent is not asked again for what it
/// was asked since the cluster time `fresh_ms`.
pub(crate) async fn check(term: &LeaderTerm, mut scenarios: Vec<Scenario>, fresh_ms: u64) -> Round {
    let (cluster, checker) = (&term.cluster, &term.readiness);
    let mut answers = checker.answers.lock().await;
    let (machine, time_ms) = (cluster.machine(), term.clock.now().time_ms);
    let state = machine.read(|state| {
        scenarios.retain(|scenario| state.run_that_pauses_check_of(&scenario.plan).is_none());
        (!scenarios.is_empty()).then(|| state.copy_for_survey())
    });
    let Some(state) = state else { return Round::default() };
    let (outlooks, history) = (Arc::clone(&checker.outlooks), machine.clone());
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
        () = wait_for_run(cluster) => return Round { cost, ..Round::default() },
        () = answers.refresh(&term.questions, queries, fresh_ms, time_ms) => {}
    }
    let mut results = BTreeMap::new();
    for (survey, outlook) in surveys.iter().zip(outlooks) {
        let result = survey.judge(|agent, query| answers.get(agent, query), outlook, wall_ms());
        let plan = &survey.scenario.plan;
        if survey.scenario.is_regular() && record(term, survey, &result).await {
            let CheckResult { version, wall_ms, ready, .. } = result;
            let last = LastCheck { version, time_ms, wall_ms, is_unknown: ready.is_none() };
            lock(&checker.last).insert(plan.clone(), last);
        }
        results.insert(plan.clone(), result);
    }
    Round { results, cost }
}

async fn wait_for_run(cluster: &Cluster) {
    while cluster.read(|state| state.run_that_pauses_checks().is_none()) {
        tokio::time::sleep(PAUSE_CHECK_INTERVAL).await;
    }
}

/// Writes the result of a regular check to the log if it has changed. Returns whether the log has it.
async fn record(term: &LeaderTerm, survey: &Survey, result: &CheckResult) -> bool {
    let plan = &survey.scenario.plan;
    if term.cluster.version() < since::READINESS || survey.version.plan.ready_interval_ms().is_none() {
        return false;
    }
    let is_known =
        |state: &State| state.readiness.0.results.0.get(plan).is_some_and(|known| known.is_same(result));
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
