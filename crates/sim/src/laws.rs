//! Checks the promises P1 to P9 and the invariants INV1 to INV9, with one file for each law. What the target recorded
//! decides whether a step took effect.

pub(crate) mod acknowledged;
pub(crate) mod alerts;
mod at_most_once;
mod coverage;
mod drills;
mod given_up;
mod happened;
pub(crate) mod needless_isolation;
mod no_doubt;
mod order;
mod quiescence;
mod region;
mod replay;
mod services;
mod timeline;
mod tokens;

use std::collections::{BTreeMap, BTreeSet};

use baton_engine::command::Choice;
use baton_engine::event::Event;
use baton_engine::run::{Heading, Run};
use baton_engine::{Batch, Command, Evaluation, invariants, scope};
use baton_plan::plan::Work;

use crate::marks::Mark;
use crate::script::Trigger;
use crate::world::{Effect, World};

/// A law that was broken.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The name of the law.
    pub law: &'static str,
    /// What happened.
    pub what: String,
    /// Simulated time, milliseconds.
    pub at_ms: u64,
}

/// What the laws and the coverage of the matrix remember between events.
#[derive(Default)]
pub(crate) struct LawState {
    evaluated: BTreeMap<String, Result<bool, String>>,
    pub(crate) runs: BTreeMap<String, timeline::RunCheckpoint>,
    locks: BTreeMap<String, (String, u64)>,
    pub(crate) coverage: coverage::CoverageState,
    pub(crate) region_with_leader_down: bool,
    /// Regions that a person declared lost although they were not.
    pub(crate) falsely_lost: BTreeSet<String>,
    /// How many effects the target had seen when all machines were restored from older copies. `None` if they never
    /// were.
    pub(crate) effects_before_restore: Option<usize>,
    tokens: u64,
    sides: services::Sides,
}

impl LawState {
    /// Evaluates an expression once for each set of facts, because the same facts always give the same value.
    pub(crate) fn evaluate_cached(&mut self, one: &Evaluation) -> Result<bool, String> {
        let question = format!("{} {:?}", one.expression.source(), one.facts);
        self.evaluated.entry(question).or_insert_with(|| one.expression.evaluate(&one.facts)).clone()
    }
}

/// Checks the laws after each log entry.
pub(crate) fn after_apply(world: &mut World, index: usize, batch: &Batch) {
    let state = &world.applied_log.state;
    let checked = match index % 8 {
        0 => invariants::check(state),
        _ => invariants::check_touched(state, index as u64),
    };
    let granted = state.tokens > world.law_state.tokens;
    world.law_state.tokens = state.tokens;
    if let Err(violation) = checked {
        world.record_violation("the engine's own", violation);
    }
    if world.applied_log.state.lost.values().any(|lost| lost.isolated_by.is_some()) {
        world.hit(Mark::G05);
    }
    timeline::check(world, index as u64);
    coverage::after_apply(world, batch);
    world.note(|| format!("{index}: {:?}", batch.commands));
    if granted {
        world.fire_trigger(Trigger::Granted, None);
    }
    for command in &batch.commands {
        let (instance, trigger) = match command {
            Command::Begin { instance, .. } => (instance, Trigger::Begun),
            Command::Report { instance, .. } => (instance, Trigger::Recorded),
            _ => continue,
        };
        world.fire_trigger(trigger, world.place_of(&instance.agent));
    }
}

/// Forgets what the laws learned from the log. Called when all machines are restored from older copies.
pub(crate) fn reset_law_state(world: &mut World) {
    let LawState { evaluated, falsely_lost, .. } = std::mem::take(&mut world.law_state);
    let (effects_before_restore, tokens) = (Some(world.target.effects.len()), world.applied_log.state.tokens);
    world.law_state =
        LawState { evaluated, falsely_lost, effects_before_restore, tokens, ..LawState::default() };
}

/// Checks the laws for each effect.
pub(crate) fn on_effect(world: &mut World, effect: &Effect) {
    at_most_once::check(world, effect);
    quiescence::check(world, effect);
    order::check(world, effect);
    tokens::check(world, effect);
    region::check(world, effect);
    drills::check(world, effect);
    services::check(world, effect);
}

/// Checks the laws when everything has ended.
pub(crate) fn check_at_end(world: &mut World) {
    if let Err(violation) = invariants::check(&world.applied_log.state) {
        world.record_violation("the engine's own", violation);
    }
    acknowledged::check_at_end(world);
    alerts::check_at_end(world);
    replay::check(world);
    world.totals.runs += world.applied_log.state.runs.len() as u64;
}

/// Whether the run is heading for the end of its plan (`Heading::Through`): it is not failing, canceling or undoing.
fn is_going_forward(run: &Run) -> bool {
    run.frames.iter().all(|frame| frame.heading == Heading::Through)
}

/// Finds the run of an effect, and the index of its step.
fn find_step<'a>(world: &'a World, effect: &Effect) -> Option<(&'a Run, usize)> {
    let state = &world.applied_log.state;
    let run = state.runs.get(&effect.run)?;
    Some((run, scope::find(run, &state.plans, &effect.step)?))
}

/// How often a person's decision allowed the step, or a group around it, to be repeated or to count as done. A retry
/// does not count if a probe is asked first.
fn count_overrides(world: &World, run: &Run, step: &str) -> usize {
    let asks = asks_before_repeating(world, run, step);
    let decided = run.timeline.iter().filter(|record| match &record.event {
        Event::StepDecided { step: of, choice: Choice::Resolve(_) | Choice::Skip, .. } => {
            scope::is_part_of(step, of)
        }
        Event::StepDecided { step: of, choice: Choice::Retry, .. } => !asks && scope::is_part_of(step, of),
        _ => false,
    });
    decided.count()
}

/// Whether everything that the step must not repeat has a probe.
fn asks_before_repeating(world: &World, run: &Run, step: &str) -> bool {
    let plans = &world.applied_log.state.plans;
    let asks = |work: &Work| work.idempotent || work.probe.is_some();
    scope::find(run, plans, step).is_some_and(|index| {
        let step = scope::step(run, plans, index);
        asks(&step.work) && step.undo.as_deref().is_none_or(asks)
    })
}

/// Whether a person's decision, or a false declaration that the region is lost, has lifted the guarantee.
fn is_overridden(world: &World, run: &Run, step: &str) -> bool {
    let is_lost = |event: &Event| matches!(event, Event::AttemptLost { step: of, .. } if of == step);
    let was_given_up = || run.timeline.iter().any(|record| is_lost(&record.event));
    count_overrides(world, run, step) > 0 || (!world.law_state.falsely_lost.is_empty() && was_given_up())
}
