//! Whether what a step needs is available: room under the limits, units of resources, an agent with a free slot, and locks.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use baton_plan::open_number::is_open_number;
use baton_plan::plan::{Action, Draw, StepIndex};
use baton_plan::reference::Template;
use baton_plan::since::Rules;

use crate::agents::missing::{NoAgent, NoAgentCause};
use crate::agents::state::{Agent, Agents};
use crate::agents::wanted::WantedAgents;
use crate::effect::render::why_missing;
use crate::locks::{Locks, Owner};
use crate::log::{Direction, Outcome};
use crate::plans::kind::PlanKind;
use crate::plans::size_limits::SizeLimits;
use crate::plans::versions::Plans;
use crate::regions::state::{Contacts, Lost, LostRegions};
use crate::run::index::queue::{Lack, Shortage};
use crate::run::reason::Reason;
use crate::run::resources::Resources;
use crate::run::scope::{self, LockScope, OuterScope, RunScope};
use crate::run::state::Run;
use crate::run::step::{Attempt, Status};
use crate::schedule::blocker::Blocker;
use crate::state::State;

/// One run, and what it shares with others.
#[derive(Clone, Copy)]
pub(crate) struct Availability<'a> {
    pub(crate) run: &'a Run,
    pub(crate) plans: &'a Plans,
    pub(crate) lost: &'a LostRegions,
    pub(crate) contacts: &'a Contacts,
    pub(crate) agents: &'a Agents,
    pub(crate) locks: &'a Locks,
    pub(crate) resources: &'a Resources,
    pub(crate) rules: Rules,
}

impl State {
    /// The reason of a step's status, for people. If the step waits for its turn, what it lacks now.
    pub fn reason(&self, run: &Run, index: StepIndex) -> Option<String> {
        let state = &run.steps[index];
        let blocker = state
            .has_reason(&Reason::Turn)
            .then(|| self.with_availability(run, |available| available.blocker(index)));
        let reason =
            blocker.flatten().map(|blocker| blocker.reason().to_string()).or_else(|| state.reason_text());
        let is_given_up = |attempt: &&Attempt| {
            attempt.outcome == Some(Outcome::Unknown)
                && attempt.begun.is_some()
                && !attempt.gone
                && !attempt.had_no_effect
                && !attempt.idempotent
        };
        let given_up = state
            .attempts
            .iter()
            .filter(|_| state.status.is_settled() && state.status != Status::Succeeded)
            .filter(is_given_up);
        let warnings = given_up
            .filter(|attempt| {
                self.agents
                    .instance(&attempt.instance)
                    .is_some_and(|agent| !agent.live && !self.lost_for(run).contains_key(&agent.join.region))
            })
            .map(|attempt| {
                format!(
                    "attempt {} on {} was given up, and may still act",
                    attempt.number, attempt.instance.agent
                )
            });
        reason.into_iter().chain(warnings).reduce(|all, more| format!("{all}; {more}"))
    }

    /// Reads what the steps of a run could be given now.
    pub(crate) fn with_availability<T>(&self, run: &Run, read: impl FnOnce(Availability<'_>) -> T) -> T {
        let State { plans, agents, locks, resources, .. } = self;
        read(Availability {
            run,
            plans,
            lost: &self.lost_for(run),
            contacts: &self.contacts,
            agents,
            locks,
            resources,
            rules: self.rules(),
        })
    }
}

impl<'a> Availability<'a> {
    /// The current blocker of a step that waits for its turn.
    fn blocker(&self, index: StepIndex) -> Option<Blocker> {
        let with_agent = |region: &String| {
            self.check_limits(index, region)?;
            self.check_units(index)?;
            let slots = self.slots(index);
            match self.agent_for_step(index, region, slots) {
                Some(_) => Ok(()),
                None => Err(self.no_slot(region)),
            }
        };
        self.check_fan_out_limit(index)
            .and_then(|()| self.run.steps[index].region.as_ref().map_or(Ok(()), with_agent))
            .and_then(|()| self.locks_to_take(index).map(drop))
            .err()
    }

    /// Whether the run itself holds what a step lacks, so that the step could not begin even if all other runs released
    /// everything.
    pub(crate) fn is_blocked_by_itself(&self, index: StepIndex) -> bool {
        let region = self.run.steps[index].region.as_deref();
        let is_caused_by_own_run =
            |checked: Result<(), Blocker>| checked.is_err_and(|why| why.is_caused_by_own_run());
        is_caused_by_own_run(self.check_fan_out_limit(index))
            || region.is_some_and(|region| is_caused_by_own_run(self.check_limits(index, region)))
            || region.is_some() && self.used_up_by_itself(index)
            || is_caused_by_own_run(self.locks_to_take(index).map(drop))
    }

    /// Whether steps that a shortage blocks must be checked again.
    pub(crate) fn is_over(&self, shortage: &Shortage) -> bool {
        let Shortage { region, lacks } = shortage;
        let region = region.as_deref();
        let is_served = || region.is_none_or(|region| self.agent_for(region, 0).is_some());
        let frees = match lacks {
            Lack::Time | Lack::Value => return false,
            Lack::Agent(missing) => {
                return is_served() || region.is_none_or(|region| self.no_agent_in(region) != *missing);
            }
            Lack::Slot => region.is_none_or(|region| self.agent_for(region, 1).is_some()) || !is_served(),
            Lack::Limit { frame, in_region } => {
                self.is_within_limit(*frame, region.filter(|_| *in_region), None)
            }
            Lack::Room(fan_out) => self.has_room_in(*fan_out),
            Lack::Units { frame, resource, units } => {
                let draw = Draw { resource: resource.clone(), units: *units };
                self.resources.blocker(&[draw], self.capacities(*frame)).is_none()
            }
            Lack::Lock(name) => self.locks.holder(self.rules, name).is_none(),
        };
        frees || self.rules.takes_turns() && !is_served()
    }

    /// How many slots a step takes. Slots are for processes, and a no-op starts none.
    pub(crate) fn slots(&self, index: StepIndex) -> u32 {
        u32::from(scope::work(self.run, self.plans, index).action != Action::Noop)
    }

    /// Whether an agent does the step in its current variant and direction.
    pub(super) fn is_done_by_agent(&self, index: StepIndex) -> bool {
        let own = &scope::step(self.run, self.plans, index).work.action;
        let state = &self.run.steps[index];
        match &scope::work(self.run, self.plans, index).action {
            Action::Command(_) | Action::WaitUntil { .. } | Action::WaitStable { .. } => true,
            // In a variant, a no-op needs no agent.
            Action::Noop => *own == Action::Noop || state.direction == Direction::Undo,
            _ => false,
        }
    }

    /// Whether a step stops a service in a region that was declared lost and answers again. Nothing else runs there.
    pub(crate) fn stops_returned_side(&self, index: StepIndex, region: &str) -> bool {
        let has_returned =
            |lost: &Lost| lost.isolated_by.is_none() && !self.contacts.is_still_declared(region, lost);
        let step = scope::step(self.run, self.plans, index);
        self.lost.get(region).is_some_and(has_returned)
            && self.rules.manages_services()
            && self.agents.has_live_in(region)
            && !step.elsewhere
            && self.run.steps[index].direction == Direction::Do
            && step.activity_changes().map(|change| change.activates).max() == Some(false)
    }

    /// An agent that may do the step: of its region, and with the labels or the name that the plan wants.
    pub(crate) fn agent_for_step(&self, index: StepIndex, region: &str, slots: u32) -> Option<&'a Agent> {
        let is_stop = self.stops_returned_side(index, region);
        let Some(wanted) = self.wanted_agents(index, region) else {
            return if is_stop {
                self.agents.choose(|other| other == region, slots)
            } else {
                self.agent_for(region, slots)
            };
        };
        let is_lost = self.lost.contains_key(region) && !is_stop;
        let right = |agent: &&Agent| {
            let place = &agent.join.region;
            let is_there = if is_lost { !self.lost.contains_key(place) } else { place == region };
            agent.live && is_there && agent.free_slots() >= slots && wanted.fits(agent)
        };
        let right = self.agents.by_name.values().filter(right);
        right.max_by_key(|agent| (agent.free_slots(), Reverse(&agent.join.instance.agent)))
    }

    /// The agents that the plan wants for a step. Otherwise the agent in its region with a process that it needs.
    pub(super) fn wanted_agents(&self, index: StepIndex, region: &str) -> Option<WantedAgents> {
        let Some(choice) = scope::step(self.run, self.plans, index).agents.0.as_deref() else {
            let processes =
                scope::needed_processes(self.run, self.plans, index).map(|process| &self.run.steps[process]);
            let mut there = processes
                .filter(|process| self.rules.guards_steps() && process.region.as_deref() == Some(region));
            return there.find_map(|process| {
                Some(WantedAgents::Name(process.running_process()?.instance.agent.clone()))
            });
        };
        let scope = RunScope { run: self.run, plans: self.plans, index };
        // A missing value was detected earlier, when the step's other references were filled in.
        let fill = |template: &Template| template.render(&OuterScope(&scope)).unwrap_or_default();
        Some(WantedAgents::new(choice, fill))
    }

    /// The reason why no available agent may do the step.
    pub(crate) fn no_agent_for_step(&self, index: StepIndex, region: &str) -> NoAgent {
        match self.wanted_agents(index, region) {
            Some(wanted) if self.agent_for(region, 0).is_some() => {
                NoAgent::new(region, NoAgentCause::NoneFits { wanted: wanted.to_string() })
            }
            _ => self.no_agent_in(region),
        }
    }

    /// An agent of the region or, once that was declared lost, of any other. With `slots` of zero, even a busy one.
    pub(super) fn agent_for(&self, region: &str, slots: u32) -> Option<&'a Agent> {
        if self.run.kind() == PlanKind::Notification {
            let own = self.agents.choose(|other| other == region, slots);
            return own.or_else(|| self.agents.choose(|other| !self.lost.contains_key(other), slots));
        }
        if self.lost.contains_key(region) {
            self.agents.choose(|other| !self.lost.contains_key(other), slots)
        } else {
            self.agents.choose(|other| other == region, slots)
        }
    }

    /// An agent of another region that is neither lost nor silent.
    pub(crate) fn elsewhere(&self, region: &str, slots: u32) -> Option<&'a Agent> {
        self.agents.choose(|other| other != region && !self.lost.contains_key(other), slots)
    }

    /// The reason why no live agent of the region takes the step.
    pub(super) fn no_slot(&self, region: &str) -> Blocker {
        let there = self.agents.in_region(region).filter(|agent| agent.live);
        if there.clone().count() > 0 && there.clone().all(Agent::is_drained) {
            Blocker::Drained(region.to_owned())
        } else {
            Blocker::Busy(region.to_owned())
        }
    }

    /// The reason why no agent is available for the region.
    fn no_agent_in(&self, region: &str) -> NoAgent {
        let cause = match self.agents.refused_in(region) {
            _ if self.lost.contains_key(region) => NoAgentCause::NoneElsewhere,
            Some((agent, reason)) => {
                NoAgentCause::Refused { agent: agent.to_owned(), reason: reason.to_owned() }
            }
            None => NoAgentCause::NoneLive,
        };
        NoAgent::new(region, cause)
    }

    /// Checks the limits of every plan that contains the step.
    pub(crate) fn check_limits(&self, index: StepIndex, region: &str) -> Result<(), Blocker> {
        let frames = self.run.chain(index).map(|index| self.run.steps[index].origin.frame);
        let mut frames: Vec<_> = frames.collect();
        frames.dedup();
        for frame in frames {
            for in_region in [false, true] {
                if !self.is_within_limit(frame, in_region.then_some(region), Some(index)) {
                    return Err(Blocker::Limit { frame, in_region });
                }
            }
        }
        Ok(())
    }

    /// Whether any plan that contains the step limits how many steps are under way.
    pub(super) fn is_limited(&self, index: StepIndex) -> bool {
        self.run.chain(index).any(|index| {
            let limits = scope::version(self.run, self.plans, self.run.steps[index].origin.frame).plan.limits;
            limits.parallel.is_some() || limits.per_region.is_some()
        })
    }

    /// Whether a plan allows one more step, in all or in one region. The step `apart` does not count.
    fn is_within_limit(&self, frame: usize, region: Option<&str>, apart: Option<StepIndex>) -> bool {
        let limits = scope::limits(self.run, self.plans, frame);
        let limit = if region.is_some() { limits.per_region } else { limits.parallel };
        let is_under_way = |index: &&StepIndex| {
            let state = &self.run.steps[**index];
            state.current().is_some()
                && !state.idle
                && region.is_none_or(|region| state.region.as_deref() == Some(region))
                && Some(**index) != apart
                && self.run.is_within(**index, frame)
        };
        let under_way = || self.run.dirty_steps.attempted(&self.run.open).iter().filter(is_under_way).count();
        limit.is_none_or(|limit| under_way() < limit as usize)
    }

    /// Checks that the step's fan-out allows one more item at the same time.
    pub(super) fn check_fan_out_limit(&self, index: StepIndex) -> Result<(), Blocker> {
        let Some(fan_out) = self.run.steps[index].origin.parent else { return Ok(()) };
        let each = scope::step(self.run, self.plans, index).for_each.as_ref();
        let Some(each) = each.filter(|each| each.parallel.is_some()) else { return Ok(()) };
        if !self.has_room_in(fan_out) {
            return Err(Blocker::Room(fan_out));
        }
        // Conditions are evaluated side by side. The items still begin in the order of the list.
        let mut before = self.run.steps[fan_out].members.start..index;
        let is_open = |index: StepIndex| {
            let state = &self.run.steps[index];
            state.status == Status::Waiting && state.when.is_none()
        };
        if each.when.0.is_some() && before.any(is_open) { Err(Blocker::Condition) } else { Ok(()) }
    }

    fn has_room_in(&self, fan_out: StepIndex) -> bool {
        let state = &self.run.steps[fan_out];
        let step = scope::step(self.run, self.plans, fan_out);
        let Some(most) = step.for_each.as_ref().and_then(|each| each.parallel) else { return true };
        let frame = state.origin.frame;
        let plan = &scope::version(self.run, self.plans, frame).plan;
        let most = plan.number(most, 0, &self.run.frames[frame].params) as usize;
        let open = self.run.open.range(state.members.clone());
        open.filter(|member| !self.run.steps[**member].idle).take(most).count() < most
    }

    /// Checks that the resources have the units that the step draws.
    pub(crate) fn check_units(&self, index: StepIndex) -> Result<(), Blocker> {
        let frame = self.run.steps[index].origin.frame;
        for draw in &scope::step(self.run, self.plans, index).draws {
            if let Some(who) = self.resources.blocker(std::slice::from_ref(draw), self.capacities(frame)) {
                let resource = draw.resource.clone();
                let units = draw.units;
                let lacks = Lack::Units { frame, resource, units };
                return Err(Blocker::Held { who, by_itself: self.used_up_by_itself(index), lacks });
            }
        }
        Ok(())
    }

    fn used_up_by_itself(&self, index: StepIndex) -> bool {
        let draws = &scope::step(self.run, self.plans, index).draws;
        let capacities = self.capacities(self.run.steps[index].origin.frame);
        self.resources.is_used_up_by(&self.run.id, draws, capacities)
    }

    /// The capacities that the plan of a frame declares.
    pub(super) fn capacities(&self, frame: usize) -> impl Fn(&str) -> u32 + use<'a> {
        let plan = &scope::version(self.run, self.plans, frame).plan;
        let is_open = plan.resources.iter().any(|resource| is_open_number(resource.capacity));
        let params = if is_open { self.run.frames[frame].params.clone() } else { BTreeMap::new() };
        move |name| {
            let resource = plan.resources.iter().find(|resource| resource.name == name);
            resource.map_or(0, |resource| plan.number(resource.capacity, 0, &params))
        }
    }

    /// The locks of the plan that a step carries out, as far as their names depend on its parameters. The run has taken the
    /// others.
    fn locks_of_child(&self, index: StepIndex) -> Vec<String> {
        let Action::Child(child) = &scope::work(self.run, self.plans, index).action else {
            return Vec::new();
        };
        let version = self.run.pins.get(&child.plan).copied();
        let known = self.plans.get(&child.plan).and_then(|history| history.version(version));
        let Some(plan) = known.map(|known| &known.plan) else { return Vec::new() };
        let open: Vec<_> = plan.locks.iter().filter(|lock| lock.as_literal().is_none()).collect();
        if !self.rules.takes_turns() || open.is_empty() {
            return Vec::new();
        }
        let scope = RunScope { run: self.run, plans: self.plans, index };
        let given = child.params.iter().map(|(name, value)| Some((name.clone(), value.render(&scope).ok()?)));
        // A step whose parameters are wrong fails with that reason, and needs no lock.
        let params =
            given.collect::<Option<_>>().map(|given| self.run.params_of_child(plan, &given, self.rules));
        let Some(Ok(params)) = params else { return Vec::new() };
        if SizeLimits::of(self.rules).check_locks(plan, &params).is_err() {
            return Vec::new();
        }
        let names = LockScope { run: self.run, params: &params };
        open.into_iter().filter_map(|lock| lock.render(&names).ok()).collect()
    }

    /// The names of the locks that the step takes when it begins, if all of them are free.
    pub(super) fn locks_to_take(&self, index: StepIndex) -> Result<Vec<String>, Blocker> {
        let templates = &scope::step(self.run, self.plans, index).locks;
        let scope = RunScope { run: self.run, plans: self.plans, index };
        let is_child = matches!(scope::work(self.run, self.plans, index).action, Action::Child(_));
        // A step that is too large fails with that reason, and needs no lock.
        if templates.is_empty() && !is_child || scope.check_size(self.rules).is_err() {
            return Ok(Vec::new());
        }
        let of_child = self.locks_of_child(index);
        if templates.is_empty() && of_child.is_empty() || !self.run.steps[index].locks.is_empty() {
            return Ok(Vec::new());
        }
        // If the name of a lock has no value, the step waits as if the lock were held.
        let names = templates.iter().map(|template| template.render(&OuterScope(&scope)));
        let names = names.chain(of_child.into_iter().map(Ok)).collect::<Result<Vec<_>, _>>();
        let names = names.map_err(|missing| {
            let who = why_missing(&scope, &missing, self.rules);
            Blocker::Held { who, by_itself: false, lacks: Lack::Time }
        })?;
        let is_own = |holder: &Owner| self.run.is_held_for(holder, index);
        match self.locks.blocker(self.rules, &names, is_own) {
            None => Ok(names),
            Some((name, lock)) => Err(Blocker::Held {
                who: lock.text(name),
                by_itself: lock.owner.run == self.run.id,
                lacks: Lack::Lock(name.to_owned()),
            }),
        }
    }
}
