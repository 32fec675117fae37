//! Forecasts for real runs: the total time when a run starts, and the remaining time while it is active.
//!
//! A coordinator computes these next to its other work, so they use only the calling thread.

use std::collections::BTreeMap;

use baton_engine::State;
use baton_engine::forecast::{DurationRange, Forecast};
use baton_engine::run::Run;

use crate::duration::Trial;
use crate::effort;
use crate::history::{duration_range, forecast_from_whole_runs};
use crate::play::{DrawResult, Simulation};
use crate::summary::{chance_met, recovery_range};
use crate::{Changes, History, PastRun, Setup};

/// The maximum number of simulated steps for the forecast of a run, which is computed in the background.
const MAX_BACKGROUND_STEPS: usize = 10_000;
/// The same for a request that a caller waits for. A run with more remaining steps gets the minimum number of draws.
const MAX_REQUEST_STEPS: usize = 1_000;
const MAX_DRAWS: usize = 200;
const MIN_DRAWS: usize = effort::MIN_DRAWS as usize;
/// With more remaining steps, even the minimum number of draws would take too long.
const MAX_REMAINING_STEPS: usize = 200;
/// No remaining time is reported if the run ends in less than this percentage of the draws.
const MIN_ENDED_PERCENT: usize = 50;

/// Whether a run is small enough for a forecast.
pub fn can_forecast(run: &Run) -> bool {
    // The simulation has no triggers, so a drill that expects a recovery would always fail in it.
    run.drill_checks.is_none() && run.steps.len() * MIN_DRAWS <= MAX_BACKGROUND_STEPS
}

/// The number of draws for this many steps.
fn draw_count(steps: usize, most_steps: usize) -> u32 {
    let draws = (most_steps / steps.max(1)).clamp(MIN_DRAWS, MAX_DRAWS);
    u32::try_from(draws).unwrap_or(u32::MAX)
}

/// The setup in which a run takes place, with nothing changed.
fn setup(state: &State, run: &Run, history: History) -> Setup {
    let child =
        |(name, version): (&String, &u32)| Some(state.plans.get(name)?.version(Some(*version))?.plan.clone());
    Setup {
        plan: state.version_of(run).plan.clone(),
        children: run.pins.iter().filter_map(child).collect(),
        params: run.frames[0].params.clone(),
        mode: run.mode,
        drill: run.drill,
        slots: 0,
        history,
        changes: Changes::default(),
    }
}

/// Forecasts a run that has just begun. `state` is [`State::with_only`] for this run, and `past` has earlier runs of
/// its plan. `None` if the run is too large, or will probably need an unplanned decision.
pub fn forecast_run(state: &State, run: &str, past: &[PastRun]) -> Option<Forecast> {
    forecast_one_of(1, state, run, past)
}

/// The same for one of `count` runs, which share the effort.
pub fn forecast_one_of(count: usize, state: &State, run: &str, past: &[PastRun]) -> Option<Forecast> {
    let seen = state.runs.get(run).filter(|run| can_forecast(run))?;
    let history = History::of(past);
    let steps = history.spreads();
    let setup = setup(state, seen, history);
    let runs = u32::try_from(past.len()).unwrap_or(u32::MAX);
    if let Some((takes, met_permille)) = forecast_from_whole_runs(past, setup.plan.recovery.rto_ms()) {
        return Some(Forecast { takes, met_permille, runs, steps });
    }
    let played = play(&setup, state, run, draw_count(seen.steps.len(), MAX_BACKGROUND_STEPS / count))?;
    let met = chance_met(&setup.plan, &played);
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "expected a number between 0 and 1"
    )]
    let met_permille = met.map(|share| (share * 1000.0).round() as u16);
    Some(Forecast { takes: recovery_range(&played), met_permille, runs, steps })
}

/// The remaining time of the recovery. `state` is [`State::with_only`] for this run. `None` if the recovery is over, if
/// too many steps are left, or if the run will probably need an unplanned decision.
pub fn remaining(state: &State, run: &str) -> Option<DurationRange> {
    let seen = state.runs.get(run)?;
    let now = seen.recovery(&state.plans, state.stamp.time_ms);
    let to_come = seen.steps.iter().filter(|step| !step.status.is_settled()).count();
    if now.is_over || seen.status.has_ended() || to_come > MAX_REMAINING_STEPS {
        return None;
    }
    let foreseen = seen.forecast.as_ref().map_or_else(BTreeMap::new, |forecast| forecast.steps.clone());
    let setup = setup(state, seen, History::from_forecast(&foreseen));
    let played = play(&setup, state, run, draw_count(to_come, MAX_REQUEST_STEPS))?;
    Some(duration_range(played.iter().map(|one| one.took_ms.saturating_sub(now.elapsed_ms))))
}

/// Simulates the rest of the run `draws` times. `None` if it ends in too few of them.
fn play(setup: &Setup, state: &State, run: &str, draws: u32) -> Option<Vec<DrawResult>> {
    let simulation = Simulation::resume(setup, state.clone(), run);
    let played = (0..draws).map(|trial| simulation.play(Trial::new(1, trial, &setup.history), &|| true));
    let mut played = played.collect::<Result<Vec<_>, _>>().ok()?;
    played.retain(|one| one.status != "needs_person");
    (played.len() * 100 >= MIN_ENDED_PERCENT * draws as usize).then_some(played)
}
