//! Finds the approvals that a run would pass if a step were skipped, or resolved as succeeded.

use std::collections::BTreeSet;

use baton_plan::plan::{Action, Approval, Step, StepIndex};
use baton_plan::since::Rules;

use crate::log::Direction;
use crate::plans::versions::Plans;
use crate::run::scope;
use crate::run::state::Run;
use crate::run::step::Status;

/// The approvals that are still missing: the step itself, those inside it, and those that later steps await through it.
pub(crate) fn bypassed_approvals<'a>(
    run: &Run,
    plans: &'a Plans,
    index: StepIndex,
    rules: Rules,
) -> Vec<&'a Approval> {
    if !rules.guards_approvals() || run.steps[index].direction == Direction::Undo {
        return Vec::new();
    }
    let origin = &run.steps[index].origin;
    let siblings = &scope::version(run, plans, origin.frame).plan.steps;
    let is_needed = siblings.iter().any(|step| step.needs.contains(&origin.definition));
    let mut open = vec![index];
    let mut seen = BTreeSet::new();
    let mut actions = Vec::new();
    while let Some(index) = open.pop() {
        let state = &run.steps[index];
        if state.done || !seen.insert(index) {
            continue;
        }
        if is_needed {
            open.extend(scope::needs(run, plans, index));
        }
        match state.status {
            Status::Waiting => actions.extend(possible_actions(scope::step(run, plans, index))),
            _ if state.members.is_empty() => actions.push(&scope::work(run, plans, index).action),
            _ => open.extend(state.members.clone()),
        }
    }
    // Child plans that have not begun have no steps in the run yet.
    let mut approvals = Vec::new();
    let mut children = BTreeSet::new();
    while let Some(action) = actions.pop() {
        match action {
            Action::Approval(approval) => approvals.push(approval),
            Action::Child(child) if children.insert(&child.plan) => {
                let pinned =
                    run.pins.get(&child.plan).and_then(|pin| plans.get(&child.plan)?.version(Some(*pin)));
                actions.extend(pinned.into_iter().flat_map(|one| &one.plan.steps).flat_map(possible_actions));
            }
            _ => {}
        }
    }
    approvals
}

/// The actions of a step in every mode, because the run can be escalated before the step begins.
fn possible_actions(step: &Step) -> impl Iterator<Item = &Action> {
    step.variants.iter().map(|variant| &variant.work.action).chain([&step.work.action])
}
