//! Decides when each plan is checked.

use std::time::Duration;

use baton_engine::State;
use baton_engine::automations::is_part;
use baton_engine::effect::readiness::Scenario;
use baton_plan::since;
use tokio::time::{Instant, sleep};

use super::checker::LastCheck;
use super::{MAX_PLANS, check};
use crate::leader::term::LeaderTerm;
use crate::locks::lock;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Agents need a moment to find a new leader, and a new plan is often started at once.
const SETTLE_MS: u64 = 10_000;
/// A check without a result is repeated after this time.
const RETRY_MS: u64 = 60_000;
/// The leader rests for this many times as long as it has computed, which keeps the checks near 1 % of a core.
const REST_FACTOR: u32 = 100;
/// The leader rests only when it owes more than this, so a small cluster never waits.
const MAX_OWED_REST: Duration = Duration::from_secs(600);

/// Checks the plans in turn while this coordinator leads.
pub(in crate::leader) async fn follow(term: &LeaderTerm) {
    let began_ms = term.clock.now().time_ms;
    let (mut rested_at, mut is_idle) = (Instant::now(), true);
    loop {
        let owed = rested_at.saturating_duration_since(Instant::now() + MAX_OWED_REST);
        sleep(if is_idle { owed.max(POLL_INTERVAL) } else { owed }).await;
        let now_ms = term.clock.now().time_ms;
        let due = term.cluster.read(|state| due_plans(state, term, began_ms, now_ms));
        is_idle = true;
        if let Some(fresh_ms) = due.iter().map(|(due_ms, _)| *due_ms).max() {
            let round = check(term, due.into_iter().map(|(_, scenario)| scenario).collect(), fresh_ms).await;
            rested_at = rested_at.max(Instant::now()) + round.cost * REST_FACTOR;
            is_idle = round.results.len() < MAX_PLANS;
        }
    }
}

/// The plans that have been due for the longest time, each with the cluster time since which it is.
fn due_plans(state: &State, term: &LeaderTerm, began_ms: u64, now_ms: u64) -> Vec<(u64, Scenario)> {
    if state.version.0 < since::READINESS || state.run_that_pauses_checks().is_some() {
        return Vec::new();
    }
    let checks = lock(&term.readiness.last);
    let mut due = Vec::new();
    for (name, history) in state.plans.iter().filter(|(name, _)| !is_part(name)) {
        let Some(version) = history.version(None) else { continue };
        let Some(every_ms) = version.plan.ready_interval_ms() else { continue };
        let last = checks.get(name).filter(|last| last.version == version.version);
        let known_ms = version.registered.stamp.time_ms.max(began_ms);
        let due_ms = last.map_or(known_ms + SETTLE_MS.min(every_ms), |last| next_check_ms(last, every_ms));
        if due_ms <= now_ms && state.run_that_pauses_check_of(name).is_none() {
            due.push((due_ms, now_ms - now_ms % every_ms, name));
        }
    }
    due.sort_unstable();
    // After a long pause, answers from an earlier interval are too old.
    let oldest = due.into_iter().take(MAX_PLANS);
    oldest.map(|(due_ms, interval_ms, name)| (due_ms.max(interval_ms), Scenario::regular(name))).collect()
}

/// The next multiple of the interval: plans with the same interval are due together, and share their answers.
fn next_check_ms(last: &LastCheck, every_ms: u64) -> u64 {
    let every_ms = if last.is_unknown { every_ms.min(RETRY_MS) } else { every_ms };
    (last.time_ms / every_ms + 1) * every_ms
}
