//! A small language for talking to the engine, so that a test reads like what happened.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use baton_engine::audit::AuditRecord;
use baton_engine::command::{
    AgentChange, AgentInstance, AttemptKey, AttemptResult, AutomationChange, Cause, Choice, ContactUpdate,
    Decision, Join, Mode, Request, Resolution, Signal, SilentCoordinators, Subject,
};
use baton_engine::effect::{AgentAction, Assignment, Call};
use baton_engine::step::{Outcome, ProbeAnswer, StepState};
use baton_engine::{Answer, Batch, Command, Effect, Rejection, Stamp, State, invariants, scope};
use baton_plan::automation::Kind;
use baton_plan::stored::{FormatVersion, NEWEST, Since};

/// One engine, and what the script knows of the world around it. A cluster begins with the newest version.
#[derive(Default)]
pub(crate) struct Script {
    state: State,
    index: u64,
    time_ms: u64,
    /// How far the leader's wall clock has been turned.
    turned_ms: i64,
    term: u64,
    requests: u64,
    /// Who speaks; ana, unless the script says otherwise.
    operator: String,
    roles: Vec<String>,
    /// The question that the next decision answers.
    question: Option<u64>,
    joins: BTreeMap<String, Join>,
    seen: BTreeMap<String, usize>,
    backup: Option<State>,
}

impl Script {
    pub(crate) fn new() -> Script {
        Script { state: State::new(NEWEST), ..Script::default() }
    }

    /// Runs a script's commands (lines that begin with `> `, the `| ` lines beneath one are its
    /// body) and gives back the script with the engine's answers.
    pub(crate) fn replay(&mut self, script: &str) -> String {
        let mut out = String::new();
        let mut lines = script.lines().peekable();
        while let Some(line) = lines.next() {
            if line.starts_with('#') || line.is_empty() {
                let _ = writeln!(out, "{line}");
            }
            let Some(command) = line.strip_prefix("> ") else { continue };
            let _ = writeln!(out, "> {command}");
            let mut body = String::new();
            while let Some(text) = lines.peek().and_then(|line| line.strip_prefix('|')) {
                let _ = writeln!(out, "|{text}");
                body.push_str(text.strip_prefix(' ').unwrap_or(text));
                body.push('\n');
                lines.next();
            }
            for answer in self.perform(command, &body) {
                let _ = writeln!(out, "  {answer}");
            }
        }
        out
    }

    fn perform(&mut self, line: &str, body: &str) -> Vec<String> {
        let words: Vec<_> = line.split_whitespace().collect();
        let rest = |from: usize| words.get(from..).unwrap_or_default().join(" ");
        let command = match words[0] {
            "office" => {
                self.term = number(words[2]);
                Command::BeginTerm { node: number(words[1]) }
            }
            // The cluster has this version from here on, as if it had begun with it.
            "version" => {
                self.state.version = FormatVersion(number(words[1]) as u32);
                return vec![format!("(the cluster has version {})", words[1])];
            }
            "turned-away" => {
                let (agent, region, reason) = (words[1].into(), words[2].into(), rest(3));
                Command::RefuseAgent { agent, region, reason }
            }
            // What follows is proposed in this term, whoever is in office.
            "term" => {
                self.term = number(words[1]);
                return vec![format!("(the leader of term {} proposes)", words[1])];
            }
            // The next request is sent once more under the id of an earlier one.
            "request" => {
                self.requests = number(words[1]) - 1;
                return vec![format!("(once more as request-{})", words[1])];
            }
            "wall" => {
                self.turned_ms += words[1].parse::<i64>().expect("milliseconds, with a sign");
                return vec!["(the wall clock jumps)".into()];
            }
            "plan" => return self.plan(words[1], body),
            "start" => self.start(&words),
            "as" => {
                self.roles = words[2..].iter().map(|role| (*role).to_owned()).collect();
                self.operator = words[1].into();
                return vec![format!("({} speaks)", words[1..].join(" "))];
            }
            // The next decision answers this question.
            "question" => {
                self.question = Some(number(words[1]));
                return vec![format!("(in answer to question {})", words[1])];
            }
            "pause" => self.decide(words[1], Decision::Pause, rest(2)),
            "resume" => self.decide(words[1], Decision::Resume, rest(2)),
            "cancel" => self.decide(words[1], Decision::Cancel { undo: false }, rest(2)),
            "cancel-undo" => self.decide(words[1], Decision::Cancel { undo: true }, rest(2)),
            "undo" => self.decide(words[1], Decision::Undo, rest(2)),
            "escalate" => {
                let (run, step) = place(words[1]);
                self.decide(run, Decision::Escalate { step: step.map(str::to_owned) }, rest(2))
            }
            "approve" => self.choose(words[1], Choice::Approve, rest(2)),
            "decline" => self.choose(words[1], Choice::Decline, rest(2)),
            "done" => self.choose(words[1], Choice::Finish, rest(2)),
            "override" => self.choose(words[1], Choice::Override, rest(2)),
            "skip" => self.choose(words[1], Choice::Skip, rest(2)),
            "reopen" => self.decide(words[1], Decision::Reopen, rest(2)),
            "retry" => self.choose(words[1], Choice::Retry, rest(2)),
            "repeat" => self.choose(words[1], Choice::Repeat { despite_effects: false }, rest(2)),
            "repeat-despite-effects" => {
                self.choose(words[1], Choice::Repeat { despite_effects: true }, rest(2))
            }
            "resolve" => {
                let resolution = match words[2] {
                    "succeeded" => Resolution::Succeeded,
                    "failed" => Resolution::Failed,
                    "retry" => Resolution::Retry,
                    other => panic!("resolution {other}"),
                };
                self.choose(words[1], Choice::Resolve(resolution), rest(3))
            }
            "declare-lost" => {
                let (request, region) = (self.request(), words[1].into());
                Command::DeclareLost { request, region, reason: rest(2) }
            }
            "automation" => return self.automation(body),
            "automation-off" => {
                Command::SwitchAutomation { request: self.request(), off: true, reason: rest(1) }
            }
            "automation-on" => {
                Command::SwitchAutomation { request: self.request(), off: false, reason: rest(1) }
            }
            "disable" => self.change_trigger(words[1], AutomationChange::Disable, rest(2)),
            "enable" => self.change_trigger(words[1], AutomationChange::Enable, rest(2)),
            "delete" => self.change_trigger(words[1], AutomationChange::Delete, rest(2)),
            // `signal NAME [since=MS] [resolved=yes] [spares=PLAN] LABEL=VALUE…`: with `since`, an alert that lasts until it is
            // resolved.
            "signal" => {
                let mut labels = pairs(&words[2..]);
                let resolved = labels.remove("resolved").is_some();
                let since = labels.remove("since").map(|since_wall_ms| number(&since_wall_ms) as i64);
                let spared = labels.remove("spares").into_iter().collect();
                let (name, source) = (words[1].into(), "prometheus".into());
                Command::ReceiveSignal {
                    request: self.request(),
                    signal: Signal { name, labels, source, resolved },
                    since_wall_ms: Since(since),
                    spared_plans: Since(spared),
                }
            }
            "trigger" => return self.trigger(words[1]),
            "observe" => Command::ObserveRegions { seen: observed(&words) },
            "restore" => {
                let (request, region) = (self.request(), words[1].into());
                Command::RestoreRegion { request, region, reason: rest(2) }
            }
            "capacity" => {
                let (request, resource) = (self.request(), words[1].into());
                Command::SetCapacity { request, resource, capacity: words[2].parse().ok(), reason: rest(3) }
            }
            "expect" => Command::WarnOfMiss { run: words[1].into(), expected_ms: number(words[2]) },
            "backup" => {
                self.backup = Some(self.state.clone());
                return vec!["(a copy of the state is kept)".into()];
            }
            "restored" => return self.begin_epoch(number(words[1]), Cause::Restored),
            "forced" => return self.begin_epoch(number(words[1]), Cause::Forced),
            "recount" => self.recount(&words),
            "locks" => return self.locks(),
            "why" => return self.why(words[1]),
            "audit" => return self.audit(),
            "join" => self.join(&words),
            "stop" => Command::StopAgent { instance: self.instance(words[1]) },
            "drain" => self.change_agent(words[1], AgentChange::Drain, rest(2)),
            "resume-agent" => self.change_agent(words[1], AgentChange::Resume, rest(2)),
            "remove" => self.change_agent(words[1], AgentChange::Remove, rest(2)),
            "outage" => Command::NoteOutage { may_be_old: (words.get(1) == Some(&"old")).then_some(0) },
            "confirm-data" => {
                let (request, restored) = (self.request(), words[1] == "restored");
                Command::ConfirmData { request, restored, reason: rest(2) }
            }
            "expire" => Command::ExpireAgent { instance: self.instance(words[1]) },
            "begin" => Command::Begin { instance: self.instance(words[2]), key: self.key(words[1]) },
            "ready" => {
                let (instance, key) = (self.instance(words[2]), self.key(words[1]));
                Command::Ready { instance, key, outputs: pairs(&words[3..]) }
            }
            "report" => self.report(&words),
            "answer" => self.answer(&words),
            "evaluate" => {
                let (run, step) = place(words[1]);
                let step = step.expect("RUN/STEP").to_owned();
                let asked =
                    self.state.evaluations().into_iter().find(|one| one.run == run && one.step == step);
                let subject = asked.map_or(Subject::When, |one| one.subject);
                let result = words[2].parse().map_err(|_| rest(2));
                Command::Evaluate { run: run.into(), step, subject, result }
            }
            "evaluate-all" => {
                let asked = self.state.evaluations().into_iter();
                let answers = asked.map(|one| {
                    let result = one.expression.evaluate(&one.facts);
                    Command::Evaluate { run: one.run, step: one.step, subject: one.subject, result }
                });
                let answers: Vec<_> = answers.collect();
                return answers.into_iter().flat_map(|answer| self.apply(answer)).collect();
            }
            "wait" => {
                self.time_ms += number(words[1]);
                let due = self.state.next_deadline_ms().is_some_and(|deadline| deadline <= self.time_ms);
                if !due {
                    return vec!["(no deadline has passed)".into()];
                }
                Command::Tick
            }
            "effects" => return self.effects(words[1]),
            "sent-as-begun" => return self.sent_as_begun(words[1]),
            "variable" => return self.variable(words[1], words[2]),
            "conditions" => {
                let waiting = self.state.evaluations().into_iter();
                return waiting
                    .map(|one| format!("{}/{}: {}", one.run, one.step, one.expression.source()))
                    .collect();
            }
            "show" => return self.show(words[1]),
            "took" => return self.took(words[1]),
            "recovery" => return vec![self.recovery(words[1])],
            other => panic!("the script's word `{other}` is not known"),
        };
        self.apply(command)
    }

    fn apply(&mut self, command: Command) -> Vec<String> {
        self.index += 1;
        let wall_ms = 1_700_000_000_000 + self.time_ms as i64 + self.turned_ms;
        let stamp = Stamp { time_ms: self.time_ms, wall_ms };
        let before = self.state.clone();
        let mut replies =
            self.apply_beside_archive(&Batch { stamp, term: self.term, commands: vec![command] });
        invariants::check(&self.state).expect("every invariant holds");
        match replies.remove(0) {
            Ok(answer) => {
                let mut lines = self.news();
                match answer {
                    Answer::Registered { name, version, unchanged } => {
                        let unchanged = if unchanged { ", unchanged" } else { "" };
                        lines.push(format!("registered {name} version {version}{unchanged}"));
                    }
                    Answer::Started { run } => lines.push(format!("started {run}")),
                    Answer::Accepted { name } => lines.push(format!("{name} is let in")),
                    Answer::Decided { .. } | Answer::Begun | Answer::Recorded | Answer::Done => {}
                }
                if lines.is_empty() { vec!["ok".into()] } else { lines }
            }
            Err(rejection) => {
                assert_eq!(before.runs, self.state.runs, "a rejected command changes nothing");
                assert_eq!(before.agents, self.state.agents, "a rejected command changes nothing");
                vec![format!("{}: {rejection}", kind(&rejection))]
            }
        }
    }

    /// Applies a batch as a coordinator does: runs at rest are archived, unless the batch names them.
    fn apply_beside_archive(&mut self, batch: &Batch) -> Vec<Result<Answer, Rejection>> {
        let archived = self.state.at_rest();
        archived.iter().for_each(|run| self.state.take_out(run));
        let needed: Vec<_> = self.state.absent(batch).into_iter().map(str::to_owned).collect();
        let (needed, archived): (Vec<_>, Vec<_>) =
            archived.into_iter().partition(|run| needed.contains(&run.id));
        needed.into_iter().for_each(|run| self.state.put_back(run));
        let replies = self.state.apply(self.index, batch);
        archived.into_iter().for_each(|run| self.state.put_back(run));
        replies
    }

    /// Events that no earlier answer has shown.
    fn news(&mut self) -> Vec<String> {
        let mut lines = Vec::new();
        let several = self.state.runs.len() > 1;
        for (id, run) in &self.state.runs {
            let seen = self.seen.entry(id.clone()).or_default();
            for record in &run.timeline[*seen..] {
                let prefix = if several { format!("{id}: ") } else { String::new() };
                lines.push(format!("{prefix}{}", record.event.text()));
            }
            *seen = run.timeline.len();
        }
        lines
    }

    fn plan(&mut self, name: &str, spec: &str) -> Vec<String> {
        let source = document(name, spec);
        let plan = match baton_plan::check(&source) {
            Ok(checked) => checked.plan,
            Err(problems) => panic!("{}", baton_plan::problem::render(&source, name, &problems)),
        };
        let request = self.request();
        self.apply(Command::RegisterPlan { request, plan: Box::new(plan), source })
    }

    /// Registers a trigger or a notification.
    fn automation(&mut self, source: &str) -> Vec<String> {
        let automation = match baton_plan::check_automation(source, baton_plan::builtin()) {
            Ok(automation) => Box::new(automation),
            Err(problems) => panic!("{}", baton_plan::problem::render(source, "automation", &problems)),
        };
        let (request, source) = (self.request(), source.to_owned());
        self.apply(Command::RegisterAutomation { request, automation, source })
    }

    /// What a trigger has done.
    fn trigger(&self, name: &str) -> Vec<String> {
        let one = &self.state.automations.0.by_name[&(Kind::Trigger, name.to_owned())];
        one.firings.iter().map(|firing| format!("{}: {:?}", firing.cause, firing.result)).collect()
    }

    fn request(&mut self) -> Request {
        self.requests += 1;
        let operator = if self.operator.is_empty() { "ana" } else { &self.operator };
        Request { roles: self.roles.clone(), ..Request::new(&format!("request-{}", self.requests), operator) }
    }

    fn decide(&mut self, run: &str, decision: Decision, reason: String) -> Command {
        let (request, question) = (self.request(), Since(self.question.take()));
        Command::Decide { request, run: run.into(), decision, reason, question }
    }

    fn change_trigger(&mut self, name: &str, change: AutomationChange, reason: String) -> Command {
        let (request, name) = (self.request(), name.into());
        Command::ChangeAutomation { request, kind: Kind::Trigger, name, change, reason }
    }

    fn change_agent(&mut self, agent: &str, change: AgentChange, reason: String) -> Command {
        Command::ChangeAgent { request: self.request(), agent: agent.into(), change, reason }
    }

    fn choose(&mut self, at: &str, choice: Choice, reason: String) -> Command {
        let (run, step) = place(at);
        let step = step.expect("RUN/STEP").to_owned();
        self.decide(run, Decision::Step { step, choice }, reason)
    }

    /// `start PLAN [version=N] [later=MS] [graceful] [drill] [queue] [PARAM=VALUE…]`
    fn start(&mut self, words: &[&str]) -> Command {
        let mut params = pairs(&words[2..]);
        let version = params.remove("version").map(|version| number(&version) as u32);
        let mode = if words.contains(&"graceful") { Mode::Graceful } else { Mode::Ungraceful };
        let (drill, queue) = (words.contains(&"drill"), words.contains(&"queue"));
        let (request, plan) = (self.request(), words[1].into());
        let salt = Since(format!("salt-{}", self.requests));
        let later_ms = params.remove("later").map(|later| number(&later).cast_signed());
        let not_before_wall_ms = Since(later_ms.map_or(0, |later_ms| self.state.stamp.wall_ms + later_ms));
        Command::StartRun { request, plan, version, params, mode, drill, queue, salt, not_before_wall_ms }
    }

    /// What happened since the copy was made is lost.
    fn begin_epoch(&mut self, epoch: u64, cause: Cause) -> Vec<String> {
        self.state = self.backup.clone().expect("`backup` came before");
        for (id, seen) in &mut self.seen {
            *seen = self.state.runs.get(id).map_or(0, |run| run.timeline.len());
        }
        self.apply(Command::BeginEpoch { epoch, cause })
    }

    /// `recount AGENT [held RUN/STEP#ATTEMPT@TOKEN…] [over RUN/STEP#0@TOKEN…]`
    fn recount(&self, words: &[&str]) -> Command {
        let (mut held, mut over, mut is_over) = (Vec::new(), Vec::new(), false);
        for word in &words[2..] {
            match *word {
                "held" => is_over = false,
                "over" => is_over = true,
                key if is_over => over.push(self.key(key)),
                key => held.push(self.key(key)),
            }
        }
        Command::Recount { instance: self.instance(words[1]), held, over }
    }

    fn locks(&self) -> Vec<String> {
        let locks = self.state.locks.by_name.iter();
        let lines: Vec<_> = locks.map(|(name, lock)| lock.text_with_age(name, self.time_ms)).collect();
        if lines.is_empty() { vec!["(no lock is held)".into()] } else { lines }
    }

    /// What a person is told about a step that waits for one.
    fn why(&self, at: &str) -> Vec<String> {
        let (run, step) = place(at);
        let run = &self.state.runs[run];
        let index = scope::find(run, &self.state.plans, step.expect("RUN/STEP")).expect("a step");
        let Some(doubt) = self.state.doubt(run, index, self.time_ms) else {
            return vec!["(nobody is asked)".into()];
        };
        let choices = doubt.choices.into_iter().map(|one| format!("- {}: {}", one.command, one.effect));
        std::iter::once(doubt.known).chain(choices).collect()
    }

    fn join(&mut self, words: &[&str]) -> Command {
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

    fn instance(&self, agent: &str) -> AgentInstance {
        match agent.split_once('@') {
            Some((agent, journal)) => AgentInstance { agent: agent.into(), incarnation: journal.into() },
            None => self.joins[agent].instance.clone(),
        }
    }

    /// `RUN/STEP#ATTEMPT`, or `RUN/STEP?` for the probe that is being asked. With `@TOKEN` whatever it says: the state
    /// may not know of it.
    fn key(&self, text: &str) -> AttemptKey {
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
            "" => (state.attempts.len() as u32, state.question.as_ref().map_or(0, |question| question.token)),
            attempt => {
                let attempt = number(attempt) as u32;
                (attempt, state.attempts.iter().find(|one| one.number == attempt).map_or(0, |one| one.token))
            }
        };
        AttemptKey { run: run.into(), step: step.into(), attempt, token }
    }

    fn report(&self, words: &[&str]) -> Command {
        let outputs = pairs(&words[4..]);
        let rest = words[4..].join(" ");
        let mut ending = AttemptResult::default();
        match words[3] {
            "succeeded" => {
                (ending.outcome, ending.exit_code, ending.outputs) =
                    (Some(Outcome::Succeeded), Some(0), outputs);
            }
            "failed" => (ending.outcome, ending.exit_code) = (Some(Outcome::Failed), rest.parse().ok()),
            "unknown" => (ending.outcome, ending.reason) = (Some(Outcome::Unknown), rest),
            // It exited with 0, and this is why an output of it is missing.
            "lacking" => {
                (ending.outcome, ending.exit_code) = (Some(Outcome::Succeeded), Some(0));
                (ending.reason, ending.lacks.0) = (rest.clone(), Some(rest));
            }
            "not-started" => ending.reason = rest,
            other => panic!("outcome {other}"),
        }
        Command::Report { instance: self.instance(words[2]), key: self.key(words[1]), ending }
    }

    fn audit(&self) -> Vec<String> {
        let told = |record: &AuditRecord| {
            let AuditRecord { who, what, about, reason, .. } = record;
            format!("{who}: {what} {about}; {reason}").trim_end_matches("; ").to_owned()
        };
        self.state.audit.0.records.iter().map(|record| told(record)).collect()
    }

    fn answer(&self, words: &[&str]) -> Command {
        let answer = match words[3] {
            "happened" => ProbeAnswer::Happened,
            "did-not-happen" => ProbeAnswer::DidNotHappen,
            "unknown" => ProbeAnswer::Unknown,
            other => panic!("answer {other}"),
        };
        let (instance, key) = (self.instance(words[2]), self.key(words[1]));
        Command::AnswerProbe { instance, key, answer, reason: words[4..].join(" ") }
    }

    fn effects(&self, agent: &str) -> Vec<String> {
        let effects = self.state.effects_for(agent, |_, _| false);
        if effects.is_empty() {
            return vec!["(nothing)".into()];
        }
        let lines = effects.into_iter().map(|effect| match effect {
            Effect::Assign(one) => {
                let what = if one.probe { "ask" } else { "do" };
                let AttemptKey { run, step, attempt, token } = one.key;
                format!("{what} {run}/{step}#{attempt} token {token}: {}", performed(&one.action))
            }
            Effect::Stop { key, .. } => format!("stop {}/{}#{}", key.run, key.step, key.attempt),
        });
        lines.collect()
    }

    /// What an agent must not begin unless its journal proves that it only asked.
    fn sent_as_begun(&self, agent: &str) -> Vec<String> {
        let begun = self.assignments(agent).filter(|one| one.begun);
        begun.map(|one| format!("{}#{}", one.key.step, one.key.attempt)).collect()
    }

    /// What an agent's attempts find in a variable.
    fn variable(&self, name: &str, agent: &str) -> Vec<String> {
        let line = |one: Assignment| {
            let value = one.environment.get(name).map_or("(not set)", String::as_str);
            format!("{}#{}: {value}", one.key.step, one.key.attempt)
        };
        self.assignments(agent).map(line).collect()
    }

    fn assignments(&self, agent: &str) -> impl Iterator<Item = Assignment> {
        let effects = self.state.effects_for(agent, |_, _| false).into_iter();
        effects.filter_map(|effect| if let Effect::Assign(one) = effect { Some(one) } else { None })
    }

    fn recovery(&self, id: &str) -> String {
        let run = &self.state.runs[id];
        let recovery = run.recovery(&self.state.version_of(run).plan, self.time_ms);
        let counts = if recovery.is_over { "over" } else { "counting" };
        format!("{}ms, {counts}", recovery.elapsed_ms)
    }

    /// How long each step took, from its beginning to its end.
    fn took(&self, id: &str) -> Vec<String> {
        let run = &self.state.runs[id];
        let steps = run.steps.iter().enumerate();
        let took = |(index, state): (usize, &StepState)| {
            let (began, ended) = state.times();
            let ms = ended.map_or(self.time_ms, |ended| ended.time_ms) - began?.time_ms;
            let still = if ended.is_none() { " so far" } else { "" };
            Some(format!("{} {ms}ms{still}", scope::name(run, &self.state.plans, index)))
        };
        steps.filter_map(took).collect()
    }

    fn show(&self, id: &str) -> Vec<String> {
        let run = &self.state.runs[id];
        let needs = if run.needs_operator() { " (needs an operator)" } else { "" };
        let mut lines =
            vec![format!("{} {}{needs}", run.status.word(), self.state.why(run).unwrap_or_default())];
        for (index, state) in run.steps.iter().enumerate().filter(|(index, _)| !run.is_replaced(*index)) {
            let reason = self.state.reason(run, index);
            let reason = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
            let (name, status) = (scope::name(run, &self.state.plans, index), state.status.word());
            lines.push(format!("{name:<12} {status:<10} attempts {}{reason}", state.attempts.len()));
        }
        lines
    }
}

/// `observe REGION OTHER=heard|MILLISECONDS…`: another region hears it, or has asked it for so long without an answer.
/// `coordinator=none` says that the region has only agents, and `coordinator=stopped` that somebody stopped its coordinator.
fn observed(words: &[&str]) -> BTreeMap<String, ContactUpdate> {
    let vanished = SilentCoordinators { stopped: 0, vanished: 1 };
    let mut sight = ContactUpdate { coordinators: Since(vanished), ..ContactUpdate::default() };
    for (observer, output) in pairs(&words[2..]) {
        match output.as_str() {
            "none" => sight.coordinators.0.vanished = 0,
            "stopped" => sight.coordinators.0 = SilentCoordinators { stopped: 1, vanished: 0 },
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

/// `RUN` or `RUN/STEP`; a step's name may have more slashes.
fn place(text: &str) -> (&str, Option<&str>) {
    text.split_once('/').map_or((text, None), |(run, step)| (run, Some(step)))
}

fn kind(rejection: &Rejection) -> &'static str {
    match rejection {
        Rejection::NotFound(_) => "not found",
        Rejection::Invalid(_) => "invalid",
        Rejection::Refused(_) => "refused",
        Rejection::RequestReused(_) => "request reused",
        Rejection::NotCurrent(_) => "not current",
        Rejection::Deposed => "deposed",
    }
}

fn number(text: &str) -> u64 {
    text.parse().expect("a number")
}

fn pairs(words: &[&str]) -> BTreeMap<String, String> {
    let pair = |word: &&str| word.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned()));
    words.iter().filter_map(pair).collect()
}

/// An action in a script's words: a plain process is its arguments.
fn performed(action: &AgentAction) -> String {
    match action {
        AgentAction::Call(Call::Process { argv, secrets }) if secrets.is_empty() => {
            format!("Command({argv:?})")
        }
        other => format!("{other:?}"),
    }
}
