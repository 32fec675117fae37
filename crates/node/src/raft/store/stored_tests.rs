//! Bytes that each cluster version wrote must remain readable, and mean the same.
//!
//! The files under `tests/stored/` were written once: a log with every command, the state after it, and a run with
//! every event. A released file is never written again. `STORED=write cargo test -p baton-node stored` writes those
//! that are missing, for a new cluster version.

use std::path::PathBuf;

use baton_engine::access::{AccessChange, Account, Grant, IdentityProvider, Invitation};
use baton_engine::command::{
    AdminAction, AgentChange, AgentInstance, AttemptKey, AttemptResult, AutomationChange, Cause, Choice,
    ContactUpdate, Decision, Disturbances, Join, LeaderFault, Mode, Request, Resolution, Signal,
    SilentCoordinators, Subject,
};
use baton_engine::data::{Comparison, CopyState, Measurement, Reading};
use baton_engine::event::{Event, TimelineEntry as Line};
use baton_engine::forecast::{DurationRange, Forecast};
use baton_engine::log::footprint::Footprint;
use baton_engine::managed::{self, Health, Order, Question, Wish};
use baton_engine::plans::document::{ChangeSet, Document};
use baton_engine::readiness::{CheckResult, ChildWithData, Problem};
use baton_engine::run::Status;
use baton_engine::step::{Direction, Outcome, ProbeAnswer};
use baton_engine::{Command, Reply, Stamp, scope};
use baton_plan::automation::{Kind, Shuffle};
use baton_plan::managed::Job;
use baton_plan::since::Rules;
use baton_plan::stored::NEWEST;
use baton_plan::{CheckedDocument, builtin, check_automation, check_document};

use super::*;

const TEMPLATE: &str = "
kind: StepTemplate
metadata: {name: cut}
spec:
  params: {host: {type: string}}
  region: west
  idempotent: false
  command: [cut, '${params.host}']
";

const WAITING: &str = "spec: {steps: [{name: a, wait: 1h}]}";

const LEASED: &str = "
apiVersion: baton/v1
kind: Service
metadata: {name: cache}
spec: {regions: [east, west], active: [east], limits: {atMost: 1}, lease: {lasts: 6s}}
";

const MANAGED: &str = "
apiVersion: baton/v1
kind: Service
metadata: {name: notes}
spec:
  sides: [{region: east, agent: e1, host: a}, {region: west, agent: w1, host: b}]
  with: {port: 7000}
  commands: {status: [status], start: [start], stop: [stop], promote: [promote], follow: [follow]}
";

const RETURNED: &str = "
apiVersion: baton/v1
kind: Trigger
metadata: {name: returned}
spec: {when: {service: shop, returned: 1s}, then: {plan: move}}
";

const MATCHING: &str = "
apiVersion: baton/v1
kind: Trigger
metadata: {name: matching}
spec: {when: {matchers: [severity=~critical|page, env!=test]}, then: {plan: drilled}}
";

const SERVICE: &str = "
apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec: {regions: [east, west], active: [east], limits: {atMost: 1}, data: [orders], check: {command: [is-active], agent: w1}}
";

const MOVE: &str = "
kind: Plan
metadata: {name: move}
spec:
  params: {from: {type: region, default: '${services.shop.active}'}}
  steps:
    - {name: fence, manual: Stop it., deactivates: {service: shop, region: '${params.from}'}}
    - {name: promote, manual: Promote it., activates: {service: shop, region: west}}
";

const CHECKED: &str = "
kind: Plan
metadata: {name: checked}
spec:
  params: {to: {type: region}}
  ready: {every: 5m, params: {to: west}, ifLost: east}
  steps:
    - {name: a, region: west, idempotent: true, command: [a], ready: {command: [can-a]}}
    - {name: b, region: west, idempotent: true, command: [b], ready: off}
";

const CHILD: &str = "
kind: Plan
metadata: {name: host}
spec:
  params: {name: {type: string}}
  steps:
    - {name: move, region: west, idempotent: true, command: [move, '${params.name}'], undo: {command: [back], idempotent: true}}
";

const PLAN: &str = "
kind: Plan
metadata: {name: site}
spec:
  params:
    tables: {type: list, default: 'orders,users'}
  objectives: {rto: 5m, rpo: 30s}
  locks: ['site-${run.mode}']
  resources: {io: 4}
  limits: {parallel: 9}
  onFailure: pause
  steps:
    - {name: lag, region: west, idempotent: true, command: [lag], success: 'exit_code == 0', draws: {io: 1}}
    - {name: rpo, needs: [lag], gate: 'double(steps.lag.outputs.seconds) <= objectives.rpo'}
    - {name: drill, needs: [lag], when: run.drill, region: west, idempotent: true, command: [drill]}
    - {name: agree, approval: {message: 'Cut ${run.id}?', approvers: 2}}
    - name: promote
      region: west
      idempotent: false
      command: [promote]
      locks: [vip]
      probe: {command: [is-primary]}
      undo: {command: [demote], idempotent: true}
    - {name: copy, region: east, idempotent: true, command: [copy, '${item}'], forEach: {items: '${params.tables}'}, retry: {attempts: 3}}
    - {name: hosts, plan: {name: host, params: {name: h1}}}
    - {name: fence, region: west, idempotent: false, command: [fence]}
    - {name: far, region: north, idempotent: true, command: [far]}
";

const AUTOMATIONS: [(Kind, &str); 3] = [
    (
        Kind::Trigger,
        "{kind: Trigger, apiVersion: baton/v1, metadata: {name: it}, spec: {when: {region: north}, then: {plan: host, params: {name: h9}}}}",
    ),
    (
        Kind::Notification,
        "{kind: Notification, apiVersion: baton/v1, metadata: {name: it}, spec: {on: [failed], command: [page]}}",
    ),
    (
        Kind::Drill,
        "{kind: Drill, apiVersion: baton/v1, metadata: {name: it}, spec: {plan: host, params: {name: h9}, stopWhen: {signal: {a: b}}}}",
    ),
];

/// A drill with the keys of cluster version 3.
const MONTHLY_DRILL: &str = "{kind: Drill, apiVersion: baton/v1, metadata: {name: monthly}, spec: {plan: host, params: {name: {oneOf: [h8, h9]}}, between: ['10:00', '15:00'], timeZone: Asia/Kolkata, expect: {run: host, within: 1m}}}";

const BY_ALERT: &str = "{kind: Trigger, apiVersion: baton/v1, metadata: {name: by-alert}, spec: {when: {signal: {a: b}}, then: {plan: host, params: {name: '${signal.a}'}}}}";

const DATASET: &str = "{kind: Dataset, apiVersion: baton/v1, metadata: {name: orders}, spec: {home: east, objectives: {rpo: 5s}, copies: {west: {by: keys, every: 1h, behind: {command: [lag]}}}}}";

const BY_RETURN: &str = "{kind: Trigger, apiVersion: baton/v1, metadata: {name: by-return}, spec: {when: {region: east, returned: 30s}, then: {plan: host, params: {name: '${signal.region}'}}}}";

/// Writes a log by applying it, because the state assigns tokens and attempts.
struct Writer {
    version: u32,
    term: u64,
    state: State,
    log: Vec<Payload>,
}

impl Writer {
    fn apply(&mut self, command: Command) -> Reply {
        let index = self.log.len() as u64 + 1;
        let stamp = Stamp { time_ms: index * 1000, wall_ms: 1_700_000_000_000 + index as i64 * 1000 };
        let batch = Arc::new(Batch { stamp, term: self.term, commands: vec![command] });
        let mut replies = self.state.apply(index, &batch);
        self.log.push(Payload::Batch(batch, FormatVersion(self.version)));
        replies.remove(0)
    }

    fn request(&self) -> Request {
        let id = format!("request-{}", self.log.len());
        Request { id, operator: format!("ana-{}", self.log.len() % 3), roles: vec!["sre".into()] }
    }

    fn register(&mut self, source: &str) {
        let (request, source) = (self.request(), format!("apiVersion: baton/v1{source}"));
        let command = match check_document(&source, builtin()).expect("a plan or template without problems") {
            CheckedDocument::Plan(checked) => {
                Command::RegisterPlan { request, plan: Box::new(checked.plan), source }
            }
            CheckedDocument::StepTemplate { template, .. } => {
                Command::RegisterTemplate { request, template: Box::new(template), source }
            }
        };
        self.apply(command).expect("it is registered");
    }

    fn register_automation(&mut self, source: &str) {
        let automation = Box::new(check_automation(source, builtin()).expect("a sound file"));
        let (request, source) = (self.request(), source.to_owned());
        self.apply(Command::RegisterAutomation { request, automation, source }).expect("it is kept");
    }

    fn signal(&mut self, source: &str, label: &str, value: &str, since_wall_ms: Option<i64>) -> Reply {
        let labels = BTreeMap::from([(label.to_owned(), value.to_owned())]);
        let signal = Signal { name: "down".into(), labels, source: source.into(), resolved: false };
        let spared_plans = Default::default();
        self.apply(Command::ReceiveSignal { request: self.request(), signal, since_wall_ms, spared_plans })
    }

    fn join(&mut self, agent: &str, region: &str, journal: &str) {
        let join = Join {
            instance: instance(agent, journal),
            region: region.into(),
            host: format!("host-of-{agent}"),
            boot: "boot".into(),
            slots: 8,
            labels: [("rack".to_owned(), "r1".to_owned())].into(),
        };
        self.apply(Command::JoinAgent(join)).expect("the agent joins");
    }

    fn start(&mut self, drill: bool, queue: bool) {
        let start = Command::StartRun {
            request: self.request(),
            plan: "site".into(),
            version: Some(1),
            params: [("tables".to_owned(), "orders,items".to_owned())].into(),
            mode: Mode::Graceful,
            drill,
            queue,
            salt: format!("salt-{}", self.log.len()),
            not_before_wall_ms: Default::default(),
            disturbances: Default::default(),
        };
        self.apply(start).expect("the run starts");
    }

    /// The newest attempt of a step of a run.
    fn key(&self, run: &str, step: &str) -> AttemptKey {
        let found = &self.state.runs[run];
        let index = scope::find(found, &self.state.plans, step).expect("a step of the run");
        let attempt = found.steps[index].attempt().expect("an attempt");
        AttemptKey { run: run.into(), step: step.into(), attempt: attempt.number, token: attempt.token }
    }

    fn report(&mut self, agent: &str, step: &str, outcome: Outcome, exit_code: Option<i32>) {
        let ending = AttemptResult {
            outcome: Some(outcome),
            exit_code,
            reason: String::new(),
            outputs: [("seconds".to_owned(), "12".to_owned())].into(),
            stdout: format!("{step} wrote this"),
            stderr: format!("{step} warned"),
            lacks: None,
            timed_out: outcome == Outcome::Unknown,
            footprint: Some(Box::new(Footprint {
                cpu_ms: 120,
                peak_memory_kib: 4096,
                read_kib: 8,
                written_kib: 16,
                waited_ms: Some([1, 2, 3]),
                cpus: 2,
                memory_limit_kib: 1 << 20,
                timeout_ms: 60_000,
            })),
        };
        let (instance, key) = (instance(agent, "1"), self.key("site-1", step));
        self.apply(Command::Report { instance, key, ending }).expect("the report is recorded");
    }

    fn decide(&mut self, run: &str, decision: Decision) {
        let (request, run, reason) = (self.request(), run.to_owned(), "checked by hand".to_owned());
        let _ = self.apply(Command::Decide { request, run, decision, reason, question: Default::default() });
    }

    fn choose(&mut self, step: &str, choice: Choice) {
        self.decide("site-1", Decision::Step { step: step.into(), choice });
    }

    fn evaluate_all(&mut self) {
        for one in self.state.evaluations() {
            let result = one.expression.evaluate(&one.facts);
            let (run, step, subject) = (one.run, one.step, one.subject);
            self.apply(Command::Evaluate { run, step, subject, result }).expect("the value is taken");
        }
    }
}

fn instance(agent: &str, journal: &str) -> AgentInstance {
    AgentInstance { agent: agent.into(), incarnation: journal.into() }
}

/// A log with every command of a version, and the state after it.
fn write_log(version: u32) -> Writer {
    let mut writer = Writer { version, term: 0, state: State::default(), log: Vec::new() };
    for to in version.min(2)..=version {
        writer.apply(Command::RaiseVersion { to }).expect("the cluster begins with this version");
    }
    writer.term = 1;
    writer.apply(Command::BeginTerm { node: 1 }).expect("the leader takes office");
    [TEMPLATE, CHILD, PLAN].into_iter().for_each(|source| writer.register(source));
    writer.join("w1", "west", "1");
    writer.join("w2", "west", "1");
    writer.join("e1", "east", "1");
    writer.start(false, false);
    writer.start(true, true);
    let (request, reason) = (writer.request(), "a faster disk".to_owned());
    let set = Command::SetCapacity { request, resource: "io".into(), capacity: Some(6), reason };
    writer.apply(set).expect("the capacity is set");
    writer.report("w1", "lag", Outcome::Succeeded, Some(0));
    writer.evaluate_all();
    writer.evaluate_all();
    writer.choose("agree", Choice::Approve);
    // The agent falls silent during its promotion step, so another one runs the probe.
    let key = writer.key("site-1", "promote");
    let agent = writer.state.runs["site-1"].steps[4].attempts[0].instance.agent.clone();
    writer.apply(Command::Begin { instance: instance(&agent, "1"), key }).expect("the attempt begins");
    writer.apply(Command::ExpireAgent { instance: instance(&agent, "1") }).expect("the lease expires");
    let question = writer.state.runs["site-1"].steps[4].probing.clone().expect("the probe is asked");
    let key = AttemptKey { token: question.token, ..writer.key("site-1", "promote") };
    let (answer, reason) = (ProbeAnswer::DidNotHappen, "it is a replica".to_owned());
    let answer = Command::AnswerProbe { instance: question.instance, key, answer, reason };
    writer.apply(answer).expect("the answer is recorded");
    writer.join(&agent, "west", "1");
    writer.report("e1", "copy[orders]", Outcome::Failed, Some(7));
    writer.report("e1", "copy[items]", Outcome::Succeeded, Some(0));
    writer.apply(Command::Tick).expect("time passes");
    let fence = writer.key("site-1", "fence");
    let agent = writer.state.runs["site-1"].steps[7].attempts[0].instance.clone();
    writer.apply(Command::Begin { instance: (*agent).clone(), key: fence }).expect("the attempt begins");
    writer.report(&agent.agent, "fence", Outcome::Unknown, None);
    writer.choose("copy[orders]", Choice::Retry);
    let request = writer.request();
    writer.apply(Command::PreferRegion { request, region: Some("east".into()) }).expect("it is preferred");
    writer.apply(Command::RetireMember { node: 4 }).expect("the member is retired");
    let (request, region, reason) = (writer.request(), "east".to_owned(), "flooded".to_owned());
    writer.apply(Command::DeclareLost { request, region, reason }).expect("the region is lost");
    let (request, region, reason) = (writer.request(), "east".to_owned(), "dry again".to_owned());
    writer.apply(Command::RestoreRegion { request, region, reason }).expect("the region is back");
    let (request, region, reason) = (writer.request(), "east".to_owned(), "flooded again".to_owned());
    writer.apply(Command::DeclareLost { request, region, reason }).expect("the region is lost");
    if version >= 2 {
        writer.apply(Command::Descend { from: "cluster-0".into() }).expect("the cluster has an ancestor");
        let (agent, region, reason) = ("n1".to_owned(), "north".to_owned(), "it is of cluster-9".to_owned());
        writer.apply(Command::RefuseAgent { agent, region, reason }).expect("an agent is turned away");
        let heard_by = BTreeSet::from(["west".to_owned()]);
        let unanswered_ms = BTreeMap::from([("south".to_owned(), 1500)]);
        let newer = u32::from(version >= 3);
        let coordinators = SilentCoordinators { stopped: newer, vanished: 2 * newer };
        let update = ContactUpdate { heard_by, unanswered_ms, coordinators };
        let seen = BTreeMap::from([("north".to_owned(), update)]);
        writer.apply(Command::ObserveRegions { seen }).expect("coordinators hear a region");
        for (kind, source) in AUTOMATIONS {
            writer.register_automation(source);
            let (request, name, reason) = (writer.request(), "it".to_owned(), "noisy".to_owned());
            let change = AutomationChange::Disable;
            writer
                .apply(Command::ChangeAutomation { request, kind, name, change, reason })
                .expect("it is changed");
        }
        if version >= 6 {
            manage_notes(&mut writer);
            watch_clients(&mut writer);
        }
        if writer.state.rules().has_hosts() {
            add_hosts(&mut writer);
        }
        let (request, off, reason) = (writer.request(), true, "we move".to_owned());
        writer.apply(Command::SwitchAutomation { request, off, reason }).expect("automation is off");
        writer.signal("prometheus", "region", "north", None).expect("the signal is kept");
        let [to, role, plans] = ["group/sre", "operator", "shop-*"].map(str::to_owned);
        let invitation =
            Invitation { name: "person/ana".into(), until_wall_ms: i64::MAX, by: "person/ben".into() };
        for change in [
            AccessChange::Grant(Grant { to, role, plans }),
            AccessChange::Invite { digest: "d1".into(), invitation: invitation.clone() },
            AccessChange::Invite { digest: "d2".into(), invitation },
            AccessChange::Accept { digest: "d1".into() },
            AccessChange::Revoke { name: "agent/east/e1".into() },
            AccessChange::SetProvider(Some(IdentityProvider {
                issuer: "https://id.example".into(),
                client: "baton".into(),
                groups: "groups".into(),
            })),
        ] {
            let request = writer.request();
            writer.apply(Command::ChangeAccess { request, change }).expect("access is changed");
        }
        for done in [AdminAction::AddMember(4), AdminAction::RemoveMember(4), AdminAction::Backup] {
            let request = writer.request();
            writer.apply(Command::Note { request, done }).expect("it is noted");
        }
        let takes = DurationRange { p50_ms: 60_000, p90_ms: 90_000 };
        let steps = BTreeMap::from([("lag".to_owned(), takes)]);
        let forecast = Box::new(Forecast { takes, met_permille: Some(930), runs: 7, steps });
        writer.apply(Command::RecordForecast { run: "site-1".into(), forecast }).expect("it is kept");
        let warning = Command::WarnOfMiss { run: "site-1".into(), expected_ms: 86_400_000 };
        writer.apply(warning).expect("it is recorded");
    }
    if version >= 3 {
        for text in [BY_ALERT, BY_RETURN, DATASET, MONTHLY_DRILL] {
            writer.register_automation(text);
        }
        let outputs =
            [("behind_ms", "400"), ("confirmed", "t"), ("sync", "f"), ("compared_ms", "1"), ("problem", "p")];
        let outputs = Ok(outputs.map(|(name, value)| (name.to_owned(), value.to_owned())).into());
        let mut state = Box::<CopyState>::default();
        let measurement =
            Measurement { wall_ms: 5, outputs, home_error: Some("e".into()), home_heard_wall_ms: Some(4) };
        state.add(&measurement, baton_plan::dataset::CopyMethod::Keys, None);
        let generation = writer.state.datasets["orders"].generation;
        let record = Command::RecordCopy { data: "orders".into(), copy: "west".into(), generation, state };
        writer.apply(record).expect("it is kept");
        writer
            .signal("alertmanager", "a", "b", Some(5))
            .expect("the start is held back, because automation is off");
        writer.apply(Command::StopAgent { instance: instance("w1", "1") }).expect("an agent is stopped");
        for change in [AgentChange::Resume, AgentChange::Drain] {
            let (request, agent, reason) = (writer.request(), "w1".to_owned(), "a new kernel".to_owned());
            let command = Command::ChangeAgent { request, agent, change, reason };
            writer.apply(command).expect("an agent is drained, or not any more");
        }
        writer.register(CHECKED);
        let problem =
            Problem { agent: Some("w1".into()), ..Problem::new("a is not installed", "baton ready") };
        let result = CheckResult {
            version: 1,
            if_lost: Some("east".into()),
            ready: Some(false),
            takes: Some(DurationRange { p50_ms: 1, p90_ms: 2 }),
            problems: vec![problem.clone()],
            warnings: vec![problem],
            children_with_data: vec![ChildWithData { plan: "part".into(), params: BTreeMap::new() }],
            wall_ms: 5,
            ..CheckResult::default()
        };
        let record = Command::RecordReadiness { plan: "checked".into(), result: Box::new(result) };
        writer.apply(record).expect("the result is kept");
        let (request, reason) = (writer.request(), "five years".to_owned());
        let keep = Command::SetRetention { request, keep_ms: Some(157_680_000_000), reason };
        writer.apply(keep).expect("ended runs are kept for so long");
        for restored in [false, true] {
            writer.apply(Command::NoteOutage { may_be_old: Some(9) }).expect("nobody led");
            let (request, reason) = (writer.request(), "nobody touched them".to_owned());
            let confirm = Command::ConfirmData { request, restored, reason };
            writer.apply(confirm).expect("somebody knows the data");
        }
        writer.apply(Command::NoteOutage { may_be_old: Some(9) }).expect("nobody led again");
        let account = |id: &str| Account { id: id.to_owned(), name: "ben".to_owned() };
        for change in [AccessChange::Admit(account("1")), AccessChange::Assign(account("2"))] {
            let request = writer.request();
            writer.apply(Command::ChangeAccess { request, change }).expect("an account is known");
        }
    }
    if version >= 4 {
        let outputs = BTreeMap::from(
            [("position", "4"), ("lineage", "a/1"), ("sync", "t")]
                .map(|(name, value)| (name.to_owned(), value.to_owned())),
        );
        let mut comparison = Comparison::default();
        comparison.copy = Reading::parse(&outputs, "").expect("a position");
        comparison.home = Vec::from_iter(comparison.copy.clone());
        let mut state = Box::<CopyState>::default();
        state.add_comparison(
            &Measurement { wall_ms: 5, outputs: Ok(outputs), home_error: None, home_heard_wall_ms: Some(4) },
            &comparison,
        );
        let generation = writer.state.datasets["orders"].generation;
        let record = Command::RecordCopy { data: "orders".into(), copy: "west".into(), generation, state };
        writer.apply(record).expect("the positions are kept");
        writer.register_automation(SERVICE);
        writer.register(MOVE);
        let (service, region) = ("shop".to_owned(), "west".to_owned());
        let check = Command::RecordServiceCheck {
            service: service.clone(),
            region: region.clone(),
            generation: 1,
            active: true,
        };
        writer.apply(check).expect("the drift is kept");
        let (request, reason) = (writer.request(), "it is a standby".to_owned());
        writer
            .apply(Command::SetService { request, service, region, active: false, reason })
            .expect("it is set");
        let start = Command::StartRun {
            request: writer.request(),
            plan: "move".into(),
            version: None,
            params: BTreeMap::new(),
            mode: Mode::Graceful,
            drill: false,
            queue: false,
            salt: "salt".into(),
            not_before_wall_ms: 0,
            disturbances: Default::default(),
        };
        writer.apply(start).expect("one step changes the service, and the other one asks");
        if version >= 5 {
            writer.register_automation(RETURNED);
            writer.apply(Command::AnnounceConsole { url: Some("https://baton".into()) }).expect("it is kept");
            let note =
                Command::AddNote { request: writer.request(), run: "site-2".into(), text: "hi".into() };
            writer.apply(note).expect("it is noted");
            let (name, groups) = ("person/kim".into(), vec!["sre".into()]);
            let link = baton_engine::access::login_link::LoginLink { name, groups, made_s: 1, ends_s: 2 };
            for change in [
                AccessChange::CreateLink { digest: "d".into(), link },
                AccessChange::UseLink { digest: "d".into() },
            ] {
                let request = writer.request();
                writer.apply(Command::ChangeAccess { request, change }).expect("the link works");
            }
            let (service, region, reason) = ("shop".into(), "west".into(), "no agent".into());
            writer
                .apply(Command::RecordFailedCheck { service, region, reason })
                .expect("the failure is kept");
            writer.register_automation(LEASED);
            let mut seen = baton_lease::Observation::default();
            seen.number = writer.state.leases().next().expect("a lease").1.number();
            let keepers = ["east", "west"].map(|region| {
                let mut status = baton_lease::Status::default();
                (status.keeper.region, status.is_listening) = (region.into(), true);
                status.protected.push(([10, 0, 1, 7], 6379).into());
                status.opening = Some(baton_lease::Opening::new("ana".into(), "alone".into(), 7));
                Some(status)
            });
            seen.keepers = keepers.into_iter().collect();
            let observe =
                Command::ObserveLease { service: "cache".into(), seen: seen.into(), closed_for_ms: 3 };
            writer.apply(observe).expect("the first permit is issued");
            let source = format!("apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: applied}}\n{WAITING}");
            let plan = Document::Plan(Box::new(baton_plan::check(&source).expect("a plan").plan));
            let (set, joined) = (Some("shop".into()), [plan.id()].into());
            let changes =
                Box::new(ChangeSet { stored: vec![(plan, source)], set, joined, ..ChangeSet::default() });
            let apply = Command::Apply { request: writer.request(), digest: "digest".into(), changes };
            writer.apply(apply).expect("the plan joins its set");
        }
        if version >= 6 {
            writer
                .apply(Command::PassGate { run: "site-1".into(), step: "lag".into() })
                .expect("it is ignored");
        }
        for name in ["old", "drilled"] {
            writer.register(&format!("\nkind: Plan\nmetadata: {{name: {name}}}\n{WAITING}"));
        }
        let (request, plan, reason) = (writer.request(), "old".into(), "replaced".into());
        writer.apply(Command::DeletePlan { request, plan, reason }).expect("nothing needs the plan");
        writer.register_automation(MATCHING);
        let mut disturbances = Disturbances::default();
        disturbances.shuffle = Some(Shuffle::Seed(7));
        disturbances.leader_loss = Some(("a".into(), LeaderFault::Partition));
        let start = Command::StartRun {
            request: writer.request(),
            plan: "drilled".into(),
            version: None,
            params: BTreeMap::new(),
            mode: Mode::Graceful,
            drill: true,
            queue: false,
            salt: "salt".into(),
            not_before_wall_ms: 0,
            disturbances,
        };
        writer.apply(start).expect("the drill begins");
    }
    // After a restore, one agent reports an attempt that this state does not know.
    let (epoch, cause) = (5, Cause::Restored);
    writer.apply(Command::BeginEpoch { epoch, cause }).expect("an epoch begins");
    let (held, over) = (writer.key("site-1", "promote"), writer.key("site-1", "lag"));
    let held = AttemptKey { token: held.token + 900, ..held };
    let over = AttemptKey { attempt: 0, ..over };
    let recount = Command::Recount {
        instance: instance("w1", "1"),
        held: vec![held],
        over: vec![over],
        directions: Default::default(),
    };
    writer.apply(recount).expect("the agent tells what it did");
    for decision in [
        Decision::Pause,
        Decision::Resume,
        Decision::Escalate { step: Some("far".into()) },
        Decision::Undo,
        Decision::Cancel { undo: true },
    ] {
        writer.decide("site-2", decision);
    }
    if version >= 2 {
        writer.decide("site-2", Decision::Reopen);
    }
    for choice in [
        Choice::Approve,
        Choice::Decline,
        Choice::Finish,
        Choice::Override,
        Choice::Skip,
        Choice::Ask,
        Choice::Resolve(Resolution::Retry),
        Choice::Resolve(Resolution::Failed),
        Choice::Resolve(Resolution::Succeeded),
    ] {
        writer.choose("fence", choice);
    }
    if version >= 2 {
        writer.choose("fence", Choice::Repeat { despite_effects: true });
    }
    writer
}

/// The commands about a managed service.
fn manage_notes(writer: &mut Writer) {
    writer.register_automation(MANAGED);
    let outputs = [("role", "primary"), ("position", "7"), ("lineage", "1/2"), ("commits", "alone")];
    let outputs = outputs.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    for (region, answer) in [
        ("east", managed::Status::parse(&outputs, managed::Topology::Replicated)),
        ("west", Err("it hangs".into())),
    ] {
        let asked = Stamp { time_ms: writer.state.stamp.time_ms + 1, ..writer.state.stamp };
        let record = Command::RecordStatus { service: "notes".into(), region: region.into(), asked, answer };
        writer.apply(record).expect("the answer is kept");
    }
    if writer.state.rules().records_findings() {
        let answer = baton_plan::finding::Finding::parse_all("volatile tables:a,b they are lost");
        let asked_ms = writer.state.stamp.time_ms + 1;
        writer
            .apply(Command::RecordFindings {
                service: "notes".into(),
                region: "east".into(),
                asked_ms,
                answer,
            })
            .expect("they are kept");
        let report = managed::ProgressReport::parse("progress: 1/2 copying").expect("a report");
        writer
            .apply(Command::RecordProgress { service: "notes".into(), token: 1, report })
            .expect("it is taken");
        let (from, to, lineage, asked) = ("east".into(), "west".into(), "1/2".into(), writer.state.stamp);
        let transfer = managed::Transfer { from, to, lineage, position: 5, seen: 6, asked }.into();
        let result = managed::TransferResult {
            end: Some(7),
            is_damaged: true,
            bytes: 9,
            failure: Some("why".into()),
            is_unanswered: false,
        };
        writer
            .apply(Command::RecordRescue { service: "notes".into(), transfer, result })
            .expect("it is taken");
    }
    let page = Some(Question { text: "it is down".into(), next: "baton service show notes".into() });
    let orders = vec![
        Order::Adopt("east".into()),
        Order::Run(Job::Start, "west".into()),
        Order::Report(managed::Report { health: Health::Down, is_asking: true, page }),
    ];
    let generation = writer.state.service("notes").expect("a service").1.generation;
    let steer = Command::Steer { service: "notes".into(), generation, orders, salt: "salt".into() };
    writer.apply(steer).expect("the pilot is obeyed");
    let restart = [Wish::Restart { maintains: false }, Wish::CancelRestart];
    let restart = if writer.state.rules().restarts_services() { &restart[..] } else { &[] };
    for wish in [&[Wish::Discard("west".into()), Wish::Resume], restart, &[Wish::Pause]].concat() {
        let (request, service, reason, salt) =
            (writer.request(), "notes".into(), "why".into(), "salt".into());
        writer.apply(Command::Wish { request, service, wish, reason, salt }).expect("it is granted");
    }
    if writer.state.rules().has_hosts() {
        for command in [
            Command::RecordRelease {
                service: "notes".into(),
                region: "west".into(),
                failure: Some("why".into()),
            },
            Command::RecordPooler { service: "notes".into(), index: 0, state: managed::PoolerState::Held(3) },
        ] {
            writer.apply(command).expect("it is taken");
        }
    }
    if writer.state.rules().records_entry_points() {
        let agent = writer.state.agents.by_name.keys().next().expect("an agent").clone();
        let (target, standing) =
            (managed::Target::Side("east".into()), managed::Standing::Stuck("why".into()));
        let seen = managed::Observation {
            target,
            is_split: true,
            since_ms: 5,
            ttl_ms: 7,
            remembered_ms: 9,
            standing,
        };
        let entry_point = managed::EntryPoint::Balancer(agent).into();
        let record =
            Command::RecordEntryPoint { service: "notes".into(), entry_point, seen: Some(seen.into()) };
        writer.apply(record).expect("it is taken");
    }
}

fn add_hosts(writer: &mut Writer) {
    use baton_engine::access::hosts::{Applicant, Host, HostChange, HostInvitation};
    let invite = |digest: &str| {
        HostChange::Invite(
            digest.into(),
            HostInvitation { until_wall_ms: i64::MAX, by: "ana".into(), issuer: Some("issuer".into()) },
        )
    };
    let join = |word: &str| {
        let [region, site, address, claim] = [word; 4].map(str::to_owned);
        let host =
            Host { region, site, address, claim, coordinator: Some((20, "address".into())), issuer: None };
        HostChange::Join(Applicant { digest: word.into(), name: None, host, founds: word == "a" })
    };
    for change in [
        invite("a"),
        invite("b"),
        invite("c"),
        join("a"),
        join("b"),
        HostChange::Retire("b-1".into()),
        HostChange::Formed,
    ] {
        let (request, change) = (writer.request(), AccessChange::Host(change.into()));
        writer.apply(Command::ChangeAccess { request, change }).expect("the hosts change");
    }
}

/// Leaves an outage with a receipt, an open outage, and a failing canary.
fn watch_clients(writer: &mut Writer) {
    use baton_engine::clients::{CanaryFailure, CanaryResult, ClientNews, Receipt, Span, Trace};
    let (at, sender) = (writer.state.stamp, String::from("north"));
    let successors = [("west".to_owned(), true)].into();
    let failure = CanaryFailure { since_ms: 5, is_refusal: false, message: "no answer".into(), successors };
    let result = |failure| vec![CanaryResult { sender: sender.clone(), side: "east".into(), failure }];
    let receipt =
        Receipt { sender: sender.clone(), last: at, first: Some(at), acknowledged: 412, missing: Some(2) };
    for news in [
        ClientNews::Results(result(None)),
        ClientNews::Began { last_wall_ms: Some(at.wall_ms), cause: "east is silent".into() },
        ClientNews::Ended(vec![receipt]),
        ClientNews::Lapse { began_wall_ms: at.wall_ms, ended: at },
        ClientNews::Results(result(Some(failure))),
        ClientNews::Began { last_wall_ms: None, cause: "its canary fails".into() },
        ClientNews::Page("its canary fails".into()),
    ] {
        let revision = writer.state.service("notes").expect("a service").1.clients().revision;
        writer
            .apply(Command::RecordClients { service: "notes".into(), revision, news })
            .expect("it is recorded");
    }
    let span =
        Span { target: "a".into(), first_ago_ms: 9, last_ago_ms: 7, sent_ago_ms: 8, requests: 3, missing: 1 };
    let trace =
        Trace { at, began_ago_ms: 10, spans: vec![span], counts_writes: true, failure: Some("late".into()) };
    writer.apply(Command::RecordTrace { run: "none".into(), sender, trace }).expect_err("no such drill runs");
}

/// Every event of a version, in the order in which they are stored.
fn every_event(version: u32) -> Vec<Event> {
    let s = String::from;
    let (step, agent, region, reason, operator) = (s("st"), s("ag"), s("re"), s("why"), s("op"));
    let (direction, attempt, token) = (Direction::Undo, 3, 70_000);
    let roles = vec![s("sre"), s("dba")];
    macro_rules! event {
        ($name:ident $(, $field:ident $(: $value:expr)?)*) => { Event::$name { $($field: event!(@ $field $($value)?)),* } };
        (@ $field:ident) => { $field.clone() };
        (@ $field:ident $value:expr) => { $value };
    }
    let mut events = vec![
        event!(RunStarted, plan: s("pl"), version: 2, operator),
        event!(RunTakenOver, node: 3, term: 4),
        event!(RunPaused, reason),
        event!(RunResumed, operator, reason),
        event!(RunCanceling, operator, reason),
        event!(RunFailing, reason),
        event!(RunEnded, status: Status::Undone, reason: Some(s("so"))),
        event!(Evaluated, step, subject: Subject::Success(9), value: true),
        event!(StepSkipped, step, reason),
        event!(WaitBegan, step, until_ms: 500),
        event!(StepGranted, step, attempt, token, agent, region, elsewhere: Some(s("el")), direction),
        event!(StepBegun, step, attempt, token, agent, direction),
        event!(AttemptEnded, step, attempt, outcome: Outcome::Failed, exit_code: Some(-2), reason: None, direction),
        event!(AttemptWithdrawn, step, attempt, reason, direction),
        event!(AttemptLapsed, step, attempt, agent, direction),
        event!(AttemptReturned, step, attempt, agent, direction),
        event!(AttemptGone, step, attempt, agent, direction),
        event!(StopAsked, step, attempt, agent, direction),
        event!(ProbeAsked, step, attempt, token, agent, direction),
        event!(ProbeAnswered, step, attempt, answer: ProbeAnswer::Unknown, reason, direction),
        event!(LateReport, step, attempt, agent, outcome: Some(Outcome::Unknown), exit_code: Some(9), direction),
        event!(StepSucceeded, step, reason: Some(s("so"))),
        event!(StepFailed, step, reason, optional: true),
        event!(StepRetrying, step, attempt, after_ms: 250, reason, direction),
        event!(StepInDoubt, step, attempt, reason, direction),
        event!(StepDecided, step, choice: Choice::Resolve(Resolution::Retry), operator, roles, reason, direction),
        event!(StepCanceled, step),
        event!(StepHeldUp, step, reason, direction),
        event!(RunQueued, reason),
        event!(LocksTaken, locks: vec![s("l1"), s("l2")]),
        event!(TimeOver, reason),
        event!(Escalated, step: Some(s("st")), operator, reason),
        event!(RegionLost, region, operator, reason, answering: vec![s("a1")]),
        event!(PeopleAsked, step, question: s("qu")),
        event!(StepApproved, step, operator, roles, reason, given: 1, needed: 2),
        event!(PatienceEnded, step, given: 1, needed: 2),
        event!(StepFannedOut, step, items: vec![s("i1"), s("i2")]),
        event!(ChildBegan, step, plan: s("pl"), version: 5),
        event!(UnwindingBegan, step: None, reason),
        event!(BranchUnwinding, step),
        event!(UndoBegan, step),
        event!(StepUndone, step, reason: Some(s("so"))),
        event!(UndoFailed, step, reason),
        event!(RunStuck, step),
        Event::RunUnstuck,
        event!(AttemptLost, step, attempt, agent, direction),
        event!(RegionRestored, region, operator, reason),
        event!(CapacitySet, resource: s("rs"), capacity: Some(8), operator, reason),
        event!(EpochBegan, epoch: 6, cause: Cause::Forced, waits_for: vec![s("a1"), s("a2")]),
        event!(EvidenceHeard, step, agent, token, held: true),
        event!(AttemptAdopted, step, attempt, token, agent, held: true, direction),
    ];
    if version >= 2 {
        events.extend([
            event!(RegionSilent, region, observers: vec![s("r1"), s("r2")]),
            event!(RegionHeard, region),
            event!(RegionIsolated, region, run: s("site-1"), step, answering: vec![s("a1")]),
            event!(RegionReturned, region),
            event!(FinallyBegan, run: s("finally:site-1")),
            event!(RepetitionBegan, steps: vec![s("st"), s("other")]),
            event!(ObjectiveMissed, objective_ms: 300_000),
            event!(ObjectiveAtRisk, objective_ms: 300_000, expected_ms: 400_000),
        ]);
    }
    if version >= 3 {
        events.push(event!(QuestionWithdrawn, step, reason));
        events.push(event!(DataMoved, data: s("orders"), from: s("east"), to: s("west"), loss_ms: Some(400), objective_ms: Some(5000)));
        events.push(event!(StepReady, step, lasts_ms: 9));
    }
    if version >= 4 {
        events.push(event!(FinallyRefused, plan: s("finally:site"), reason));
        events.push(event!(ServiceChanged, service: s("shop"), region, active: true));
    }
    if version >= 5 {
        events.push(event!(FenceLapsed, step, region));
        events.push(Event::RunCorrected {
            operator: "ana".into(),
            reason: "a typo".into(),
            changes: vec!["port".into()],
        });
        events.push(event!(NoteAdded, author: s("ana"), text: s("ben takes over")));
    }
    events
}

/// A run that has ended, with every event in its timeline.
fn write_run(state: &State, version: u32) -> ArchivedRun {
    let mut run = state.runs["site-2"].clone();
    let (at, ended) = (run.started, Arc::make_mut(&mut run));
    every_event(version).into_iter().for_each(|event| ended.record(at, event, Rules::of(version)));
    (ended.status, ended.ended) = (Status::Undone, Some(at));
    ArchivedRun(run, FormatVersion(version))
}

/// The bytes of a file; where it is missing and `STORED=write` is set, it is written first.
fn stored(version: u32, name: &str, write: impl FnOnce() -> Vec<u8>) -> Vec<u8> {
    let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/stored");
    let path = folder.join(format!("version-{version}-{name}"));
    if !path.exists() && std::env::var("STORED").is_ok_and(|word| word == "write") {
        std::fs::create_dir_all(&folder).expect("a folder for the file");
        std::fs::write(&path, write()).expect("the file is written");
    }
    std::fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn stored_log(version: u32) -> (Vec<u8>, Vec<Payload>) {
    let write = || write_log(version).log.iter().flat_map(codec::encode).collect();
    let bytes = stored(version, "log", write);
    let (mut entries, mut used) = (Vec::new(), 0);
    while used < bytes.len() {
        let (entry, length) = codec::decode_first::<Payload>(&bytes[used..]).expect("a readable entry");
        entries.push(entry);
        used += length;
    }
    (bytes, entries)
}

#[test]
fn a_stored_log_leads_to_the_stored_state() {
    for version in 1..=NEWEST {
        let (bytes, entries) = stored_log(version);
        assert_eq!(entries.iter().flat_map(codec::encode).collect::<Vec<_>>(), bytes, "version {version}");
        let mut state = State::default();
        for (index, entry) in (1..).zip(&entries) {
            let Payload::Batch(batch, written) = entry else { panic!("{entry:?}") };
            assert_eq!(written.0, version);
            state.apply(index, batch);
        }
        let write = || codec::encode(&SnapshotState(write_log(version).state));
        let bytes = stored(version, "state", write);
        let SnapshotState(known) = codec::decode(&bytes).expect("a readable state");
        assert_eq!(known.version, FormatVersion(version));
        assert_eq!(state, known, "version {version}");
        assert_eq!(codec::encode(&SnapshotState(state)), bytes, "version {version}");
    }
}

#[test]
fn a_stored_run_has_every_event() {
    for version in 1..=NEWEST {
        let bytes = stored(version, "run", || codec::encode(&write_run(&write_log(version).state, version)));
        let archived: ArchivedRun = codec::decode(&bytes).expect("a readable run");
        assert_eq!(codec::encode(&archived), bytes, "version {version}");
        let lines = &archived.0.timeline;
        let events: Vec<_> = lines.iter().map(|line| line.event.clone()).collect();
        assert!(events.ends_with(&every_event(version)), "version {version}: {events:#?}");
        let mut before = 0;
        for line in lines {
            let link = match version {
                1 | 2 => Line::link(before, line.sequence, &line.at, &line.event),
                _ => 0,
            };
            assert_eq!(link, line.digest, "the chain breaks at {line:?}");
            before = link;
        }
    }
}

#[test]
fn a_postgres_pair_takes_less_than_ten_kilobytes_in_the_log() {
    let mut writer = write_log(NEWEST);
    writer.register_automation(
        "{apiVersion: baton/v1, kind: Service, metadata: {name: pair}, spec: {uses: postgres, failover: automatic,
          sides: [{region: east, agent: east-1, host: 10.0.1.7}, {region: west, agent: west-1, host: 10.0.2.7}]}}",
    );
    let bytes = codec::encode(writer.log.last().expect("an entry")).len();
    println!("{bytes} bytes");
    assert!((1000..10_000).contains(&bytes));
}
