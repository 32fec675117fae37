//! The steps of a run that isolate a region.

use std::collections::BTreeSet;

use baton_plan::plan::StepIndex;
use baton_plan::size::MAX_NAME_BYTES;

use crate::plans::size_limits::MAX_BYTES_BEFORE_LIMITS;
use crate::plans::versions::Plans;
use crate::run::scope;
use crate::run::scope::{OuterScope, RunScope};
use crate::run::state::Run;

/// The steps that isolate a region, in order, with the items of fan-outs.
pub(crate) fn isolating_steps(run: &Run, plans: &Plans) -> Vec<StepIndex> {
    let mut steps = Vec::new();
    let names = run.pins.keys().chain([&run.plan]);
    let isolates = |name: &String| plans[name].versions.iter().any(|one| !one.isolating.is_empty());
    let isolating: BTreeSet<_> = names.filter(|name| isolates(name)).collect();
    let frames = run.frames.iter().enumerate();
    for (number, frame) in frames.filter(|(_, frame)| isolating.contains(&frame.plan)) {
        for definition in &scope::version(run, plans, number).isolating {
            let index = frame.first + definition;
            let fans_out = scope::step(run, plans, index).for_each.is_some();
            let items = if fans_out { run.steps[index].members.clone() } else { 0..0 };
            steps.extend([index].into_iter().chain(items));
        }
    }
    steps.sort_unstable();
    steps
}

/// The region that a step isolates, as soon as it is known.
pub(crate) fn isolates(run: &Run, plans: &Plans, index: StepIndex) -> Option<String> {
    // The size of a step is checked when it begins.
    let most = if run.steps[index].attempts.is_empty() { MAX_NAME_BYTES } else { MAX_BYTES_BEFORE_LIMITS };
    let scope = RunScope { run, plans, index };
    scope::step(run, plans, index).isolates.0.as_ref()?.render_start(&OuterScope(&scope), most).ok()
}

/// The regions that the run can isolate, as far as they are known, in the order of the steps.
pub(crate) fn isolated_regions(run: &Run, plans: &Plans) -> impl Iterator<Item = String> {
    isolating_steps(run, plans).into_iter().filter_map(|index| isolates(run, plans, index))
}
