//! Plays a case round by round: agents answer, people decide, and a region may fall silent.

use std::collections::{BTreeMap, BTreeSet};

use baton_engine::command::{
    AgentInstance, AttemptResult, Choice, ContactUpdate, Decision, Join, Request, Resolution,
    SilentCoordinators,
};
use baton_engine::effect::{AgentAction, Assignment, Call};
use baton_engine::plans::PlanKind;
use baton_engine::run::Status as RunStatus;
use baton_engine::step::{Outcome, ProbeAnswer, Status};
use baton_engine::{Answer, Batch, Command, Effect, Reply, Stamp, State, chain, invariants, scope};
use baton_plan::stored::NEWEST;

use super::generate::Case;

/// The rounds of a case. The first half take a second each, and the others long enough for Baton to ask about a region.
const ROUNDS: u64 = 60;

/// How the plan is started.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum StartedAs {
    Alone,
    Child,
    Drill,
    RegisteredDrill,
    /// Alone, with a new leader and restarted agents in every round.
    WithRestarts,
}

/// What the plan did. Steps have their names in the plan, and times count from its beginning.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Observed {
    effects: BTreeSet<(u64, String)>,
    questions: BTreeSet<(u64, String)>,
    locks: Vec<String>,
    /// Whether it has succeeded, once it has ended.
    has_succeeded: Option<bool>,
    pub(crate) record: Option<Record>,
}

impl Observed {
    /// Everything in the order of time.
    pub(crate) fn lines(&self) -> BTreeSet<String> {
        let timed =
            self.effects.iter().chain(&self.questions).map(|(round, text)| format!("{round:03} {text}"));
        timed.chain([format!("end: {:?} {:?} {:?}", self.has_succeeded, self.locks, self.record)]).collect()
    }
}

/// What reports say about the plan.
#[derive(Debug, PartialEq)]
pub(crate) struct Record {
    objective_ms: Option<u64>,
    recovery_ms: Option<u64>,
    missed: u64,
    last_drill_ms: Option<u64>,
}

pub(crate) struct World {
    pub(crate) state: State,
    index: u64,
    time_ms: u64,
    term: u64,
    agents: Vec<Join>,
    seed: u64,
    round: u64,
    observed: Observed,
}

impl World {
    pub(crate) fn new() -> World {
        let state = State::new(NEWEST);
        let observed = Observed::default();
        let mut world =
            World { state, index: 0, time_ms: 0, term: 1, agents: Vec::new(), seed: 0, round: 0, observed };
        world.apply(Command::BeginTerm { node: 1 }).unwrap();
        for region in ["east", "west", "north"] {
            let instance = AgentInstance { agent: region.into(), incarnation: "1".into() };
            let join = Join {
                instance,
                region: region.into(),
                host: region.into(),
                boot: region.into(),
                slots: 9,
                labels: BTreeMap::new(),
            };
            world.apply(Command::JoinAgent(join.clone())).unwrap();
            world.agents.push(join);
        }
        world
    }

    pub(crate) fn register(&mut self, name: &str, spec: &str) {
        let source = document("Plan", name, spec);
        let checked = baton_plan::check(&source);
        let checked = checked
            .unwrap_or_else(|problems| panic!("{}", baton_plan::problem::render(&source, name, &problems)));
        self.apply(Command::RegisterPlan { request: self.request(), plan: Box::new(checked.plan), source })
            .unwrap();
    }

    pub(crate) fn play(case: &Case, started_as: StartedAs) -> Observed {
        let mut world = World { seed: case.seed, ..World::new() };
        let id = world.start(case, started_as);
        world.observed.locks =
            world.state.locks.by_name.keys().filter(|name| name.contains("lock")).cloned().collect();
        for round in 0..ROUNDS {
            world.round = round;
            if started_as == StartedAs::WithRestarts && round < 20 {
                world.restart();
            }
            if case.silence == Some(round) {
                world.silence_east(case.is_east_small);
            }
            for (_, decision) in case.decisions.iter().filter(|(at, _)| *at == round) {
                world.decide(&id, decision.clone());
            }
            world.work();
            world.answer(&id);
            world.check_steady_state();
            if world.state.active.is_empty() {
                break;
            }
            world.wait(if round < ROUNDS / 2 { 1000 } else { 20_000 });
        }
        world.finish(&id)
    }

    fn start(&mut self, case: &Case, started_as: StartedAs) -> String {
        self.register("shop", &case.spec);
        self.register("parent", "steps: [{name: child, plan: shop}]");
        let source = document("Drill", "weekly", "plan: shop\nsteady: {region: north, command: [steady]}");
        let automation = Box::new(baton_plan::check_automation(&source, baton_plan::builtin()).unwrap());
        self.apply(Command::RegisterAutomation { request: self.request(), automation, source }).unwrap();
        let plan = match started_as {
            StartedAs::Child => "parent",
            StartedAs::RegisteredDrill => "drill:weekly",
            StartedAs::Alone | StartedAs::Drill | StartedAs::WithRestarts => "shop",
        };
        let started = self.apply(Command::StartRun {
            request: self.request(),
            plan: plan.into(),
            version: None,
            params: BTreeMap::new(),
            mode: case.mode,
            drill: matches!(started_as, StartedAs::Drill | StartedAs::RegisteredDrill),
            queue: false,
            salt: "salt".into(),
            not_before_wall_ms: 0,
            disturbances: Default::default(),
        });
        // The check before the plan takes longer than any objective.
        self.wait(if started_as == StartedAs::RegisteredDrill { 9000 } else { 0 });
        self.check_steady_state();
        let Ok(Answer::Started { run }) = started else { panic!("{started:?}") };
        run
    }

    fn finish(mut self, id: &str) -> Observed {
        let run = &self.state.runs[id];
        let recovery = run.recovery(&self.state.plans, self.time_ms);
        let practice = self.state.readiness.plans.get("shop").copied().unwrap_or_default();
        self.observed.has_succeeded = run.status.has_ended().then_some(run.status == RunStatus::Succeeded);
        self.observed.record = Some(Record {
            objective_ms: run.objective_ms(&self.state.plans),
            recovery_ms: (run.status == RunStatus::Succeeded).then_some(recovery.elapsed_ms),
            missed: practice.missed,
            last_drill_ms: practice.drill.map(|drill| drill.recovery_ms),
        });
        self.observed
    }

    fn restart(&mut self) {
        self.state.rebuild_indexes();
        self.term += 1;
        self.apply(Command::BeginTerm { node: self.term }).unwrap();
        for join in self.agents.clone() {
            self.apply(Command::JoinAgent(join)).unwrap();
        }
    }

    fn silence_east(&mut self, is_small: bool) {
        let east = self.agents.remove(0);
        self.apply(Command::ExpireAgent { instance: east.instance }).unwrap();
        let update = ContactUpdate {
            heard_by: BTreeSet::new(),
            unanswered_ms: BTreeMap::from([("west".into(), 0), ("north".into(), 0)]),
            coordinators: SilentCoordinators { stopped: 0, vanished: u32::from(!is_small) },
        };
        self.apply(Command::ObserveRegions { seen: BTreeMap::from([("east".into(), update)]) }).unwrap();
    }

    /// The leader evaluates conditions, and agents carry out what they have been given.
    fn work(&mut self) {
        while let Some(one) = self.state.evaluations().into_iter().min_by_key(|one| one.step.clone()) {
            let result = one.expression.evaluate(&one.facts);
            self.apply(Command::Evaluate { run: one.run, step: one.step, subject: one.subject, result })
                .unwrap();
        }
        for (instance, effect) in self.effects() {
            match effect {
                Effect::Assign(one) if !one.key.step.starts_with("steady") => self.carry_out(instance, one),
                Effect::Assign(_) => {}
                Effect::Stop { key, .. } => {
                    let ending = AttemptResult { outcome: Some(Outcome::Failed), ..AttemptResult::default() };
                    self.apply(Command::Report { instance, key, ending }).unwrap();
                }
            }
        }
        self.check_steady_state();
    }

    fn effects(&self) -> Vec<(AgentInstance, Effect)> {
        let of_agent = |join: &Join| {
            let effects = self.state.effects_for(&join.instance.agent, |_, _| false);
            Vec::from_iter(effects.into_iter().map(|effect| (join.instance.clone(), effect)))
        };
        self.agents.iter().flat_map(of_agent).collect()
    }

    fn check_steady_state(&mut self) {
        for (instance, effect) in
            self.effects().into_iter().filter(|(_, effect)| effect.key().step.starts_with("steady"))
        {
            let ending = AttemptResult { outcome: Some(Outcome::Succeeded), ..AttemptResult::default() };
            self.apply(Command::Report { instance, key: effect.key().clone(), ending }).unwrap();
        }
    }

    fn carry_out(&mut self, instance: AgentInstance, one: Assignment) {
        let Assignment { key, probe, idempotent, action, environment, .. } = one;
        if !idempotent && self.apply(Command::Begin { instance: instance.clone(), key: key.clone() }).is_err()
        {
            return;
        }
        let AgentAction::Call(Call::Process { argv, .. }) = action else { panic!("{action:?}") };
        let verb = if probe { "probe" } else { &environment["BATON_DIRECTION"] };
        let effect = format!(
            "{verb} {} #{} {} [{}]",
            own_name(&key.step),
            key.attempt,
            environment["BATON_MODE"],
            argv.join(" ")
        );
        let chance = if PlanKind::of(&key.run) == PlanKind::Finally { 9 } else { self.chance(&effect) % 10 };
        self.observed.effects.insert((self.round, effect));
        let command = if probe {
            let answer =
                [ProbeAnswer::DidNotHappen, ProbeAnswer::DidNotHappen, ProbeAnswer::Unknown].get(chance);
            Command::AnswerProbe {
                instance,
                key,
                answer: *answer.unwrap_or(&ProbeAnswer::Happened),
                reason: String::new(),
            }
        } else {
            let (outcome, exit_code) = *[(Outcome::Failed, Some(1)), (Outcome::Unknown, None)]
                .get(chance)
                .unwrap_or(&(Outcome::Succeeded, Some(0)));
            let timed_out = outcome == Outcome::Unknown;
            let ending = AttemptResult {
                outcome: Some(outcome),
                exit_code,
                reason: "so it ended".into(),
                timed_out,
                ..AttemptResult::default()
            };
            Command::Report { instance, key, ending }
        };
        self.apply(command).unwrap();
    }

    /// A person answers each question, and resumes a run that was paused for a while.
    fn answer(&mut self, id: &str) {
        for index in 0..self.state.runs[id].steps.len() {
            let run = &self.state.runs[id];
            let state = &run.steps[index];
            let Some(prompt) =
                self.state.prompt(run, index, self.time_ms).filter(|_| state.members.is_empty())
            else {
                continue;
            };
            let step = scope::name(run, &self.state.plans, index);
            let question = format!("{} {}: {}", own_name(&step), state.status.word(), prompt.known);
            let choices: &[Choice] = match state.status {
                Status::AwaitingApproval => &[Choice::Approve, Choice::Approve, Choice::Decline],
                Status::InDoubt => {
                    &[Resolution::Succeeded, Resolution::Failed, Resolution::Retry].map(Choice::Resolve)
                }
                Status::Failed => &[Choice::Retry, Choice::Skip, Choice::Repeat { despite_effects: true }],
                _ => &[Choice::Retry, Choice::Skip],
            };
            let choice = choices[self.chance(&question) % choices.len()];
            self.observed.questions.insert((self.round, question));
            self.decide(id, Decision::Step { step, choice });
        }
        if self.round % 8 == 7 {
            self.decide(id, Decision::Resume);
        }
    }

    fn decide(&mut self, run: &str, decision: Decision) {
        let _ = self.apply(Command::Decide {
            request: self.request(),
            run: run.into(),
            decision,
            reason: "why".into(),
            question: None,
        });
    }

    fn chance(&self, about: &str) -> usize {
        fastrand::Rng::with_seed(chain::digest(&(self.seed, self.round, about))).usize(..)
    }

    fn wait(&mut self, ms: u64) {
        self.time_ms += ms;
        self.apply(Command::Tick).unwrap();
    }

    fn request(&self) -> Request {
        Request::new(&self.index.to_string(), "ana")
    }

    fn apply(&mut self, command: Command) -> Reply {
        self.index += 1;
        let stamp = Stamp { time_ms: self.time_ms, wall_ms: self.time_ms.cast_signed() };
        let reply = self
            .state
            .apply(self.index, &Batch { stamp, term: self.term, commands: vec![command] })
            .remove(0);
        invariants::check(&self.state).unwrap();
        reply
    }
}

fn own_name(step: &str) -> &str {
    step.rsplit('/').next().unwrap()
}

fn document(kind: &str, name: &str, spec: &str) -> String {
    let spec: String = spec.lines().map(|line| format!("  {line}\n")).collect();
    format!("apiVersion: baton/v1\nkind: {kind}\nmetadata: {{name: {name}}}\nspec:\n{spec}")
}
