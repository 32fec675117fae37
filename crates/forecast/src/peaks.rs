//! The most that a run uses at one time in each region: steps, resources and memory.

use std::collections::BTreeMap;

use baton_engine::forecast::kind;
use baton_engine::run::Run;
use baton_engine::{State, scope};
use baton_plan::plan::Draw;
use serde::Serialize;

use crate::Setup;
use crate::duration::Trial;
use crate::effort::MIN_DRAWS;
use crate::play::Simulation;

/// The most that a run uses at one time in a region. Each value can peak at a different time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Peak {
    /// The region of the agents.
    pub region: String,
    /// Running steps.
    pub steps: u32,
    /// The units of each resource.
    pub draws: BTreeMap<String, u64>,
    /// The sum of the footprints of running steps. Steps without a footprint count as 0.
    pub memory_bytes: u64,
}

/// The most memory that each step has used in earlier runs. The items of a fan-out share one value.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StepMemory(BTreeMap<String, u64>);

impl StepMemory {
    /// Adds the footprint of one attempt.
    pub fn add(&mut self, step: &str, bytes: u64) {
        let most = self.0.entry(kind(step).into_owned()).or_default();
        *most = bytes.max(*most);
    }
}

/// One attempt of a simulated run.
pub(crate) struct Load {
    step: String,
    region: String,
    draws: Vec<Draw>,
    /// The indexes of the log entries that grant and end it. Unlike times, they also order attempts that take no time.
    granted: u64,
    ended: u64,
}

pub(crate) fn loads(state: &State, run: &Run) -> Vec<Load> {
    let mut loads = Vec::new();
    for (index, step) in run.steps.iter().enumerate() {
        loads.extend(step.attempts.iter().filter_map(|attempt| {
            Some(Load {
                step: scope::name(run, &state.plans, index),
                region: state.agents.by_name.get(&attempt.instance.agent)?.join.region.clone(),
                draws: scope::step(run, &state.plans, index).draws.clone(),
                granted: attempt.granted.index,
                ended: attempt.ended.map_or(u64::MAX, |ended| ended.index),
            })
        }));
    }
    loads
}

/// The highest peaks of several simulated runs, sorted by region.
///
/// # Errors
/// Why the plan cannot begin.
pub fn peaks(setup: &Setup, seed: u64, memory: &StepMemory) -> Result<Vec<Peak>, String> {
    let simulation = Simulation::new(setup)?;
    let play = |trial| {
        let mut played = simulation.begin(Trial::new(seed, trial, &setup.history));
        let id = played.run(&|| true)?;
        Ok(loads(&played.simulation.state, &played.simulation.state.runs[&id]))
    };
    Ok(find_peaks(&(0..MIN_DRAWS).map(play).collect::<Result<Vec<_>, String>>()?, memory))
}

pub(crate) fn find_peaks(runs: &[Vec<Load>], memory: &StepMemory) -> Vec<Peak> {
    let mut peaks: BTreeMap<&str, Peak> = BTreeMap::new();
    for loads in runs {
        let loads = loads.iter().filter(|load| load.granted < load.ended);
        let mut changes =
            Vec::from_iter(loads.flat_map(|load| [(load.granted, 1), (load.ended, -1)].map(|at| (at, load))));
        // The entry that ends one step grants the next, so ends come first.
        changes.sort_by_key(|(at, _)| *at);
        let mut in_use: BTreeMap<&str, Peak> = BTreeMap::new();
        for ((_, sign), load) in changes {
            let (now, peak) =
                (in_use.entry(&load.region).or_default(), peaks.entry(&load.region).or_default());
            let change = |now: &mut u64, peak: &mut u64, amount: u64| {
                *now = if sign > 0 { now.saturating_add(amount) } else { now.saturating_sub(amount) };
                *peak = (*peak).max(*now);
            };
            now.steps = now.steps.saturating_add_signed(sign);
            peak.steps = peak.steps.max(now.steps);
            let bytes = memory.0.get(&*kind(&load.step)).copied().unwrap_or(0);
            change(&mut now.memory_bytes, &mut peak.memory_bytes, bytes);
            for Draw { resource, units } in &load.draws {
                let peak = peak.draws.entry(resource.clone()).or_default();
                change(now.draws.entry(resource.clone()).or_default(), peak, u64::from(*units));
            }
        }
    }
    peaks.into_iter().map(|(region, peak)| Peak { region: region.to_owned(), ..peak }).collect()
}
