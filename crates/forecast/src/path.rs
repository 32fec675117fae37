//! The steps that decided how long one run took.

use std::collections::BTreeSet;

use baton_engine::plans::Plans;
use baton_engine::run::Run;
use baton_engine::scope;
use baton_engine::step::{Attempt, Direction, Status};
use baton_plan::plan::{Action, Plan, StepIndex};

/// The critical path of a run: first the steps of its own plan, in order, then those inside of them. In a fan-out, the
/// item that ended last counts.
pub fn critical_steps(run: &Run, plans: &Plans) -> Vec<StepIndex> {
    let start_ms = run.started.stamp.time_ms;
    let of_frame = |frame: usize| -> Vec<StepIndex> {
        let (plan, first) = (&scope::version(run, plans, frame).plan, run.frames[frame].first);
        let since_start =
            |(began, ended): (u64, u64)| (began.saturating_sub(start_ms), ended.saturating_sub(start_ms));
        let spans: Vec<_> =
            (0..plan.steps.len()).map(|index| span(run, first + index).map(since_start)).collect();
        critical_path(plan, &spans).into_iter().map(|index| first + index).collect()
    };
    let mut steps = of_frame(0);
    let mut next = 0;
    while let Some(&group) = steps.get(next) {
        next += 1;
        let members = run.steps[group].members.clone();
        match members.clone().next().map(|member| &run.steps[member].origin) {
            Some(origin) if origin.item.is_none() => steps.extend(of_frame(origin.frame)),
            _ => steps.extend(
                members.filter_map(|item| Some((span(run, item)?.1, item))).max().map(|(_, item)| item),
            ),
        }
    }
    steps
}

/// The start and the end of a step with its members, without its undo.
pub(crate) fn span(run: &Run, index: usize) -> Option<(u64, u64)> {
    let step = &run.steps[index];
    let own = step.span.as_ref().and_then(|span| Some((span.began.time_ms, span.ended?.time_ms)));
    let doings = step.attempts.iter().filter(|attempt| attempt.direction == Direction::Do);
    let attempts = doings.filter_map(|attempt| Some((attempt.granted.stamp.time_ms, end_ms(attempt)?)));
    let members = step.members.clone().filter_map(|member| span(run, member));
    // A gate that holds takes no time.
    let at_once = step.runnable_ms.filter(|_| step.status == Status::Succeeded).map(|at_ms| (at_ms, at_ms));
    let all = own.into_iter().chain(attempts).chain(members);
    all.reduce(|one, other| (one.0.min(other.0), one.1.max(other.1))).or(at_once)
}

/// When others stopped waiting for an attempt. A process with `lasts` that was told to stop held them up only until it was
/// ready.
fn end_ms(attempt: &Attempt) -> Option<u64> {
    let ended_ms = attempt.ended?.stamp.time_ms;
    Some(attempt.ready_ms.filter(|_| attempt.stopping).unwrap_or(ended_ms))
}

/// Finds the critical path by walking back from the step that ended last. A step waits for the steps that it needs, and
/// for the holder of a slot, a lock or units that it wants.
pub(crate) fn critical_path(plan: &Plan, steps: &[Option<(u64, u64)>]) -> Vec<StepIndex> {
    let ended = |index: StepIndex| steps[index].map(|(_, end)| end);
    let mut by_end: Vec<_> = (0..steps.len()).filter_map(|index| Some((ended(index)?, index))).collect();
    by_end.sort_unstable();
    // The first other step that ended when this one began.
    let find_blocker = |began: u64, index: StepIndex| {
        let from = by_end.partition_point(|(end, _)| *end < began);
        let then = by_end[from..].iter().take_while(|(end, _)| *end == began && began > 0);
        then.map(|(_, other)| *other).find(|other| *other != index)
    };
    let stop = plan.recovery.stop().filter(|stop| steps[*stop].is_some());
    let (mut path, mut is_on_path) = (Vec::new(), vec![false; steps.len()]);
    let mut next = stop.or(by_end.last().map(|(_, index)| *index));
    while let Some(index) = next.filter(|index| !is_on_path[*index]) {
        path.push(index);
        is_on_path[index] = true;
        let began = steps[index].map_or(0, |(start, _)| start);
        let needs = nearest_executed_needs(plan, index, |need| steps[need].is_some());
        // A barrier may have ended before some of its needs.
        let need =
            needs.into_iter().filter(|need| ended(*need) <= ended(index)).max_by_key(|need| ended(*need));
        // A gate wants no slot. It begins late only because the leader evaluates it first.
        let is_gate = matches!(plan.steps[index].work.action, Action::Gate(_));
        let was_held = !is_gate && need.and_then(ended).is_none_or(|end| end < began);
        next = find_blocker(began, index).filter(|_| was_held).or(need);
    }
    path.reverse();
    path
}

/// The steps that a step needs. A step that was left out is replaced by its own needs.
fn nearest_executed_needs(
    plan: &Plan,
    index: StepIndex,
    was_done: impl Fn(StepIndex) -> bool,
) -> Vec<StepIndex> {
    let mut needs = plan.steps[index].needs.clone();
    let mut left_out = BTreeSet::new();
    let mut at = 0;
    while let Some(need) = needs.get(at).copied() {
        if was_done(need) {
            at += 1;
            continue;
        }
        needs.swap_remove(at);
        if left_out.insert(need) {
            needs.extend(&plan.steps[need].needs);
        }
    }
    needs
}

#[cfg(test)]
mod tests {
    use super::critical_path;

    #[test]
    fn a_step_that_ends_as_another_begins_has_held_it_up_unless_that_is_a_gate() {
        let path = |last: &str| {
            let text = format!(
                "apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: shop}}\nspec:\n  steps:
    - {{name: need, region: west, idempotent: true, command: a}}
    - {{name: other, region: west, idempotent: true, command: b}}
    - {{name: last, needs: [need], {last}}}"
            );
            let plan = baton_plan::check(&text).unwrap_or_else(|problems| panic!("{problems:?}")).plan;
            critical_path(&plan, &[Some((0, 10)), Some((0, 12)), Some((12, 20))])
        };
        assert_eq!(path("region: west, idempotent: true, command: c"), [1, 2]);
        assert_eq!(path("gate: run.drill"), [0, 2]);
    }
}
