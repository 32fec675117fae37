//! A managed service together with its lease and its agents. The guard, requests of people and the pilot all ask here.

use std::cmp::Reverse;

use baton_lease::{Lease, MARGIN_MS, Progress};
use baton_plan::canary::Canary;
use baton_plan::duration::format;
use baton_plan::managed::{Job, Managed};

use crate::agents::state::Agent;
use crate::clients::Clients;
use crate::log::{Moment, MoveCause, Stamp};
use crate::managed::{Acceptance, Health, ManagedState, Role, Standing, Status, Task};
use crate::services::leases::unprotected_address;
use crate::services::moves::MoveState;
use crate::services::standing::{Records, Regions};
use crate::services::state::{Activity, Doubt, ServiceState, Services};

/// An answer of `status` decides nothing once the next one is this late.
const OVERDUE_MS: u64 = 5000;

/// A managed service at one time.
#[non_exhaustive]
pub struct ManagedService<'a> {
    /// Its name.
    pub name: &'a str,
    /// Its file.
    pub file: &'a Managed,
    /// Its record.
    pub record: &'a ManagedState,
    /// Its lease, if it has data.
    pub lease: Option<&'a Lease>,
    /// The time.
    pub now: Stamp,
    canary: Option<&'a Canary>,
    clients: &'a Clients,
    regions: Regions<'a>,
}

/// Why a side cannot become the writer now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Obstacle {
    /// Its agent is away.
    NoAgent,
    /// Its keeper is away, or cannot confirm a permit.
    NoKeeper,
    /// A step may still act on it.
    Busy,
    /// Its `status` has not answered.
    NoAnswer,
    /// It is stopped or starting.
    NotRunning,
    /// It would lose more than the objective. `None` if the loss is unknown.
    Loss(Option<u64>),
    /// Nothing can show that the writer has stopped answering clients.
    NoFence,
    /// It has `failover: never`.
    Never,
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
        let (file, lease, clients) = (service.managed.as_deref()?, record.lease(), record.clients());
        Some(ManagedService {
            name: &service.about.name,
            file,
            record: record.managed()?,
            lease,
            now: self.now,
            canary: service.canary.as_deref(),
            clients,
            regions: self.regions.clone(),
        })
    }

    /// The region in which a service would be after it has left a site.
    pub(crate) fn destination(&self, name: &str, is_left: impl Fn(&str) -> bool) -> Option<&'a str> {
        let Some(service) = self.managed(name) else { return self.active(name).next() };
        service.writer().filter(|writer| !is_left(writer)).or_else(|| service.likely_successor(is_left))
    }

    /// The managed service for which a plan was generated.
    pub(crate) fn owner_of_plan(&self, plan: &str) -> Option<ManagedService<'a>> {
        let (name, job) = Job::of_plan(plan)?;
        self.managed(name).filter(|service| service.file.has_plan(job))
    }
}

impl Services {
    /// The service and the task of a run.
    pub(crate) fn task<'a>(&self, plan: &'a str, run: &str) -> Option<(&'a str, &Task)> {
        let (name, _) = Job::of_plan(plan)?;
        Some((name, self.by_name.get(name)?.managed()?.tasks.get(run)?))
    }

    pub(crate) fn is_managed(&self, name: &str) -> bool {
        self.by_name.get(name).is_some_and(|record| record.managed.is_some())
    }

    /// Changes the record of a managed service. The sides that other features read follow its writer, or its shares.
    pub(crate) fn change_managed(
        &mut self,
        at: Moment,
        name: &str,
        by: Option<&str>,
        change: impl FnOnce(&mut ManagedState),
    ) {
        let Some(record) = self.get_mut(name) else { return };
        let Some(managed) = record.managed.as_mut() else { return };
        let before = digest(managed);
        change(managed);
        record.generation += u64::from(digest(managed) != before);
        let activity = |region: &String| {
            let is_in = managed.sides.get(region).and_then(|side| side.share.is_in());
            let is_active = is_in.or(managed.writer.as_ref().map(|writer| writer == region));
            is_active.map_or(Activity::Unknown(Doubt::Restored { was_active: None }), Activity::of)
        };
        for (region, activity) in
            Vec::from_iter(record.sides.keys().map(|region| (region.clone(), activity(region))))
        {
            if record.sides[&region].activity != activity {
                record.change(at, &region, by, |side| {
                    side.activate(at);
                    side.activity = activity;
                });
            }
        }
    }

    /// Follows the file of a service. One that becomes managed keeps its active side.
    pub(crate) fn register_managed(&mut self, at: Moment, name: &str, file: Option<&Managed>, is_new: bool) {
        let Some(record) = self.get_mut(name) else { return };
        let Some(file) = file else { return record.managed = None };
        let mut standing = record.sides.iter().filter(|(_, side)| side.may_be_active());
        let only = standing
            .next()
            .filter(|(_, side)| !is_new && side.activity == Activity::Active && standing.next().is_none());
        let writer = only
            .filter(|_| record.managed.is_none() && !file.is_active_active())
            .map(|(region, _)| region.clone());
        (record.outage, record.managed) = (None, record.managed.take().or(Some(Box::default())));
        record.sides.values_mut().for_each(|side| (side.isolated_by, side.is_isolated) = (None, false));
        let diverged = record.sides.iter_mut().filter_map(|(region, side)| {
            std::mem::take(&mut side.history.has_own_writes).then(|| region.clone())
        });
        let diverged = Vec::from_iter(diverged);
        self.change_managed(at, name, None, |managed| {
            managed.register(file, at.stamp.time_ms);
            writer.inspect(|writer| managed.set_writer(writer));
            managed
                .sides
                .iter_mut()
                .filter(|(region, _)| diverged.contains(region))
                .for_each(|(_, side)| side.standing = Standing::Diverged);
        });
    }
}

/// The facts to which an order of the pilot is tied. Positions and times change all the time, and the guard checks them.
fn digest(record: &ManagedState) -> impl PartialEq + use<> {
    let sides = record.sides.values().map(|side| {
        let answer = side
            .status
            .as_ref()
            .filter(|_| side.failure.is_none())
            .map(|status| (status.role, status.follows, status.commits, status.awaits.clone()));
        let share = (side.share.percent, side.share.drained_by.is_some(), side.share.is_sick);
        (answer, side.is_current(), side.standing, side.is_whole, side.may_discard, share)
    });
    (
        record.writer.clone(),
        record.pause.is_some(),
        Vec::from_iter(record.tasks.keys().cloned()),
        Vec::from_iter(sides),
    )
}

impl<'a> ManagedService<'a> {
    /// The region of the writer.
    pub fn writer(&self) -> Option<&'a str> {
        self.record.writer.as_deref()
    }

    /// Whether it only waits for its keepers to open their ports.
    pub fn is_being_deleted(&self) -> bool {
        self.lease.is_some_and(|lease| lease.lasts_ms().is_none())
    }

    /// The agent of a side, if it has ever joined in that region.
    pub fn agent(&self, region: &str) -> Option<&'a Agent> {
        let agent = self.regions.agents.by_name.get(&self.file.side(region)?.agent);
        agent.filter(|agent| agent.join.region == region)
    }

    /// Whether the agent of a side takes steps.
    pub fn has_agent(&self, region: &str) -> bool {
        self.agent(region).is_some_and(|agent| self.is_able(agent))
    }

    pub(crate) fn takes_steps(&self, agent: &str) -> bool {
        self.regions.agents.by_name.get(agent).is_some_and(|agent| self.is_able(agent))
    }

    fn is_able(&self, agent: &Agent) -> bool {
        agent.live && !agent.is_drained() && !self.is_declared_lost(&agent.join.region)
    }

    /// Whether the host of a side is on, and its keeper is not heard.
    pub fn lacks_only_keeper(&self, region: &str) -> bool {
        self.has_agent(region) && !self.has_keeper(region)
    }

    /// The agent that answers `status` for a side.
    pub fn asked_agent(&self, region: &str) -> Option<&'a Agent> {
        let own = self.agent(region).filter(|agent| agent.live);
        match self.file.is_active_active() {
            true => own.filter(|_| !self.is_given_up(region)).or_else(|| self.runner(region)).or(own),
            false => own,
        }
    }

    /// The agent that changes the share of a side. A sick side may have died, and so may the one whose share changes.
    pub fn runner(&self, region: &str) -> Option<&'a Agent> {
        let of_sides = self.file.sides.iter().filter_map(|side| self.agent(&side.region));
        let is_heard = |agent: &&Agent| !self.is_given_up(&agent.join.region);
        let named = of_sides.filter(|agent| self.is_able(agent)).max_by_key(|agent| {
            let place = agent.join.region.as_str();
            let record = self.record.sides.get(place);
            let rank = record
                .map(|own| (own.failure.is_none(), !own.share.is_sick, place != region, own.answered_ms));
            (is_heard(agent), rank)
        });
        // An agent that the file does not name runs its commands only if its canary has reached a side.
        let senders = self.clients.worked.keys();
        let mut senders = senders
            .filter_map(|sender| self.regions.agents.in_region(sender).find(|agent| agent.live))
            .filter(|agent| self.is_able(agent));
        let mut all_senders = senders.clone();
        named
            .filter(is_heard)
            .or_else(|| senders.rfind(is_heard))
            .or(named)
            .or_else(|| all_senders.next_back())
    }

    /// Whether the service is down, and the canary of a region is no longer reported. Clients cannot wait for the end of that agent's lease.
    fn is_given_up(&self, region: &str) -> bool {
        self.record.health == Health::Down
            && self
                .canary
                .is_some_and(|canary| canary.from.is_empty() || canary.from.iter().any(|own| own == region))
            && self.clients.worked.contains_key(region)
            && self.clients.results.iter().all(|result| result.sender != region)
    }

    /// The last answer of a side's `status`, also from before a change, unless the next one has failed or is overdue.
    pub fn last_status(&self, region: &str) -> Option<&'a Status> {
        let side = self.record.sides.get(region).filter(|side| side.failure.is_none())?;
        side.status
            .as_ref()
            .filter(|_| self.now.time_ms <= side.answered_ms + self.file.interval_ms + OVERDUE_MS)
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

    /// Whether the region of a side is silent, or a person has declared it lost.
    pub fn is_gone(&self, region: &str) -> bool {
        self.regions.is_silent(region) || self.is_declared_lost(region)
    }

    /// The region of the writer, if that is gone and the service does not serve.
    pub(crate) fn lost_writer(&self) -> Option<&'a str> {
        self.writer().filter(|writer| !self.record.health.serves() && self.is_gone(writer))
    }

    /// The lease, and the place of a side in it.
    pub fn lease_of(&self, region: &str) -> Option<(&'a Lease, baton_lease::Side)> {
        self.lease.and_then(|lease| Some((lease, lease.side_in(region)?)))
    }

    /// Whether the permit lets clients reach a side. Without a permit, nothing closes it.
    pub fn is_open(&self, region: &str) -> bool {
        self.lease_of(region).and_then(|(lease, side)| Some(lease.permit()?.opens(side))).unwrap_or(true)
    }

    /// Whether the keeper of a side is heard, and can confirm a permit.
    pub fn has_keeper(&self, region: &str) -> bool {
        self.lease_of(region)
            .is_some_and(|(lease, side)| lease.keeper(side).is_some() && !lease.has_fault(side))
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
            Some(_) => is_silent.then_some(Role::Stopped),
            None => side.status.as_ref().map(|status| status.role),
        };
        role.map(|role| if role == Role::Stopped && side.is_changing() { Role::Starting } else { role })
    }

    /// Whether a side is the writer, and its present answer has all data that was ever seen.
    pub fn is_whole(&self, region: &str) -> bool {
        let side = self.record.sides.get(region).filter(|_| self.writer() == Some(region));
        side.is_some_and(|side| side.is_whole && side.is_current() && side.failure.is_none())
    }

    /// Whether a side is a copy that receives the writer's commits.
    pub fn follows(&self, region: &str) -> bool {
        let side = self.record.sides.get(region).filter(|side| side.standing == Standing::Copy);
        self.role(region) == Some(Role::Standby)
            && side.and_then(|side| side.status.as_ref()).is_some_and(|status| status.follows)
    }

    /// The time of writes that a move to this side would lose at most, if the writer were fenced now.
    pub fn loss_ms(&self, region: &str) -> Option<u64> {
        self.loss_without_ms(region, |_| false)
    }

    /// The same if the sides in some regions could not be asked after the fence.
    pub(crate) fn loss_without_ms(&self, region: &str, is_lost: impl Fn(&str) -> bool) -> Option<u64> {
        let writer = self.writer()?;
        if writer != region && self.has_all_commits(region, is_lost) {
            return Some(0);
        }
        let closed = self.record.sides.get(writer)?.closed.filter(|_| !self.has_gap(writer));
        let stopped = self
            .record
            .history
            .last_seen()
            .filter(|_| self.role(writer) == Some(Role::Stopped) && self.is_whole(writer));
        let idle = self.record.sides.get(writer)?.idle.filter(|_| self.role(writer).is_some());
        let ends = [closed.or(stopped).unwrap_or(self.now)].into_iter().chain(idle);
        ends.filter_map(|end| self.record.loss_ms(region, end)).min()
    }

    /// Whether commits wait for this copy, or for another one in its place.
    pub fn is_awaited(&self, region: &str) -> bool {
        let history = &self.record.history;
        history.awaited().is_some_and(|awaited| awaited.contains(region))
            && self.record.intact_position(region) >= history.confirmed_by([region].into_iter())
    }

    /// Any awaited copy may be the only one with a commit, so each must answer. Their positions are comparable only after the fence.
    fn has_all_commits(&self, region: &str, is_lost: impl Fn(&str) -> bool) -> bool {
        let Some(awaited) = self.record.history.awaited() else { return false };
        let awaited = awaited.iter().map(String::as_str);
        let closed = self.writer().and_then(|writer| self.record.sides.get(writer)?.closed);
        // An answer from after the fence stays true, even if its side is lost later.
        let is_final = |other: &str| {
            let side = self.record.sides.get(other).filter(|side| side.failure.is_none());
            side.zip(closed).is_some_and(|(side, closed)| side.asked_ms > closed.time_ms + MARGIN_MS)
        };
        let answers = |other: &str| {
            self.record.intact_position(other).is_some()
                && (other == region || is_final(other) || self.role(other).is_some() && !is_lost(other))
        };
        awaited.clone().all(answers)
            && match closed.is_some() {
                true => self.record.intact_position(region) >= self.record.history.confirmed_by(awaited),
                false => self.is_awaited(region),
            }
    }

    /// The better successor has the lower rank: it loses less, has more data, or comes earlier in the file.
    pub fn rank(&self, region: &str) -> impl Ord + use<> {
        let place = self.file.sides.iter().position(|side| side.region == region);
        (self.loss_ms(region).unwrap_or(u64::MAX), Reverse(self.record.intact_position(region)), place)
    }

    /// The side that would probably take over if these regions were lost. Positions change all the time, so they do not count.
    pub fn likely_successor(&self, is_lost: impl Fn(&str) -> bool) -> Option<&'a str> {
        let sides = self.file.sides.iter().filter(|side| side.may_take_over).map(|side| side.region.as_str());
        let left = sides.filter(|region| self.writer() != Some(region) && !is_lost(region));
        left.min_by_key(|region| {
            (self.obstacle(region).is_some(), !self.is_witness(region), !self.follows(region))
        })
    }

    /// Whether the keeper of a side could end the writer's permit by waiting.
    pub fn is_witness(&self, region: &str) -> bool {
        self.lease_of(region).is_some_and(|(lease, side)| lease.witnesses().contains(side))
    }

    /// Whether a side may be the writer.
    pub fn may_take_over(&self, region: &str) -> bool {
        self.writer() == Some(region) || self.file.side(region).is_some_and(|side| side.may_take_over)
    }

    /// A side that must be closed before this one serves, and cannot be: the writer, or the goal of an earlier move.
    pub fn unfenced(&self, region: &str) -> Option<&'a str> {
        let holder = self.lease.and_then(|lease| {
            let holder = lease.permit()?.holder;
            matches!(lease.ending(holder), Progress::Blocked(_)).then(|| lease.regions()[holder].as_str())
        });
        self.writer().into_iter().chain(holder).find(|other| *other != region && !self.can_fence(other))
    }

    /// Whether clients can reach a side past its keeper.
    pub(crate) fn has_gap(&self, region: &str) -> bool {
        let Some((lease, side)) = self.lease_of(region) else { return false };
        (lease.coverage(side).has_gap() || self.unprotected_address(region).is_some())
            && !lease.is_declared_off(side)
    }

    /// The host and the port of a side, if its keeper is heard and does not protect them.
    pub(crate) fn unprotected_address(&self, region: &str) -> Option<String> {
        let (lease, side) = self.lease_of(region)?;
        unprotected_address(&self.file.side(region)?.values, lease.keeper(side)?)
    }

    /// Whether Baton can make sure that a side answers no client, without stopping it.
    pub fn can_fence(&self, region: &str) -> bool {
        let can_end = self
            .lease_of(region)
            .is_some_and(|(lease, side)| !matches!(lease.ending(side), Progress::Blocked(_)));
        self.is_declared_lost(region)
            || can_end && (!self.has_gap(region) || self.role(region) == Some(Role::Stopped))
    }

    /// Why a side cannot become the writer now without a person.
    pub fn obstacle(&self, region: &str) -> Option<Obstacle> {
        self.obstacle_despite(region, None)
    }

    pub(crate) fn obstacle_despite(&self, region: &str, acceptance: Option<Acceptance>) -> Option<Obstacle> {
        let side = self.record.sides.get(region)?;
        let loss_ms = self.loss_ms(region);
        let is_accepted = acceptance.is_some_and(|Acceptance(position)| side.position() >= position);
        Some(match self.role(region) {
            _ if !self.may_take_over(region) => Obstacle::Never,
            _ if !self.has_agent(region) => Obstacle::NoAgent,
            _ if side.is_changing() => Obstacle::Busy,
            None => Obstacle::NoAnswer,
            _ if !self.file.has_data() => return None,
            _ if !self.has_keeper(region) => Obstacle::NoKeeper,
            Some(Role::Stopped | Role::Starting) => Obstacle::NotRunning,
            _ if !is_accepted && loss_ms.is_none_or(|ms| Some(ms) > self.file.rpo_ms) => {
                Obstacle::Loss(loss_ms)
            }
            _ if self.unfenced(region).is_some() => Obstacle::NoFence,
            _ => return None,
        })
    }

    /// An obstacle as a sentence for people.
    pub fn describe(&self, region: &str, obstacle: Obstacle) -> String {
        let agent = self.file.side(region).map_or("", |side| &side.agent);
        let failure = self.record.sides.get(region).and_then(|side| side.failure.as_ref());
        match (obstacle, failure) {
            (Obstacle::NoAgent, _) => format!("{region} has no agent {agent} that takes steps"),
            (Obstacle::NoKeeper, _) => format!("{region} has no keeper that confirms the lease"),
            (Obstacle::Busy, _) => format!("a step is changing {region}"),
            (Obstacle::NoAnswer, Some((why, _))) => format!("`status` fails in {region}: {why}"),
            (Obstacle::NoAnswer, None) => format!("`status` has not answered in {region}"),
            (Obstacle::NotRunning, _) => {
                format!("{region} is {}", self.role(region).map_or("not running", Role::word))
            }
            (Obstacle::Loss(None), _) => format!("it is unknown how much {region} would lose"),
            (Obstacle::Loss(Some(ms)), _) => {
                let rpo = format(self.file.rpo_ms.unwrap_or(0));
                format!(
                    "{region} would lose up to {} of writes, and the objective is {rpo}",
                    format(ms.next_multiple_of(100))
                )
            }
            (Obstacle::NoFence, _) => {
                format!(
                    "Baton cannot make sure that {} takes no writes",
                    self.unfenced(region).or(self.writer()).unwrap_or_default()
                )
            }
            (Obstacle::Never, _) => format!("{region} has `failover: never`"),
        }
    }

    /// The command with which a person removes an obstacle.
    pub fn remedy(&self, region: &str, obstacle: Obstacle) -> String {
        let name = self.name;
        match (obstacle, self.unfenced(region)) {
            (Obstacle::Loss(_), None) => {
                format!("baton service move {name} --to {region} --accept-loss")
            }
            (Obstacle::Loss(_) | Obstacle::NoFence, Some(other)) if self.lacks_only_keeper(other) => {
                format!("on the host in {other}: systemctl status baton-keeper")
            }
            (Obstacle::Loss(_) | Obstacle::NoFence, Some(other)) => {
                format!("baton service set {name} {other} inactive --reason \"…\"")
            }
            (Obstacle::NoAgent, _) if self.agent(region).is_some_and(|agent| !agent.live) => {
                format!("on the host in {region}: systemctl status baton-agent")
            }
            (Obstacle::NoAgent, _) if let Some(agent) = self.agent(region).filter(|agent| agent.drained) => {
                format!("baton agent resume {}", agent.join.instance.agent)
            }
            (Obstacle::NoAgent, _) => "baton agent list".to_owned(),
            _ => format!("baton service show {name}"),
        }
    }
}
