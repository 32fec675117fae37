//! When the log of the writer goes to a copy through the leader.

use baton_engine::managed::Transfer;
use baton_engine::services::Obstacle;
use baton_engine::{Stamp, State};
use baton_plan::managed::Job;

use crate::facts::Facts;
use crate::table::hold;
use crate::takeover::Takeover;

/// The transfer that should begin now.
pub fn due_transfer(state: &State, name: &str, now: Stamp) -> Option<Transfer> {
    state.managed(name, now)?.due_transfer(copy_to_rescue(state, name, now)?)
}

/// The successor after the fence. Before a failover, it is the best copy if only its loss keeps it from taking over.
pub fn copy_to_rescue<'a>(state: &'a State, name: &str, now: Stamp) -> Option<&'a str> {
    let (file, record) = state.service(name)?;
    if file.managed.as_ref()?.rescue.is_none() || record.managed()?.down_since.is_none() {
        return None;
    }
    let facts = Facts::of(state, name, now)?;
    if let Some(task) = facts.moving() {
        return facts.service.is_rescuing(task).then_some(&task.side);
    }
    let would_fail_over = facts.condition.needs_successor()
        && (facts.has_had_its_chance() || facts.has_just_failed(Job::Start, facts.writer))
        && facts.may_fail_over();
    match facts.takeover() {
        Takeover::Obstructed(side, Obstacle::Loss(_)) if would_fail_over && hold(&facts).is_none() => {
            Some(side)
        }
        _ => None,
    }
}
