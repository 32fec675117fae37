//! The steps of a run that isolate a region, and the rules for silence that apply to them.

use std::collections::BTreeSet;
use std::sync::Arc;

use baton_plan::plan::{RegionLoss, StepIndex};
use baton_plan::since::Rules;
use baton_plan::size::MAX_NAME_BYTES;

use crate::plans::size_limits::MAX_BYTES_BEFORE_LIMITS;
use crate::plans::versions::{PlanVersion, Plans};
use crate::run::scope::{self, OuterScope, RunScope};
use crate::run::state::Run;

/// The versions of the run's plan and of all its child plans.
pub(crate) fn versions<'a>(run: &'a Run, plans: &'a Plans) -> impl Iterator<Item = &'a Arc<PlanVersion>> {
    let all = run.pins.iter().chain([(&run.plan, &run.version)]);
    all.filter_map(|(name, version)| plans.get(name)?.version(Some(*version)))
}

/// Whether any plan of the run has a step that isolates a region.
pub(crate) fn can_isolate(run: &Run, plans: &Plans) -> bool {
    versions(run, plans).any(|version| !version.isolating.is_empty())
}

/// The steps that isolate a region, in order, with the items of fan-outs.
pub(crate) fn isolating_steps(run: &Run, plans: &Plans) -> Vec<StepIndex> {
    listed_steps(run, plans, |version| &version.isolating)
}

/// The steps that their plan has in a list, in order, with the items of fan-outs.
pub(crate) fn listed_steps(
    run: &Run,
    plans: &Plans,
    list: fn(&PlanVersion) -> &Vec<StepIndex>,
) -> Vec<StepIndex> {
    let mut steps = Vec::new();
    if versions(run, plans).all(|version| list(version).is_empty()) || run.steps.is_empty() {
        return steps;
    }
    for (number, frame) in run.frames.iter().enumerate() {
        for definition in list(scope::version(run, plans, number)) {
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

/// The frame for which silences are followed on behalf of a step: its own or, in older cluster versions, that of the run.
pub(crate) fn watcher(run: &Run, index: StepIndex, rules: Rules) -> usize {
    if rules.runs_whole_child_plans() { run.steps[index].origin.frame } else { 0 }
}

/// When a region counts as silent for a frame: by the `regionLoss` of its plan, or of the nearest plan around it.
pub(crate) fn region_loss(run: &Run, plans: &Plans, frame: usize) -> Option<RegionLoss> {
    run.frames_around(frame).find_map(|frame| scope::version(run, plans, frame).plan.region_loss.0)
}

/// Whether any plan of the run has a `regionLoss` that applies.
pub(crate) fn watches_regions(run: &Run, plans: &Plans, rules: Rules) -> bool {
    let applies =
        |version: &&Arc<PlanVersion>| rules.runs_whole_child_plans() || version.plan.name == run.plan;
    versions(run, plans).filter(applies).any(|version| version.plan.region_loss.0.is_some())
}

/// The regions that the run can isolate without a person, each with the rule for its silence.
pub(crate) fn losses(
    run: &Run,
    plans: &Plans,
    rules: Rules,
) -> impl Iterator<Item = (StepIndex, String, RegionLoss)> {
    isolating_steps(run, plans).into_iter().filter_map(move |index| {
        let loss = region_loss(run, plans, watcher(run, index, rules))?;
        Some((index, isolates(run, plans, index)?, loss))
    })
}

/// The value of `run.silent` for a step.
pub(crate) fn silent_for(run: &Run, index: StepIndex, rules: Rules) -> &BTreeSet<String> {
    if rules.runs_whole_child_plans() { &run.frame(index).silent } else { &run.silent }
}
