//! Guard rule 17: a step of a managed service makes no second writer, and no loss that nobody has accepted. It never asks:
//! it waits, or ends its run.

mod legacy;

use baton_lease::{Lease, Progress};
use baton_plan::managed::{Job, Verb};
use baton_plan::plan::StepIndex;

use crate::agents::wanted::WantedAgents;
use crate::log::Mode;
use crate::managed::{Clearance, DRAIN_MS, EntryPoint, Relation, Role, ShareChange, Standing, Task};
use crate::run::reason::Reason;
use crate::run::step::Status;
use crate::schedule::blocker::Blocker;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;
use crate::services::managed::{ManagedService, Obstacle};
use crate::services::moves::Wait;

/// How long a step waits for an answer of `status`, or for its copy to catch up.
const PATIENCE_MS: u64 = 10_000;
/// How long a promotion waits for the last position of a side whose host answers.
const FINAL_POSITION_MS: u64 = 2000;
/// How long a side without data may be starting, and how long it may then fail its canary.
const START_MS: u64 = 300_000;
const PROOF_MS: u64 = 60_000;
const RECHECK_MS: u64 = 250;
/// An attempt that is taken back, or that its agent cannot start, is made only once more.
const MAX_ATTEMPTS: usize = 2;

/// One step of one task.
struct Judge<'a> {
    service: ManagedService<'a>,
    task: &'a Task,
    is_graceful: bool,
    runnable_ms: u64,
}

impl Transition<'_> {
    /// The verdict about a step, if its run belongs to a managed service.
    pub(super) fn judge_managed(&self, index: StepIndex) -> Option<Verdict> {
        let (name, task) = self.services.task(&self.run.plan, &self.run.id)?;
        let (state, verb) = (&self.run.steps[index], Verb::of_step(&self.step(index).name)?);
        let Some(service) = self.records().managed(name) else {
            return Some(refuse("the service is no longer managed"));
        };
        if self.reconciliation.unconfirmed.is_some() {
            return Some(Verdict::Refuse(Reason::DataConfirmation));
        }
        let is_graceful = self.run.mode == Mode::Graceful;
        if task.job == Job::Move && !task.is_automatic && index == 0 {
            // The keeper of a service that has just moved may not have seen its server yet.
            let records = self.records();
            let mut ended = records.needs(name).filter_map(|need| records.managed(need)?.record.ended.back());
            let is_settling = ended.any(|last| self.now_ms() < last.ended_ms + PATIENCE_MS);
            match records.judge_needs(name, self.run.started.index) {
                Some(wait @ Wait::Moving { .. }) => {
                    return Some(Verdict::Wait(Blocker::Guard(wait.to_string().into())));
                }
                Some(wait) if is_graceful && is_settling => {
                    return Some(Verdict::WaitUntil(self.now_ms() + RECHECK_MS, wait.to_string().into()));
                }
                Some(wait) if is_graceful => return Some(refuse(wait.to_string())),
                _ => {}
            }
        }
        if verb == Verb::Maintain && service.record.open_restart().is_none_or(|restart| !restart.maintains) {
            return Some(Verdict::Skip("no restart asks for it".to_owned().into()));
        } else if verb == Verb::Maintain
            && let Some(other) = self
                .records()
                .neighbours(&service, &task.side)
                .iter()
                .find(|other| other.relies_on(&task.side))
        {
            return Some(refuse(format!("its host has the primary of {}", other.name)));
        }
        let member =
            Verb::member_of_step(&self.step(index).name).and_then(|place| service.file.members.get(place));
        if let Some(member) = member.filter(|member| member.region != task.side || !service.can_act(member)) {
            let why = if member.region == task.side { "takes no steps" } else { "is in the other side" };
            return Some(Verdict::Skip(format!("{} {why}", member.agent).into()));
        }
        // The next run of a cluster chooses another member.
        let absent = service.file.members.iter().filter(|member| !service.can_act(member)).find(|member| {
            matches!(self.available().wanted_agents(index, &task.side), Some(WantedAgents::Name(agent)) if agent == member.agent)
        });
        let judge =
            Judge { service, task, is_graceful, runnable_ms: state.runnable_ms.unwrap_or(task.began_ms) };
        Some(match judge.judge(verb).err() {
            None if let Some(member) = absent => refuse(format!("{} takes no steps", member.agent)),
            None if state.status == Status::Waiting && state.attempts.len() >= MAX_ATTEMPTS => {
                refuse(state.attempt().and_then(|attempt| attempt.reason_text()).unwrap_or_default())
            }
            verdict => verdict.unwrap_or(Verdict::Go),
        })
    }
}

fn refuse(reason: impl Into<String>) -> Verdict {
    Verdict::Refuse(reason.into().into())
}

fn skip(reason: impl Into<String>) -> Result<(), Verdict> {
    Err(Verdict::Skip(reason.into().into()))
}

fn require(condition: bool, otherwise: impl FnOnce() -> Verdict) -> Result<(), Verdict> {
    if condition { Ok(()) } else { Err(otherwise()) }
}

impl Judge<'_> {
    /// `Ok` lets the agent act.
    fn judge(&self, verb: Verb) -> Result<(), Verdict> {
        let (service, Task { job, from, side, .. }) = (&self.service, self.task);
        if verb == Verb::Verify {
            return Err(self.verify());
        } else if *job == Job::Stop && self.task.is_for_restart {
            return self.take_out(verb);
        } else if let Some(ShareChange { agent, .. }) = &self.task.share {
            return require(service.takes_steps(agent), || {
                refuse(format!("{from} has no agent {agent} that takes steps"))
            });
        }
        require(service.primary() == Some(from), || {
            refuse(format!("{from} is no longer known to be the primary"))
        })?;
        let is_goal = service
            .record
            .tasks
            .values()
            .any(|task| task.job == Job::Move && task.side == *side && task.from != *side);
        require(*job == Job::Move || !is_goal, || refuse(format!("a move to {side} replaces it")))?;
        match (job, verb) {
            (Job::Move, Verb::Start) => {
                if !service.file.has_data() {
                    self.require_no_objection()?;
                }
                match self.role(side)? {
                    Role::Stopped => self.start(),
                    role => skip(format!("{side} is {}", role.word())),
                }
            }
            (_, Verb::Start) => match service.role(side) {
                None | Some(Role::Stopped) => self.start(),
                Some(_) if service.needs_start(side) => self.require_idle(side),
                Some(role) => skip(format!("{side} is {}", role.word())),
            },
            (_, Verb::Check | Verb::Prepare) => {
                self.require_no_objection()?;
                self.require_idle(if verb == Verb::Check { side } else { from })
            }
            (Job::Move, Verb::Stop) if !self.is_graceful => skip("the lease fences the primary"),
            (Job::Move, Verb::Stop) => {
                self.require_idle(from)?;
                self.require_no_objection()?;
                // A stop ends only the leader of a cluster.
                let is_fence = !service.file.has_members() || service.can_end_permit(from);
                self.require_successor(is_fence.then_some(Obstacle::NoFence).as_slice())?;
                self.require_hold()
            }
            (_, Verb::Stop) => {
                let is_fenced = service.record.tasks.values().any(|task| service.is_rescuing(task));
                require(side != from || is_fenced, || refuse(format!("{side} is the primary")))?;
                self.require_idle(side)
            }
            (_, Verb::Fence) => self.fence(),
            (_, Verb::Promote) => self.promote(),
            (_, Verb::Follow) => self.follow(),
            _ => {
                require(side == from, || refuse(format!("{side} is not the primary")))?;
                self.require_idle(side)
            }
        }
    }

    /// A restart stops and maintains only a side that clients do not need.
    fn take_out(&self, verb: Verb) -> Result<(), Verdict> {
        let (service, side) = (&self.service, &self.task.side);
        if !service.record.is_leaving(side) {
            return skip("the restart has ended");
        }
        self.require_idle(side)?;
        let Some(primary) = service.primary() else {
            let is_out = service.record.sides[side].share.is_in() == Some(false);
            return require(is_out, || refuse(format!("{side} takes traffic")));
        };
        require(!service.relies_on(side), || refuse(format!("{side} is needed as the primary")))?;
        require(service.role(primary) == Some(Role::Primary), || {
            self.wait(
                if service.role(primary).is_none() { PATIENCE_MS } else { 0 },
                format!("{primary} is not known to serve"),
            )
        })?;
        require(verb == Verb::Stop || self.role(side)? == Role::Stopped, || {
            self.wait(PATIENCE_MS, format!("`stop` has not ended the server in {side}"))
        })
    }

    /// Waits until the step has been runnable for this long, and then ends the run.
    fn wait(&self, patience_ms: u64, reason: String) -> Verdict {
        let until_ms = self.runnable_ms + patience_ms;
        if self.service.now.time_ms < until_ms {
            Verdict::WaitUntil(until_ms, reason.into())
        } else {
            refuse(reason)
        }
    }

    fn object(&self, region: &str, obstacle: Obstacle) -> Verdict {
        let may_pass = matches!(obstacle, Obstacle::NoAnswer | Obstacle::NotRunning | Obstacle::Loss(_));
        let rescue = self.service.file.rescue.as_ref().filter(|_| self.service.is_rescuing(self.task));
        let patience_ms = rescue.map_or(0, |rescue| rescue.budget_ms + FINAL_POSITION_MS).max(PATIENCE_MS);
        self.wait(if may_pass { patience_ms } else { 0 }, self.service.describe(region, obstacle))
    }

    fn require_idle(&self, region: &str) -> Result<(), Verdict> {
        require(self.service.has_agent(region), || self.object(region, Obstacle::NoAgent))?;
        let is_idle = self.service.record.sides.get(region).is_some_and(|side| !side.is_changing());
        require(is_idle, || self.object(region, Obstacle::Busy))
    }

    fn role(&self, region: &str) -> Result<Role, Verdict> {
        self.require_idle(region)?;
        self.service.role(region).ok_or_else(|| self.object(region, Obstacle::NoAnswer))
    }

    /// A person may just have removed the cause of a finding, so the side is examined once more.
    fn require_no_objection(&self) -> Result<(), Verdict> {
        let (service, Task { from, side, began_ms, acceptance, .. }) = (&self.service, self.task);
        for region in [side, from].into_iter().filter(|_| self.is_graceful && acceptance.is_none()) {
            if let Some(finding) = service.objection(region) {
                let is_fresh = service.record.sides[region].examination.asked_ms > *began_ms;
                let reason = format!("in {region}, {}", finding.advice());
                return Err(self.wait(if is_fresh { 0 } else { PATIENCE_MS }, reason));
            }
        }
        Ok(())
    }

    /// A hold ends by itself, so a primary is not stopped long after it began.
    fn require_hold(&self) -> Result<(), Verdict> {
        let (service, id) = (&self.service, self.task.began_ms);
        if let Some(why) = service.stranding(&self.task.side).filter(|_| self.task.acceptance.is_none()) {
            return Err(refuse(why));
        }
        for pooler in &service.file.poolers {
            let why = match service.observation(&EntryPoint::Pooler(pooler.clone())).standing {
                standing if standing.flaw().is_some() => continue,
                Standing::Held(own) if own == id && service.now.time_ms < self.runnable_ms + PATIENCE_MS => {
                    continue;
                }
                Standing::Draining(own) if own == id => "has a transaction that does not end within 5s",
                _ => "does not hold its clients in time",
            };
            return Err(self.wait(DRAIN_MS, format!("the pooler on {} {why}", pooler.agent)));
        }
        Ok(())
    }

    fn require_successor(&self, despite: &[Obstacle]) -> Result<(), Verdict> {
        let obstacle = self.service.obstacle_despite(&self.task.side, self.task.acceptance);
        obstacle
            .filter(|obstacle| !despite.contains(obstacle))
            .map_or(Ok(()), |obstacle| Err(self.object(&self.task.side, obstacle)))
    }

    /// Changes the lease, and waits until `progress` is complete.
    fn await_lease(
        &self,
        region: &str,
        change: impl Fn(&mut Lease, baton_lease::Side, u64),
        progress: impl Fn(&Lease, baton_lease::Side) -> Progress,
    ) -> Result<(), Verdict> {
        let (lease, side) =
            self.service.lease_of(region).ok_or_else(|| refuse("the service has no lease"))?;
        let mut next = lease.clone();
        change(&mut next, side, self.service.now.time_ms);
        match progress(&next, side) {
            Progress::Blocked(missing) => Err(self.object(lease.region(missing), Obstacle::NoKeeper)),
            _ if next != *lease => Err(Verdict::ChangeLease(self.service.name.to_owned(), Box::new(next))),
            Progress::Done => Ok(()),
            _ => Err(Verdict::Wait(Blocker::Lease)),
        }
    }

    fn close(&self, region: &str) -> Result<(), Verdict> {
        let is_lost = self.service.is_declared_lost(region);
        let is_fallback = self.service.rules.keeps_closed_candidates() && self.service.fallback_loss_ms(region).is_some()
            // While a member of the primary is away, no witness could take its place.
            || self.service.file.has_members();
        let end = if is_fallback { Lease::close_as_fallback } else { Lease::close };
        let close = |lease: &mut Lease, side, now_ms| {
            end(lease, side, now_ms);
            if is_lost && matches!(lease.ending(side), Progress::Blocked(_)) {
                lease.declare_off(side, now_ms);
            }
        };
        self.await_lease(region, close, Lease::ending)
    }

    /// Only a primary with all of its data starts with open ports.
    fn start(&self) -> Result<(), Verdict> {
        let (service, side) = (&self.service, &self.task.side);
        self.require_idle(side)?;
        // A cluster would start each member as it is, also in the middle of its `follow`.
        let is_comparable = service.record.sides[side].position().is_some();
        require(is_comparable || !service.file.has_members() || self.task.job == Job::Follow, || {
            refuse(format!("the members in {side} do not show one history"))
        })?;
        let Some((lease, own)) = service.lease_of(side) else { return Ok(()) };
        let is_first = lease.keeper(own).is_some_and(|keeper| !keeper.has_permit());
        match lease.permit() {
            None if is_first && *side == self.task.from => Ok(()),
            Some(permit) if permit.grants(own) && service.has_all_data(side) => Ok(()),
            _ => self.close(side),
        }
    }

    fn fence(&self) -> Result<(), Verdict> {
        let (service, Task { from, side, .. }) = (&self.service, self.task);
        if from == side {
            return skip(format!("{side} stays the primary"));
        }
        self.require_no_way_around()?;
        if service.is_open(from) {
            self.require_successor(&[])?;
        }
        self.close(from)?;
        Err(Verdict::Done(format!("{from} answers no client").into()))
    }

    /// After a stop, the gap in a keeper's cover matters no more, but `status` must say so.
    fn require_no_way_around(&self) -> Result<(), Verdict> {
        let (service, Task { from, side, .. }) = (&self.service, self.task);
        let is_open =
            service.has_gap(from) && !service.is_declared_lost(from) && service.may_write(self.role(from)?);
        require(!is_open, || self.object(side, Obstacle::NoFence))
    }

    /// The fence is done, the evidence is current, the loss is allowed, and the side has the permit.
    fn promote(&self) -> Result<(), Verdict> {
        let (service, Task { from, side, .. }) = (&self.service, self.task);
        if from != side {
            self.close(from)?;
            // The fence has outdated its last answer.
            if service.rules.finds_gaps() {
                self.require_no_way_around()?;
            }
        }
        match (service.rules.has_succession(), self.task.is_automatic) {
            (false, _) => self.await_choice_by_time()?,
            (true, true) => self.require_clearance()?,
            (true, false) => self.require_last_writes()?,
        }
        let may_fall_back = service.rules.has_fallbacks() && service.file.rpo_ms > Some(0);
        // A keeper that has just died still counts as heard. Only a person could take the permit back from it.
        let confirms = |lease: &Lease, own| match lease.permit() {
            None => lease.ending(own),
            Some(_) if lease.has_confirmed(own) => Progress::Done,
            // A further candidate is no reason to hold up the promotion.
            Some(_) if may_fall_back && from != side && lease.handover(own) == Progress::Done => {
                Progress::Done
            }
            Some(_) => Progress::Pending,
        };
        self.await_lease(side, |_, _, _| (), confirms)?;
        let claim = if may_fall_back { Lease::claim_with_fallbacks } else { Lease::claim };
        self.await_lease(side, claim, Lease::handover)?;
        require(self.role(side)? == Role::Standby, || {
            Verdict::Done(format!("{side} is a primary already").into())
        })
    }

    /// The pilot has chosen this side, and nothing has happened to it since.
    fn require_clearance(&self) -> Result<(), Verdict> {
        let (service, Task { from, side, clearance, .. }) = (&self.service, self.task);
        let obstacle = service.obstacle(side).map(|obstacle| service.describe(side, obstacle));
        let reason = match (clearance, obstacle) {
            (Clearance::Granted, None) => return Ok(()),
            (Clearance::Denied, why) => {
                return Err(refuse(why.unwrap_or(format!("{side} cannot take over"))));
            }
            _ if service.awaits_rescue(self.task) => format!("it rescues the last writes of {from}"),
            (_, why) => why.unwrap_or("Baton compares the sides".to_owned()),
        };
        Err(Verdict::Wait(Blocker::Guard(reason.into())))
    }

    /// A person has chosen this side. It gets a moment to catch up, and the primary to show its last position.
    fn require_last_writes(&self) -> Result<(), Verdict> {
        let (service, Task { from, side, acceptance, .. }) = (&self.service, self.task);
        self.require_successor(&[])?;
        let loss_ms = service.loss_ms(side);
        let patience_ms = if service.has_keeper(from) { PATIENCE_MS } else { 0 };
        // Some servers have no position once they are stopped.
        let has_end = service.role(from) != Some(Role::Stopped)
            || service.record.sides.get(from).is_some_and(|side| side.position().is_some());
        if loss_ms == Some(0) {
            Ok(())
        } else if self.is_graceful && has_end && (acceptance.is_none() || self.waited_ms() < patience_ms) {
            let loss = loss_ms.map_or("an unknown time".to_owned(), |ms| service.rules.describe_duration(ms));
            Err(self.wait(patience_ms, format!("{side} lacks the last writes of {from}, up to {loss}")))
        } else {
            require(!service.is_about_to_answer(from) || self.waited_ms() >= FINAL_POSITION_MS, || {
                self.wait(FINAL_POSITION_MS, format!("it waits for the last position of {from}"))
            })
        }
    }

    fn waited_ms(&self) -> u64 {
        self.service.now.time_ms.saturating_sub(self.runnable_ms)
    }

    fn follow(&self) -> Result<(), Verdict> {
        let (service, Task { from, side, .. }) = (&self.service, self.task);
        require(side != from, || refuse(format!("{side} is the primary")))?;
        self.role(side)?;
        let has_source = service.role(from) == Some(Role::Primary) && service.has_all_data(from);
        require(has_source, || {
            self.wait(PATIENCE_MS, format!("{from} is not known to be a primary with all data"))
        })?;
        let own = service.record.sides.get(side);
        let is_allowed = own.is_some_and(|own| own.relation != Relation::Diverged || own.may_discard);
        require(is_allowed, || refuse(format!("{side} may have commits that nobody has agreed to discard")))?;
        self.close(side)
    }

    fn verify(&self) -> Verdict {
        let (service, Task { from, side, .. }) = (&self.service, self.task);
        let has_data = service.file.has_data();
        match service.role(side) {
            _ if service.primary() != Some(if has_data { side } else { from }) => {
                refuse(format!("{side} has not become the primary"))
            }
            Some(Role::Primary) if service.needs_proof(self.task, self.is_graceful) => {
                let why = match service.spare_result(side) {
                    Some(Ok(())) => return Verdict::Done(format!("{side} answers the canary").into()),
                    Some(Err(why)) => why,
                    None => "no agent has sent it",
                };
                let start_ms = service.record.sides[side].since_ms.saturating_sub(self.runnable_ms);
                self.wait(
                    start_ms.min(START_MS) + PROOF_MS,
                    format!("{side} does not answer the canary: {why}"),
                )
            }
            Some(Role::Primary) if !has_data || service.has_all_data(side) => {
                Verdict::Done(format!("{side} serves").into())
            }
            _ if !service.has_agent(side) => self.object(side, Obstacle::NoAgent),
            Some(Role::Stopped) if has_data => refuse(format!("{side} has stopped")),
            // A service without data may need long to start, and the old side serves meanwhile.
            Some(Role::Starting) if !has_data => self.wait(START_MS, format!("{side} is starting")),
            _ => self.wait(2 * PATIENCE_MS, format!("`status` does not report a primary in {side}")),
        }
    }
}
