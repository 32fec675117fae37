//! R2, R5: an attempt acts only after its Begin, and not after it was declared ended. An idempotent one that was frozen
//! may act late, which no check can prevent. If it is fenced, the target must refuse it.

use baton_engine::scope;

use super::{find_step, is_overridden};
use crate::world::{Effect, World};

pub(super) fn check(world: &mut World, effect: &Effect) {
    let Some((run, index)) = find_step(world, effect) else {
        return world.record_violation("quiescence", format!("{effect:?} belongs to no step"));
    };
    let attempts = &run.steps[index].attempts;
    let Some(attempt) = attempts.iter().find(|attempt| attempt.token == effect.token) else {
        return world.record_violation("quiescence", format!("{effect:?} was never granted"));
    };
    if attempt.begun.is_none() {
        return world.record_violation("quiescence", format!("{effect:?} was never begun"));
    }
    let strict = scope::step(run, &world.applied_log.state.plans, index).work.strict;
    let may_slip = effect.idempotent && effect.may_act_late && !strict;
    let over = attempt.outcome.is_some();
    if over && !may_slip && !effect.fenced && !is_overridden(world, run, &effect.step) {
        let text = format!("{effect:?} came after its attempt had ended: {:?}", attempt.reason);
        world.record_violation("quiescence", text);
    }
}
