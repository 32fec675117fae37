//! Warns of recoveries that will probably miss their objective, while people can still do something about it.

use std::time::{Duration, Instant};

use baton_engine::forecast::Objective;
use baton_engine::run::Run;
use baton_engine::{Command, State};
use baton_forecast::{can_forecast, remaining};

use super::forecasts::{rest, run_low_priority};
use crate::leader::term::LeaderTerm;

/// Pause between two rounds through all runs.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Looks at each run with an undecided objective again and again while this coordinator leads.
pub(super) async fn follow(LeaderTerm { cluster, proposer, clock, .. }: &LeaderTerm) {
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        for run in cluster.read(undecided) {
            let now_ms = clock.now().time_ms;
            let alone = |state: &State| {
                let run = state.runs.get(&run).filter(|run| is_undecided(state, run))?;
                Some(state.with_only(run, now_ms))
            };
            let Some(state) = cluster.read(alone) else { continue };
            let (id, began) = (run.clone(), Instant::now());
            if let Some(Some(expected_ms)) = run_low_priority(move || late_recovery_ms(&state, &id)).await {
                // It fails if the recovery is over meanwhile, or if another coordinator leads.
                let _ = proposer.propose(Command::WarnOfMiss { run, expected_ms }).await;
            }
            rest(began).await;
        }
    }
}

fn undecided(state: &State) -> Vec<String> {
    let runs = state.runs.values().filter(|run| state.rules().has_forecasts() && is_undecided(state, run));
    runs.map(|run| run.id.clone()).collect()
}

fn is_undecided(state: &State, run: &Run) -> bool {
    !run.status.has_ended()
        && run.objective == Objective::Open
        && run.objective_ms(&state.plans).is_some()
        && can_forecast(run)
}

/// How long the recovery will take, if half of all such runs would miss the objective from here on.
fn late_recovery_ms(state: &State, run: &str) -> Option<u64> {
    let this = state.runs.get(run)?;

    let expected_ms = this
        .recovery(&state.plans, state.stamp.time_ms)
        .elapsed_ms
        .saturating_add(remaining(state, run)?.p50_ms);
    (expected_ms > this.objective_ms(&state.plans)?).then_some(expected_ms)
}
