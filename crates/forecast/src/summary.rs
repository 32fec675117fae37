//! Summarizes many simulated runs: percentiles, critical steps, and what changes would save.

use std::collections::BTreeMap;
use std::ops::Range;

use baton_engine::forecast::DurationRange;
use baton_plan::plan::{Action, Plan, Step};
use serde::Serialize;

use crate::duration::Trial;
use crate::effort::{Effort, ProgressCounter};
use crate::history::duration_range;
use crate::path::critical_path;
use crate::play::{DrawResult, Simulation};
use crate::{Changes, Setup};

/// The most draws for each what-if change. They reuse the trials of the forecast, so few are enough.
const MAX_WHAT_IF_DRAWS: u32 = 50;
/// How many steps are simulated at half their duration. Those that are most often critical are chosen.
const MAX_HALVED_STEPS: usize = 10;
/// The knee is the least parallelism whose median is within this percentage of the fastest.
const KNEE_PERCENT: u64 = 5;

/// Which analyses a forecast includes.
#[derive(Debug, Clone, Default)]
pub struct Tasks {
    /// Say only how long the plan takes, and not what would make it faster.
    pub only_times: bool,
    /// Let each step fail in turn.
    pub fail_each: bool,
    /// Try these numbers of steps at once.
    pub parallel: Vec<u32>,
}

/// How a plan will probably go.
#[derive(Debug, Clone, Serialize)]
pub struct Forecast {
    /// The plan.
    pub plan: String,
    /// The same seed gives the same answer.
    pub seed: u64,
    /// How often it was carried out.
    pub draws: u32,
    /// How long the recovery takes.
    #[serde(flatten)]
    pub takes: DurationRange,
    /// How long it may take.
    pub objective_ms: Option<u64>,
    /// The share of draws that succeed within the objective.
    pub chance_met: Option<f64>,
    /// How long people are waited for.
    pub people_ms: People,
    /// The share of each end.
    pub status: BTreeMap<&'static str, f64>,
    /// The steps, in the order of the plan.
    pub steps: Vec<StepForecast>,
    /// What barriers cost.
    pub barriers: Vec<BarrierCost>,
    /// How many steps ran at once, at most.
    pub peak: u32,
    /// The plan with other limits.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub sweep: Vec<SweepPoint>,
    /// The least parallelism that is about as fast as the best.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub knee: Option<u32>,
    /// What happens if a step fails.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failures: Vec<Failing>,
}

/// The time spent waiting for people, in milliseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct People {
    /// The median.
    pub p50: u64,
    /// The 90th percentile.
    pub p90: u64,
}

/// One step.
#[derive(Debug, Clone, Serialize)]
pub struct StepForecast {
    /// Its name.
    pub step: String,
    /// `critical`: it is on the critical path in at least half of the draws. `conditional`: it may overlap with other
    /// steps only as a lock or a resource allows. `skipped`: it is never done. Otherwise `parallel`.
    pub class: &'static str,
    /// Its time is spent waiting for a person.
    pub waits_for_person: bool,
    /// The share of draws in which it is on the critical path.
    pub on_path: f64,
    /// How long it takes.
    #[serde(flatten)]
    pub takes: DurationRange,
    /// What the run would save if it took half as long.
    pub saved_if_halved_ms: u64,
    /// `history`, `estimate` or `none`.
    pub from: &'static str,
    /// How many earlier durations are known.
    pub samples: usize,
}

/// What waiting for each other costs.
#[derive(Debug, Clone, Serialize)]
pub struct BarrierCost {
    /// The barrier.
    pub step: String,
    /// The median time between the ends of the first and the last step that it needs.
    pub wait_ms: u64,
    /// What the run would save without it.
    pub saved_if_removed_ms: u64,
}

/// The plan with another limit.
#[derive(Debug, Clone, Serialize)]
pub struct SweepPoint {
    /// How many steps may run at once.
    pub value: u32,
    /// How long it takes.
    #[serde(flatten)]
    pub takes: DurationRange,
    /// How many steps ran at once.
    pub peak: u32,
}

/// What happens if a step fails each time.
#[derive(Debug, Clone, Serialize)]
pub struct Failing {
    /// The step.
    pub step: String,
    /// How the run ends.
    pub status: &'static str,
    /// How long that takes.
    #[serde(flatten)]
    pub takes: DurationRange,
    /// What is taken back.
    pub undone: Vec<String>,
    /// Somebody has to decide.
    pub needs_person: bool,
}

/// Carries the plan out many times.
///
/// # Errors
/// Why it cannot begin, or that nobody waits for the answer any more.
pub fn forecast(
    setup: &Setup,
    draws: u32,
    seed: u64,
    tasks: &Tasks,
    effort: &Effort<'_>,
) -> Result<Forecast, String> {
    let (plan, few) = (&setup.plan, draws.min(MAX_WHAT_IF_DRAWS));
    let count =
        ProgressCounter::new(effort, draws.saturating_add(few.saturating_mul(count_what_ifs(plan, tasks))));
    let played = play(setup, draws, seed, &count)?;
    let base = duration_range(played.iter().take(few as usize).map(|one| one.took_ms));
    let with = |change: &dyn Fn(&mut Changes)| {
        let mut changed = setup.clone();
        change(&mut changed.changes);
        play(&changed, few, seed, &count)
    };
    let saved = |change: &dyn Fn(&mut Changes)| {
        with(change).map(|faster| base.p50_ms.saturating_sub(recovery_range(&faster).p50_ms))
    };
    let mut on_path = vec![0; plan.steps.len()];
    played.iter().flat_map(|one| critical_path(plan, &one.steps)).for_each(|index| on_path[index] += 1);
    let of_step = |index| forecast_step(setup, &played, index, share(on_path[index], played.len()));
    let mut steps: Vec<_> = (0..plan.steps.len()).map(of_step).collect();
    let speeds_up = |index: &usize| !tasks.only_times && steps[*index].on_path > 0.0;
    let mut deciding: Vec<_> = (0..steps.len()).filter(speeds_up).collect();
    deciding.sort_by(|one, other| steps[*other].on_path.total_cmp(&steps[*one].on_path));
    for index in deciding.into_iter().take(MAX_HALVED_STEPS) {
        let name = steps[index].step.clone();
        steps[index].saved_if_halved_ms = saved(&|changes| {
            *changes.factors.entry(name.clone()).or_insert(1.0) /= 2.0;
        })?;
    }
    let (mut barriers, mut sweep, mut failures) = (Vec::new(), Vec::new(), Vec::new());
    for (index, step) in
        plan.steps.iter().enumerate().filter(|(_, step)| !tasks.only_times && is_barrier(step))
    {
        let saved_if_removed_ms = saved(&|changes| _ = changes.open.insert(step.name.clone()))?;
        let wait_ms = barrier_wait_ms(plan, &played, index);
        barriers.push(BarrierCost { step: step.name.clone(), wait_ms, saved_if_removed_ms });
    }
    for value in &tasks.parallel {
        let played = with(&|changes| changes.parallel = Some(*value))?;
        sweep.push(SweepPoint { value: *value, takes: recovery_range(&played), peak: peak(&played) });
    }
    for step in plan.steps.iter().filter(|step| tasks.fail_each && can_fail(step)) {
        failures.push(failure(step, &with(&|changes| _ = changes.fails.insert(step.name.clone()))?));
    }
    let people = duration_range(played.iter().map(|one| one.people_ms));
    let mut status = BTreeMap::new();
    for one in &played {
        *status.entry(one.status).or_insert(0.0) += share(1, played.len());
    }
    Ok(Forecast {
        plan: plan.name.clone(),
        seed,
        draws: u32::try_from(played.len()).unwrap_or(draws),
        takes: recovery_range(&played),
        objective_ms: plan.recovery.rto_ms(),
        chance_met: chance_met(plan, &played),
        people_ms: People { p50: people.p50_ms, p90: people.p90_ms },
        status,
        steps,
        barriers,
        peak: peak(&played),
        knee: knee(&sweep),
        sweep,
        failures,
    })
}

/// The share of draws that succeed within the objective, if there is one.
pub(crate) fn chance_met(plan: &Plan, played: &[DrawResult]) -> Option<f64> {
    let objective_ms = plan.recovery.rto_ms()?;
    let in_time = played.iter().filter(|one| one.status == "succeeded" && one.took_ms <= objective_ms);
    Some(share(in_time.count(), played.len()))
}

/// The most what-if changes that the forecast simulates.
fn count_what_ifs(plan: &Plan, tasks: &Tasks) -> u32 {
    let count = |counts: fn(&Step) -> bool| plan.steps.iter().filter(|step| counts(step)).count();
    let faster =
        if tasks.only_times { 0 } else { MAX_HALVED_STEPS.min(plan.steps.len()) + count(is_barrier) };
    let failures = if tasks.fail_each { count(can_fail) } else { 0 };
    u32::try_from(faster + tasks.parallel.len() + failures).unwrap_or(u32::MAX)
}

fn is_barrier(step: &Step) -> bool {
    matches!(step.work.action, Action::Barrier(_))
}

fn can_fail(step: &Step) -> bool {
    step.work.action.question().is_some() || matches!(step.work.action, Action::Command(_))
}

/// Simulates `draws` trials, or fewer if they would exceed the budget.
fn play(
    setup: &Setup,
    draws: u32,
    seed: u64,
    count: &ProgressCounter<'_>,
) -> Result<Vec<DrawResult>, String> {
    let (simulation, effort) = (Simulation::new(setup)?, count.effort);
    let play = |trial: u32| {
        let played = simulation.play(Trial::new(seed, trial, &setup.history), effort.is_awaited);
        count.add();
        played
    };
    let mut played = play_in_parallel(effort.threads, 0..1, &play)?;
    let entries = played.iter().map(|one| one.entries).sum();
    played.extend(play_in_parallel(effort.threads, 1..effort.draws(draws, entries), &play)?);
    Ok(played)
}

/// Simulates these trials on several threads. The results keep their order.
fn play_in_parallel(
    threads: usize,
    trials: Range<u32>,
    play: &(dyn Fn(u32) -> Result<DrawResult, String> + Sync),
) -> Result<Vec<DrawResult>, String> {
    let trials: Vec<_> = trials.collect();
    let parts = trials.chunks(trials.len().div_ceil(threads.max(1)).max(1));
    let played: Vec<Result<Vec<_>, String>> = std::thread::scope(|scope| {
        let parts = parts.map(|part| scope.spawn(move || part.iter().map(|trial| play(*trial)).collect()));
        let parts: Vec<_> = parts.collect();
        parts
            .into_iter()
            .map(|part| part.join().unwrap_or_else(|_| Err("the engine has a defect".into())))
            .collect()
    });
    Ok(played.into_iter().collect::<Result<Vec<_>, _>>()?.into_iter().flatten().collect())
}

fn forecast_step(setup: &Setup, played: &[DrawResult], index: usize, on_path: f64) -> StepForecast {
    let step = &setup.plan.steps[index];
    let spans: Vec<_> =
        played.iter().filter_map(|one| one.steps[index]).map(|(start, end)| end - start).collect();
    let waits_for_person = matches!(step.work.action, Action::Approval(_) | Action::Manual(_));
    let samples = match waits_for_person {
        true => setup.history.answers(&step.name, step.estimate_ms).len(),
        false => setup.history.step(&step.name).len(),
    };
    let class = match on_path {
        _ if spans.is_empty() => "skipped",
        on_path if on_path >= 0.5 => "critical",
        _ if !step.locks.is_empty() || !step.draws.is_empty() => "conditional",
        _ => "parallel",
    };
    let from = match (samples, step.estimate_ms) {
        (1.., _) => "history",
        (0, Some(_)) => "estimate",
        (0, None) => "none",
    };
    let (step, takes) = (step.name.clone(), duration_range(spans.into_iter()));
    StepForecast { step, class, waits_for_person, on_path, takes, saved_if_halved_ms: 0, from, samples }
}

fn failure(step: &Step, played: &[DrawResult]) -> Failing {
    // Nearly all trials end with the same status.
    let mut ends: BTreeMap<_, usize> = BTreeMap::new();
    played.iter().for_each(|one| *ends.entry(one.status).or_default() += 1);
    let status = ends.into_iter().max_by_key(|(_, count)| *count).map_or("failed", |(status, _)| status);
    let undone =
        played.iter().find(|one| one.status == status).map(|one| one.undone.clone()).unwrap_or_default();
    let needs_person = status == "needs_person" || played.iter().any(|one| one.people_ms > 0);
    Failing { step: step.name.clone(), status, takes: recovery_range(played), undone, needs_person }
}

/// How long the first step before a barrier waits for the last.
fn barrier_wait_ms(plan: &Plan, played: &[DrawResult], barrier: usize) -> u64 {
    let waits = played.iter().filter_map(|one| {
        let ends = plan.steps[barrier].needs.iter().filter_map(|need| Some(one.steps[*need]?.1));
        let (first, last) = (ends.clone().min()?, ends.max()?);
        Some(last - first)
    });
    duration_range(waits).p50_ms
}

pub(crate) fn recovery_range(played: &[DrawResult]) -> DurationRange {
    duration_range(played.iter().map(|one| one.took_ms))
}

fn peak(played: &[DrawResult]) -> u32 {
    played.iter().map(|one| one.peak).max().unwrap_or(0)
}

fn knee(sweep: &[SweepPoint]) -> Option<u32> {
    let best = sweep.iter().map(|point| point.takes.p50_ms).min()?;
    let good = sweep.iter().filter(|point| point.takes.p50_ms <= best + best * KNEE_PERCENT / 100);
    good.map(|point| point.value).min()
}

#[expect(clippy::cast_precision_loss, reason = "counts of draws are small")]
fn share(some: usize, all: usize) -> f64 {
    some as f64 / all.max(1) as f64
}
