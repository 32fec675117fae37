//! Finds joins on the critical path that make a short path wait for a long one.

use super::Reviewer;
use super::codes::SLOW_JOIN;
use crate::duration::describe;
use crate::graph::{Graph, estimate_ms};
use crate::plan::{Action, Plan, Step, StepIndex};

/// The largest number of joins that are examined. Each takes one pass over the graph, and nobody fixes more at once.
const MAX_JOINS: usize = 20;

pub(super) fn review(reviewer: &mut Reviewer<'_>) {
    let ends = reviewer.graph.ends_ms(reviewer.plan.steps.iter().map(estimate_ms));
    let path = reviewer.graph.critical_path();
    let total_ms = reviewer.graph.path_ms(&path);
    let joins = path.into_iter().filter(|index| {
        is_join(&reviewer.plan.steps[*index], reviewer.plan) && reviewer.graph.dependents(*index).len() > 1
    });
    // The largest possible saving, if no other path is longer.
    let most = |index| total_ms.saturating_sub(path_without_join(index, reviewer, &ends));
    let mut joins: Vec<_> = joins.map(|index| (most(index), index)).filter(|(most, _)| *most > 0).collect();
    joins.sort_unstable_by(|a, b| b.cmp(a));
    for (most_ms, index) in joins.into_iter().take(MAX_JOINS) {
        let saving_ms = most_ms.min(total_ms.saturating_sub(longest_path_avoiding(index, reviewer)));
        if saving_ms > 0 {
            report_slow_join(index, saving_ms, reviewer);
        }
    }
}

/// Whether a step does nothing but wait for several others.
fn is_join(step: &Step, plan: &Plan) -> bool {
    let waits_for_all = match &step.work.action {
        Action::Noop => step.region.is_none(),
        Action::Barrier(barrier) => plan.is_always_all(barrier.at_least, step.needs.len()),
        _ => false,
    };
    waits_for_all && step.needs.len() > 1
}

/// The longest path through a join if each step after it needed only one of those before it, and each of those were
/// still needed. The best pairing combines the longest before with the shortest after, and the other way round.
fn path_without_join(join: StepIndex, reviewer: &Reviewer<'_>, ends: &[u64]) -> u64 {
    let before = || reviewer.plan.steps[join].needs.iter().map(|need| ends[*need]);
    let after =
        || reviewer.graph.dependents(join).iter().map(|dependent| reviewer.graph.remaining_ms(*dependent));
    let sum = |a: Option<u64>, b: Option<u64>| a.unwrap_or(0).saturating_add(b.unwrap_or(0));
    sum(before().max(), after().min()).max(sum(before().min(), after().max()))
}

/// The duration of the plan over all paths that do not lead through the join.
fn longest_path_avoiding(join: StepIndex, reviewer: &Reviewer<'_>) -> u64 {
    let others = |step: &Step| step.needs.iter().copied().filter(|need| *need != join).collect();
    let mut needs: Vec<Vec<StepIndex>> = reviewer.plan.steps.iter().map(others).collect();
    let mut lasts: Vec<u64> = reviewer.plan.steps.iter().map(estimate_ms).collect();
    needs[join].clear();
    lasts[join] = 0;
    let graph = Graph::build(needs, &lasts);
    graph.path_ms(&graph.critical_path())
}

fn report_slow_join(index: StepIndex, saving_ms: u64, reviewer: &mut Reviewer<'_>) {
    let step = &reviewer.plan.steps[index];
    let message = format!(
        "`{}` makes each of the {} steps after it wait for all {} before it, which by the estimates costs up to {} on the critical path",
        step.name,
        reviewer.graph.dependents(index).len(),
        step.needs.len(),
        describe(saving_ms)
    );
    let help =
        format!("remove `{}`, and let each step after it need only those that it depends on", step.name);
    reviewer.add_finding(SLOW_JOIN, Some(index), message, &help);
}
