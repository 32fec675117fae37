//! Keeps the lease of a service beside its record. The crate `lease` decides about the permit.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use baton_lease::{Lease, Observation, Ports, Status};
use baton_plan::service::{Service, lock_of_service};
use baton_plan::since::Rules;

use crate::log::{Moment, Rejection};
use crate::services::changes::SideKey;
use crate::services::managed::members::lease_names;
use crate::services::standing::{Records, Serves, is_agent_of};
use crate::services::state::{Activity, Doubt, ServiceState, Services, Side};

/// The `host` and `port` of these values, if the keeper would leave them open.
pub(crate) fn unprotected_address(values: &BTreeMap<String, String>, status: &Status) -> Option<String> {
    let (host, port) = (values.get("host")?, values.get("port")?.parse::<u16>().ok()?);
    let covers = |own: &SocketAddr| {
        own.port() == port
            && (own.ip().is_unspecified() || host.parse::<IpAddr>().ok().is_none_or(|ip| ip == own.ip()))
    };
    (!status.protected.iter().any(covers)).then(|| format!("{host}:{port}"))
}

/// Whether a keeper does not reach that of another side, although the leader does. A released keeper names no region.
pub(crate) fn misses(lease: &Lease, status: &Status, other: baton_lease::Side) -> bool {
    status.misses_peer
        && lease.member_keeper(other).is_some()
        && (status.missed.is_empty() || status.missed.contains(&lease.names()[other]))
}

impl ServiceState {
    /// Its lease, also while that is being removed.
    pub fn lease(&self) -> Option<&Lease> {
        self.lease.as_deref()
    }
}

impl Side {
    /// Since when its keeper or its check has shown that an active side with a lease answers no client.
    pub(super) fn down_with_lease_ms(&self) -> Option<u64> {
        let history = &self.history;
        let is_denied = self.activity == Activity::Unknown(Doubt::Drift { found_active: false });
        let is_down = matches!(history.health, Ports::Down | Ports::RunOut)
            && (is_denied || self.activity == Activity::Active);
        let denied_ms = if is_denied { history.denied_ms } else { None };
        if history.health == Ports::Serving {
            // A server that listens again gets the full time, and is starting while its check cannot tell.
            if history.check_failure.is_some() {
                return None;
            }
            return denied_ms.map(|ms| ms.max(history.health_since_ms));
        }
        denied_ms.into_iter().chain(is_down.then_some(history.health_since_ms)).min()
    }
}

impl Services {
    /// The lease that governs a side, and the side's place in it.
    pub(crate) fn lease(&self, (name, region): SideKey<'_>) -> Option<(&Lease, baton_lease::Side)> {
        let lease = self.by_name.get(name)?.lease().filter(|lease| lease.lasts_ms().is_some())?;
        Some((lease, lease.side_in(region)?))
    }

    /// Follows the `lease` of a new file. Tokens rise across restores, so the numbers of permits begin above `token`.
    pub(crate) fn register_lease(&mut self, at: Moment, service: &Service, token: u64, rules: Rules) {
        let (name, names) = (&service.about.name, lease_names(service));
        let new = || service.lease_ms.map(|lasts_ms| Lease::new(&names, lasts_ms, token));
        if let Some(mut lease) = self.by_name[name].lease().cloned().or_else(new) {
            let set = if rules.keeps_longer_timer() { Lease::change_terms } else { Lease::set_terms };
            set(&mut lease, service.lease_ms, at.stamp.time_ms);
            if service.managed.is_some() {
                lease.set_sides(&names, at.stamp.time_ms);
            }
            self.set_lease(at, name, lease);
        }
    }

    /// Calls a method of the lease for one side.
    pub(crate) fn change_lease(
        &mut self,
        at: Moment,
        (name, region): SideKey<'_>,
        change: fn(&mut Lease, baton_lease::Side, u64),
    ) {
        if let Some(mut lease) = self.by_name.get(name).and_then(|record| record.lease().cloned())
            && let Some(side) = lease.side_in(region)
        {
            change(&mut lease, side, at.stamp.time_ms);
            self.set_lease(at, name, lease);
        }
    }

    pub(crate) fn observe_lease(&mut self, at: Moment, name: &str, seen: &Observation, closed_for_ms: u64) {
        if let Some(mut lease) = self.by_name.get(name).and_then(|record| record.lease().cloned()) {
            lease.observe(seen.clone(), closed_for_ms, at.stamp.time_ms);
            self.set_lease(at, name, lease);
        }
    }

    pub(super) fn set_permit_by_person(&mut self, at: Moment, key: SideKey<'_>, is_active: bool) {
        self.change_lease(at, key, Lease::replace_keeper);
        self.change_lease(at, key, if is_active { Lease::claim } else { Lease::declare_off });
    }

    /// Closes a copy that has become a writer.
    pub(crate) fn close_primary(&mut self, at: Moment, key: SideKey<'_>) {
        self.change_lease(at, key, Lease::revoke);
        if let Some(side) = self.get_mut(key.0).and_then(|record| record.sides.get_mut(key.1)) {
            side.history.has_own_writes = true;
        }
    }

    /// Gives the permit back to its holder, if a run has revoked it and has then neither stopped nor replaced that side.
    pub(crate) fn restore_permit(&mut self, at: Moment, name: &str) {
        let Some(record) = self.by_name.get(name) else { return };
        let Some(permit) = record.lease().and_then(Lease::permit) else { return };
        let holder = permit.keepers[permit.holder].region.clone();
        if record.sides.iter().all(|(region, side)| side.may_be_active() == (*region == holder)) {
            self.change_lease(at, (name, &holder), Lease::claim);
        }
    }

    /// Issues the first permit, once the record names the active side.
    pub(crate) fn enroll(&mut self, at: Moment, name: &str) {
        let Some(record) = self.by_name.get(name).filter(|record| record.lease.is_some()) else { return };
        let standing = record.sides.iter().filter(|(_, side)| side.may_be_active() || side.is_only_fenced());
        if let [(region, Side { activity: Activity::Active, .. })] = Vec::from_iter(standing)[..] {
            self.change_lease(at, (name, &region.clone()), Lease::enroll);
        }
    }

    pub(crate) fn set_lease(&mut self, at: Moment, name: &str, lease: Lease) {
        if self.by_name.get(name).is_some_and(|record| record.lease() != Some(&lease))
            && let Some(record) = self.get_mut(name)
        {
            for (region, Side { history, .. }) in &mut record.sides {
                let health = lease.side_in(region).map(|side| lease.health(side)).unwrap_or_default();
                if history.health != health {
                    (history.health, history.health_since_ms) = (health, at.stamp.time_ms);
                    history.has_own_writes &= !matches!(health, Ports::Following | Ports::Serving);
                }
            }
            if let Some(managed) = &mut record.managed {
                managed.note_closing(|region| lease.closed_ms(lease.side_in(region)?), at.stamp);
            }
            record.lease = (!lease.is_over()).then(|| Box::new(lease));
            record.generation += 1;
        }
    }
}

impl Records<'_> {
    /// Whether this answer of the check shows a writer that is open without the permit.
    pub(crate) fn is_second_writer(&self, (name, region): SideKey<'_>, is_active: bool) -> bool {
        is_active
            && self.rules.closes_second_writers()
            && self.find(name).is_some_and(|(_, record)| !record.is_changing())
            && self
                .services
                .lease((name, region))
                .is_some_and(|(lease, side)| lease.health(side) == Ports::Following)
    }

    /// Whether the keeper of a side without a permit is heard, and has closed it.
    pub(super) fn is_kept_closed(&self, key: SideKey<'_>) -> bool {
        self.services.lease(key).is_some_and(|(lease, side)| {
            lease.health(side) == Ports::Closed
                && lease.keeper(side).is_some_and(|keeper| !keeper.is_open)
                && !lease.coverage(side).has_gap()
        })
    }

    /// Whether nobody hears a holder that has a copy, and waiting cannot show that it has closed. It may have, under terms that it never confirmed.
    pub(super) fn is_lost_without_timer(&self, key: SideKey<'_>) -> bool {
        self.services.lease(key).is_some_and(|(lease, side)| {
            let permit = lease.permit().filter(|permit| permit.grants(side));
            permit.is_some_and(|permit| permit.followers.iter().any(|copy| lease.keeper(copy).is_some()))
                && lease.timer_ms().is_none()
                && lease.seen().holder_answers.is_none()
                && !self.regions.agents.has_live_in(key.1)
        })
    }

    /// Since when a closed side has had an agent, if the other serves. It answers no client, so it can wait for the end of the move.
    pub(super) fn rejoinable_since_ms(&self, name: &str, region: &str) -> Option<u64> {
        // The agent of a dead host can count as live for longer than the failover takes. Its keeper cannot.
        self.services.lease((name, region)).filter(|(lease, side)| lease.seen().keepers[*side].is_some())?;
        let (service, record) = self.find(name)?;
        let side = record.sides.get(region).filter(|side| side.activity != Activity::Active)?;
        let agents = self.regions.agents.in_region(region);
        let live =
            agents.filter(|agent| agent.live && is_agent_of(service, region, &agent.join.instance.agent));
        let is_served =
            record.sides.iter().any(|(other, side)| self.regions.serves(other, side) == Serves::Yes);
        let since_ms = live.map(|agent| agent.since_ms).min()?.max(side.history.health_since_ms);
        (is_served && self.locks.holder(self.rules, &lock_of_service(name)).is_none()).then_some(since_ms)
    }

    /// Refuses other sides of a managed service if its keepers could not follow the change.
    pub(crate) fn check_new_sides(&self, new: &Service) -> Result<(), Rejection> {
        let (name, regions) = (&new.about.name, &lease_names(new));
        let lease = self.find(name).and_then(|(_, record)| record.lease()).filter(|_| new.managed.is_some());
        let Some(lease) = lease else { return Ok(()) };
        let refuse = |why: String| {
            Err(Rejection::Refused(format!(
                "the sides of `{name}` cannot change: {why}; see `baton service show {name}`"
            )))
        };
        let kept = lease.sides().filter(|side| regions.contains(&lease.names()[side]));
        let gains_side = regions.len() > kept.iter().count();
        if !gains_side && kept == lease.sides() {
            return Ok(());
        } else if !lease.can_have_sides(regions) {
            return refuse("the keeper of its primary must be heard and hold the lease".to_owned());
        }
        let was_pair = lease.names().len() == 2 && lease.permit().is_some();
        for side in kept.iter().filter(|_| gains_side) {
            let (region, keeper) = (&lease.names()[side], lease.member_keeper(side));
            let is_missed = |other: &usize| keeper.is_some_and(|own| misses(lease, own, *other));
            if regions.len() > 2 && keeper.is_some_and(|keeper| !keeper.supports_more_sides) {
                return refuse(format!(
                    "the keeper in {region} supports only two sides, so upgrade it first"
                ));
            } else if regions.len() > 2 && keeper.is_none() && was_pair && !lease.is_vacant(side) {
                return refuse(format!(
                    "the keeper in {region} is not heard, so it may support only two sides"
                ));
            } else if let Some(other) = (kept - side).iter().find(is_missed) {
                return refuse(format!(
                    "the keeper in {region} does not reach the one in {}",
                    lease.names()[other]
                ));
            }
        }
        Ok(())
    }

    /// Refuses a new file, or the deletion of a service, that would leave keepers with a permit or open a side that may write.
    pub(crate) fn check_lease_change(&self, name: &str, new: Option<&Service>) -> Result<(), Rejection> {
        let Some(lease) = self.find(name).and_then(|(_, record)| record.lease()) else { return Ok(()) };
        let keeps_sides = |new: &&Service| {
            lease.sides().iter().all(|side| new.regions.iter().any(|region| region == lease.region(side)))
        };
        let Some(new) = new.filter(keeps_sides) else {
            return Err(Rejection::Refused(format!(
                "service `{name}` has a lease; register it with the same regions and without `lease` first, and wait until \
                 `baton service show {name}` shows none"
            )));
        };
        let may_write = |side: &usize| {
            lease.health(*side) == Ports::Closed
                && lease.keeper(*side).map_or(!lease.is_declared_off(*side), |keeper| keeper.is_listening)
        };
        if new.lease_ms.is_some() {
            return Ok(());
        }
        match lease.sides().iter().find(may_write) {
            None => Ok(()),
            Some(side) => Err(Rejection::Refused(format!(
                "without its lease, {name} would be open in {0}, where a server may take writes; rebuild or stop that server first, or \
                 if its host is gone, say `baton service set {name} {0} inactive --reason \"…\"`",
                lease.region(side)
            ))),
        }
    }
}
