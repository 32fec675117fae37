//! Whether clients reach a side, and whether Baton can end that.

use baton_lease::{Lease, Progress};
use baton_plan::finding::Finding;

use super::ManagedService;
use crate::managed::Role;
use crate::services::leases::unprotected_address;

impl<'a> ManagedService<'a> {
    /// The lease, and the place of a side in it.
    pub fn lease_of(&self, region: &str) -> Option<(&'a Lease, baton_lease::Side)> {
        self.lease.and_then(|lease| Some((lease, lease.side_in(region)?)))
    }

    /// Whether the permit lets clients reach a side. Without a permit, nothing closes it.
    pub fn is_open(&self, region: &str) -> bool {
        self.lease_of(region).and_then(|(lease, side)| Some(lease.permit()?.opens(side))).unwrap_or(true)
    }

    /// Whether the permit opens a side, and its keeper has followed that.
    pub fn takes_clients(&self, region: &str) -> bool {
        let keeper = self.lease_of(region).and_then(|(lease, side)| lease.keeper(side));
        self.is_open(region) && keeper.is_none_or(|keeper| keeper.is_open)
    }

    /// Whether the keeper of a side is heard, and can confirm a permit.
    pub fn has_keeper(&self, region: &str) -> bool {
        self.lease_of(region)
            .is_some_and(|(lease, side)| lease.keeper(side).is_some() && !lease.has_fault(side))
    }

    /// The ports that the keeper of a side closes. A keeper that is not heard has none.
    pub fn protected_ports(&self, region: &str) -> impl Iterator<Item = u16> {
        let keeper = self.lease_of(region).and_then(|(lease, side)| lease.keeper(side));
        keeper
            .into_iter()
            .flat_map(|keeper| keeper.protected.iter().chain(&keeper.retained))
            .map(|address| address.port())
    }

    /// Whether the host of a side is on, and its keeper is not heard.
    pub fn lacks_only_keeper(&self, region: &str) -> bool {
        self.has_agent(region) && !self.has_keeper(region)
    }

    /// Whether a side is an open copy whose keeper could end the primary's permit by waiting.
    pub fn is_witness(&self, region: &str) -> bool {
        let is_fallback = self.rules.has_fallbacks() && !self.is_open(region);
        !is_fallback
            && self
                .lease_of(region)
                .is_some_and(|(lease, side)| !(lease.witnesses() & lease.members(side)).is_empty())
    }

    /// A side that must be closed before this one serves, and cannot be: the primary, or the goal of an earlier move.
    pub fn unfenced(&self, region: &str) -> Option<&'a str> {
        let holder = self.lease.and_then(|lease| {
            let holder = lease.permit()?.holder;
            matches!(lease.ending(holder), Progress::Blocked(_)).then(|| lease.region(holder))
        });
        self.primary().into_iter().chain(holder).find(|other| *other != region && !self.can_fence(other))
    }

    /// Whether clients can reach a side past its keeper.
    pub fn has_gap(&self, region: &str) -> bool {
        let Some((lease, side)) = self.lease_of(region) else { return false };
        let is_found = self.rules.finds_gaps() && self.findings(region).any(Finding::is_gap);
        (lease.coverage(side).has_gap() || self.unprotected_address(region).is_some() || is_found)
            && !lease.is_declared_off(side)
    }

    /// The host and the port of a side, if its keeper is heard and does not protect them.
    pub(crate) fn unprotected_address(&self, region: &str) -> Option<String> {
        self.file
            .servers_in(region)
            .find_map(|server| unprotected_address(&server.values, self.keeper_of(server)?))
    }

    /// Whether Baton can make sure that a side answers no client, without stopping it.
    pub fn can_fence(&self, region: &str) -> bool {
        self.is_declared_lost(region)
            || self.can_end_permit(region)
                && (!self.has_gap(region) || self.role(region).is_some_and(|role| !self.may_write(role)))
    }

    pub(crate) fn can_end_permit(&self, region: &str) -> bool {
        self.lease_of(region).is_some_and(|(lease, side)| !matches!(lease.ending(side), Progress::Blocked(_)))
    }

    /// Whether a server in this role may take the writes of a client that reaches it. A `stop` may leave a standby.
    pub(crate) fn may_write(&self, role: Role) -> bool {
        role != Role::Stopped && !(role == Role::Standby && self.rules.finds_gaps())
    }

    /// The other side whose keeper must answer before the permit can pass to this one.
    pub fn blocking_rival(&self, region: &str) -> Option<&'a str> {
        let (lease, side) = self.lease_of(region)?;
        let Progress::Blocked(rival) = lease.handover(side) else { return None };
        Some(lease.region(rival)).filter(|rival| *rival != region)
    }

    /// Whether the permit can pass to a side.
    pub fn can_open(&self, region: &str) -> bool {
        self.lease_of(region)
            .is_some_and(|(lease, side)| !matches!(lease.handover(side), Progress::Blocked(_)))
    }
}
