//! Whether clients have a way to the primary, and would have one after a move.

use baton_plan::managed::{Capability, Job};

use super::ManagedService;
use crate::agents::Agent;
use crate::managed::{EntryPoint, Next, Observation, Role, Standing, Target};

/// An agent has this long to correct its entry points, once it or its region is back.
const RETURN_TIMEOUT_MS: u64 = 15_000;

/// Whether the entry points lead any client to a server that serves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Arrival {
    /// One of them has, from this cluster time on.
    Since(u64),
    /// The service has none, or Baton has never seen one of them.
    Unknown,
    /// All lead elsewhere.
    Barred,
}

impl ManagedService<'_> {
    /// Its entry points, each with what is known of it.
    pub fn entry_points(&self) -> Vec<(EntryPoint, Observation)> {
        let listed = self.file.poolers.iter().cloned().map(EntryPoint::Pooler);
        let route = self.file.routes_clients().then_some(EntryPoint::Route);
        let is_found = |one: &&EntryPoint| {
            matches!(one, EntryPoint::Balancer(_) | EntryPoint::Sentinel(_)) && self.can_observe(one)
        };
        let found = self.record.entry_points.keys().filter(is_found).cloned();
        listed.chain(route).chain(found).map(|one| (one.clone(), self.observation(&one))).collect()
    }

    /// Whether the record may have an observation of it.
    pub fn can_observe(&self, entry_point: &EntryPoint) -> bool {
        let exists = |agent: &String| self.regions.agents.by_name.contains_key(agent);
        match entry_point {
            EntryPoint::Pooler(pooler) => self.file.poolers.contains(pooler),
            EntryPoint::Route => self.file.locate.is_some(),
            EntryPoint::Balancer(agent) => exists(agent) && !self.file.is_active_active(),
            EntryPoint::Sentinel(agent) => exists(agent) && self.file.can(Capability::Sentinel),
        }
    }

    /// What is known of an entry point.
    pub fn observation(&self, entry_point: &EntryPoint) -> Observation {
        match (entry_point, self.record.entry_points.get(entry_point).cloned()) {
            (EntryPoint::Route, None) => self.route_by_its_runs(),
            (EntryPoint::Route, Some(Observation { standing: standing @ Standing::Unobserved(_), .. })) => {
                Observation { standing, ..self.route_by_its_runs() }
            }
            (_, Some(seen)) => seen,
            (EntryPoint::Pooler(pooler), None) => {
                let index = self.file.poolers.iter().position(|own| own == pooler);
                index.and_then(|index| self.record.poolers.get(&index)).map(Into::into).unwrap_or_default()
            }
            (_, None) => Observation::default(),
        }
    }

    /// A `route` that nothing observes leads where its last run has succeeded. Until then, a side that still runs may have its clients.
    fn route_by_its_runs(&self) -> Observation {
        let last_ms =
            self.record.ended.iter().rfind(|one| one.task.job == Job::Route).map(|last| last.ended_ms);
        let mut others = self.record.sides.keys().filter(|region| self.primary() != Some(region));
        let side = self.record.routed.as_ref().or_else(|| others.find(|region| self.serves_clients(region)));
        let target = match side {
            _ if self.record.routed.is_none() && self.record.reached.is_none() && last_ms.is_none() => {
                Target::Unknown
            }
            Some(region) => Target::Side(region.clone()),
            None => Target::Nowhere,
        };
        let seen = self.record.entry_points.get(&EntryPoint::Route).cloned().unwrap_or_default();
        let since_ms = last_ms.map_or(0, |ms| ms + seen.ttl_ms).max(seen.since_ms);
        Observation { target, since_ms, standing: Standing::Obedient, is_split: false, ..seen }
    }

    /// Without data, any side that runs can serve.
    fn serves_clients(&self, region: &str) -> bool {
        self.primary() == Some(region) || !self.file.has_data() && self.role(region) == Some(Role::Primary)
    }

    /// Whether its entry points lead any client to a side that should serve.
    pub fn arrival(&self) -> Arrival {
        let all = self.entry_points();
        let open = all.iter().filter(|(_, seen)| seen.side().is_some_and(|side| self.serves_clients(side)));
        match open.map(|(_, seen)| seen.since_ms).min() {
            Some(since_ms) => Arrival::Since(since_ms),
            None if all.is_empty() || self.primary().is_none() => Arrival::Unknown,
            None if all.iter().any(|(_, seen)| seen.target == Target::Unknown) => Arrival::Unknown,
            None => Arrival::Barred,
        }
    }

    /// Whether no entry point has led to the primary since its move.
    pub fn awaits_entry_point(&self) -> bool {
        let is_elsewhere =
            |seen: &Observation| seen.target != Target::Unknown && seen.side() != self.primary();
        let all = self.entry_points();
        self.record.reached != self.record.primary
            && !all.is_empty()
            && all.iter().all(|(_, seen)| is_elsewhere(seen))
    }

    /// The agent on the host of an entry point, if it has ever joined.
    pub fn agent_beside(&self, entry_point: &EntryPoint) -> Option<&Agent> {
        self.regions.agents.by_name.get(entry_point.agent()?)
    }

    /// The side on whose host an entry point runs, and whether its keeper is heard.
    fn keeper_beside(&self, entry_point: &EntryPoint) -> Option<(&str, bool)> {
        let region = &self.file.sides.iter().find(|side| entry_point.agent() == Some(&side.agent))?.region;
        self.lease_of(region).map(|(lease, side)| (region.as_str(), lease.keeper(side).is_some()))
    }

    fn is_reported_silent(&self, region: &str) -> bool {
        self.regions.is_silent(region) && self.regions.contacts.expects_return(region)
    }

    /// Whether a pooler or balancer may run. Silence proves nothing, so its host counts as off only if a person has
    /// said so, or was notified that its whole region is unreachable.
    fn may_run(&self, entry_point: &EntryPoint) -> bool {
        let is_off = |agent: &Agent| {
            let (region, keeper) = (&agent.join.region, self.keeper_beside(entry_point));
            keeper.is_none_or(|(_, is_heard)| !is_heard)
                && (self.is_reported_silent(region)
                    || self.is_declared_lost(region)
                    || keeper.is_some_and(|(side, _)| self.is_declared_off(side)))
        };
        self.rules.records_entry_points()
            && entry_point.is_proxy()
            && self.agent_beside(entry_point).is_none_or(|agent| agent.live || !is_off(agent))
    }

    /// A further sentence about an entry point on the host of a side, if nothing is heard from that host.
    pub fn hint_at_silent_host(&self, entry_point: &EntryPoint) -> String {
        let is_lost = self.agent_beside(entry_point).is_some_and(|agent| !agent.live);
        match self.keeper_beside(entry_point) {
            Some((side, false)) if is_lost && self.may_run(entry_point) => {
                format!(". If its host is off, run `{}`", Next::DeclareOff(self.name, side))
            }
            _ => String::new(),
        }
    }

    /// Whether a pooler or balancer may be sending clients to a side that does not serve them.
    pub fn misleads(&self, (entry_point, seen): &(EntryPoint, Observation)) -> bool {
        let is_astray = match &seen.target {
            Target::Side(side) => !self.serves_clients(side),
            Target::Unknown => self.agent_beside(entry_point).is_none_or(|agent| !agent.live),
            Target::Nowhere => false,
        };
        // A keeper can be heard before the rest of its region.
        let is_returning = |agent: &Agent| {
            let region_ms = self.regions.contacts.reported_return_ms(&agent.join.region);
            let returned_ms = region_ms.max(agent.live.then_some(agent.since_ms));
            matches!(seen.standing, Standing::Unobserved(_))
                && (self.is_reported_silent(&agent.join.region)
                    || returned_ms.is_some_and(|ms| self.now.time_ms < ms + RETURN_TIMEOUT_MS))
        };
        is_astray && self.may_run(entry_point) && !self.agent_beside(entry_point).is_some_and(is_returning)
    }

    /// Why a planned move to this side would strand clients that are served now.
    pub fn stranding(&self, to: &str) -> Option<String> {
        let all = self.entry_points();
        let has_follower = all.iter().any(|(_, seen)| seen.standing.flaw().is_none());
        all.iter().filter(|(_, seen)| seen.side() != Some(to)).find_map(|(entry_point, seen)| {
            let is_needed = self.may_run(entry_point) || !has_follower && seen.side() == self.primary();
            let why = match &seen.standing {
                Standing::Stuck(why) => why,
                Standing::Unobserved(why) if is_needed => why,
                _ => return None,
            };
            Some(format!("{entry_point} could not follow: {why}{}", self.hint_at_silent_host(entry_point)))
        })
    }
}
