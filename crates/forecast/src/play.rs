//! Simulates one run of a plan with the real engine.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use baton_engine::agents::Agent;
use baton_engine::command::{
    AgentInstance, AttemptKey, AttemptResult, Choice, Decision, Join, Request, Subject,
};
use baton_engine::effect::{AgentAction, Assignment};
use baton_engine::forecast::kind;
use baton_plan::graph;
use baton_plan::reference::Reference;

use baton_engine::step::{Direction, Outcome, ProbeAnswer, Status, StepState};
use baton_engine::{Batch, Command, Effect, Evaluation, Stamp, State, scope};
use baton_plan::params::is_region;
use baton_plan::plan::{Action, Items, LeaseChange, Plan};
use baton_plan::stored::NEWEST;

use crate::duration::Trial;
use crate::history::scaled;
use crate::path::span;
use crate::{PEOPLE_MS, Setup};

/// The simulation stops after this much simulated time.
const MAX_RUN_MS: u64 = 366 * 24 * 3_600_000;
/// A run that needs more log entries repeats something without end.
const MAX_ENTRIES: u64 = 1_000_000;
/// The budget of log entries for a run that has begun, because a coordinator simulates it next to its other work. A run
/// that exceeds the base plus the budget for its steps gets no forecast.
const BASE_ENTRY_BUDGET: u64 = 500;
const ENTRY_BUDGET_PER_STEP: u64 = 20;
/// The entries of a run that has begun come after all that its state refers to.
const FIRST_RESUMED_INDEX: u64 = 1 << 48;

/// The result of one simulated run.
#[derive(Debug, Clone)]
pub(crate) struct DrawResult {
    /// The status of the run; `needs_person` if it waits for a decision that nobody can foresee.
    pub(crate) status: &'static str,
    /// The recovery has succeeded, even if later steps have not.
    pub(crate) recovered: bool,
    /// From the start to the end of the recovery, milliseconds.
    pub(crate) took_ms: u64,
    /// How long people were waited for, milliseconds.
    pub(crate) people_ms: u64,
    /// When each step of the plan began and ended, milliseconds from the start; `None` if it was left out.
    pub(crate) steps: Vec<Option<(u64, u64)>>,
    /// Steps that were taken back.
    pub(crate) undone: Vec<String>,
    /// The most steps that ran at once.
    pub(crate) peak: u32,
    /// How many log entries it took.
    pub(crate) entries: u64,
}

/// The state from which each trial starts: a new cluster with the plan and one agent per region, or a copy of a real
/// run.
#[derive(Clone)]
pub(crate) struct Simulation<'a> {
    setup: &'a Setup,
    pub(crate) state: State,
    /// The run, if it has begun already.
    resumed_run: Option<String>,
    /// Attempts up to this token belong to other runs, and end only if they are stopped.
    pub(crate) foreign_tokens: u64,
    /// The last log entry.
    index: u64,
    entries: u64,
    max_entries: u64,
    /// The values of conditions that are known, by step and whether it is the gate.
    pub(crate) values: Arc<BTreeMap<(String, bool), bool>>,
    /// Placeholder outputs that every step reports, because other steps refer to them.
    outputs: BTreeMap<String, String>,
    /// What the plans say about how long each step takes.
    estimates_ms: Arc<HashMap<&'a str, Option<u64>>>,
}

/// The operator name of the simulation's requests.
const OPERATOR: &str = "forecast";
/// In a simulated cluster, enough coordinators vanish with a region, and enough notice it, for any `regionLoss`.
const OBSERVERS: u32 = 9;
const MIN_ISOLATION_MS: u64 = 1000;

impl<'a> Simulation<'a> {
    fn with_state(setup: &'a Setup, state: State) -> Simulation<'a> {
        Simulation {
            setup,
            state,
            resumed_run: None,
            foreign_tokens: 0,
            index: 0,
            entries: 0,
            max_entries: MAX_ENTRIES,
            values: Arc::default(),
            outputs: outputs(setup),
            estimates_ms: estimates_ms(setup),
        }
    }

    /// Prepares the cluster.
    ///
    /// # Errors
    /// Why the plan cannot begin, such as a missing parameter.
    pub(crate) fn new(setup: &'a Setup) -> Result<Simulation<'a>, String> {
        let mut simulation = Simulation::with_state(setup, State::new(NEWEST));
        simulation.apply(0, Command::BeginTerm { node: 1 })?;
        let plan = apply_changes(setup);
        let params = plan.resolve_params(&setup.params, NEWEST).map_err(|problems| problems.join("; "))?;
        let (lost, mut regions) = (&setup.changes.lost, regions(&plan, &setup.children, &params));
        // Somewhere, an agent can take over.
        regions.extend(regions.is_subset(lost).then(|| "elsewhere".to_owned()).filter(|_| !lost.is_empty()));
        for region in &regions | lost {
            simulation.set_slots(region, setup.slots)?;
        }
        for region in lost {
            let observers = (1..=OBSERVERS).map(|number| format!("observer-{number}"));
            for command in simulation.state.silence(region, observers, OBSERVERS) {
                simulation.apply(0, command)?;
            }
        }
        for (number, plan) in setup.children.iter().chain([&plan]).enumerate() {
            let (request, source) = (Request::new(&format!("plan-{number}"), OPERATOR), plan.name.clone());
            // The one agent of each region stands for all, whatever their names and labels.
            let mut plan = Box::new(plan.clone());
            plan.steps.iter_mut().for_each(|step| step.agents.0 = None);
            remove_services(&mut plan);
            simulation.apply(0, Command::RegisterPlan { request, plan, source })?;
        }
        Ok(simulation)
    }

    /// Gives a region its one agent, with this many slots.
    fn set_slots(&mut self, region: String, slots: u32) -> Result<(), String> {
        let instance = AgentInstance { agent: region.clone(), incarnation: "1".into() };
        let (host, boot, labels) = (region.clone(), "1".into(), BTreeMap::new());
        self.apply(0, Command::JoinAgent(Join { instance, region, host, boot, slots, labels }))
    }

    /// Prepares to continue a real run. The state must contain no other run.
    pub(crate) fn resume(setup: &'a Setup, state: State, run: &str) -> Simulation<'a> {
        let steps = state.runs.get(run).map_or(0, |run| run.steps.len() as u64);

        let max_entries = BASE_ENTRY_BUDGET + ENTRY_BUDGET_PER_STEP * steps;
        Simulation { max_entries, ..Simulation::staged(setup, state, run) }
    }

    /// Prepares to play a run that has just begun in a copy of the real state.
    pub(crate) fn staged(setup: &'a Setup, state: State, run: &str) -> Simulation<'a> {
        Simulation {
            resumed_run: Some(run.to_owned()),
            index: FIRST_RESUMED_INDEX,
            ..Simulation::with_state(setup, state)
        }
    }

    pub(crate) fn apply(&mut self, now_ms: u64, command: Command) -> Result<(), String> {
        (self.index, self.entries) = (self.index + 1, self.entries + 1);
        let previous = self.state.stamp;
        let passed_ms = now_ms.saturating_sub(previous.time_ms);
        let stamp = Stamp { time_ms: now_ms, wall_ms: previous.wall_ms.saturating_add_unsigned(passed_ms) };
        let term = self.state.leader.term.max(1);
        let replies = self.state.apply(self.index, &Batch { stamp, term, commands: vec![command] });
        replies.into_iter().find_map(Result::err).map_or(Ok(()), |rejection| Err(rejection.to_string()))
    }

    /// What the plans say about how long a step takes. Steps of child plans are found by their own names.
    fn estimate_ms(&self, name: &str) -> Option<u64> {
        let kind = kind(name);
        let own = kind.rsplit('/').next().unwrap_or(&kind);
        self.estimates_ms.get(own).copied().flatten()
    }

    /// Simulates one trial. Fails as soon as `is_awaited` returns false.
    pub(crate) fn play(&self, trial: Trial, is_awaited: &dyn Fn() -> bool) -> Result<DrawResult, String> {
        let mut played = self.begin(trial);
        played.run(is_awaited).map(|id| played.outcome(&id))
    }

    /// A trial that its caller advances.
    pub(crate) fn begin(&self, trial: Trial) -> SimulatedRun<'a> {
        SimulatedRun {
            simulation: self.clone(),
            trial,
            now_ms: self.state.stamp.time_ms,
            pending: BTreeMap::new(),
            sequence: 0,
            delivered: BTreeSet::new(),
            asked: BTreeSet::new(),
            measuring: BTreeSet::new(),
            people_ms: 0,
            peak: 0,
        }
    }
}

/// An event that is scheduled in simulated time.
enum PendingEvent {
    /// An agent sends this command.
    Agent(Box<Command>),
    /// Somebody decides about a step.
    Decide(String, Choice, Vec<String>, u32),
}

/// One run under way.
pub(crate) struct SimulatedRun<'a> {
    pub(crate) simulation: Simulation<'a>,
    trial: Trial,
    now_ms: u64,
    pending: BTreeMap<(u64, u64), PendingEvent>,
    sequence: u64,
    delivered: BTreeSet<(u64, bool)>,
    /// Steps about which people were asked, with how often they were attempted, and whether the guard asked.
    asked: BTreeSet<(usize, usize, bool)>,
    /// Steps with a condition whose value is on its way.
    measuring: BTreeSet<String>,
    people_ms: u64,
    peak: u32,
}

impl SimulatedRun<'_> {
    /// Plays the run as far as it goes, and returns its id.
    pub(crate) fn run(&mut self, is_awaited: &dyn Fn() -> bool) -> Result<String, String> {
        let id = match self.simulation.resumed_run.clone() {
            Some(id) => id,
            None => self.start()?,
        };
        let until_ms = self.now_ms + MAX_RUN_MS;
        while self.now_ms < until_ms && !self.simulation.state.runs[&id].status.has_ended() {
            if !is_awaited() {
                return Err("nobody waits for the forecast any more".into());
            }
            if self.simulation.entries >= self.simulation.max_entries {
                if self.simulation.resumed_run.is_some() {
                    return Err(format!("{id} has no end after {} log entries", self.simulation.entries));
                }
                break;
            }
            if !self.handle_due_work(&id) && !self.advance_clock(&id) {
                break;
            }
        }
        Ok(id)
    }

    fn start(&mut self) -> Result<String, String> {
        let setup = self.simulation.setup;
        let start = Command::StartRun {
            request: Request::new("start", OPERATOR),
            plan: setup.plan.name.clone(),
            version: None,
            params: setup.params.clone(),
            mode: setup.mode,
            drill: setup.drill,
            queue: false,
            salt: "forecast".into(),
            not_before_wall_ms: 0,
            disturbances: Default::default(),
        };
        self.simulation.apply(0, start)?;
        Ok(format!("{}-1", setup.plan.name))
    }

    /// Whether the simulation has used up its time or its log entries.
    pub(crate) fn is_exhausted(&self, began_ms: u64) -> bool {
        self.now_ms >= began_ms + MAX_RUN_MS || self.simulation.entries >= self.simulation.max_entries
    }

    /// Whether a person is about to answer.
    pub(crate) fn awaits_answer(&self) -> bool {
        self.pending.values().any(|event| matches!(event, PendingEvent::Decide(..)))
    }

    /// Handles the evaluations, effects and questions that are due. Returns whether there were evaluations or effects.
    pub(crate) fn handle_due_work(&mut self, id: &str) -> bool {
        while let Some(command) = self.simulation.state.foresee_leases(|_| false).pop()
            && self.simulation.apply(self.now_ms, command).is_ok()
            && self.simulation.entries < self.simulation.max_entries
        {}
        let mut evaluations = self.simulation.state.evaluations();
        evaluations.retain(|one| !self.measuring.contains(&one.step));
        let state = &self.simulation.state;
        let busy = state.agents.by_name.values().filter(|agent| !agent.open.is_empty());
        let effects_of = |agent: &Agent| {
            let instance = &agent.join.instance;
            let delivered = |token, stop: bool| {
                !stop && token <= self.simulation.foreign_tokens || self.delivered.contains(&(token, stop))
            };
            let effects = state.effects_for(&instance.agent, delivered).into_iter();
            effects.map(|effect| (instance.clone(), effect)).collect::<Vec<_>>()
        };
        let effects: Vec<_> = busy.flat_map(effects_of).collect();
        self.ask_people(id);
        let acts = !evaluations.is_empty() || !effects.is_empty();
        for evaluation in evaluations {
            self.evaluate(evaluation);
        }
        for (instance, effect) in effects {
            match effect {
                Effect::Stop { key, reason } => {
                    self.delivered.insert((key.token, true));
                    let ending =
                        AttemptResult { outcome: Some(Outcome::Failed), reason, ..AttemptResult::default() };
                    self.send_later(0, Command::Report { instance, key, ending });
                }
                Effect::Assign(Assignment { key, action: AgentAction::Lasting { lasts_ms, .. }, .. })
                    if !is_named(&self.simulation.setup.changes.fails, &key.step) =>
                {
                    self.delivered.insert((key.token, false));
                    self.begin_lasting(instance, key, lasts_ms);
                }
                Effect::Assign(assigned) => {
                    self.delivered.insert((assigned.key.token, false));
                    self.begin(instance, assigned);
                }
            }
        }
        self.peak = self.peak.max(self.count_running(id));
        acts
    }

    /// A condition takes as long as its measurements did in earlier runs.
    fn evaluate(&mut self, evaluation: Evaluation) {
        let is_gate = evaluation.subject == Subject::Gate;
        let known = self.simulation.values.get(&(evaluation.step.clone(), is_gate));
        let known = known.filter(|_| !matches!(evaluation.subject, Subject::Success(_)));
        let result = Ok(known.copied().unwrap_or_else(|| assumed_value(&evaluation)));
        let Evaluation { run, step, subject, .. } = evaluation;
        let past_ms = match subject {
            Subject::Gate => self.simulation.setup.history.step(&step),
            Subject::When => self.simulation.setup.history.condition(&step),
            Subject::Success(_) => &[],
        };
        if !past_ms.is_empty() {
            self.measuring.insert(step.clone());
            let in_ms = self.trial.draw_ms(&step, 0, None, past_ms);
            self.send_later(in_ms, Command::Evaluate { run, step, subject, result });
        } else {
            self.send(Command::Evaluate { run, step, subject, result });
        }
    }

    fn count_running(&self, id: &str) -> u32 {
        let run = &self.simulation.state.runs[id];
        let attempts = run.open.iter().filter_map(|index| run.steps[*index].attempt());
        let running = attempts.filter(|attempt| attempt.is_under_way());
        u32::try_from(running.count()).unwrap_or(u32::MAX)
    }

    fn begin(&mut self, instance: AgentInstance, assigned: Assignment) {
        let Assignment { key, probe, idempotent, timeout_ms, action, .. } = assigned;
        let setup = self.simulation.setup;
        let fails = is_named(&setup.changes.fails, &key.step);
        if probe {
            let answer = if fails { ProbeAnswer::DidNotHappen } else { ProbeAnswer::Happened };
            return self.send_later(1, Command::AnswerProbe { instance, key, answer, reason: String::new() });
        }
        if !idempotent {
            self.send(Command::Begin { instance: instance.clone(), key: key.clone() });
        }
        let passed_ms = self.passed_ms(&key);
        let past_ms = match self.step(&key).map(|step| step.direction) {
            Some(Direction::Undo) => setup.history.undo(&key.step),
            _ => setup.history.step(&key.step),
        };
        let cut_off = self.region_cut_off_by(&key).filter(|_| !fails);
        // The time of an isolation includes the wait for its probe, which has a timeout of its own.
        let timeout_ms = if cut_off.is_some() { timeout_ms.saturating_mul(2) } else { timeout_ms };
        let mut rest_ms = self.draw_ms(self.trial, &key.step, past_ms, key.attempt, passed_ms);
        if self.trial.is_flawless && timeout_ms > 0 {
            // Steps that do not wait for an isolation must not get past it by luck.
            rest_ms = rest_ms
                .max(if cut_off.is_some() { MIN_ISOLATION_MS } else { 0 })
                .min(timeout_ms.saturating_sub(passed_ms));
        }
        if let AgentAction::WaitUntil { stable_ms, .. } = action {
            rest_ms = rest_ms.max(stable_ms.saturating_add(1).saturating_sub(passed_ms));
        }
        for expiry in cut_off.map(|region| self.simulation.state.expiries(&region)).unwrap_or_default() {
            self.send_later(rest_ms, expiry);
        }
        let took_ms = passed_ms + rest_ms;
        let in_time = timeout_ms == 0 || took_ms <= timeout_ms;
        let outcome = match (in_time && !fails, idempotent || in_time) {
            (true, _) => Outcome::Succeeded,
            (false, true) => Outcome::Failed,
            (false, false) => Outcome::Unknown,
        };
        let outputs =
            if outcome == Outcome::Succeeded { self.simulation.outputs.clone() } else { BTreeMap::new() };
        let exit_code = in_time.then_some(i32::from(fails));
        let timed_out = outcome == Outcome::Unknown;
        let reason = if timed_out { "timed out".to_owned() } else { String::new() };
        let ending = AttemptResult {
            outcome: Some(outcome),
            outputs,
            exit_code,
            reason,
            timed_out,
            ..AttemptResult::default()
        };
        let in_ms = if in_time { rest_ms } else { timeout_ms.saturating_sub(passed_ms) };
        self.send_later(in_ms, Command::Report { instance, key, ending });
    }

    /// The history and the estimate of a step with `lasts` say when it is ready.
    fn begin_lasting(&mut self, instance: AgentInstance, key: AttemptKey, lasts_ms: u64) {
        self.send(Command::Begin { instance: instance.clone(), key: key.clone() });
        let past_ms = self.simulation.setup.history.step(&key.step);
        let (ready_ms, passed_ms) =
            (self.draw_ms(self.trial, &key.step, past_ms, key.attempt, 0), self.passed_ms(&key));
        let outputs = self.simulation.outputs.clone();
        let ready = Command::Ready { instance: instance.clone(), key: key.clone(), outputs };
        self.send_later(ready_ms.saturating_sub(passed_ms), ready);
        let ending = AttemptResult { outcome: Some(Outcome::Succeeded), ..AttemptResult::default() };
        self.send_later(
            (ready_ms + lasts_ms).saturating_sub(passed_ms),
            Command::Report { instance, key, ending },
        );
    }

    fn region_cut_off_by(&self, key: &AttemptKey) -> Option<String> {
        let state = &self.simulation.state;
        let run = state.runs.get(&key.run)?;
        state.region_cut_off_by(run, scope::find(run, &state.plans, &key.step)?)
    }

    /// The step of an attempt.
    fn step(&self, key: &AttemptKey) -> Option<&StepState> {
        let state = &self.simulation.state;
        let run = state.runs.get(&key.run)?;
        run.steps.get(scope::find(run, &state.plans, &key.step)?)
    }

    /// How long an attempt has been under way. This is 0 unless it began in the real run.
    fn passed_ms(&self, key: &AttemptKey) -> u64 {
        let attempt = self.step(key).and_then(StepState::attempt);
        attempt.map_or(0, |attempt| self.now_ms.saturating_sub(attempt.granted.stamp.time_ms))
    }

    /// Draws the time that a step still needs after `passed_ms`. Items of a fan-out and steps of child plans use the
    /// history of their kind.
    fn draw_ms(&self, trial: Trial, name: &str, past_ms: &[u64], attempt: u32, passed_ms: u64) -> u64 {
        let setup = self.simulation.setup;
        let estimate_ms = self.simulation.estimate_ms(name);
        let drawn = match passed_ms {
            0 => trial.draw_ms(name, attempt, estimate_ms, past_ms),
            _ => trial.draw_remaining_ms(name, attempt, estimate_ms, past_ms, passed_ms),
        };
        let factor = setup.changes.factors.iter().find(|(step, _)| **step == *kind(name) || *step == name);
        factor.map_or(drawn, |(_, factor)| scaled(drawn, *factor))
    }

    /// Schedules an answer for each step that has begun to wait for people.
    fn ask_people(&mut self, id: &str) {
        let run = Arc::clone(&self.simulation.state.runs[id]);
        let awaited = run.open.iter().filter(|index| run.steps[**index].status == Status::AwaitingApproval);
        for index in awaited.copied() {
            let is_objection = run.steps[index].is_objected_to();
            if !self.asked.insert((index, run.steps[index].attempts.len(), is_objection)) {
                continue;
            }
            let plans = &self.simulation.state.plans;
            let (choice, roles, people) = match &scope::work(&run, plans, index).action {
                _ if is_objection => (run.steps[index].consent(), Vec::new(), 1),
                Action::Approval(approval) => (Choice::Approve, approval.roles.clone(), approval.approvers),
                Action::Manual(manual) => (Choice::Finish, manual.roles.clone(), 1),
                _ => (Choice::Override, Vec::new(), 1),
            };
            let name = scope::name(&run, plans, index);
            let setup = self.simulation.setup;
            let past_ms = setup.history.answers(&name, self.simulation.estimate_ms(&name));
            let is_known = self.simulation.estimate_ms(&name).is_some() || !past_ms.is_empty();
            let began = run.steps[index].times().0;
            let passed_ms = self.now_ms.saturating_sub(began.map_or(self.now_ms, |began| began.time_ms));
            let trial = self.trial.without_slowdown();
            let took_ms = match is_known {
                _ if trial.is_flawless => 1,
                true => self.draw_ms(trial, &name, past_ms, 1, passed_ms),
                // A mere guess must not make the question expire.
                false => {
                    let left_ms = run.steps[index]
                        .deadline_ms
                        .map(|deadline_ms| deadline_ms.saturating_sub(self.now_ms + 1));
                    trial
                        .draw_remaining_ms(&name, 1, Some(PEOPLE_MS), &[], passed_ms)
                        .min(left_ms.unwrap_or(u64::MAX))
                }
            };
            self.people_ms += took_ms;
            self.schedule(took_ms, PendingEvent::Decide(name, choice, roles, people));
        }
    }

    /// Applies a command now. It may be rejected, for example if it is about an attempt that was given up meanwhile.
    pub(crate) fn send(&mut self, command: Command) {
        let _ = self.simulation.apply(self.now_ms, command);
    }

    fn send_later(&mut self, in_ms: u64, command: Command) {
        self.schedule(in_ms, PendingEvent::Agent(Box::new(command)));
    }

    fn schedule(&mut self, in_ms: u64, pending: PendingEvent) {
        self.sequence += 1;
        self.pending.insert((self.now_ms + in_ms, self.sequence), pending);
    }

    /// Advances to the next event or deadline and applies it. Returns false if there is none.
    pub(crate) fn advance_clock(&mut self, id: &str) -> bool {
        let next_ms = self.pending.first_key_value().map(|((at_ms, _), _)| *at_ms);
        let due_ms = self.simulation.state.next_deadline_ms();
        let Some(at_ms) = next_ms.into_iter().chain(due_ms).min() else { return false };
        self.now_ms = self.now_ms.max(at_ms);
        if next_ms.is_none_or(|next_ms| next_ms > self.now_ms) {
            return self.simulation.apply(self.now_ms, Command::Tick).is_ok();
        }
        let Some((_, pending)) = self.pending.pop_first() else { return false };
        match pending {
            PendingEvent::Agent(command) => {
                if let Command::Evaluate { step, .. } = &*command {
                    self.measuring.remove(step);
                }
                self.send(*command);
            }
            PendingEvent::Decide(step, choice, roles, people) => {
                for person in 1..=people {
                    self.sequence += 1;
                    let request =
                        Request::new(&format!("decide-{}", self.sequence), &format!("person-{person}"));
                    let request = Request { roles: roles.clone(), ..request };
                    let decision = Decision::Step { step: step.clone(), choice };
                    let (run, reason) = (id.to_owned(), "forecast".to_owned());
                    self.send(Command::Decide { request, run, decision, reason, question: None });
                }
            }
        }
        true
    }

    pub(crate) fn outcome(&self, id: &str) -> DrawResult {
        let run = &self.simulation.state.runs[id];
        let (plan, plans) = (&self.simulation.setup.plan, &self.simulation.state.plans);
        let undone = run.steps_in(Status::Undone).map(|index| scope::name(run, plans, index));
        DrawResult {
            status: if run.status.has_ended() { run.status.word() } else { "needs_person" },
            recovered: self.simulation.state.has_recovered(run),
            took_ms: run.recovery(plans, self.now_ms).elapsed_ms,
            people_ms: self.people_ms,
            steps: (0..plan.steps.len()).map(|index| span(run, index)).collect(),
            undone: undone.collect(),
            peak: self.peak,
            entries: self.simulation.entries,
        }
    }
}

/// A condition that depends on what a step will find out is taken to hold.
fn assumed_value(evaluation: &Evaluation) -> bool {
    match evaluation.subject {
        Subject::When => evaluation.expression.evaluate(&evaluation.facts).unwrap_or(true),
        Subject::Gate | Subject::Success(_) => true,
    }
}

/// The estimates of the plan and of its child plans. Where they have a step of the same name, the first one counts.
fn estimates_ms(setup: &Setup) -> Arc<HashMap<&str, Option<u64>>> {
    let mut estimates_ms = HashMap::new();
    for step in [&setup.plan].into_iter().chain(&setup.children).flat_map(|plan| &plan.steps) {
        estimates_ms.entry(step.name.as_str()).or_insert(step.estimate_ms);
    }
    Arc::new(estimates_ms)
}

/// What the steps of the plans write for others. The values are not known before, so each is `1`.
fn outputs(setup: &Setup) -> BTreeMap<String, String> {
    let asked = setup.children.iter().chain([&setup.plan]).flat_map(Plan::referenced_outputs);
    asked.map(|key| (key, "1".to_owned())).collect()
}

fn is_named(steps: &BTreeSet<String>, name: &str) -> bool {
    steps.contains(name) || steps.contains(&*kind(name))
}

/// The plan with the changes of the setup applied.
fn apply_changes(setup: &Setup) -> Plan {
    let mut plan = setup.plan.clone();
    plan.limits.parallel = setup.changes.parallel.or(plan.limits.parallel);
    for step in &mut plan.steps {
        if setup.changes.open.contains(&step.name) {
            (step.needs, step.work.action) = (Vec::new(), Action::Noop);
        }
    }
    plan
}

/// The simulated cluster has no services, so no limit holds up a step, and a run is never refused as needless.
fn remove_services(plan: &mut Plan) {
    for step in &mut plan.steps {
        if step.lease_change(LeaseChange::Revoke).is_some() {
            step.work.action = Action::WaitFor(graph::estimate_ms(step));
        }
        step.service_changes.0.clear();
    }
    for param in plan.params.iter_mut().filter(|param| param.service_default().is_some()) {
        param.default = None;
    }
    plan.finally.0.as_deref_mut().into_iter().for_each(remove_services);
}

/// All regions that the plans may name: written out, or in a parameter.
fn regions(plan: &Plan, children: &[Plan], params: &BTreeMap<String, String>) -> BTreeSet<String> {
    let steps = [plan].into_iter().chain(children).flat_map(|plan| &plan.steps);
    let written =
        steps.flat_map(|step| match (&step.region, step.for_each.as_ref().map(|each| &each.items)) {
            (Some(region), Some(Items::List(items))) if region.references().eq([&Reference::Item]) => {
                items.as_slice()
            }
            _ => step.region.as_slice(),
        });
    let written = written.filter_map(|region| region.as_literal().map(str::to_owned));
    let defaults = children.iter().flat_map(|plan| &plan.params).filter_map(|param| param.default.clone());
    written.chain(params.values().cloned()).chain(defaults).filter(|region| is_region(region)).collect()
}
