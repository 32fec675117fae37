//! Finds the steps that cannot run if a region is lost.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;

use crate::graph::Graph;
use crate::plan::{Action, AgentChoice, Items, Plan, Setting, Step};
use crate::reach::text_in_plan;
use crate::reference::{Reference, Template};
use crate::size::MAX_NAME_BYTES;

/// A region, and the steps that cannot run once it is lost.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct RegionNeed {
    /// Its name, or a reference whose value only the start of a run gives.
    pub region: String,
    /// The steps that are done only there, and those that need one of them, in the order of the file.
    pub steps: Vec<String>,
}

/// For each region that the plan names, the steps that cannot run without it, those of `finally` last. A parameter counts
/// with its default. The run is an ungraceful one, as its region is gone.
pub fn region_needs(plan: &Plan) -> Vec<RegionNeed> {
    let mut needs = BTreeMap::new();
    for plan in plan.sections() {
        add_region_needs(plan, &mut needs);
    }
    needs.into_iter().map(|(region, steps)| RegionNeed { region, steps }).collect()
}

fn add_region_needs(plan: &Plan, needs: &mut BTreeMap<String, Vec<String>>) {
    let places: Vec<_> = plan.steps.iter().map(|step| regions(step.region.as_ref(), step, plan)).collect();
    let isolated = plan.steps.iter().flat_map(|step| regions(step.isolates.0.as_deref(), step, plan));
    let names: BTreeSet<String> = places.iter().flatten().cloned().chain(isolated).collect();
    let graph = Graph::of(plan);
    for region in names {
        let is_bound = |index: usize| {
            let (places, step) = (&places[index], &plan.steps[index]);
            let least = step.for_each.as_ref().and_then(|for_each| for_each.at_least);
            let can_spare_one =
                least.is_some_and(|least| plan.default_count(least, places.len()) < places.len());
            places.contains(&region) && !can_spare_one && is_tied_to_region(step)
        };
        let stranded = stranded_steps(plan, &graph, is_bound).into_iter();
        needs.entry(region).or_default().extend(stranded.map(|index| plan.steps[index].name.clone()));
    }
}

/// The names of a region in a step. A fan-out over a list has one for each item.
fn regions(region: Option<&Template>, step: &Step, plan: &Plan) -> Vec<String> {
    let Some(region) = region else { return Vec::new() };
    let name =
        |text: &Template| Some(text_in_plan(text, &plan.params)).filter(|name| name.len() <= MAX_NAME_BYTES);
    let items = match step.for_each.as_ref().map(|for_each| &for_each.items) {
        Some(Items::List(items)) if region.references().any(|asked| *asked == Reference::Item) => items,
        _ => return Vec::from_iter(name(region)),
    };
    let of_item = |item: &Template| {
        region.replace_references(|reference| (*reference == Reference::Item).then(|| item.clone()))
    };
    items.iter().filter_map(|item| name(&of_item(item)?)).collect()
}

/// Whether an agent does the step, and none of another region may.
fn is_tied_to_region(step: &Step) -> bool {
    let of_mode = step.variant_in(Setting::Ungraceful, false);
    let action = of_mode.map_or(&step.work.action, |variant| &variant.work.action);
    let is_by_agent = action.is_by_agent() || *action == Action::Noop && of_mode.is_none();
    let is_named = matches!(step.agents.0.as_deref(), Some(AgentChoice::Name(_)));
    is_by_agent && if step.elsewhere { is_named } else { !step.only_stops.0 }
}

/// The steps that cannot run if some are bound to a region that is lost.
fn stranded_steps(plan: &Plan, graph: &Graph, is_bound: impl Fn(usize) -> bool) -> Vec<usize> {
    let mut is_stranded = vec![false; plan.steps.len()];
    for index in graph.order() {
        let step = &plan.steps[*index];
        if !step.runs_in(Setting::Ungraceful, false) {
            continue;
        }
        let missing = step.needs.iter().filter(|need| is_stranded[**need] && !may_fail(&plan.steps[**need]));
        let missing = missing.count();
        let can_begin = match &step.work.action {
            _ if missing == 0 => true,
            Action::Barrier(barrier) => {
                let all = step.needs.len();
                barrier.proceed || all - missing >= plan.default_count(barrier.at_least, all)
            }
            _ => false,
        };
        is_stranded[*index] = !can_begin || is_bound(*index);
    }
    (0..plan.steps.len()).filter(|index| is_stranded[*index]).collect()
}

/// Whether the run goes on when the step fails in an ungraceful run.
fn may_fail(step: &Step) -> bool {
    step.variant_in(Setting::Ungraceful, false).map_or(step.optional, |variant| variant.optional)
}
