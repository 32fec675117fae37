//! Finds the undo of a branch that changes something on which other steps rely.

use std::collections::{BTreeMap, BTreeSet};

use super::Reviewer;
use super::codes::SHARED;
use crate::plan::{OnFailure, Step, StepIndex};

/// The largest number of branches that are checked. Each takes one pass over the graph.
const MAX_BRANCHES: usize = 200;

pub(super) fn review(reviewer: &mut Reviewer<'_>) {
    let holdings = Holdings::of(&reviewer.plan.steps);
    if !holdings.is_any_at_risk(&reviewer.plan.steps) {
        return;
    }
    let ends = reviewer.steps().filter(|(_, step)| step.on_failure == OnFailure::UndoBranch);
    let ends: Vec<StepIndex> = ends.map(|(index, _)| index).take(MAX_BRANCHES).collect();
    let mut reported = BTreeSet::new();
    for end in ends {
        review_branch(end, &holdings, &mut reported, reviewer);
    }
}

/// The resources and locks that steps hold, by number, and the holders of each.
struct Holdings {
    names: Vec<String>,
    held: Vec<Vec<usize>>,
    holders: Vec<Vec<StepIndex>>,
}

impl Holdings {
    fn of(steps: &[Step]) -> Self {
        let mut numbers: BTreeMap<String, usize> = BTreeMap::new();
        let mut held = Vec::new();
        for step in steps {
            let resources = step.draws.iter().map(|draw| format!("resource `{}`", draw.resource));
            let names = resources.chain(step.locks.iter().map(|lock| format!("lock `{lock}`")));
            let mut number = |name| {
                let next = numbers.len();
                *numbers.entry(name).or_insert(next)
            };
            held.push(names.map(&mut number).collect::<Vec<_>>());
        }
        let mut names = vec![String::new(); numbers.len()];
        numbers.into_iter().for_each(|(name, number)| names[number] = name);
        let mut holders = vec![Vec::new(); names.len()];
        for (index, things) in held.iter().enumerate() {
            things.iter().for_each(|thing| holders[*thing].push(index));
        }
        Self { names, held, holders }
    }

    /// Whether two steps hold the same thing, and one of them has an undo.
    fn is_any_at_risk(&self, steps: &[Step]) -> bool {
        self.holders
            .iter()
            .any(|holders| holders.len() > 1 && holders.iter().any(|holder| steps[*holder].undo.is_some()))
    }
}

/// Warns of each step in the branch whose undo affects something that a step outside the branch also holds.
fn review_branch(
    end: StepIndex,
    holdings: &Holdings,
    reported: &mut BTreeSet<(StepIndex, usize)>,
    reviewer: &mut Reviewer<'_>,
) {
    let members = reviewer.graph.branch_of(end);
    // Steps after the failed one have not run, so the undo cannot affect them.
    let mut is_safe = reviewer.graph.downstream_of(end);
    members.iter().for_each(|member| is_safe[*member] = true);
    let mut other_of: BTreeMap<usize, Option<StepIndex>> = BTreeMap::new();
    let steps = &reviewer.plan.steps;
    for member in members.into_iter().filter(|member| steps[*member].undo.is_some()) {
        for thing in &holdings.held[member] {
            let holders = &holdings.holders[*thing];
            let find = || holders.iter().copied().find(|holder| !is_safe[*holder]);
            let Some(other) = *other_of.entry(*thing).or_insert_with(find) else { continue };
            if reported.insert((member, *thing)) {
                let [failed, member, other] = [end, member, other].map(|index| steps[index].name.as_str());
                let thing = &holdings.names[*thing];
                let message = format!(
                    "when `{failed}` fails, the undo of `{member}` touches {thing}, which `{other}` outside of the branch uses as well"
                );
                let help = format!(
                    "give each step its own, or let `{other}` need `{failed}`, or write `onFailure: undo` or `onFailure: pause`"
                );
                reviewer.add_finding(SHARED, Some(end), message, &help);
            }
        }
    }
}
