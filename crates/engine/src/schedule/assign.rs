//! Chooses an agent for a step, and creates the attempt.

use baton_lease::Ports;
use baton_plan::params::is_region;
use baton_plan::plan::StepIndex;
use baton_plan::reference::Template;

use crate::access::name_matching;
use crate::effect::environment::find_output_conflict;
use crate::effect::render::{self, why_missing};
use crate::log::{AgentInstance, Direction, Event};
use crate::plans::kind::PlanKind;
use crate::run::scope::{OuterScope, RunScope};
use crate::run::step::Attempt;
use crate::schedule::blocker::Blocker;
use crate::schedule::doubt::must_probe_first;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;
use crate::wording::Term;

impl Transition<'_> {
    /// Grants the step, or its undo, to an agent of its region.
    pub(crate) fn grant_to_agent(&mut self, index: StepIndex) -> Result<(), Blocker> {
        match self.region(index) {
            Err(reason) => self.fail(index, reason),
            Ok(None) => self.succeed(index, None),
            Ok(Some(region)) => self.grant_in_region(index, &region)?,
        }
        Ok(())
    }

    fn grant_in_region(&mut self, index: StepIndex, region: &str) -> Result<(), Blocker> {
        if self.adopt_from_lost_time(index, region)? {
            return Ok(());
        }
        if self.end_in_lost_region(index, region) {
            return Ok(());
        }
        if self.rules.takes_turns() {
            self.require_live_agent(index, region)?;
            self.available().check_fan_out_limit(index)?;
        }
        self.available().check_limits(index, region)?;
        if must_probe_first(self.work(index), &self.run.steps[index]) {
            self.reopen_for_probe(index);
            return Ok(());
        }
        let instance = self.choose_free_agent(index, region)?;
        // The guard comes last, because members differ in how often they look at a step that waits for its turn.
        let verdict = self.guard(index);
        if verdict != Verdict::Go {
            self.available().locks_to_take(index)?;
            return self.obey(index, verdict).map(drop);
        }
        self.lock(index)?;
        if self.is_futile_stop(index, region) {
            self.fail(
                index,
                format!("{region} does not answer, and its lease has {}", Term::Expired.text(self.rules)),
            );
            return Ok(());
        }
        if let Err(reason) = self.require_room(index, 0) {
            self.fail(index, reason);
            return Ok(());
        }
        if self.rules.judges_serving() && self.run.steps[index].probing.is_some() {
            self.drop_probing(index);
        }
        self.draw(index);
        self.assign(index, instance, region);
        self.follow_services();
        Ok(())
    }

    /// Whether an optional stop would only wait for a dead agent, while the side is closed already.
    fn is_futile_stop(&self, index: StepIndex, region: &str) -> bool {
        let has_run_out = |service: &str| {
            self.services.side(service, region).is_some_and(|side| side.history.health == Ports::RunOut)
        };
        self.step(index).optional
            && self.run.steps[index].attempts.is_empty()
            && (self.regions().is_silent(region) || self.contacts.is_falling_silent(region, self.now_ms()))
            && matches!(&self.service_changes(index)[..], [change] if !change.activates && change.region == region && has_run_out(&change.service))
    }

    /// The step's region. Fails if any reference in the step has no value.
    pub(crate) fn region(&mut self, index: StepIndex) -> Result<Option<String>, String> {
        // An undo can refer to outputs that its step did not have when it began.
        if self.direction(index) == Direction::Undo {
            self.check_step_size(index)?;
        }
        let step = self.step(index);
        let work = self.work(index);
        let scope = RunScope { run: self.run, plans: self.plans, index };
        let why = |missing| why_missing(&scope, &missing, self.rules);
        let fill = |template: &Template| template.render(&scope).map_err(why);
        let around = |template: &Template| template.render(&OuterScope(&scope)).map_err(why);
        let mut region = step.region.as_ref().map(around).transpose()?;
        if self.rules.matches_names() {
            region = region.as_deref().map(name_matching::normalize);
        }
        render::agent_action(&work.action, fill).transpose()?;
        if let Some(probe) = &work.probe {
            render::call(&probe.command, fill)?;
        }
        let doing = self.direction(index) == Direction::Do;
        if self.rules.checks_outputs()
            && doing
            && let Some(why) = find_output_conflict(&scope)
        {
            return Err(why);
        }
        if let Some(region) = region.as_deref().filter(|region| !is_region(region)) {
            return Err(format!(
                "`{region}` is not the name of a region: use lower-case letters, digits and dashes"
            ));
        }
        if self.run.steps[index].region != region {
            self.state(index).region = region.clone();
            self.run.dirty_steps.mark_regions();
        }
        Ok(region)
    }

    /// An agent with a free slot, if the resources have enough units.
    fn choose_free_agent(&self, index: StepIndex, region: &str) -> Result<AgentInstance, Blocker> {
        let available = self.available();
        available.check_units(index)?;
        let slots = available.slots(index);
        if self.pass.yields && slots > 0 && available.agent_for_step(index, region, 0).is_some() {
            return Err(Blocker::Busy(region.to_owned()));
        }
        let elsewhere =
            || if self.may_move(index, region) { available.elsewhere(region, slots) } else { None };
        match available.agent_for_step(index, region, slots).or_else(elsewhere) {
            Some(agent) => Ok(agent.join.instance.clone()),
            None if available.agent_for_step(index, region, 0).is_none() => {
                Err(Blocker::NoAgent(available.no_agent_for_step(index, region)))
            }
            None => Err(available.no_slot(region)),
        }
    }

    /// Requires a live agent before the step may wait for its turn. A step that must ask its probe first is exempt,
    /// because `ask_probe` handles a missing agent.
    fn require_live_agent(&self, index: StepIndex, region: &str) -> Result<(), Blocker> {
        let available = self.available();
        let is_served = available.agent_for_step(index, region, 0).is_some()
            || must_probe_first(self.work(index), &self.run.steps[index])
            || self.may_move(index, region);
        if is_served { Ok(()) } else { Err(Blocker::NoAgent(available.no_agent_for_step(index, region))) }
    }

    /// Creates an attempt and gives it to an agent.
    fn assign(&mut self, index: StepIndex, instance: AgentInstance, region: &str) {
        let token = self.next_token();
        let host = self.agents.instance(&instance).map(|agent| agent.join.host.clone()).unwrap_or_default();
        let attempt = self.new_attempt(index, token, &instance, &host);
        let number = attempt.number;
        let direction = attempt.direction;
        let agent = instance.agent.clone();
        self.agents.hold(&instance, token, &self.run.id, index, self.at.index);
        self.set_status(index, self.open_status(index), None);
        let step = self.name(index);
        let place = self.agents.by_name.get(&agent).map(|agent| agent.join.region.clone());
        let (elsewhere, region) = match place {
            // A message to people has no region of its own.
            Some(place) if self.run.kind() == PlanKind::Notification => (None, place),
            place => (place.filter(|place| place != region), region.to_owned()),
        };
        self.record(Event::StepGranted { step, attempt: number, token, agent, region, elsewhere, direction });
    }

    /// Adds an attempt in the step's current direction.
    pub(crate) fn new_attempt(
        &mut self,
        index: StepIndex,
        token: u64,
        instance: &AgentInstance,
        host: &str,
    ) -> &mut Attempt {
        self.start_deadline(index);
        let at = self.at;
        let idempotent = self.work(index).idempotent;
        let (instance, host) = self.agents.interner.intern(instance, host);
        let state = self.state(index);
        (state.probing, state.idle) = (None, false);
        // Most steps are attempted once, and there are very many, so reserve no more than that.
        state.attempts.reserve_exact(1);
        state.attempts.push(Attempt {
            number: state.attempts.len() as u32 + 1,
            direction: state.direction,
            idempotent,
            token,
            instance,
            host,
            granted: at,
            begun: idempotent.then_some(at),
            ..Attempt::default()
        });
        self.run.dirty_steps.mark_attempted(index);
        let attempts = &mut self.run.steps[index].attempts;
        let last = attempts.len() - 1;
        &mut attempts[last]
    }
}
