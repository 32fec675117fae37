//! A managed service together with its lease and its agents. The guard, requests of people and the pilot all ask here.

mod entry_points;
mod evidence;
mod fallback;
mod fence;
mod findings;
mod loss;
mod maintenance;
pub(crate) mod members;
mod obstacle;
mod record;
mod rescue;
mod spares;
mod traffic;

use baton_lease::Lease;
use baton_plan::canary::Canary;
use baton_plan::managed::{Job, Managed, NEXT_LEADER, SEEN_LOG, SERVER_NUMBERS, WATCHED};
use baton_plan::since::Rules;

pub use self::entry_points::Arrival;
pub use self::obstacle::Obstacle;
use crate::agents::state::Agent;
use crate::log::{Moment, MoveCause, Stamp};
use crate::managed::{ManagedState, Relation, Role, Status, Task, Topology};
use crate::services::moves::MoveState;
use crate::services::standing::{Records, Regions};
use crate::services::state::ServiceState;

/// An answer of `status` decides nothing once the next one is this late.
const OVERDUE_MS: u64 = 5000;

/// A managed service at one time.
#[non_exhaustive]
pub struct ManagedService<'a> {
    /// Its name.
    pub name: &'a str,
    /// Its file.
    pub file: &'a Managed,
    /// How its sides share the work.
    pub topology: Topology,
    /// Its record.
    pub record: &'a ManagedState,
    /// Its lease, if it has data.
    pub lease: Option<&'a Lease>,
    /// The time.
    pub now: Stamp,
    pub(crate) rules: Rules,
    canary: Option<&'a Canary>,
    state: &'a ServiceState,
    regions: Regions<'a>,
    /// The agent whose host runs `maintain`, for any service.
    maintainer: Option<&'a Agent>,
}

impl ServiceState {
    /// Its record as a managed service.
    pub fn managed(&self) -> Option<&ManagedState> {
        self.managed.as_deref()
    }
}

impl Task {
    /// The state of its run as a move. The guard, and not the queue, waits for the services that it needs.
    pub(crate) fn as_move(&self, at: Moment, service: &str) -> Option<MoveState> {
        let (from, to) = match self.job {
            Job::Move => (Some(&self.from), Some(&self.side)),
            Job::Drain if !self.is_automatic => (Some(&self.side), None),
            Job::Admit if !self.is_automatic => (None, Some(&self.side)),
            _ => return None,
        };
        Some(MoveState {
            service: service.to_owned(),
            from: from.cloned(),
            to: to.cloned(),
            cause: MoveCause::Request(at.index),
            wait: None,
            is_overridden: true,
            reversed: None,
        })
    }
}

impl<'a> Records<'a> {
    pub(crate) fn managed(&self, name: &str) -> Option<ManagedService<'a>> {
        let (service, record) = self.find(name)?;
        let (file, lease) = (service.managed.as_deref()?, record.lease());
        Some(ManagedService {
            name: &service.about.name,
            file,
            topology: Topology::of(service)?,
            record: record.managed()?,
            lease,
            now: self.now,
            rules: self.rules,
            canary: service.canary.as_deref(),
            state: record,
            regions: self.regions.clone(),
            maintainer: self.maintainer(),
        })
    }

    /// The region in which a service would be after it has left a site.
    pub(crate) fn destination(&self, name: &str, is_left: impl Fn(&str) -> bool) -> Option<&'a str> {
        let Some(service) = self.managed(name) else { return self.active(name).next() };
        service.primary().filter(|primary| !is_left(primary)).or_else(|| service.likely_successor(is_left))
    }

    /// The managed service for which a plan was generated.
    pub(crate) fn owner_of_plan(&self, plan: &str) -> Option<ManagedService<'a>> {
        let (name, job) = Job::of_plan(plan)?;
        self.managed(name).filter(|service| service.file.has_plan(job))
    }
}

impl<'a> ManagedService<'a> {
    /// The region of the primary.
    pub fn primary(&self) -> Option<&'a str> {
        self.record.primary.as_deref()
    }

    /// The primary, if it has got another database during a pause. Only a person knows which side counts then.
    pub fn replaced_primary(&self) -> Option<&'a str> {
        let is_paused = self.record.pause.is_some() && self.rules.notices_other_database();
        self.primary().filter(|primary| is_paused && self.record.has_other_database(primary))
    }

    /// The sides whose `release` is due, each with its last failure. The primary comes last, because its copies use its slots.
    pub fn due_releases(&self) -> Vec<(&'a str, Option<&'a str>)> {
        let left =
            self.record.unreleased.iter().flatten().filter(|(region, _)| !self.is_declared_off(region));
        let (primary, copies): (Vec<_>, Vec<_>) = left
            .map(|(region, failure)| (region.as_str(), failure.as_deref()))
            .partition(|(region, _)| self.primary() == Some(region));
        if copies.is_empty() { primary } else { copies }
    }

    pub(crate) fn is_declared_off(&self, region: &str) -> bool {
        self.lease_of(region).is_some_and(|(lease, side)| lease.is_declared_off(side))
    }

    /// A side whose keeper could not confirm the end of the lease. Nothing is recovered without a lease, so a deletion keeps it until then.
    pub fn unheard_keeper(&self) -> Option<&'a str> {
        let lease = self.lease?;
        lease.missing().iter().next().map(|side| lease.region(side))
    }

    /// Whether a side has lost Baton's settings, which neither `status` nor `guard` may bring back.
    pub fn is_released(&self, region: &str) -> bool {
        self.record.unreleased.as_ref().is_some_and(|left| !left.contains_key(region))
    }

    /// Whether it only waits for its keepers to open their ports. Baton no longer recovers it.
    pub fn is_being_deleted(&self) -> bool {
        self.lease.is_some_and(|lease| lease.lasts_ms().is_none())
    }

    /// The agent of a side, if it has ever joined in that region.
    pub fn agent(&self, region: &str) -> Option<&'a Agent> {
        self.agent_of(self.actor(region)?)
    }

    /// Whether the agent of a side takes steps.
    pub fn has_agent(&self, region: &str) -> bool {
        self.agent(region).is_some_and(|agent| self.is_able(agent))
    }

    pub(crate) fn takes_steps(&self, agent: &str) -> bool {
        self.regions.agents.by_name.get(agent).is_some_and(|agent| self.is_able(agent))
    }

    fn is_able(&self, agent: &Agent) -> bool {
        agent.live
            && !agent.is_drained()
            && !self.is_held(agent)
            && !self.is_declared_lost(&agent.join.region)
    }

    /// The agent that answers `status` for a side.
    pub fn asked_agent(&self, region: &str) -> Option<&'a Agent> {
        let own = self.agent(region).filter(|agent| agent.live);
        match self.topology {
            Topology::ActiveActive => {
                own.filter(|_| !self.is_given_up(region)).or_else(|| self.runner(region)).or(own)
            }
            Topology::Replicated | Topology::Stateless => own,
        }
    }

    /// The last answer of a side's `status`, also from before a change, unless the next one has failed or is overdue.
    pub fn last_status(&self, region: &str) -> Option<&'a Status> {
        let side = self.record.sides.get(region).filter(|side| side.failure.is_none())?;
        side.status
            .as_ref()
            .filter(|_| self.now.time_ms <= side.answered_ms + self.file.interval_ms + OVERDUE_MS)
    }

    /// Whether the region of a side is silent, or a person has declared it lost.
    pub fn is_gone(&self, region: &str) -> bool {
        self.regions.is_silent(region) || self.is_declared_lost(region)
    }

    /// The region of the primary, if that is gone and the service does not serve.
    pub(crate) fn lost_primary(&self) -> Option<&'a str> {
        self.primary().filter(|primary| !self.record.health.serves() && self.is_gone(primary))
    }

    /// Whether a person has declared its region lost, or a step has turned all machines there off.
    pub(crate) fn is_declared_lost(&self, region: &str) -> bool {
        let Regions { lost, contacts, .. } = &self.regions;
        let is_current =
            |lost| contacts.is_still_declared(region, lost) && lost.at.index > self.regions.restored;
        lost.get(region).is_some_and(|lost| lost.isolated_by.is_none() && is_current(lost))
    }

    /// The role of a side, if that is known now.
    pub fn role(&self, region: &str) -> Option<Role> {
        let side = self.record.sides.get(region).filter(|side| side.is_current())?;
        if self.now.time_ms > side.answered_ms + self.file.interval_ms + OVERDUE_MS
            || self.asked_agent(region).is_none()
        {
            return None;
        }
        let is_silent = self
            .lease_of(region)
            .is_some_and(|(lease, own)| lease.keeper(own).is_some_and(|keeper| !keeper.is_listening));
        let role = match side.failure {
            Some(_) => (is_silent && !self.file.has_members()).then_some(Role::Stopped),
            None => side.status.as_ref().map(|status| status.role),
        };
        role.map(|role| if role == Role::Stopped && side.is_changing() { Role::Starting } else { role })
    }

    /// The variables that the verbs of a side get from the record.
    pub fn variables(&self, region: &str) -> impl Iterator<Item = (String, String)> {
        // A file that names its driver was applied after the agents had learned the numbers.
        let sides = self.record.sides.iter().filter(|_| self.file.driver.is_some());
        let numbers =
            Vec::from_iter(sides.filter_map(|(region, side)| Some(format!("{region}={}", side.server?))));
        let seen = self
            .record
            .history
            .checksum
            .filter(|_| self.primary() == Some(region) && !self.record.is_promoting());
        [
            (SERVER_NUMBERS, Some(numbers.join(",")).filter(|text| !text.is_empty())),
            (
                NEXT_LEADER,
                self.next_leader()
                    .filter(|next| next.region == region)
                    .map(|next| next.value("host").to_owned()),
            ),
            (WATCHED, self.file.is_watched.then(|| true.to_string())),
            (SEEN_LOG, seen.map(|(position, checksum)| format!("{position}:{checksum}"))),
        ]
        .into_iter()
        .filter_map(|(name, value)| Some((name.to_owned(), value?)))
    }

    /// Whether the host of a side is heard, and its role is not known.
    pub fn is_about_to_answer(&self, region: &str) -> bool {
        self.has_agent(region) && self.has_keeper(region) && self.role(region).is_none()
    }

    /// Whether a side is the primary, and its present answer has all data that was ever seen.
    pub fn has_all_data(&self, region: &str) -> bool {
        let side = self.record.sides.get(region).filter(|_| self.primary() == Some(region));
        side.is_some_and(|side| side.has_all_data && side.is_current() && side.failure.is_none())
    }

    /// How old the data of a copy is, if clients can read there. Without a primary, no copy follows, and readers should stay.
    pub fn read_lag_ms(&self, region: &str) -> Option<u64> {
        let is_served = self.primary().is_some_and(|primary| self.role(primary) == Some(Role::Primary));
        let (lease, side) = self.lease_of(region)?;
        let is_usable = self.role(region) == Some(Role::Standby)
            && self.is_open(region)
            && lease.keeper(side)?.answers_clients();
        let own = self.record.sides.get(region).filter(|_| is_usable)?;
        let unapplied_ms = u64::from(own.status.as_ref()?.unapplied_s) * 1000;
        let apart_ms =
            if is_served && !self.follows(region) { own.asked_ms.saturating_sub(own.since_ms) } else { 0 };
        Some(self.record.behind_ms(region)?.max(unapplied_ms).max(apart_ms))
    }

    /// Whether a side is a copy that receives the primary's commits.
    pub fn follows(&self, region: &str) -> bool {
        let side = self.record.sides.get(region).filter(|side| side.relation == Relation::Copy);
        self.role(region) == Some(Role::Standby)
            && side.and_then(|side| side.status.as_ref()).is_some_and(|status| status.follows)
    }
}
