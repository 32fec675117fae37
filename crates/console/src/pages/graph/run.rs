//! The boxes of a run. A step that needs attention has its own.

use std::collections::{HashMap, HashSet};

use baton_client::view::{RunView, StepKind, StepStatus, StepView};
use baton_plan::duration::describe;

use super::fold::{FoldInput, fold};
use super::node::{CAPTION_CHARS, Node, Progress};
use crate::address;
use crate::badge::step_badge;
use crate::format::{self, join_with_dots};
use crate::questions::needs_attention;

/// The steps of the plan and of its child plans, and those in a fan-out that need attention.
pub(crate) fn shown_steps(run: &RunView) -> Vec<&StepView> {
    let (mut steps, mut opened) = (Vec::new(), HashSet::new());
    // A group comes before its members.
    for step in &run.steps {
        if step.parent.as_ref().is_none_or(|parent| opened.contains(parent)) || needs_attention(step) {
            opened.extend((step.kind() == StepKind::Plan).then_some(&step.step));
            steps.push(step);
        }
    }
    steps
}

/// The positions of the steps that each one follows. The steps of a child plan follow its box, and what needs the child
/// plan follows its last steps. A member of a fan-out begins where its group does.
fn connect(steps: &[&StepView]) -> Vec<Vec<usize>> {
    let index: HashMap<_, _> = steps.iter().enumerate().map(|(at, step)| (&step.step, at)).collect();
    let group = |at: usize| index.get(steps[at].parent.as_ref()?).copied();
    let child_plan = |at: usize| group(at).filter(|group| steps[*group].kind() == StepKind::Plan);
    let needed: HashSet<_> = steps.iter().flat_map(|step| &step.needs).collect();
    let mut ends = vec![Vec::new(); steps.len()];
    for at in (0..steps.len()).rev() {
        if ends[at].is_empty() {
            ends[at].push(at);
        }
        if let Some(parent) = child_plan(at).filter(|_| !needed.contains(&steps[at].step)) {
            let own = ends[at].clone();
            ends[parent].extend(own);
        }
    }
    let mut needs: Vec<Vec<usize>> = Vec::new();
    for (at, step) in steps.iter().enumerate() {
        let own = step.needs.iter().filter_map(|need| index.get(need));
        let own: Vec<_> = own.flat_map(|need| &ends[*need]).copied().collect();
        needs.push(match child_plan(at) {
            _ if !own.is_empty() => own,
            Some(parent) => vec![parent],
            None => group(at).and_then(|group| needs.get(group)).cloned().unwrap_or_default(),
        });
    }
    needs
}

pub(crate) fn run_nodes(run: &RunView) -> Vec<Node> {
    let steps = shown_steps(run);
    let (needs, progress) = (connect(&steps), group_progress(run));
    let input = |step: &&StepView| FoldInput {
        class: step_badge(step).class,
        is_active: needs_attention(step)
            || matches!(step.status(), StepStatus::Running | StepStatus::Probing),
        critical: step.critical,
    };
    let inputs: Vec<_> = steps.iter().map(input).collect();
    fold(&inputs, &needs, |at, members| {
        let first = steps[members[0]];
        let node = step_node(run, first, progress.get(first.step.as_str()).copied());
        if members.len() == 1 {
            return node;
        }
        let badge = step_badge(first);
        Node {
            id: format!("n--{at}"),
            name: format::count(members.len(), "step"),
            address: "#timeline".to_owned(),
            class: badge.class.to_owned(),
            caption: badge.word,
            critical: members.iter().any(|step| steps[*step].critical),
            progress: None,
            ..node
        }
    })
}

/// The progress of each fan-out and child plan, by name.
pub(crate) fn group_progress(run: &RunView) -> HashMap<&str, Progress> {
    let mut groups: HashMap<&str, Progress> = HashMap::new();
    for step in &run.steps {
        let Some(parent) = step.parent.as_deref() else { continue };
        let progress = groups.entry(parent).or_default();
        progress.total += 1;
        progress.done += usize::from(step.is_done());
    }
    groups
}

fn step_node(run: &RunView, step: &StepView, progress: Option<Progress>) -> Node {
    let badge = step_badge(step);
    let asks = if step.doubt.is_some() { " ask" } else { "" };
    let omit = if step.status() == StepStatus::Skipped { " omit" } else { "" };
    Node {
        id: format!("n-{}", address::encode(&step.step)),
        name: step.step.clone(),
        address: address::step(&run.run, &step.step),
        class: format!("{}{asks}{omit}", badge.class),
        glyph: badge.glyph,
        caption: caption(step, badge.word),
        critical: step.critical,
        progress,
        ..Node::default()
    }
}

/// The status, followed by the duration and the region as far as they fit.
fn caption(step: &StepView, status: String) -> String {
    let took = (step.has_ended() && step.elapsed_ms > 0).then(|| describe(step.elapsed_ms));
    let (timed, region) =
        (format!("{status} {}", took.unwrap_or_default()), step.region.as_deref().unwrap_or_default());
    let captions =
        [join_with_dots(&[&timed, region]), join_with_dots(&[&timed]), join_with_dots(&[&status, region])];
    captions.into_iter().find(|caption| caption.chars().count() <= CAPTION_CHARS).unwrap_or(status)
}

#[cfg(test)]
mod tests {
    use super::super::fold::MAX_BOXES;
    use super::*;
    use crate::samples::{run, step};

    #[test]
    fn many_steps_are_folded_but_not_a_failed_one() {
        let mut steps: Vec<_> = (0..1000).map(|at| step(&format!("s{at}"), &[], 0)).collect();
        steps[7].status = "failed".into();
        for (at, step) in steps.iter_mut().enumerate().skip(500) {
            step.needs = vec![format!("s{}", at - 1)];
        }
        let nodes = run_nodes(&run(steps));
        assert!(nodes.len() <= MAX_BOXES, "{}", nodes.len());
        assert!(nodes.iter().any(|node| node.name == "s7"));
        assert!(nodes.iter().enumerate().all(|(at, node)| !node.needs.contains(&at)));
    }

    #[test]
    fn a_failed_item_is_shown_next_to_its_fan_out() {
        let part = |name: &str, status: &str| {
            let mut part = step(name, &[], 0);
            (part.parent, part.status) = (Some("all".into()), status.into());
            part
        };
        let steps = vec![
            step("first", &[], 0),
            step("all", &["first"], 0),
            part("all[a]", "succeeded"),
            part("all[b]", "failed"),
        ];
        let nodes = run_nodes(&run(steps));
        let names: Vec<_> = nodes.iter().map(|node| (node.name.as_str(), node.needs.clone())).collect();
        assert_eq!(names, [("first", vec![]), ("all", vec![0]), ("all[b]", vec![0])]);
        assert_eq!(nodes[1].progress.map(|progress| (progress.done, progress.total)), Some((1, 2)));
    }

    #[test]
    fn the_steps_of_a_child_plan_follow_its_box() {
        let inner = |name, needs| StepView { parent: Some("db".into()), ..step(name, needs, 0) };
        let child = StepView { kind: "plan".into(), ..step("db", &["first"], 0) };
        let steps = vec![
            step("first", &[], 0),
            child,
            step("last", &["db"], 0),
            inner("db/a", &[]),
            inner("db/b", &["db/a"]),
        ];
        let needs: Vec<_> = run_nodes(&run(steps)).into_iter().map(|node| node.needs).collect();
        assert_eq!(needs, [vec![], vec![0], vec![4], vec![1], vec![3]]);
    }
}
