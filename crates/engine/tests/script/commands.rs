//! Builds the commands of people, agents and the leader from the words of a line.

use std::collections::BTreeMap;

use baton_engine::command::{
    AgentChange, AgentInstance, AttemptKey, AttemptResult, AutomationChange, Cause, Choice, ContactUpdate,
    Decision, Disturbances, Join, LeaderFault, Mode, Request, SilentCoordinators,
};
use baton_engine::data::{Comparison, Measurement, Reading};
use baton_engine::plans::document::{ChangeSet, Document};
use baton_engine::step::{Direction, Outcome, ProbeAnswer};
use baton_engine::{Command, scope};
use baton_plan::automation::Kind;

use super::{Script, number, pairs, place};

impl Script {
    pub(super) fn plan(&mut self, name: &str, spec: &str) -> Vec<String> {
        let source = document(name, spec);
        let plan = match baton_plan::check(&source) {
            Ok(checked) => checked.plan,
            Err(problems) => panic!("{}", baton_plan::problem::render(&source, name, &problems)),
        };
        let request = self.request();
        self.apply(Command::RegisterPlan { request, plan: Box::new(plan), source })
    }

    /// Registers a trigger or a notification.
    pub(super) fn automation(&mut self, source: &str) -> Vec<String> {
        let automation = match baton_plan::check_automation(source, baton_plan::builtin()) {
            Ok(automation) => Box::new(automation),
            Err(problems) => panic!("{}", baton_plan::problem::render(source, "automation", &problems)),
        };
        let (request, source) = (self.request(), source.to_owned());
        self.apply(Command::RegisterAutomation { request, automation, source })
    }

    /// `apply SET`, with `--prune`. Each line of the body is `KIND NAME SPEC`.
    pub(super) fn apply_set(&mut self, set: &str, body: &str) -> Command {
        let members = self.state.sets.iter().filter(|(_, own)| *own == set).map(|(id, _)| id.clone());
        let mut changes =
            ChangeSet { set: Some(set.into()), deleted: members.collect(), ..ChangeSet::default() };
        for line in body.lines() {
            let [kind, name, spec] = Vec::from_iter(line.splitn(3, ' '))[..] else {
                panic!("KIND NAME SPEC")
            };
            let source =
                format!("apiVersion: baton/v1\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {spec}\n");
            let checked = match kind {
                "Plan" => baton_plan::check(&source).map(|checked| Document::Plan(checked.plan.into())),
                _ => baton_plan::check_automation(&source, baton_plan::builtin())
                    .map(|one| Document::Automation(one.into())),
            };
            let document = checked.unwrap_or_else(|problems| {
                panic!("{}", baton_plan::problem::render(&source, name, &problems))
            });
            if !changes.deleted.remove(&document.id()) {
                changes.joined.insert(document.id());
            }
            if !self.state.has_document(&document, &source) {
                changes.stored.push((document, source));
            }
        }
        Command::Apply { request: self.request(), digest: body.into(), changes: changes.into() }
    }

    pub(super) fn request(&mut self) -> Request {
        self.requests += 1;
        let operator = if self.operator.is_empty() { "ana" } else { &self.operator };
        Request { roles: self.roles.clone(), ..Request::new(&format!("request-{}", self.requests), operator) }
    }

    pub(super) fn decide(&mut self, run: &str, decision: Decision, reason: String) -> Command {
        let (request, question) = (self.request(), self.question.take());
        Command::Decide { request, run: run.into(), decision, reason, question }
    }

    pub(super) fn change_trigger(&mut self, name: &str, change: AutomationChange, reason: String) -> Command {
        let (kind, name) = match name.split_once(':') {
            Some(("drill", name)) => (Kind::Drill, name),
            Some(("service", name)) => (Kind::Service, name),
            Some(("notification", name)) => (Kind::Notification, name),
            _ => (Kind::Trigger, name),
        };
        Command::ChangeAutomation { request: self.request(), kind, name: name.into(), change, reason }
    }

    pub(super) fn change_agent(&mut self, agent: &str, change: AgentChange, reason: String) -> Command {
        Command::ChangeAgent { request: self.request(), agent: agent.into(), change, reason }
    }

    pub(super) fn choose(&mut self, at: &str, choice: Choice, reason: String) -> Command {
        let (run, step) = place(at);
        let step = step.expect("RUN/STEP").to_owned();
        self.decide(run, Decision::Step { step, choice }, reason)
    }

    /// `start PLAN [version=N] [later=MS] [shuffle=ORDER] [kill-leader=STEP] [graceful] [drill] [queue] [PARAM=VALUE…]`
    pub(super) fn start(&mut self, words: &[&str]) -> Command {
        let mut params = pairs(&words[2..]);
        let version = params.remove("version").map(|version| number(&version) as u32);
        let mode = if words.contains(&"graceful") { Mode::Graceful } else { Mode::Ungraceful };
        let (drill, queue) = (words.contains(&"drill"), words.contains(&"queue"));
        let (request, plan) = (self.request(), words[1].into());
        let salt = format!("salt-{}", self.requests);
        let later_ms = params.remove("later").map(|later| number(&later).cast_signed());
        let not_before_wall_ms = later_ms.map_or(0, |later_ms| self.state.stamp.wall_ms + later_ms);
        let mut disturbances = Disturbances::default();
        disturbances.shuffle = params.remove("shuffle").map(|order| order.parse().unwrap());
        disturbances.leader_loss = params.remove("kill-leader").map(|step| (step, LeaderFault::Kill));
        Command::StartRun {
            request,
            plan,
            version,
            params,
            mode,
            drill,
            queue,
            salt,
            not_before_wall_ms,
            disturbances,
        }
    }

    /// What happened since the copy was made is lost.
    pub(super) fn begin_epoch(&mut self, epoch: u64, cause: Cause) -> Vec<String> {
        self.state = self.backup.clone().expect("`backup` came before");
        for (id, seen) in &mut self.seen {
            *seen = self.state.runs.get(id).map_or(0, |run| run.timeline.len());
        }
        self.apply(Command::BeginEpoch { epoch, cause })
    }

    /// `recount AGENT [held RUN/STEP#ATTEMPT@TOKEN…] [over RUN/STEP#0@TOKEN…] [do=TOKEN…] [undo=TOKEN…]`
    pub(super) fn recount(&self, words: &[&str]) -> Command {
        let (mut held, mut over, mut is_over) = (Vec::new(), Vec::new(), false);
        let mut directions = BTreeMap::new();
        for word in &words[2..] {
            match *word {
                _ if let Some(token) = word.strip_prefix("do=") => {
                    directions.insert(number(token), Direction::Do);
                }
                _ if let Some(token) = word.strip_prefix("undo=") => {
                    directions.insert(number(token), Direction::Undo);
                }
                "held" => is_over = false,
                "over" => is_over = true,
                key if is_over => over.push(self.key(key)),
                key => held.push(self.key(key)),
            }
        }
        Command::Recount { instance: self.instance(words[1]), held, over, directions }
    }

    /// `copy DATASET REGION [OUTPUT=VALUE…]`: a measurement. Without outputs, it has failed.
    pub(super) fn record_copy(&self, words: &[&str]) -> Command {
        let copy = self.state.copy(words[1], words[2]).expect("a copy");
        let mut state = Box::new(copy.recorded().cloned().unwrap_or_default());
        let outputs = if words.len() > 3 { Ok(pairs(&words[3..])) } else { Err("it is down".into()) };
        let wall_ms = self.now().wall_ms;
        let measurement = Measurement { wall_ms, outputs, home_error: None, home_heard_wall_ms: None };
        let reading = |prefix| Reading::parse(measurement.outputs.as_ref().ok()?, prefix).expect("a reading");
        if reading("").is_some() || state.has_positions() {
            let mut comparison = Comparison::default();
            (comparison.copy, comparison.home) = (reading(""), Vec::from_iter(reading("home_")));
            (comparison.copy_asked, comparison.home_asked_ms) = (self.now(), self.time_ms);
            state.add_comparison(&measurement, &comparison);
        } else {
            state.add(&measurement, copy.copy.by, copy.home_lost_wall_ms);
        }
        Command::RecordCopy {
            data: words[1].into(),
            copy: words[2].into(),
            generation: copy.state.generation,
            state,
        }
    }

    pub(super) fn join(&mut self, words: &[&str]) -> Command {
        let mut labels = pairs(&words[3..]);
        let mut option = |name: &str, default: &str| labels.remove(name).unwrap_or_else(|| default.into());
        let join = Join {
            instance: AgentInstance { agent: words[1].into(), incarnation: option("journal", "1") },
            region: words[2].into(),
            host: option("host", &format!("host-of-{}", words[1])),
            boot: option("boot", "1"),
            slots: number(&option("slots", "4")) as u32,
            labels,
        };
        self.joins.insert(words[1].into(), join.clone());
        Command::JoinAgent(join)
    }

    pub(super) fn instance(&self, agent: &str) -> AgentInstance {
        match agent.split_once('@') {
            Some((agent, journal)) => AgentInstance { agent: agent.into(), incarnation: journal.into() },
            None => self.joins[agent].instance.clone(),
        }
    }

    /// `RUN/STEP#ATTEMPT`, or `RUN/STEP?` for the probe that is being asked. With `@TOKEN` whatever it says: the state
    /// may not know of it.
    pub(super) fn key(&self, text: &str) -> AttemptKey {
        let (run, step) = text.split_once('/').expect("RUN/STEP");
        let (step, attempt) = step.split_once(['#', '?']).expect("STEP#ATTEMPT or STEP?");
        if let Some((attempt, token)) = attempt.split_once('@') {
            let (attempt, token) = (number(attempt) as u32, number(token));
            return AttemptKey { run: run.into(), step: step.into(), attempt, token };
        }
        let found = &self.state.runs[run];
        let index = scope::find(found, &self.state.plans, step).expect("a step of the run");
        let state = &found.steps[index];
        let (attempt, token) = match attempt {
            "" => (state.attempts.len() as u32, state.probing.as_ref().map_or(0, |question| question.token)),
            attempt => {
                let attempt = number(attempt) as u32;
                (attempt, state.attempts.iter().find(|one| one.number == attempt).map_or(0, |one| one.token))
            }
        };
        AttemptKey { run: run.into(), step: step.into(), attempt, token }
    }

    pub(super) fn report(&self, words: &[&str]) -> Command {
        let outputs = pairs(&words[4..]);
        let rest = words[4..].join(" ");
        let mut ending = AttemptResult::default();
        match words[3] {
            "succeeded" => {
                (ending.outcome, ending.exit_code, ending.outputs) =
                    (Some(Outcome::Succeeded), Some(0), outputs);
            }
            "failed" => (ending.outcome, ending.exit_code) = (Some(Outcome::Failed), rest.parse().ok()),
            "failed-with" => {
                (ending.outcome, ending.exit_code, ending.outputs) = (Some(Outcome::Failed), Some(1), outputs)
            }
            "unknown" => (ending.outcome, ending.reason) = (Some(Outcome::Unknown), rest),
            "timed-out" => {
                (ending.outcome, ending.reason, ending.timed_out) = (Some(Outcome::Unknown), rest, true)
            }
            // It exited with 0, and this is why an output of it is missing.
            "lacking" => {
                (ending.outcome, ending.exit_code) = (Some(Outcome::Succeeded), Some(0));
                (ending.reason, ending.lacks) = (rest.clone(), Some(rest));
            }
            "not-started" => ending.reason = rest,
            other => panic!("outcome {other}"),
        }
        Command::Report { instance: self.instance(words[2]), key: self.key(words[1]), ending }
    }

    pub(super) fn answer(&self, words: &[&str]) -> Command {
        let answer = match words[3] {
            "happened" => ProbeAnswer::Happened,
            "did-not-happen" => ProbeAnswer::DidNotHappen,
            "unknown" => ProbeAnswer::Unknown,
            other => panic!("answer {other}"),
        };
        let (instance, key) = (self.instance(words[2]), self.key(words[1]));
        Command::AnswerProbe { instance, key, answer, reason: words[4..].join(" ") }
    }
}

/// `observe REGION OTHER=heard|MILLISECONDS…`: another region hears it, or has asked it for so long without an answer.
/// `coordinator=none` says that the region has only agents, and `coordinator=stopped` that somebody stopped its coordinator.
pub(super) fn observed(words: &[&str]) -> BTreeMap<String, ContactUpdate> {
    let vanished = SilentCoordinators { stopped: 0, vanished: 1 };
    let mut sight = ContactUpdate { coordinators: vanished, ..ContactUpdate::default() };
    for (observer, output) in pairs(&words[2..]) {
        match output.as_str() {
            "none" => sight.coordinators.vanished = 0,
            "stopped" => sight.coordinators = SilentCoordinators { stopped: 1, vanished: 0 },
            "heard" => drop(sight.heard_by.insert(observer)),
            unanswered_ms => drop(sight.unanswered_ms.insert(observer, number(unanswered_ms))),
        }
    }
    BTreeMap::from([(words[1].to_owned(), sight)])
}

fn document(name: &str, spec: &str) -> String {
    let spec: String = spec.lines().map(|line| format!("  {line}\n")).collect();
    format!("apiVersion: baton/v1\nkind: Plan\nmetadata:\n  name: {name}\nspec:\n{spec}")
}
