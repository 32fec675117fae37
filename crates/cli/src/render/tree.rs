//! The steps of a run as a tree: the steps of a fan-out or a child plan are below it.

use std::collections::BTreeMap;

use baton_client::view::{Direction, RunView, StepStatus, StepView};

/// A step and its position in the tree.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Branch<'a> {
    pub(crate) step: &'a StepView,
    /// The number of groups that contain it.
    pub(crate) depth: usize,
    /// For a group: how many of its parts are done, and how many it has.
    pub(crate) parts: Option<(usize, usize)>,
}

impl Branch<'_> {
    /// The step's name, indented by its depth.
    pub(crate) fn name(&self) -> String {
        format!("{}{}", "  ".repeat(self.depth), self.step.step)
    }

    /// The progress of a group, such as `2 of 5 done`. None during an undo, when the parts show the progress.
    pub(crate) fn progress(&self) -> Option<String> {
        self.parts
            .filter(|_| self.step.direction() != Direction::Undo)
            .map(|(done, all)| format!("{done} of {all} done"))
    }
}

/// All steps, each group followed by its parts.
pub(crate) fn tree(run: &RunView) -> Vec<Branch<'_>> {
    let mut parts = BTreeMap::<&str, Vec<&StepView>>::new();
    for step in &run.steps {
        parts.entry(step.parent.as_deref().unwrap_or_default()).or_default().push(step);
    }
    let mut branches = Vec::new();
    let mut left: Vec<(usize, &StepView)> = Vec::new();
    let mut below = |name: &str, depth: usize, left: &mut Vec<_>| {
        // Each group is taken only once, so that an invalid view cannot cause an endless loop.
        let steps = parts.remove(name).unwrap_or_default();
        let done = steps.iter().filter(|step| step.is_done()).count();
        left.extend(steps.iter().rev().map(|step| (depth, *step)));
        (!steps.is_empty()).then_some((done, steps.len()))
    };
    below("", 0, &mut left);
    while let Some((depth, step)) = left.pop() {
        let parts = below(&step.step, depth + 1, &mut left);
        branches.push(Branch { step, depth, parts });
    }
    branches
}

/// Runs with more steps are folded.
pub(crate) const MAX_UNFOLDED_STEPS: usize = 100;
/// How many similar steps side by side are shown before the others are only counted.
pub(crate) const MAX_SIMILAR_STEPS: usize = 3;

/// Whether people must see this step, however many others are like it.
pub(crate) fn is_notable(step: &StepView) -> bool {
    step.is_in_trouble() || step.status() == StepStatus::AwaitingApproval
}

/// A line of a folded tree.
#[derive(Debug)]
pub(crate) enum Line<'a> {
    Step(&'a Branch<'a>),
    /// More steps like the one before.
    More {
        like: &'a Branch<'a>,
        count: usize,
    },
}

/// The lines of a tree. In a large run, steps side by side that have the same status for the same reason are counted.
pub(crate) fn fold<'a>(branches: &'a [Branch<'a>]) -> Vec<Line<'a>> {
    if branches.len() <= MAX_UNFOLDED_STEPS {
        return branches.iter().map(Line::Step).collect();
    }
    let ends = ends(branches);
    let state = |at: usize| (branches[at].step.status.as_str(), branches[at].step.reason.as_deref());
    let is_dull =
        |at: usize| !is_notable(branches[at].step) && (at..ends[at]).all(|part| state(part) == state(at));
    let mut lines = Vec::new();
    let mut at = 0;
    while at < branches.len() {
        let mut alike = Vec::new();
        let mut next = at;
        while next < branches.len()
            && branches[next].depth == branches[at].depth
            && state(next) == state(at)
            && is_dull(next)
        {
            alike.push(next);
            next = ends[next];
        }
        let shown_until =
            if alike.len() > 2 * MAX_SIMILAR_STEPS { alike[MAX_SIMILAR_STEPS] } else { next.max(at + 1) };
        lines.extend(branches[at..shown_until].iter().map(Line::Step));
        if shown_until < next {
            lines.push(Line::More { like: &branches[at], count: alike.len() - MAX_SIMILAR_STEPS });
        }
        at = next.max(at + 1);
    }
    lines
}

/// For each step, the position after its last part.
fn ends(branches: &[Branch<'_>]) -> Vec<usize> {
    let mut ends = vec![branches.len(); branches.len()];
    let mut open: Vec<usize> = Vec::new();
    for (at, branch) in branches.iter().enumerate() {
        while let Some(last) = open.pop_if(|last| branches[*last].depth >= branch.depth) {
            ends[last] = at;
        }
        open.push(at);
    }
    ends
}

/// The status of a step, in a few words for a drawing.
pub(crate) fn status_label(run: &RunView, step: &StepView) -> String {
    let parts = run.steps.iter().filter(|part| part.parent.as_deref() == Some(&step.step));
    let (done, all) = parts.fold((0, 0), |(done, all), part| (done + usize::from(part.is_done()), all + 1));
    if all == 0 || matches!(step.status(), StepStatus::Succeeded | StepStatus::Undone) {
        return step.status.clone();
    }
    format!("{}, {done} of {all}", step.status)
}
