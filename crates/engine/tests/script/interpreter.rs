//! Carries out one line of a script.

use baton_engine::Command;
use baton_engine::access::{AccessChange, Account, Grant};
use baton_engine::command::{
    AgentChange, AutomationChange, Cause, Choice, Decision, LeaderDrill, Resolution, Signal, Subject,
};
use baton_engine::data::{CopyState, Measurement};
use baton_plan::dataset::CopyMethod;
use baton_plan::stored::FormatVersion;

use super::commands::observed;
use super::{Script, number, pairs, place};

impl Script {
    pub(super) fn perform(&mut self, line: &str, body: &str) -> Vec<String> {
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
            "raise" => Command::RaiseVersion { to: number(words[1]) as u32 },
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
            "delete-plan" => {
                Command::DeletePlan { request: self.request(), plan: words[1].into(), reason: rest(2) }
            }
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
            "override" if !words[1].contains('/') => self.decide(words[1], Decision::Override, rest(2)),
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
            // `grant PERSON ROLE PLANS`
            "grant" => {
                let grant = Grant {
                    to: format!("person/{}", words[1]),
                    role: words[2].into(),
                    plans: words[3].into(),
                };
                Command::ChangeAccess { request: self.request(), change: AccessChange::Grant(grant) }
            }
            "apply" => self.apply_set(words[1], body),
            "disabled" => return self.disabled(),
            // `login ACCOUNT NAME`
            "login" => {
                let account = Account { id: words[1].into(), name: words[2].into() };
                Command::ChangeAccess { request: self.request(), change: AccessChange::Admit(account) }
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
                    since_wall_ms: since,
                    spared_plans: spared,
                }
            }
            // `move [services=A,B] [from=REGION] [to=REGION] [home=yes] [allowed=PLAN,PLAN]`
            "move" => {
                let mut given = pairs(&words[1..]);
                let [services, allowed] = ["services", "allowed"].map(|key| {
                    given.remove(key).map(|list| Vec::from_iter(list.split(',').map(str::to_owned)))
                });
                let (from, to, is_home) =
                    (given.remove("from"), given.remove("to"), given.contains_key("home"));
                let wanted = baton_engine::command::MoveRequest {
                    services: services.unwrap_or_default(),
                    from,
                    to,
                    is_home,
                    mode: None,
                };
                Command::MoveServices {
                    request: self.request(),
                    wanted,
                    allowed_plans: allowed.map(FromIterator::from_iter),
                    salt: String::new(),
                }
            }
            // `correct RUN[/STEP] [version=N] PARAM=VALUE…`
            "correct" => {
                let ((run, step), mut params) = (place(words[1]), pairs(&words[2..]));
                let version = params.remove("version").map(|version| number(&version) as u32);
                let question = params.remove("question").map(|question| number(&question));
                let correction =
                    baton_engine::command::Correction { step: step.map(str::to_owned), params, version };
                Command::CorrectRun {
                    request: self.request(),
                    run: run.into(),
                    correction,
                    reason: "a typo".into(),
                    question,
                }
            }
            // `set SERVICE REGION active|inactive REASON…`
            "set" => {
                let (service, region, active) = (words[1].into(), words[2].into(), words[3] == "active");
                Command::SetService { request: self.request(), service, region, active, reason: rest(4) }
            }
            // `checked SERVICE REGION active|inactive [CHANGES-SINCE-THE-CHECK-BEGAN]`
            "checked" => {
                let generation = self.state.service(words[1]).expect("a service").1.generation;
                let generation = generation - words.get(4).map_or(0, |changes| number(changes));
                let (service, region, active) = (words[1].into(), words[2].into(), words[3] == "active");
                Command::RecordServiceCheck { service, region, generation, active }
            }
            // `unchecked SERVICE REGION REASON…`
            "unchecked" => Command::RecordFailedCheck {
                service: words[1].into(),
                region: words[2].into(),
                reason: rest(3),
            },
            // `measured DATASET REGION OUTPUT=VALUE…`; without outputs, the probe has failed.
            "measured" => {
                let outputs = Some(pairs(&words[3..]))
                    .filter(|outputs| !outputs.is_empty())
                    .ok_or_else(|| "no answer".to_owned());
                let measurement = Measurement {
                    wall_ms: self.state.stamp.wall_ms,
                    outputs,
                    home_error: None,
                    home_heard_wall_ms: None,
                };
                let mut state = CopyState::default();
                state.add(&measurement, CopyMethod::Log, None);
                let generation = self.state.dataset(words[1]).expect("a dataset").1.generation;
                Command::RecordCopy {
                    data: words[1].into(),
                    copy: words[2].into(),
                    generation,
                    state: state.into(),
                }
            }
            "keepers" => return self.keepers(&words),
            "managed-pair" => return self.managed_pair(&rest(1)),
            "status" => self.record_status(&words),
            "acknowledged" => self.acknowledge(words[1]),
            "steer" => self.steer(&words),
            "wish" => self.wish(&words),
            "sides" => return self.sides(words[1]),
            "pages" => return self.pages(),
            "service" => return self.service(words[1]),
            "routes" => {
                return self.state.routes(words[1]).iter().map(|route| format!("{route:?}")).collect();
            }
            "recovery-of" => {
                let scenario = self.state.recovery_of(words[1], words[2]);
                return vec![scenario.map_or("(no plan)".into(), |scenario| scenario.command())];
            }
            "copy" => self.record_copy(&words),
            "home" => return vec![self.state.dataset(words[1]).expect("a dataset").1.home.clone()],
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
                let answers: Vec<_> = asked.map(|one| self.evaluate(one)).collect();
                return answers.into_iter().flat_map(|answer| self.apply(answer)).collect();
            }
            // `judge-gates DATASET`: the leader judges the gates again that ask about it.
            "judge-gates" => {
                let answers =
                    Vec::from_iter(self.state.gates_on(words[1]).into_iter().map(|gate| self.evaluate(gate)));
                return answers.into_iter().flat_map(|answer| self.apply(answer)).collect();
            }
            "awaited" => return vec![format!("{:?}", self.state.awaited_datasets())],
            "can-take-over" => {
                return vec![self.state.can_take_over(words[1], words[2], self.now().wall_ms).to_string()];
            }
            "together" => {
                self.together = Some(Vec::new());
                return Vec::new();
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
            "evidence" => return self.evidence(words[1]),
            "proven" => return vec![self.proven(words[1])],
            // `leader-drill RUN passed|failed GAP`, or `leader-drill RUN REASON` if the leader stayed
            "leader-drill" => {
                let (passed, gap_ms) = words.get(3).map(|gap| (words[2] == "passed", number(gap))).unzip();
                let result = LeaderDrill { passed, reason: words[2].into(), gap_ms };
                Command::RecordLeaderDrill { request: self.request(), run: words[1].into(), result }
            }
            "show" => return self.show(words[1]),
            "took" => return self.took(words[1]),
            "recovery" => return vec![self.recovery(words[1])],
            other => panic!("the script's word `{other}` is not known"),
        };
        self.apply(command)
    }
}
