//! P9: by what the target saw, no step breaks a limit of the service, unless a person took the responsibility.

use std::collections::BTreeSet;

use baton_engine::command::Choice;
use baton_engine::event::Event;
use baton_engine::scope;

use super::find_step;
use crate::script::services::SERVICE;
use crate::world::{Effect, World};

/// What the target knows about the service.
#[derive(Default)]
pub(crate) struct Sides {
    /// `None` before the first effect.
    active: Option<BTreeSet<String>>,
    /// An attempt has acted after Baton had given it up. No record can follow that.
    has_late_effect: bool,
}

pub(super) fn check(world: &mut World, effect: &Effect) {
    let state = &world.applied_log.state;
    let (Some((service, _)), Some((run, index))) = (state.service(SERVICE), find_step(world, effect)) else {
        return;
    };
    let step = scope::step(run, &state.plans, index);
    let Some(change) = step.service_changes.0.first().filter(|_| !(run.drill && step.has_stand_in())) else {
        return;
    };
    let is_awaited = run.steps[index]
        .attempt()
        .is_some_and(|attempt| attempt.token == effect.token && attempt.is_under_way());
    let (region, activates) = (change.region.to_string(), change.activates != effect.undo);
    let is_excused = is_excused(world);
    let sides = &mut world.law_state.sides;
    sides.has_late_effect |= !is_awaited;
    let active = sides.active.get_or_insert_with(|| service.active.clone());
    let is_broken = if activates {
        active.insert(region) && service.at_most.is_some_and(|most| active.len() > most as usize)
    } else {
        active.remove(&region) && service.at_least.is_some_and(|least| active.len() < least as usize)
    };
    let what = format!("{effect:?} leaves the service active in {active:?}");
    if !is_excused && !sides.has_late_effect {
        world.totals.service_changes += 1;
        if is_broken {
            world.record_violation("limits of services", what);
        }
    }
}

/// Whether a person has overridden a limit or stated an outcome, or the log may lack what has happened.
fn is_excused(world: &World) -> bool {
    let decides = |event: &Event| {
        matches!(event, Event::StepDecided { choice: Choice::Override | Choice::Resolve(_), .. })
    };
    let mut events = world.applied_log.state.runs.values().flat_map(|run| &run.timeline);
    events.any(|entry| decides(&entry.event))
        || !world.law_state.falsely_lost.is_empty()
        || world.law_state.effects_before_restore.is_some()
}
