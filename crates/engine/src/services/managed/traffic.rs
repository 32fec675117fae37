//! Which sides of an active-active service take traffic, and which agent changes that.

use super::ManagedService;
use crate::agents::state::Agent;
use crate::managed::{Health, Role};

impl<'a> ManagedService<'a> {
    /// The agent that changes the share of a side. A sick side may have died, and so may the one whose share changes.
    pub fn runner(&self, region: &str) -> Option<&'a Agent> {
        let of_sides = self.file.sides.iter().filter_map(|side| {
            let fitness = self.record.sides.get(&side.region).map(|own| {
                (own.failure.is_none(), !own.share.is_sick, side.region != region, own.answered_ms)
            });
            Some((self.agent(&side.region)?, fitness))
        });
        // An agent that the file does not name comes last, and only if its canary has reached a side.
        let senders = self.state.clients().worked.keys().filter_map(|sender| {
            Some((self.regions.agents.in_region(sender).find(|agent| agent.live)?, None))
        });
        let able = of_sides.chain(senders).filter(|(agent, _)| self.is_able(agent));
        able.max_by_key(|(agent, fitness)| (!self.is_given_up(&agent.join.region), *fitness))
            .map(|(agent, _)| agent)
    }

    /// Whether the service is down, and the canary of a region is no longer reported. Clients cannot wait for the end of that agent's lease.
    pub(super) fn is_given_up(&self, region: &str) -> bool {
        self.record.health == Health::Down
            && self
                .canary
                .is_some_and(|canary| canary.from.is_empty() || canary.from.iter().any(|own| own == region))
            && self.state.clients().worked.contains_key(region)
            && self.state.clients().results.iter().all(|result| result.sender != region)
    }

    /// Whether a side of an active-active service should get traffic, and does so at every balancer that answers.
    pub fn takes_traffic(&self, region: &str) -> bool {
        let status = self.last_status(region).filter(|status| status.role == Role::Primary);
        status.and_then(|status| status.traffic.as_ref()).is_some_and(|traffic| !traffic.shares.contains(&0))
            && self.record.sides[region].share.is_in() == Some(true)
    }

    /// Whether a side that takes traffic would be left without these regions.
    pub fn keeps_traffic(&self, is_left: impl Fn(&str) -> bool) -> bool {
        self.record.sides.keys().any(|region| !is_left(region) && self.takes_traffic(region))
    }
}
