//! A drill has no more effects once a real run of the same plan has begun, because its undos would revert that run's
//! work.

use baton_engine::run::Run;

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
    let beside = real.find(|run| has_begun(run) && shares(run)).map(|run| run.id.clone());
    if let Some(run) = beside.filter(|_| state.rules().waits_for_drills() && !effect.may_act_late) {
        world.record_violation("drills", format!("{effect:?} of a drill came while {run} was under way"));
    }
}
