//! The facts about one managed service, in the words of the table.

use std::collections::{BTreeSet, VecDeque};

use baton_engine::clients::CanaryFailure;
use baton_engine::managed::{Commits, EndedTask, Role, SideState, Task};
use baton_engine::services::ManagedService;
use baton_engine::{Stamp, State};
use baton_lease::{Health as Ports, Lease};
use baton_plan::managed::Job;

use crate::canary::Results;

/// How long the primary may take to come back while a copy could take over.
pub(crate) const MINUTE_MS: u64 = 60_000;
const MAX_BACKOFF_MS: u64 = 30_000;
/// Runs that begin within this time of each other's end are repetitions.
const STREAK_GAP_MS: u64 = MAX_BACKOFF_MS + 10_000;
/// Crashes and moves are counted over this time.
const WINDOW_MS: u64 = 10 * MINUTE_MS;
const MAX_IN_WINDOW: usize = 3;
/// A writer that seems to serve is replaced after canaries in this many regions have failed for this long.
const MIN_WITNESSES: usize = 2;
const UNSERVED_MS: u64 = 15_000;
/// The loss that Baton must assume when it replaces a writer that hangs, because that may still take writes.
pub const HANG_LOSS_MS: u64 = UNSERVED_MS + 5000;

pub(crate) struct Facts<'a> {
    pub(crate) state: &'a State,
    pub(crate) service: ManagedService<'a>,
    pub(crate) canary: Results<'a>,
    pub(crate) now_ms: u64,
    /// Empty while it is not known.
    pub(crate) writer: &'a str,
}

impl<'a> Facts<'a> {
    pub(crate) fn of(state: &'a State, name: &str, now: Stamp) -> Option<Facts<'a>> {
        let service = state.managed(name, now)?;
        Some(Facts {
            state,
            canary: Results::of(state, name)?,
            now_ms: service.now.time_ms,
            writer: service.writer().unwrap_or_default(),
            service,
        })
    }

    /// The regions of all sides, in the order of the file.
    pub(crate) fn regions(&self) -> impl Iterator<Item = &'a str> + Clone + use<'a> {
        self.service.file.sides.iter().map(|side| side.region.as_str())
    }

    pub(crate) fn others(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        let writer = self.writer;
        self.regions().filter(move |region| *region != writer)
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
        self.service.lease_of(region).map(|(lease, side)| lease.health(side)).unwrap_or_default()
    }

    /// Since when the lease has shown the same about the clients of the writer.
    pub(crate) fn ports_since_ms(&self) -> u64 {
        self.state.service(self.service.name).map_or(0, |(_, record)| record.ports_since_ms(self.writer))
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

    /// Since when nothing has changed about the writer or its ports.
    pub(crate) fn settled_ms(&self) -> u64 {
        let writer = self.service.record.sides.get(self.writer);
        writer.map_or(0, |side| side.since_ms.max(side.changed_ms).max(self.ports_since_ms()))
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

    /// Whether clients reach the writer. `None` if Baton cannot tell.
    pub(crate) fn serves(&self) -> Option<bool> {
        match (self.ports(self.writer), self.service.role(self.writer)) {
            (Ports::Closed | Ports::Following | Ports::RunOut | Ports::Down, _) => Some(false),
            (_, Some(Role::Stopped | Role::Standby | Role::Starting)) => Some(false),
            // Its promotion may have succeeded after its agent fell silent.
            (Ports::Serving, _)
                if self.service.record.is_promoting() && !self.service.has_agent(self.writer) =>
            {
                None
            }
            _ if self.service.record.is_promoting() => Some(false),
            (Ports::Serving, _) | (Ports::Unwatched, Some(Role::Primary)) => Some(true),
            _ => None,
        }
    }

    /// Whether the writer must be replaced. Without data, a writer that nobody can ask is no risk.
    pub(crate) fn is_down(&self) -> bool {
        let is_gone = || !self.has_data() && self.service.agent(self.writer).is_none_or(|agent| !agent.live);
        self.serves() == Some(false) || is_gone() || self.is_useless()
    }

    /// Whether the canary is not served, and `status` shows no commit of another client either.
    pub(crate) fn fails_clients(&self) -> bool {
        let is_quiet =
            |writer: &SideState| self.now_ms > writer.committed_ms + 2 * self.service.file.interval_ms;
        self.canary.outage().is_some() && self.service.record.sides.get(self.writer).is_some_and(is_quiet)
    }

    /// Whether `status` counts commits itself, or a position has risen. Otherwise it may report a constant.
    pub(crate) fn has_shown_a_commit(&self) -> bool {
        let counts = |side: &SideState| side.status.as_ref().is_some_and(|status| status.committed.is_some());
        self.service.record.sides.values().any(|side| side.committed_ms > 0 || counts(side))
    }

    /// The senders that were not served for long enough, while the writer was open and nobody committed.
    fn witnesses(&self) -> impl Iterator<Item = &'a CanaryFailure> {
        let ports_ms = self.ports_since_ms();
        let writer = self.service.record.sides.get(self.writer).filter(|writer| {
            matches!(self.ports(self.writer), Ports::Serving | Ports::Unwatched)
                && (self.is(self.writer, Role::Primary) || writer.failure.is_some())
                && self.commits() != Some(Commits::Blocked)
        });
        let quiet_ms =
            writer.map(|side| ports_ms.max(side.committed_ms).max(side.changed_ms).max(side.restarted_ms));
        self.canary.witnesses().filter(move |failure| {
            quiet_ms.is_some_and(|ms| self.now_ms >= ms.max(failure.since_ms) + UNSERVED_MS)
        })
    }

    /// Whether the writer seems to serve, and its clients show that it does not.
    pub(crate) fn is_useless(&self) -> bool {
        self.witnesses().count() >= MIN_WITNESSES
    }

    /// Whether the regions that the writer does not serve reach this side. Without data, its server does not run yet.
    pub(crate) fn would_help(&self, region: &str) -> bool {
        let has_address = self.service.file.side(region).and_then(|side| side.address()).is_some();
        let reaches = |failure: &&CanaryFailure| {
            !has_address || failure.successors.get(region).is_some_and(|is_open| *is_open || !self.has_data())
        };
        !self.is_useless() || self.witnesses().filter(reaches).count() >= MIN_WITNESSES
    }

    /// Whether the writer serves, and its own present answer says that it has all data.
    pub(crate) fn is_sound(&self) -> bool {
        self.serves() == Some(true)
            && self.is(self.writer, Role::Primary)
            && (!self.has_data() || self.service.is_whole(self.writer))
    }

    pub(crate) fn commits(&self) -> Option<Commits> {
        self.is(self.writer, Role::Primary).then(|| self.side(self.writer).status.as_ref()?.commits)?
    }

    /// The copies for which commits wait, if `status` names them.
    pub(crate) fn awaited(&self) -> Option<&'a BTreeSet<String>> {
        self.commits().and_then(|_| self.side(self.writer).status.as_ref()?.awaits.as_ref())
    }

    /// For how long the writer has not been known to serve.
    pub(crate) fn outage_ms(&self) -> u64 {
        let record = self.service.record;
        let heard_ms = || match record.sides.get(self.writer) {
            Some(writer) if writer.failure.is_none() => writer.answered_ms.max(writer.changed_ms),
            Some(writer) => writer.failure.as_ref().map_or(0, |(_, since_ms)| *since_ms),
            None => record.sides.values().map(|side| side.changed_ms).max().unwrap_or(0),
        };
        let since_ms =
            record.down_since.map(|since| since.time_ms).or_else(|| self.serves().is_none().then(heard_ms));
        since_ms.map_or(0, |since_ms| self.now_ms.saturating_sub(since_ms))
    }

    pub(crate) fn is_overdue(&self) -> bool {
        self.outage_ms() >= MINUTE_MS
    }

    pub(crate) fn moving(&self) -> Option<&'a Task> {
        self.state.managed_move(self.service.name).map(|(_, task)| task)
    }

    /// Whether a run or an attempt is at work on a side. `route` changes no server, so it holds up only itself.
    pub(crate) fn is_busy(&self, region: &str, job: Job) -> bool {
        let conflicts = |task: &Task| task.side == region && (task.job == Job::Route) == (job == Job::Route);
        self.side(region).is_changing() || self.service.record.tasks.values().any(conflicts)
    }

    /// The latest runs of a job on a side that have repeated each other, the newest first.
    pub(crate) fn streak(&self, job: Job, region: &str) -> Vec<&'a EndedTask> {
        let running = self.service.record.tasks.values().find(|task| task.job == job && task.side == region);
        let mut next_ms = running.map_or(self.now_ms, |task| task.began_ms);
        let own = self.ended().iter().rev().filter(|one| one.task.job == job && one.task.side == region);
        // A new primary is a new reason to follow.
        own.take_while(|one| job != Job::Follow || one.task.from == self.writer)
            .take_while(|one| {
                std::mem::replace(&mut next_ms, one.task.began_ms) <= one.ended_ms + STREAK_GAP_MS
            })
            .collect()
    }

    /// Whether a run may begin now. Each repetition waits twice as long, also after a success that has not lasted.
    pub(crate) fn is_due(&self, job: Job, region: &str) -> bool {
        let mut streak = self.streak(job, region);
        // Clients wait for this one.
        if job == Job::Synchronize && self.commits() == Some(Commits::Blocked) {
            streak = streak.into_iter().take_while(|one| one.failure.is_some()).collect();
        }
        let backoff_ms = (500_u64 << streak.len().min(8)).min(MAX_BACKOFF_MS);
        self.service.file.has_plan(job)
            && (self.service.has_agent(region) || matches!(job, Job::Drain | Job::Admit))
            && !self.is_busy(region, job)
            && streak.first().is_none_or(|last| self.now_ms >= last.ended_ms + backoff_ms)
    }

    pub(crate) fn has_just_failed(&self, job: Job, region: &str) -> bool {
        self.streak(job, region).first().is_some_and(|last| last.failure.is_some())
    }

    fn ended(&self) -> &'a VecDeque<EndedTask> {
        &self.service.record.ended
    }

    /// Whether three of these runs had ended within the ten minutes up to this time.
    fn happens_often(&self, at_ms: u64, counts: impl Fn(&EndedTask) -> bool) -> bool {
        let recent =
            self.ended().iter().filter(|one| (one.ended_ms..one.ended_ms + WINDOW_MS).contains(&at_ms));
        recent.filter(|one| counts(one)).count() >= MAX_IN_WINDOW
    }

    /// Whether Baton has moved the service three times in ten minutes. One that is `beside` another only follows that.
    pub(crate) fn is_flapping(&self) -> bool {
        self.service.file.beside.is_none() && self.happens_often(self.now_ms, is_failover)
    }

    /// Whether the failover before the last one was already the third in ten minutes.
    pub(crate) fn has_flapped_before(&self) -> bool {
        let before = self.ended().iter().rev().filter(|one| is_failover(one)).nth(1);
        before.is_some_and(|before| self.happens_often(before.ended_ms, is_failover))
    }

    /// Whether the writer has had its chance: a minute, one start that failed, or three crashes in ten minutes.
    pub(crate) fn has_had_its_chance(&self) -> bool {
        let is_restart = |one: &EndedTask| {
            one.task.job == Job::Start && one.task.side == self.writer && one.task.from == self.writer
        };
        let is_restarting = self.is_busy(self.writer, Job::Start) || self.is(self.writer, Role::Starting);
        let has_lost_data =
            self.has_data() && self.is_running(self.writer) && !self.service.is_whole(self.writer);
        self.is_overdue()
            || self.is_useless()
            || has_lost_data && !self.service.record.is_promoting()
            || !is_restarting
                && !self.is(self.writer, Role::Primary)
                && ([Job::Start, Job::Move].into_iter().any(|job| self.has_just_failed(job, self.writer))
                    || self.happens_often(self.now_ms, is_restart))
    }

    pub(crate) fn is_running(&self, region: &str) -> bool {
        self.is(region, Role::Primary) || self.is(region, Role::Standby)
    }

    /// The side that could take over within the objective, and loses least. A writer that has lost data waits a minute for a copy.
    pub(crate) fn successor(&self) -> Option<&'a str> {
        let competes = self.has_data() && !self.service.is_whole(self.writer) && self.is_overdue();
        let sides = self.others().chain(competes.then_some(self.writer));
        let fit = sides.filter(|region| {
            self.service.file.beside.is_none()
                && self.service.obstacle(region).is_none()
                && self.would_help(region)
        });
        fit.min_by_key(|region| (self.has_just_failed(Job::Move, region), self.service.rank(region)))
    }

    /// A service that it needs, and that does not serve or is being moved.
    pub(crate) fn missing_need(&self) -> Option<&'a str> {
        let mut needs = self.state.service(self.service.name)?.0.needs.iter();
        // Without a lease, the record counts a side as serving until its whole region is silent.
        let is_down = |need: &str| {
            let facts = Facts::of(self.state, need, self.service.now);
            facts.is_some_and(|need| !need.has_data() && !need.writer.is_empty() && need.is_down())
        };
        needs
            .find(|need| self.state.serves(need) != Some(true) || self.state.is_moving(need) || is_down(need))
            .map(String::as_str)
    }

    /// The part of its outage in which it has not waited for a managed service that it needs. That one calls people itself.
    pub(crate) fn own_outage_ms(&self) -> u64 {
        let record = |need: &str| self.state.service(need)?.1.managed();
        if self.missing_need().and_then(record).is_some() {
            return 0;
        }
        let needs = self.state.service(self.service.name).into_iter().flat_map(|(file, _)| &file.needs);
        let ended = needs.filter_map(|need| record(need)).flat_map(|need| &need.ended);
        let moved_ms = ended.filter(|one| one.task.job == Job::Move).map(|one| one.ended_ms).max();
        self.outage_ms().min(self.now_ms.saturating_sub(moved_ms.unwrap_or(0)))
    }

    /// For how long no service that it needs has had an outage. Such an outage explains its errors, and calls people itself.
    pub(crate) fn needs_served_for_ms(&self) -> u64 {
        let needs = self.state.service(self.service.name).into_iter().flat_map(|(file, _)| &file.needs);
        let outages = needs.filter_map(|need| self.state.service(need)?.1.clients().outages.back());
        let lengths =
            outages.map(|last| last.ended.map_or(0, |ended| self.now_ms.saturating_sub(ended.time_ms)));
        lengths.min().unwrap_or(u64::MAX)
    }

    /// The region in which the service named by `beside` serves, if this one has a side there.
    pub(crate) fn beside(&self) -> Option<&'a str> {
        let other = self.service.file.beside.as_ref().filter(|_| self.missing_need().is_none())?;
        self.regions().find(|region| self.state.serves_in(other, region))
    }
}

fn is_failover(EndedTask { task, failure, .. }: &EndedTask) -> bool {
    task.job == Job::Move && task.is_automatic && task.from != task.side && failure.is_none()
}
