//! The graph of a plan: dependencies, order, and remaining time.

use std::collections::BTreeMap;

use crate::open_number::is_open_duration;
use crate::plan::{Action, ForEach, Items, Plan, Step, StepIndex};

/// The default estimate for a step, in milliseconds.
pub const DEFAULT_ESTIMATE_MS: u64 = 1000;

/// The steps of a plan as a directed acyclic graph. Building it is linear in steps and needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Graph {
    needs: Vec<Vec<StepIndex>>,
    dependents: Vec<Vec<StepIndex>>,
    order: Vec<StepIndex>,
    remaining_ms: Vec<u64>,
}

impl Graph {
    /// Builds the graph of a checked plan.
    pub fn of(plan: &Plan) -> Self {
        let needs = plan.steps.iter().map(|step| step.needs.clone()).collect();
        let lasts: Vec<u64> = plan.steps.iter().map(estimate_ms).collect();
        Self::build(needs, &lasts)
    }

    pub(crate) fn build(needs: Vec<Vec<StepIndex>>, lasts_ms: &[u64]) -> Self {
        let mut dependents = vec![Vec::new(); needs.len()];
        for (index, needed) in needs.iter().enumerate() {
            for need in needed {
                dependents[*need].push(index);
            }
        }
        let order = topological_order(&needs, &dependents);
        let mut remaining_ms = vec![0; needs.len()];
        for index in order.iter().rev() {
            let after = dependents[*index].iter().map(|dependent| remaining_ms[*dependent]).max();
            remaining_ms[*index] = lasts_ms[*index].saturating_add(after.unwrap_or(0));
        }
        Self { needs, dependents, order, remaining_ms }
    }

    /// The steps that need this one, in the plan's order.
    pub fn dependents(&self, index: StepIndex) -> &[StepIndex] {
        &self.dependents[index]
    }

    /// The steps in an order in which each comes after all that it needs. Steps that could start together are in the
    /// plan's order.
    pub fn order(&self) -> &[StepIndex] {
        &self.order
    }

    /// The longest path from the start of this step to the end of the plan, by the estimates, in milliseconds.
    pub fn remaining_ms(&self, index: StepIndex) -> u64 {
        self.remaining_ms[index]
    }

    /// For every step, the longest path from the start of the plan to the step's end, in milliseconds.
    pub(crate) fn ends_ms(&self, lasts_ms: impl Iterator<Item = u64>) -> Vec<u64> {
        let mut ends_ms: Vec<u64> = lasts_ms.collect();
        for index in &self.order {
            let before = self.needs[*index].iter().map(|need| ends_ms[*need]).max();
            ends_ms[*index] = ends_ms[*index].saturating_add(before.unwrap_or(0));
        }
        ends_ms
    }

    /// The longest path through the plan. No run can be faster. Empty if there are no steps.
    pub fn critical_path(&self) -> Vec<StepIndex> {
        let roots = (0..self.needs.len()).filter(|index| self.needs[*index].is_empty());
        let next = |last: &StepIndex| self.longest(self.dependents[*last].iter().copied());
        std::iter::successors(self.longest(roots), next).collect()
    }

    /// The longest time from the first step of a path to the end of the plan, in milliseconds.
    pub(crate) fn path_ms(&self, path: &[StepIndex]) -> u64 {
        path.first().map_or(0, |first| self.remaining_ms(*first))
    }

    fn longest(&self, steps: impl Iterator<Item = StepIndex>) -> Option<StepIndex> {
        steps.min_by_key(|index| (std::cmp::Reverse(self.remaining_ms[*index]), *index))
    }

    /// Whether `step` must be done before `index` may start, directly or through others.
    pub fn is_upstream(&self, step: StepIndex, index: StepIndex) -> bool {
        self.are_upstream(&[(step, index)])[0]
    }

    /// [`Self::is_upstream`] for many pairs at once. Needs one pass over the graph for every 64 different first steps.
    pub fn are_upstream(&self, pairs: &[(StepIndex, StepIndex)]) -> Vec<bool> {
        let mut found: Vec<bool> =
            pairs.iter().map(|(step, index)| self.needs[*index].contains(step)).collect();
        let mut open: BTreeMap<StepIndex, Vec<usize>> = BTreeMap::new();
        for (pair, _) in found.iter().enumerate().filter(|(_, found)| !**found) {
            open.entry(pairs[pair].0).or_default().push(pair);
        }
        let open: Vec<_> = open.into_iter().collect();
        for batch in open.chunks(64) {
            let above = self.upstream_masks(batch.iter().map(|(step, _)| *step));
            for (bit, (_, askers)) in batch.iter().enumerate() {
                for pair in askers {
                    found[*pair] = above[pairs[*pair].1] >> bit & 1 == 1;
                }
            }
        }
        found
    }

    /// For every step, whether it is `index` or depends on it.
    pub(crate) fn downstream_of(&self, index: StepIndex) -> Vec<bool> {
        reachable_from(index, &self.dependents)
    }

    /// The branch that ends with a step: the step itself, and those upstream steps that are needed only for it. Each
    /// dependent of such a step is also in the branch, or downstream of its end. In the plan's order.
    pub fn branch_of(&self, end: StepIndex) -> Vec<StepIndex> {
        let upstream = reachable_from(end, &self.needs);
        let mut inside = reachable_from(end, &self.dependents);
        let mut branch = vec![end];
        for index in self.order.iter().rev().filter(|index| upstream[**index] && **index != end) {
            if self.dependents[*index].iter().all(|dependent| inside[*dependent]) {
                inside[*index] = true;
                branch.push(*index);
            }
        }
        branch.sort_unstable();
        branch
    }

    /// For every step, a bit mask of the given steps (at most 64) that are upstream of it.
    fn upstream_masks(&self, steps: impl Iterator<Item = StepIndex>) -> Vec<u64> {
        let mut own = vec![0_u64; self.needs.len()];
        for (bit, step) in steps.enumerate() {
            own[step] |= 1 << bit;
        }
        let mut above = vec![0_u64; self.needs.len()];
        for index in &self.order {
            above[*index] = self.needs[*index].iter().fold(0, |bits, need| bits | above[*need] | own[*need]);
        }
        above
    }
}

/// For every step, whether it can be reached from `from` over the links. `from` itself counts.
fn reachable_from(from: StepIndex, links: &[Vec<StepIndex>]) -> Vec<bool> {
    let mut found = vec![false; links.len()];
    found[from] = true;
    let mut open = vec![from];
    while let Some(index) = open.pop() {
        for next in &links[index] {
            if !std::mem::replace(&mut found[*next], true) {
                open.push(*next);
            }
        }
    }
    found
}

/// The estimated duration of a step, in milliseconds. For a fan-out over a list in the plan, the duration of all items.
pub fn estimate_ms(step: &Step) -> u64 {
    let natural = match step.work.action {
        Action::WaitFor(wait_ms) if !is_open_duration(wait_ms) => wait_ms,
        Action::Gate(_) | Action::Barrier(_) => 0,
        Action::Noop if step.region.is_none() => 0,
        _ => DEFAULT_ESTIMATE_MS,
    };
    step.estimate_ms.unwrap_or(natural).saturating_mul(step.for_each.as_ref().map_or(1, rounds))
}

/// How many rounds the items need, if `parallel` of them run at the same time.
fn rounds(for_each: &ForEach) -> u64 {
    match (&for_each.items, for_each.parallel) {
        (Items::List(items), Some(parallel)) => (items.len() as u64).div_ceil(u64::from(parallel)),
        _ => 1,
    }
}

/// Kahn's algorithm. Leaves out steps on a cycle and those that depend on one.
fn topological_order(needs: &[Vec<StepIndex>], dependents: &[Vec<StepIndex>]) -> Vec<StepIndex> {
    let mut waiting_for: Vec<usize> = needs.iter().map(Vec::len).collect();
    let mut order: Vec<StepIndex> = (0..needs.len()).filter(|index| needs[*index].is_empty()).collect();
    let mut next = 0;
    while let Some(index) = order.get(next).copied() {
        next += 1;
        for dependent in &dependents[index] {
            waiting_for[*dependent] -= 1;
            if waiting_for[*dependent] == 0 {
                order.push(*dependent);
            }
        }
    }
    order
}

/// The cycles of a graph that has some, each from its first step along the needs. Cycles that share a step with a
/// listed one may be missing: they show up once that one is fixed.
pub(crate) fn cycles(needs: &[Vec<StepIndex>]) -> Vec<Vec<StepIndex>> {
    let graph = Graph::build(needs.to_vec(), &vec![0; needs.len()]);
    let mut stuck = vec![true; needs.len()];
    graph.order.iter().for_each(|index| stuck[*index] = false);
    // Every stuck step needs another stuck one. So following the first such need must lead into a cycle.
    let mut walk_of = vec![usize::MAX; needs.len()];
    let mut found = Vec::new();
    for start in (0..needs.len()).filter(|index| stuck[*index]) {
        let (mut walk, mut at) = (Vec::new(), start);
        while walk_of[at] == usize::MAX {
            walk_of[at] = start;
            walk.push(at);
            at = needs[at].iter().copied().find(|need| stuck[*need]).unwrap_or(at);
        }
        if walk_of[at] == start {
            let entry = walk.iter().position(|step| *step == at).unwrap_or(0);
            let mut circle = walk.split_off(entry);
            let first = (0..circle.len()).min_by_key(|position| circle[*position]).unwrap_or(0);
            circle.rotate_left(first);
            found.push(circle);
        }
    }
    found
}

#[cfg(test)]
mod tests;
