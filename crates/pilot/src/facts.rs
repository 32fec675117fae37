//! The facts about one managed service, in the words of the table.

use std::collections::BTreeSet;

use baton_engine::managed::{Commits, Role, SideState};
use baton_engine::services::ManagedService;
use baton_engine::{Stamp, State};
use baton_lease::{Lease, Ports};

use crate::canary::Results;
use crate::condition::Condition;

pub(crate) const MINUTE_MS: u64 = 60_000;

pub(crate) struct Facts<'a> {
    pub(crate) state: &'a State,
    pub(crate) service: ManagedService<'a>,
    pub(crate) canary: Results<'a>,
    pub(crate) now_ms: u64,
    /// Empty while it is not known.
    pub(crate) primary: &'a str,
    pub(crate) condition: Condition,
    /// The keepers close what the lease says, or these are the facts of a watched service as if they did.
    is_enforced: bool,
}

impl<'a> Facts<'a> {
    pub(crate) fn of(state: &'a State, name: &str, now: Stamp) -> Option<Facts<'a>> {
        Facts::assuming(state, name, now, !state.is_watched(name))
    }

    /// The facts from which the table would decide if Baton managed this service.
    pub(crate) fn if_managed(&self) -> Option<Facts<'a>> {
        Facts::assuming(self.state, self.service.name, self.service.now, true)
    }

    fn assuming(state: &'a State, name: &str, now: Stamp, is_enforced: bool) -> Option<Facts<'a>> {
        let service = state.managed(name, now)?;
        let mut facts = Facts {
            is_enforced,
            state,
            canary: Results::of(state, name)?,
            now_ms: service.now.time_ms,
            primary: service.primary().unwrap_or_default(),
            service,
            condition: Condition::Down,
        };
        facts.condition = Condition::of(&facts);
        Some(facts)
    }

    pub(crate) fn has_primary(&self) -> bool {
        self.service.primary().is_some()
    }

    /// The regions of all sides, in the order of the file.
    pub(crate) fn regions(&self) -> impl Iterator<Item = &'a str> + Clone + use<'a> {
        self.service.file.sides.iter().map(|side| side.region.as_str())
    }

    pub(crate) fn others(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        let primary = self.primary;
        self.regions().filter(move |region| *region != primary)
    }

    pub(crate) fn side(&self, region: &str) -> &'a SideState {
        &self.service.record.sides[region]
    }

    pub(crate) fn has_data(&self) -> bool {
        self.service.file.has_data()
    }

    pub(crate) fn is(&self, region: &str, role: Role) -> bool {
        self.service.role(region) == Some(role)
    }

    /// For how long a side has had its role.
    pub(crate) fn age_ms(&self, region: &str) -> u64 {
        self.now_ms.saturating_sub(self.side(region).since_ms)
    }

    /// What the lease shows about the clients of a side.
    pub(crate) fn ports(&self, region: &str) -> Ports {
        let Some((lease, side)) = self.service.lease_of(region) else { return Ports::Unwatched };
        match lease.keeper(side) {
            _ if self.is_enforced => lease.health(side),
            Some(keeper) if keeper.is_listening => Ports::Serving,
            Some(_) => Ports::Down,
            None => Ports::Unwatched,
        }
    }

    /// Since when the lease has shown the same about the clients of a side.
    pub(crate) fn ports_since_ms(&self, region: &str) -> u64 {
        self.state.service(self.service.name).map_or(0, |(_, record)| record.ports_since_ms(region))
    }

    /// Whether it has data, and its keepers have no permit that counts.
    pub(crate) fn lacks_permit(&self) -> bool {
        self.has_data() && self.service.lease.and_then(Lease::permit).is_none()
    }

    /// Whether no keeper that is heard has ever had a permit.
    pub(crate) fn is_new(&self) -> bool {
        let leases = self.regions().filter_map(|region| self.service.lease_of(region));
        leases.filter_map(|(lease, side)| lease.keeper(side)).all(|keeper| !keeper.has_permit())
    }

    /// Since when nothing has changed about the primary or its ports.
    pub(crate) fn settled_ms(&self) -> u64 {
        let primary = self.service.record.sides.get(self.primary);
        primary.map_or(0, |side| side.since_ms.max(side.changed_ms).max(self.ports_since_ms(self.primary)))
    }

    pub(crate) fn holds_permit(&self, region: &str) -> bool {
        self.service
            .lease_of(region)
            .is_some_and(|(lease, side)| lease.permit().is_some_and(|permit| permit.grants(side)))
    }

    /// Whether the agent of a side answers, and its keeper if it needs one.
    pub(crate) fn answers(&self, region: &str) -> bool {
        self.service.has_agent(region) && (!self.has_data() || self.service.has_keeper(region))
    }

    /// Whether `status` counts commits itself, or a position has risen. Otherwise it may report a constant.
    pub(crate) fn has_shown_a_commit(&self) -> bool {
        let counts = |side: &SideState| side.status.as_ref().is_some_and(|status| status.committed.is_some());
        self.service.record.sides.values().any(|side| side.committed_ms > 0 || counts(side))
    }

    pub(crate) fn commits(&self) -> Option<Commits> {
        if self.is(self.primary, Role::Primary) {
            self.side(self.primary).status.as_ref()?.commits
        } else {
            None
        }
    }

    /// The copies for which commits wait, if `status` names them.
    pub(crate) fn awaited(&self) -> Option<&'a BTreeSet<String>> {
        self.commits().and_then(|_| self.side(self.primary).status.as_ref()?.awaits.as_ref())
    }

    pub(crate) fn is_running(&self, region: &str) -> bool {
        self.is(region, Role::Primary) || self.is(region, Role::Standby)
    }
}
