//! Finds conditions on the status of a step that can never be true: if a step fails, those that need it do not run.

use std::collections::BTreeSet;

use super::Reviewer;
use super::codes::UNREACHABLE;
use crate::expression::Expression;
use crate::plan::{Action, Plan, Step, StepIndex};

/// The possible values of `steps.NAME.status` once a step is done.
const DONE: &[&str] = &["succeeded", "skipped"];
const DONE_OR_FAILED: &[&str] = &["succeeded", "skipped", "failed"];

/// The largest number of conditions that are checked. Each takes one pass over the graph.
const MAX_CONDITIONS: usize = 500;

pub(super) fn review(reviewer: &mut Reviewer<'_>) {
    let mut asking = Vec::new();
    for (index, step) in reviewer.steps() {
        let mut conditions: Vec<_> = match &step.when {
            Some(when) => vec![(when, None)],
            None => {
                step.parts().filter_map(|part| Some((part.work.action.gate()?, Some(part.name())))).collect()
            }
        };
        conditions.retain(|(condition, _)| condition.may_read(&["steps", "*", "status"]));
        // A mode that changes only the timeout has the same gate.
        conditions.dedup_by_key(|(condition, _)| *condition);
        asking.extend(conditions.into_iter().map(|(condition, gate)| (index, condition, gate)));
    }
    for (index, condition, gate) in asking.into_iter().take(MAX_CONDITIONS) {
        review_condition(index, condition, gate, reviewer);
    }
}

/// Reports a condition that can never be true. `gate` is the name of a step with a gate in messages.
fn review_condition(
    index: StepIndex,
    condition: &Expression,
    gate: Option<String>,
    reviewer: &mut Reviewer<'_>,
) {
    let plan = reviewer.plan;
    let done = surely_done(index, plan);
    let ends = |name: &str| {
        let other = done.iter().map(|index| &plan.steps[*index]).find(|other| other.name == name)?;
        Some(if may_fail(other) { DONE_OR_FAILED } else { DONE })
    };
    if condition.can_hold(&ends) {
        return;
    }
    let name = &plan.steps[index].name;
    let what = match gate {
        Some(gate) => format!("{gate} never opens by itself"),
        None => format!("`{name}` never runs"),
    };
    let asked = condition.references().steps;
    let needs_failure = condition.can_hold(&|name| ends(name).and(Some(DONE_OR_FAILED)));
    let strict = asked.iter().find(|name| needs_failure && ends(name) == Some(DONE));
    let (message, help) = match strict {
        Some(other) => (
            format!("{what}: when `{other}` fails, the steps that need it do not run, so its status is never `failed` here"),
            format!(
                "write `optional: true` in `{other}`: then the run goes on after its failure, and `{name}` is done; give the other steps that need it `when: steps[\"{other}\"].status == \"succeeded\"`"
            ),
        ),
        None => (
            format!("{what}: no step that it needs can end with a status that its condition accepts"),
            "a step that others need ends as `succeeded` or `skipped`, and one that is `optional` as `failed` as well".to_owned(),
        ),
    };
    reviewer.add_finding(UNREACHABLE, Some(index), message, &help);
}

fn may_fail(step: &Step) -> bool {
    step.optional || step.variants.iter().any(|variant| variant.optional)
}

/// The steps that are certainly done before this one starts. A barrier that waits only for some of its steps guarantees
/// none of them.
fn surely_done(index: StepIndex, plan: &Plan) -> BTreeSet<StepIndex> {
    let (mut done, mut open) = (BTreeSet::new(), plan.steps[index].needs.clone());
    while let Some(next) = open.pop() {
        let step = &plan.steps[next];
        let waits_for_all = match &step.work.action {
            Action::Barrier(barrier) => {
                !barrier.proceed && plan.is_always_all(barrier.at_least, step.needs.len())
            }
            _ => true,
        };
        if done.insert(next) && waits_for_all {
            open.extend(&step.needs);
        }
    }
    done
}
