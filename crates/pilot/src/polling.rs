//! What the leader observes for the pilot: when it asks `status`, and whether the permit may run out.

use baton_engine::managed::{Relation, Role, Topology};
use baton_engine::{Stamp, State};

use crate::facts::Facts;
use crate::table::MAX_SILENCE_MS;

/// The pause between two calls of `status` just after a change, while clients may be waiting.
const QUICK_INTERVAL_MS: u64 = 300;
const QUICK_FOR_MS: u64 = 10_000;

/// The sides whose `status` should be asked now.
pub fn due_sides<'a>(state: &'a State, name: &str, now: Stamp) -> Vec<&'a str> {
    let Some(facts) = Facts::of(state, name, now) else { return Vec::new() };
    let (service, is_hurried) = (&facts.service, is_hurried(&facts));
    let is_due = |region: &&str| {
        let side = facts.side(region);
        let due_ms = if !side.is_current() {
            side.changed_ms + 1
        } else if is_hurried && side.failure.is_none() && may_have_news(&facts, region) {
            side.answered_ms + QUICK_INTERVAL_MS
        } else {
            (side.asked_ms + service.file.interval_ms).max(side.answered_ms + QUICK_INTERVAL_MS)
        };
        facts.now_ms >= due_ms && !side.is_hidden() && service.asked_agent(region).is_some()
    };
    facts.regions().filter(is_due).collect()
}

/// Whether something has just changed, and clients may be waiting.
fn is_hurried(facts: &Facts<'_>) -> bool {
    let (service, record) = (&facts.service, facts.service.record);
    // Another tool may promote any side at any moment.
    if service.file.is_watched {
        return record.down_since.is_some_and(|since| facts.now_ms < since.time_ms + MAX_SILENCE_MS);
    }
    let mut changes =
        record.sides.values().map(|side| side.since_ms).chain(record.down_since.map(|since| since.time_ms));
    if service.topology == Topology::ActiveActive || changes.all(|ms| facts.now_ms >= ms + QUICK_FOR_MS) {
        return false;
    }
    if facts.moving().is_some() {
        return true;
    }
    let is_settled = facts.is_sound()
        && (service.lease.is_none() || facts.others().any(|region| service.is_witness(region)));
    // A verb that keeps failing must not keep the hosts busy.
    let is_repeating =
        record.ended.back().is_some_and(|last| facts.streak(last.task.job, &last.task.side).len() > 2);
    !is_settled && !is_repeating
}

/// A lost region must not make the hosts of all its services busy.
fn may_have_news(facts: &Facts<'_>, region: &str) -> bool {
    let service = &facts.service;
    if service.file.is_watched {
        return true;
    } else if service.has_agent(facts.primary) {
        return !facts.is_sound() || facts.others().any(|other| service.has_agent(other));
    }
    let is_starting = !facts.has_data() && facts.moving().is_some();
    !facts.has_primary() || service.obstacle(region).is_some() || is_starting
}

/// Whether a side could take over without a person, apart from its keeper. Only then may the primary's permit run out.
/// `None` if the service is not managed.
pub fn can_take_over(state: &State, name: &str, region: &str, now: Stamp) -> Option<bool> {
    let service = state.managed(name, now)?;
    let side = service.record.sides.get(region)?;
    // One late answer is no reason to change the permit. The loss grows meanwhile.
    let is_standby =
        side.failure.is_none() && side.status.as_ref().is_some_and(|status| status.role == Role::Standby);
    let is_close = || {
        service.is_awaited(region)
            || service.loss_ms(region).is_some_and(|ms| Some(ms) <= service.file.rpo_ms)
    };
    let is_copy = side.relation == Relation::Copy && is_standby && is_close();
    // The permit moves before the promotion begins, so the old primary is the first fallback.
    let is_fallback = || {
        !service.is_open(region) && service.primary() == Some(region)
            || service.fallback_loss_ms(region).is_some()
    };
    Some(
        service.record.pause.is_none()
            && !state.access.hosts.is_forming
            && service.has_agent(region)
            && service.may_take_over(region)
            && (is_copy || is_fallback()),
    )
}
