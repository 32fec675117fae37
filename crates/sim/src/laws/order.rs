//! P3, INV5: a step acts only after all steps that it needs are done. An undo acts only after all dependent steps are
//! undone. A step that a mode skipped counts as done only while the run stays in that mode.

use baton_engine::event::Event;
use baton_engine::run::{Reason, Run};
use baton_engine::scope;
use baton_engine::step::Status;

use super::{find_step, is_going_forward, is_overridden};
use crate::world::{Effect, World};

pub(super) fn check(world: &mut World, effect: &Effect) {
    let Some((run, index)) = find_step(world, effect) else { return };
    if effect.may_act_late || is_overridden(world, run, &effect.step) {
        return;
    }
    let plans = &world.applied_log.state.plans;
    let first = run.frames[run.steps[index].origin.frame].first;
    let origin = &run.steps[index].origin;
    let of_item = origin.item.is_some();
    let needs = scope::step(run, plans, index).needs.iter().map(|need| first + need);
    let is_done = |need: usize| match run.steps[need].done {
        true => !is_left_out_by_earlier_mode(world, run, need),
        // A step with `lasts` is no longer done if its process ends too early.
        false if run.steps[need].attempts.iter().any(|attempt| attempt.is_ready()) => true,
        false => is_late_isolation(world, run, need, effect.token),
    };
    let unmet = needs.filter(|need| !of_item && !is_done(*need)).count();
    let steps = &scope::version(run, plans, origin.frame).plan.steps;
    let dependents = steps.iter().enumerate().filter(|(_, step)| step.needs.contains(&origin.definition));
    let hanging = dependents.filter(|(other, _)| !of_item && run.undoing.contains(&(first + other))).count();
    if !effect.undo && unmet > 0 {
        world.record_violation("order", format!("{effect:?} came before {unmet} of its needs were done"));
    } else if effect.undo && hanging > 0 {
        world.record_violation("order", format!("{effect:?} came before {hanging} dependents were undone"));
    }
}

/// Whether the run has left out a step that belongs to its present mode.
fn is_left_out_by_earlier_mode(world: &World, run: &Run, index: usize) -> bool {
    let state = &run.steps[index];
    let rules = world.applied_log.state.rules();
    is_going_forward(run)
        && state.status == Status::Skipped
        && state.has_reason(&Reason::NotInMode)
        && rules.follows_mode()
        && scope::is_in_mode(run, &world.applied_log.state.plans, index, rules)
}

/// Whether the step isolates a region that fell silent only after the attempt with this token was granted. Until then, the run
/// had left the isolation out.
fn is_late_isolation(world: &World, run: &Run, index: usize, token: u64) -> bool {
    let plans = &world.applied_log.state.plans;
    let name = scope::name(run, plans, index);
    let is_grant = |event: &Event| matches!(event, Event::StepGranted { token: of, .. } if *of == token);
    let before = run.timeline.iter().map(|record| &record.event).take_while(|event| !is_grant(event));
    let last = before.filter(|event| match event {
        Event::StepSkipped { step, .. } => *step == name,
        Event::Escalated { .. } | Event::RegionSilent { .. } => true,
        _ => false,
    });
    scope::step(run, plans, index).isolates.0.is_some()
        && matches!(last.last(), Some(Event::StepSkipped { .. }))
}
