//! What is wrong with the keepers of a service, and what only they report.

use baton_engine::managed::Next;
use baton_engine::services::Obstacle;
use baton_lease::Ports;

use crate::concern::{Concern, concern};
use crate::facts::Facts;

/// A primary may be without its keeper, or a replica without its agent and its monitor, for this long before that calls a person.
const UNKEPT_MS: u64 = 30_000;

pub(super) fn concerns(facts: &Facts<'_>) -> Vec<Concern> {
    let concerns = facts.state.keeper_problems(facts.service.name).into_iter().map(|problem| {
        let is_replaced = problem.region.as_ref().is_some_and(|region| has_new_keeper(facts, region));
        let mut one =
            concern(is_replaced || has_foreign_permit(facts), problem.what, Next::Command(problem.next));
        if problem.region.as_deref() == Some(facts.primary) && has_left_untimed(facts) {
            one.question.text += ", so a failover needs a person";
            one.needs_person |= facts.now_ms >= facts.ports_since_ms(facts.primary) + UNKEPT_MS;
        }
        Concern { region: problem.region, ..one }
    });
    concerns.collect()
}

/// A new keeper fences the primary until a person confirms it, so no other step would help.
pub(super) fn is_blocking(facts: &Facts<'_>, concern: &Concern) -> bool {
    concern.region.as_deref() == Some(facts.primary)
        && has_new_keeper(facts, facts.primary)
        && !facts.service.has_keeper(facts.primary)
}

/// Whether the leader hears a keeper of a side that has another journal or name than the one in the lease.
pub(super) fn has_new_keeper(facts: &Facts<'_>, region: &str) -> bool {
    facts.service.lease_of(region).is_some_and(|(lease, side)| {
        lease
            .members(side)
            .iter()
            .any(|one| lease.seen().keepers[one].is_some() && lease.member_keeper(one).is_none())
    })
}

/// Whether the keeper of the primary is away from a host that runs, and has left a lease that cannot run out.
fn has_left_untimed(facts: &Facts<'_>) -> bool {
    let service = &facts.service;
    facts.holds_permit(facts.primary)
        && facts.ports(facts.primary) == Ports::Unwatched
        && !service.file.is_watched
        && service.lacks_only_keeper(facts.primary)
        && facts.others().any(|region| service.may_take_over(region))
}

pub(super) fn has_foreign_permit(facts: &Facts<'_>) -> bool {
    facts.service.lease.is_some_and(|lease| lease.foreign_permit().is_some())
}

/// What the keeper of a replica reports while no agent can check the server.
pub(super) fn unchecked_replica(facts: &Facts<'_>, region: &str) -> Option<Concern> {
    let (service, name, primary) = (&facts.service, facts.service.name, facts.primary);
    let (lease, side) = service.lease_of(region)?;
    let keeper = lease.keeper(side).filter(|_| facts.condition.is_open() && !service.has_agent(region))?;
    let text = if keeper.is_promoted && !facts.side(region).may_discard {
        format!(
            "{name} in {region} was promoted outside of Baton, and is fenced. It may have commits that {primary} lacks"
        )
    } else if keeper.is_hidden && facts.now_ms >= facts.ports_since_ms(region) + UNKEPT_MS {
        format!(
            "the replica of {name} in {region} has no monitor, so nothing would fence it after a promotion by hand"
        )
    } else {
        return None;
    };
    let why = service.describe(region, Obstacle::NoAgent);
    Some(concern(true, format!("{text}; {why}"), service.remedy(region, Obstacle::NoAgent)))
}
