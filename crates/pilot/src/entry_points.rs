//! The entry points of a service: where they should lead, where they do, and what people learn of the difference.

mod problems;
mod sighting;

use baton_engine::managed::{EntryPoint, Observation, Role};
use baton_engine::services::Arrival;
use baton_engine::{Stamp, State};
use baton_lease::Ports;

pub use self::problems::describe_entry_point;
pub(crate) use self::problems::{cause, concerns, outage};
pub use self::sighting::Sighting;
use crate::canary::Results;
use crate::facts::Facts;

/// A client may use an answer for this long after its end.
const LAST_REQUEST_MS: u64 = 2000;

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

/// Whether some entry point may still send clients to a side other than the primary.
pub(crate) fn has_clients(facts: &Facts<'_>, region: &str) -> bool {
    let may_send = |(entry_point, seen): &(EntryPoint, Observation)| {
        let is_remembered =
            seen.ttl_ms.max(seen.remembered_ms) > 0 && facts.now_ms < seen.since_ms + LAST_REQUEST_MS;
        // A name server that does not answer Baton may still answer clients.
        let is_uncertain = *entry_point == EntryPoint::Route && seen.standing.flaw().is_some();
        seen.side() == Some(region) || seen.is_split || is_remembered || is_uncertain
    };
    !facts.is_routed() || facts.service.entry_points().iter().any(may_send)
}

/// Since when no entry point has led to a side that serves, in cluster time.
pub(crate) fn barred_since_ms(facts: &Facts<'_>) -> Option<u64> {
    (facts.service.arrival() == Arrival::Barred).then(|| {
        let changes = facts.service.entry_points().into_iter().map(|(_, seen)| seen.since_ms);
        let roles = facts.regions().filter(|region| !facts.has_data() || *region == facts.primary);
        changes.chain(roles.map(|region| facts.side(region).since_ms)).max().unwrap_or(0).min(facts.now_ms)
    })
}
