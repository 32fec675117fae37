//! A drill has no more effects once a real run of the same plan has begun, because its undos would revert that run's
//! work.

use baton_engine::Command;
use baton_engine::run::Run;
use baton_plan::since::Rules;

use super::find_step;
use crate::world::{Effect, World};

pub(super) fn check(world: &mut World, effect: &Effect) {
    let state = &world.applied_log.state;
    let Some((drill, _)) = find_step(world, effect).filter(|(run, _)| run.drill) else { return };
    let has_begun = |run: &Run| !run.queued && run.steps.iter().any(|step| !step.attempts.is_empty());
    let shares = |run: &Run| {
        run.plan == drill.plan || run.pins.contains_key(&drill.plan) || drill.pins.contains_key(&run.plan)
    };
    let mut real = state.active.iter().map(|id| &state.runs[id]).filter(|run| !run.drill);
    let beside = real
        .find(|run| has_begun(run) && shares(run) && !is_older_than_rule(world, run))
        .map(|run| run.id.clone());
    if let Some(run) = beside.filter(|_| state.rules().waits_for_drills() && !effect.may_act_late) {
        world.record_violation("drills", format!("{effect:?} of a drill came while {run} was under way"));
    }
}

/// Whether the run was started in a cluster version in which it did not wait for drills.
fn is_older_than_rule(world: &World, run: &Run) -> bool {
    let brings_rule = |command: &Command| matches!(*command, Command::RaiseVersion { to } if Rules::of(to).waits_for_drills() && !Rules::of(to - 1).waits_for_drills());
    let mut batches = world.applied_log.entries.iter().map(|entry| entry.batch.as_ref());
    let raised = batches.position(|batch| batch.is_some_and(|batch| batch.commands.iter().any(brings_rule)));
    raised.is_some_and(|position| run.timeline[0].at.index <= position as u64 + 1)
}
