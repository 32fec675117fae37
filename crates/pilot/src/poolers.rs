//! What the poolers of a service should do now, and which of them are out of line.

use baton_engine::managed::{PoolerState, Role};
use baton_engine::{Stamp, State};
use baton_lease::Ports;

use crate::canary::Results;
use crate::concern::{Concern, concern};
use crate::facts::Facts;
use crate::problems::show;

/// The order for all poolers of a service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PoolerOrder {
    /// Let the clients wait, for the move that began at this time.
    Hold(u64),
    /// Send the clients to the side that is being promoted, but only if the orders end. The promotion outlasts the coordinators.
    Expect(String),
    /// Send the clients to a side, and end a hold.
    Point {
        /// The region of the primary.
        region: String,
        /// When its server last began to serve. `None` until `status` has shown its promotion.
        since_ms: Option<u64>,
    },
}

/// `None` while no side serves or is promoted. A hold then goes on until its own timer ends it, so that its clients may outlast a failed move.
pub fn pooler_order(state: &State, name: &str, now: Stamp) -> Option<PoolerOrder> {
    let service = state.managed(name, now).filter(|service| !service.file.poolers.is_empty())?;
    let primary = service.primary()?;
    if let Some(task) = state.switchover(name).filter(|task| task.from == primary) {
        return Some(PoolerOrder::Hold(task.began_ms));
    }
    let ((lease, place), side) = (service.lease_of(primary)?, service.record.sides.get(primary)?);
    let is_primary =
        side.is_current() && side.status.as_ref().is_some_and(|status| status.role == Role::Primary);
    // The agent of the primary may have fallen silent during the promotion.
    let takes_writes =
        is_primary || service.record.is_promoting() && Results::of(state, name)?.succeeds_on(primary);
    let since_ms = is_primary.then_some(side.restarted_ms);
    if takes_writes && matches!(lease.health(place), Ports::Serving | Ports::Unwatched) {
        return Some(PoolerOrder::Point { region: primary.to_owned(), since_ms });
    }
    service.record.is_promoting().then(|| PoolerOrder::Expect(primary.to_owned()))
}

pub(crate) fn concerns(facts: &Facts<'_>) -> Vec<Concern> {
    let service = &facts.service;
    let found = service.file.poolers.iter().enumerate().filter_map(|(index, pooler)| {
        let why = match service.record.poolers.get(&index) {
            Some(PoolerState::Failed(why)) => why,
            Some(PoolerState::Pointed(region)) if region == facts.primary => return None,
            _ if facts.moving().is_some() => return None,
            _ => "it has not been pointed at the primary yet",
        };
        Some(concern(
            false,
            format!(
                "the pooler of {} at {}:{} is out of line: {why}",
                service.name, pooler.agent, pooler.port
            ),
            show(facts),
        ))
    });
    found.collect()
}
