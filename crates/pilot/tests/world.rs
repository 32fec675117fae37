//! Two or three hosts and their clients, around the real cores of the engine, the lease and the pilot.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use baton_engine::command::Request;
use baton_engine::managed::{Health, Role, Status, Topology};
use baton_engine::{Batch, Command, Stamp, State, invariants};
use baton_lease::{Answers, Leader};
use baton_pilot::{Decision, Row};
use baton_plan::finding::Finding;
use baton_plan::managed::{ANNOUNCED_POSITION, FALLS_SHORT, HAS_OWN_COMMITS, SEEN_LOG, SERVER_NUMBERS};

use crate::agent::Agent;
use crate::canary::Sender;
use crate::entry_points::Pooler;
use crate::faults::Fault;
use crate::keeper::KeeperHost;
use crate::laws::{Harm, Ledger};
use crate::rescue::Parcel;
use crate::server::{Commit, Server};

pub(crate) const REGIONS: [&str; 3] = ["east", "west", "far"];
pub(crate) const TICK_MS: u64 = 500;
/// Longer than the objective, so that a side can lack more.
const HISTORY_MS: u64 = 45_000;
/// How many commits a slow copy lacks.
const LAG: usize = 3;

pub(crate) fn side_in(region: &str) -> usize {
    REGIONS.iter().position(|own| *own == region).expect("a region")
}

/// The services of a world.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Setting {
    /// `status` reads the position of a stopped server from its files.
    Database,
    /// A stopped server has no position, and a service without data runs beside it.
    WithApplication,
    Synchronous,
    /// `Database` with a canary, and with the faults that only clients notice.
    WithCanary,
    Three,
    SynchronousThree,
    /// As with Redis and MySQL: a primary starts as a standby, and `stop` only makes it one.
    Guarded,
    /// `status` reports the same position, whatever clients write.
    FixedPosition,
    /// `Three` has no rescue, because that would hide the choice of a copy with less data.
    ThreeWithRescue,
    /// `Database` with a canary, whose other clients come through a pooler.
    WithPooler,
}

#[derive(Clone)]
pub(crate) struct Host {
    pub(crate) is_off: bool,
    pub(crate) is_cut: bool,
    /// A firewall lets only Baton's processes through.
    pub(crate) is_blocked: bool,
    /// Its copy is always a little behind.
    pub(crate) is_slow: bool,
    /// Its copy stays connected, and receives nothing.
    pub(crate) is_stalled: bool,
    /// The file of the service leaves it out.
    pub(crate) is_removed: bool,
    /// The fault of its next `promote`.
    pub(crate) flaw: Option<Fault>,
    /// The output of its `examine`.
    pub(crate) finding: &'static str,
    pub(crate) server: Server,
    pub(crate) keeper: KeeperHost,
    pub(crate) agent: Agent,
    pub(crate) has_application: bool,
    /// Its earlier server still streams, under the name that it had with these server numbers.
    pub(crate) ghost: Option<Option<String>>,
    /// When `maintain` has run there.
    pub(crate) maintained_ms: Vec<u64>,
}

#[derive(Clone)]
pub(crate) struct World {
    pub(crate) setting: Setting,
    rows: &'static [Row],
    pub(crate) state: State,
    pub(crate) backup: Option<std::rc::Rc<State>>,
    pub(crate) leader: Leader,
    pub(crate) has_quorum: bool,
    pub(crate) term: u64,
    pub(crate) term_began_ms: u64,
    pub(crate) index: u64,
    pub(crate) now_ms: u64,
    pub(crate) hosts: Vec<Host>,
    /// The side to which the application's clients are sent.
    pub(crate) routed: Option<usize>,
    pub(crate) refuses_route: bool,
    pub(crate) pooler: Option<Pooler>,
    pub(crate) senders: [Sender; 2],
    /// The canary's password is wrong.
    pub(crate) refuses_canary: bool,
    /// Each with its time.
    pub(crate) story: Vec<(u64, Fault)>,
    pub(crate) ledger: Ledger,
    pub(crate) parcel: Option<Parcel>,
    /// The pilot's last decision about each service.
    pub(crate) decisions: Vec<Decision>,
    /// What has happened, if the world explains a counterexample.
    pub(crate) diary: Option<String>,
}

impl World {
    /// A service that has served for a while, unless these rows cannot get it there.
    pub(crate) fn new(setting: Setting, rows: &'static [Row]) -> World {
        World::in_version(crate::sample::version(), setting, rows)
    }

    pub(crate) fn in_version(version: u32, setting: Setting, rows: &'static [Row]) -> World {
        let hosts = (0..setting.sides()).map(|side| Host {
            is_off: false,
            is_cut: false,
            is_blocked: false,
            is_slow: false,
            is_stalled: false,
            is_removed: false,
            flaw: None,
            finding: "",
            server: Server::first(side),
            keeper: KeeperHost::new(side),
            agent: Agent::default(),
            has_application: false,
            ghost: None,
            maintained_ms: Vec::new(),
        });
        let mut world = World {
            setting,
            rows,
            state: State::new(version),
            backup: None,
            leader: Leader::new(0),
            has_quorum: true,
            term: 0,
            term_began_ms: 0,
            index: 0,
            now_ms: 0,
            hosts: hosts.collect(),
            routed: None,
            refuses_route: false,
            pooler: (setting == Setting::WithPooler).then(Pooler::default),
            senders: Default::default(),
            refuses_canary: false,
            story: Vec::new(),
            ledger: Ledger::default(),
            parcel: None,
            decisions: Vec::new(),
            diary: None,
        };
        world.elect();
        assert!(world.register_database());
        if setting == Setting::WithApplication {
            let is_registered = world.register(
                "app",
                "beside: shop",
                "status: [status], start: [start-app], stop: [stop-app], route: [route]",
            );
            assert!(is_registered);
        }
        // The third side is asked for its `status` at other times than the second.
        if setting.sides() > 2 {
            world.wait(HISTORY_MS / 2);
            world.hosts[2].is_cut = true;
            world.wait(6 * TICK_MS);
            world.hosts[2].is_cut = false;
        }
        world.wait(HISTORY_MS);
        world.backup = Some(world.state.clone().into());
        world
    }

    pub(crate) fn register_database(&mut self) -> bool {
        let verbs = "status: [status], start: [start], stop: [stop], promote: [promote], follow: [follow], prepare: [prepare]";
        let verbs = &format!(
            "{verbs}{}{}",
            if self.state.rules().records_findings() {
                ", examine: [examine], maintain: [maintain]"
            } else {
                ""
            },
            if self.state.rules().rescues_logs()
                && !matches!(self.setting, Setting::WithApplication | Setting::Three)
            {
                ", export: [export], import: [import]"
            } else {
                ""
            }
        );
        match self.setting {
            setting if setting.is_synchronous() => self.register(
                "shop",
                "with: {port: 7000, synchronous: true}",
                &format!("{verbs}, synchronize: [synchronize]"),
            ),
            Setting::WithCanary => {
                self.register("shop", "with: {port: 7000}, canary: {command: [ask]}", verbs)
            }
            Setting::WithPooler => {
                self.register("shop", "with: {port: 7000}, canary: {command: [ask]}, poolers: [app-1]", verbs)
            }
            _ => self.register("shop", "with: {port: 7000}", verbs),
        }
    }

    fn register(&mut self, name: &str, keys: &str, commands: &str) -> bool {
        let side = |side: usize| format!("{{region: {0}, agent: {0}-1, host: 10.0.0.{side}}}", REGIONS[side]);
        let sides = format!("[{}]", Vec::from_iter(self.members().map(side)).join(", "));
        let spec = format!("{{sides: {sides}, failover: automatic, {keys}, commands: {{{commands}}}}}");
        self.register_document("Service", name, &spec)
    }

    pub(crate) fn register_document(&mut self, kind: &str, name: &str, spec: &str) -> bool {
        let source =
            format!("{{apiVersion: baton/v1, kind: {kind}, metadata: {{name: {name}}}, spec: {spec}}}");
        let checked = baton_plan::check_automation(&source, baton_plan::builtin());
        let automation = checked
            .unwrap_or_else(|problems| panic!("{}", baton_plan::problem::render(&source, name, &problems)));
        let request = self.request();
        self.propose(Command::RegisterAutomation { request, automation: automation.into(), source })
    }

    pub(crate) fn sides(&self) -> Range<usize> {
        0..self.hosts.len()
    }

    pub(crate) fn others(&self, side: usize) -> impl Iterator<Item = usize> + use<> {
        self.sides().filter(move |other| *other != side)
    }

    /// The sides in the file.
    pub(crate) fn members(&self) -> impl Iterator<Item = usize> {
        self.sides().filter(|side| !self.hosts[*side].is_removed)
    }

    pub(crate) fn request(&self) -> Request {
        Request::new(&format!("request-{}", self.index), "ana")
    }

    pub(crate) fn now(&self) -> Stamp {
        Stamp { time_ms: self.now_ms, wall_ms: 1_700_000_000_000 + self.now_ms.cast_signed() }
    }

    pub(crate) fn note(&mut self, text: impl FnOnce() -> String) {
        if let Some(diary) = &mut self.diary {
            let _ = writeln!(diary, "{:>7} {}", self.now_ms, text());
        }
    }

    /// Applies a command. False if it is refused.
    pub(crate) fn propose(&mut self, command: Command) -> bool {
        self.index += 1;
        let is_routine = matches!(
            command,
            Command::RecordStatus { .. }
                | Command::RecordFindings { .. }
                | Command::RecordProgress { .. }
                | Command::ObserveLease { .. }
                | Command::Tick
        );
        let batch = Batch { stamp: self.now(), term: self.term, commands: vec![command] };
        let Ok(reply) = catch_unwind(AssertUnwindSafe(|| self.state.apply(self.index, &batch).remove(0)))
        else {
            self.ledger.harm = Some(Harm::Invariant("the engine has panicked".into()));
            return false;
        };
        if !is_routine {
            self.note(|| format!("{:.230} => {reply:?}", format!("{:?}", batch.commands[0])));
            if let Err(broken) = invariants::check(&self.state) {
                self.ledger.harm = Some(Harm::Invariant(broken.to_string()));
            }
        }
        reply.is_ok()
    }

    pub(crate) fn elect(&mut self) {
        (self.term, self.term_began_ms, self.has_quorum) = (self.term + 1, self.now_ms, true);
        let lease = self.state.trusted_lease("shop");
        self.leader = lease.map_or(Leader::new(self.now_ms), |lease| Leader::continuing(lease, self.now_ms));
        self.propose(Command::BeginTerm { node: 1 });
    }

    pub(crate) fn reaches_leader(&self, side: usize) -> bool {
        self.has_quorum && !self.hosts[side].is_off && !self.hosts[side].is_cut
    }

    pub(crate) fn are_linked(&self, sides: [usize; 2]) -> bool {
        sides.into_iter().all(|side| !self.hosts[side].is_off && !self.hosts[side].is_cut)
    }

    fn streams_from(&self, side: usize, source: usize) -> bool {
        self.hosts[side].server.streams && self.hosts[side].server.source == Some(source)
    }

    /// The first copy that confirms the commits of a side.
    fn confirming(&self, side: usize) -> Option<usize> {
        let copies =
            self.hosts[side].server.awaits.iter().copied().filter(|copy| self.streams_from(*copy, side));
        copies.filter(|copy| !self.hosts[*copy].is_stalled).min_by_key(|copy| self.hosts[*copy].is_slow)
    }

    fn is_confirmed(&self, side: usize) -> bool {
        let Server { awaits, named_by, .. } = &self.hosts[side].server;
        let has_ghost = awaits.iter().any(|replica| self.hosts[*replica].ghost.as_ref() == Some(named_by));
        has_ghost || self.confirming(side).is_some()
    }

    pub(crate) fn variable(&self, side: usize, name: &str) -> Option<String> {
        let service = self.state.managed("shop", self.now())?;
        service.variables(REGIONS[side]).find_map(|(own, value)| (own == name).then_some(value))
    }

    /// Whether a client that reaches a side finds a primary there.
    pub(crate) fn accepts(&self, side: usize) -> bool {
        let Host { server, keeper, is_blocked, .. } = &self.hosts[side];
        server.role(self.now_ms) == Role::Primary
            && !server.hangs
            && !is_blocked
            && keeper.is_open(self.now_ms)
    }

    pub(crate) fn commits(&self, side: usize) -> bool {
        self.accepts(side) && (self.hosts[side].server.awaits.is_empty() || self.is_confirmed(side))
    }

    pub(crate) fn wait(&mut self, ms: u64) {
        (0..ms / TICK_MS).for_each(|_| self.tick());
    }

    pub(crate) fn until(&mut self, is_reached: impl Fn(&World) -> bool) {
        let has_reached = (0..400).any(|_| {
            self.tick();
            is_reached(self)
        });
        assert!(has_reached, "{:#?}", self.decisions);
    }

    pub(crate) fn tick(&mut self) {
        self.now_ms += TICK_MS;
        self.serve_clients();
        for side in self.sides() {
            self.reboot_if_due(side);
            self.renew(side);
            self.run_agent(side);
        }
        if self.setting.has_canary() {
            self.send_canaries();
        }
        self.run_pooler();
        if self.has_quorum {
            self.lead();
        }
        self.judge_entry_points();
    }

    fn replicate(&mut self, side: usize, is_slow: bool) {
        self.hosts[side].server.streams = false;
        let source = self.hosts[side].server.source;
        let Some(source) = source.filter(|source| self.are_linked([side, *source]) && self.accepts(*source))
        else {
            return;
        };
        let [copy, source] = self.hosts.get_disjoint_mut([side, source]).expect("two sides");
        if copy.server.role(self.now_ms) == Role::Standby && !copy.server.hangs {
            let lag = if is_slow { LAG } else { 0 };
            copy.server.receive(&source.server, if copy.is_stalled { usize::MAX } else { lag });
        }
    }

    /// Clients reach every host. A copy gets a commit one tick later, unless the commit waits for it.
    fn serve_clients(&mut self) {
        self.sides().for_each(|side| self.replicate(side, self.hosts[side].is_slow));
        for side in self.sides() {
            if self.commits(side) {
                let commit = Commit { at_ms: self.now_ms, side, is_stray: self.hosts[side].server.is_stray };
                self.judge_commit(commit);
                self.hosts[side].server.log.push(commit);
                if let Some(copy) = self.confirming(side) {
                    self.replicate(copy, false);
                }
            }
        }
    }

    fn renew(&mut self, side: usize) {
        let (now_ms, Host { keeper, server, .. }) = (self.now_ms, &self.hosts[side]);
        if !keeper.runs {
            return;
        }
        let (report, timer_ms) = (keeper.request(server.runs, now_ms), keeper.core.timer_ms());
        let (asked, mut answers) =
            (Vec::from_iter(keeper.core.peers().map(|peer| side_in(&peer.region))), Answers::default());
        for peer in asked {
            if self.are_linked([side, peer])
                && self.hosts[peer].keeper.runs
                && let Some(permit) = self.hosts[peer].keeper.core.answer(&report, now_ms)
                && let keeper = &mut self.hosts[side].keeper
                && keeper.core.count(&mut answers, REGIONS[peer], &permit, keeper.gate)
            {
                keeper.obey(permit, timer_ms, now_ms);
            }
        }
        let lease = self.state.trusted_lease("shop").filter(|_| self.reaches_leader(side));
        let answer = lease.and_then(|lease| self.leader.answer(lease, &report.status, now_ms));
        if let Some(lease) = lease {
            self.leader.hear(lease, report, now_ms);
        }
        if let Some(permit) = answer {
            self.hosts[side].keeper.obey(permit, timer_ms, now_ms);
        }
        // A keeper asks again at once if its permit needs another timer.
        if self.hosts[side].keeper.core.timer_ms().is_some_and(|ms| Some(ms) != timer_ms) {
            self.renew(side);
        }
    }

    fn lead(&mut self) {
        if let Some(lease) = self.state.trusted_lease("shop") {
            let is_fit = |side: usize| {
                baton_pilot::can_take_over(&self.state, "shop", &lease.names()[side], self.now())
                    == Some(true)
            };
            let (seen, closed_for_ms) = self.leader.observe(lease, is_fit, self.now_ms);
            if seen != *lease.seen() {
                self.propose(Command::ObserveLease {
                    service: "shop".into(),
                    seen: seen.into(),
                    closed_for_ms,
                });
            }
        }
        if self.state.next_deadline_ms().is_some_and(|due_ms| due_ms <= self.now_ms) {
            self.propose(Command::Tick);
        }
        let earlier = std::mem::take(&mut self.decisions);
        for name in self.services() {
            let due = baton_pilot::due_sides(&self.state, name, self.now());
            Vec::from_iter(self.sides().filter(|side| due.contains(&REGIONS[*side])))
                .into_iter()
                .for_each(|side| self.ask_status(name, side));
            for side in Vec::from_iter(
                baton_pilot::due_examinations(&self.state, name, self.now()).into_iter().map(side_in),
            ) {
                self.examine(side);
            }
            let decision =
                baton_pilot::decide_by(self.rows, &self.state, name, self.now()).expect("a service");
            if self.diary.is_some() {
                let line = baton_pilot::explain(&self.state, name, self.now()).expect("a service");
                self.note(|| format!("{name}: {line}"));
            }
            self.judge_hints(&decision, earlier.get(self.decisions.len()));
            if !decision.orders.is_empty() {
                self.judge_orders(name, &decision.orders);
                let (generation, salt) =
                    (self.state.service(name).expect("a service").1.generation, self.index.to_string());
                self.propose(Command::Steer {
                    service: (*name).into(),
                    generation,
                    orders: decision.orders.clone(),
                    salt,
                });
            }
            self.decisions.push(decision);
        }
        self.rescue();
    }

    pub(crate) fn services(&self) -> &'static [&'static str] {
        if self.setting == Setting::WithApplication { &["shop", "app"] } else { &["shop"] }
    }

    fn examine(&mut self, side: usize) {
        let Host { agent, server, finding, .. } = &self.hosts[side];
        let answer =
            if server.runs && !server.hangs { Finding::parse_all(finding) } else { Err("no answer".into()) };
        if self.reaches_leader(side) && !agent.is_dead {
            self.propose(Command::RecordFindings {
                service: "shop".into(),
                region: REGIONS[side].into(),
                asked_ms: self.now_ms,
                answer,
            });
        }
    }

    fn ask_status(&mut self, name: &str, side: usize) {
        let Host { server, agent, has_application, .. } = &self.hosts[side];
        if !self.reaches_leader(side) || agent.is_dead {
            return;
        }
        let mut outputs = server.status(self.now_ms, self.setting.reads_files());
        if self.setting.is_synchronous() && server.role(self.now_ms) == Role::Primary {
            let waiting = if self.is_confirmed(side) { "synchronous" } else { "blocked" };
            let is_alone = server.awaits.is_empty() || server.named_by != self.variable(side, SERVER_NUMBERS);
            outputs.insert("commits".into(), if is_alone { "alone" } else { waiting }.into());
            let awaited = server.awaits.iter().map(|copy| REGIONS[*copy]).filter(|_| self.hosts.len() > 2);
            outputs.insert("awaits".into(), Vec::from_iter(awaited).join(","));
        }
        if server.role(self.now_ms) == Role::Primary && self.setting == Setting::Database {
            outputs.extend(server.compare_log(self.variable(side, SEEN_LOG)));
        }
        outputs.insert("listeners".into(), server.listeners.to_string());
        if server.unapplied_s > 0 {
            outputs.insert("unapplied".into(), server.unapplied_s.to_string());
        }
        if self.setting == Setting::FixedPosition {
            outputs.insert("position".into(), "7".into());
        }
        let answer = match name {
            "app" => Status::parse(
                &BTreeMap::from([(
                    "role".into(),
                    if *has_application { "primary" } else { "stopped" }.into(),
                )]),
                Topology::Stateless,
            ),
            _ if server.hangs => Err("it has timed out".into()),
            _ => Status::parse(&outputs, Topology::Replicated),
        };
        self.propose(Command::RecordStatus {
            service: name.into(),
            region: REGIONS[side].into(),
            asked: self.now(),
            answer,
        });
    }

    /// Carries out a verb. The error is its exit code.
    pub(crate) fn perform(
        &mut self,
        side: usize,
        verb: &str,
        environment: &BTreeMap<String, String>,
    ) -> Result<(), i32> {
        let has = |name: &str, value: &str| environment.get(name).is_some_and(|own| own == value);
        self.note(|| format!("{verb} acts in {}", REGIONS[side]));
        self.judge_verb(side, verb);
        if verb == "stop" {
            self.others(side).for_each(|copy| self.replicate(copy, false));
        }
        let primary = self.sides().find(|own| has("BATON_PRIMARY_HOST", &format!("10.0.0.{own}")));
        let primary = primary.filter(|primary| self.are_linked([side, *primary]) && self.accepts(*primary));
        let source = primary.filter(|_| verb == "follow").map(|primary| self.hosts[primary].server.clone());
        let (now_ms, host) = (self.now_ms, &mut self.hosts[side]);
        let server = &mut host.server;
        match verb {
            "start-app" | "stop-app" => host.has_application = verb == "start-app",
            "route" if self.refuses_route => return Err(1),
            "route" => self.routed = Some(side),
            "maintain" => host.maintained_ms.push(now_ms),
            "stop"
                if self.setting == Setting::Guarded
                    && !server.hangs
                    && (server.is_primary || !has("BATON_MODE", "graceful")) =>
            {
                server.is_primary = false
            }
            "stop" => {
                server.stop();
                server.is_primary &= !self.setting.demotes_at_stop();
            }
            _ if server.hangs || server.is_broken && !server.runs => return Err(1),
            "start" if server.lineage.is_some() => server.start(self.setting),
            "prepare" if server.runs => {}
            "synchronize" if server.runs => {
                server.awaits = environment["BATON_COPIES"].split_terminator(',').map(side_in).collect();
                server.awaits.sort_unstable();
                server.named_by = environment.get(SERVER_NUMBERS).cloned();
            }
            "promote" if server.role(now_ms) == Role::Standby => {
                let announced = environment.get(ANNOUNCED_POSITION).map_or(0, |text| text.parse().unwrap());
                if std::mem::take(&mut server.stored) > server.log.len() && announced > server.log.len() {
                    return Err(FALLS_SHORT);
                }
                let flaw = host.flaw.take();
                if flaw == Some(Fault::RefusePromotion(side)) || host.finding.starts_with("unfit") {
                    return Err(1);
                }
                (server.is_primary, server.source, server.streams, server.lineage) =
                    (true, None, false, Some(now_ms));
                server.has_restarted = false;
                self.judge_announcement(side);
                if flaw.is_some() {
                    return Err(1);
                }
            }
            "follow" if let Some(source) = source => {
                let discards_all = has("BATON_DISCARD", "all");
                let is_late = |(index, commit): (usize, &Commit)| {
                    commit.is_stray && source.log.get(index) != Some(commit)
                };
                let has_late_commits = server.log.iter().enumerate().any(is_late);
                if has_late_commits && !discards_all {
                    return Err(HAS_OWN_COMMITS);
                }
                let earlier = std::mem::take(&mut server.log);
                *server = Server {
                    runs: true,
                    source: primary,
                    streams: true,
                    lineage: source.lineage,
                    log: source.log.clone(),
                    ..Server::default()
                };
                self.note(|| format!("{} has discarded: {}", REGIONS[side], environment["BATON_DISCARD"]));
                self.judge_discard(side, &earlier, has_late_commits, source.is_stray);
            }
            _ => return Err(1),
        }
        Ok(())
    }

    /// The side that serves, if everything is as it should be.
    pub(crate) fn whole(&self) -> Option<usize> {
        let side = self.sides().find(|side| self.commits(*side))?;
        let (own, copies) = (&self.hosts[side], Vec::from_iter(self.members().filter(|copy| *copy != side)));
        let is_idle = |name: &&str| {
            self.state.managed(name, self.now()).is_some_and(|service| service.record.tasks.is_empty())
        };
        let is_whole = copies
            .iter()
            .all(|copy| self.streams_from(*copy, side) && self.hosts[*copy].keeper.is_open(self.now_ms))
            && own.server.awaits == if self.setting.is_synchronous() { &copies[..] } else { &[] }
            && (self.setting != Setting::WithApplication
                || own.has_application
                    && !self.hosts[copies[0]].has_application
                    && self.routed == Some(side))
            && self.pooler.as_ref().is_none_or(|pooler| pooler.side == side)
            && self.services().iter().all(is_idle)
            && self
                .decisions
                .iter()
                .all(|decision| decision.health == Health::Serving || self.is_flapping(decision));
        is_whole.then_some(side)
    }

    /// Whether its only problem is the page after three moves.
    fn is_flapping(&self, decision: &Decision) -> bool {
        self.story.len() >= 3
            && decision.problems.iter().all(|problem| problem.next.starts_with("baton run list"))
    }

    /// All that decides what happens next, apart from times and positions.
    pub(crate) fn fingerprint(&self) -> u64 {
        let hasher = &mut DefaultHasher::new();
        (self.has_quorum, self.parcel.is_some(), self.routed, self.state.reconciliation.epoch).hash(hasher);
        (self.refuses_route, self.pooler.as_ref().map(|pooler| pooler.fingerprint(self.now_ms))).hash(hasher);
        let clients = self.state.service("shop").expect("a service").1.clients();
        (
            self.refuses_canary,
            self.senders.each_ref().map(|sender| (sender.is_cut, sender.away_until_ms > self.now_ms)),
            &clients.worked,
        )
            .hash(hasher);
        for Host {
            is_off,
            is_cut,
            is_blocked,
            is_slow,
            is_stalled,
            is_removed,
            flaw,
            finding,
            server,
            keeper,
            agent,
            has_application,
            ghost,
            maintained_ms,
        } in &self.hosts
        {
            (
                is_slow,
                is_stalled,
                (server.has_foreign_receiver, server.drops_imports),
                is_removed,
                flaw,
                finding,
                maintained_ms.len(),
                ghost.is_some(),
            )
                .hash(hasher);
            (
                is_off,
                is_cut,
                is_blocked,
                has_application,
                keeper.runs,
                keeper.is_open(self.now_ms),
                agent.is_dead,
                agent.is_stalled,
            )
                .hash(hasher);
            (
                server.role(self.now_ms),
                server.is_primary,
                server.streams,
                &server.awaits,
                server.hangs,
                server.is_stray,
            )
                .hash(hasher);
            (server.lineage.is_some(), self.ledger.is_beyond_objective(&server.log, self.rpo_ms()))
                .hash(hasher);
            agent.attempts.iter().for_each(|attempt| (&attempt.verb, attempt.phase).hash(hasher));
        }
        for service in self.services().iter().filter_map(|name| self.state.managed(name, self.now())) {
            let (record, permit) = (service.record, service.lease.and_then(|lease| lease.permit()));
            (&record.primary, record.is_promoting(), record.pause.is_some(), record.is_asking).hash(hasher);
            (
                permit.map(|permit| (permit.holder, permit.grant, permit.followers, permit.candidates)),
                service.lease.map(|lease| lease.seen().promises),
            )
                .hash(hasher);
            if let Some(restart) = &record.restart {
                let phase = restart.turn.as_ref().map(|turn| std::mem::discriminant(&turn.phase));
                (&restart.left, phase, restart.end.is_some()).hash(hasher);
            }
            record.sides.iter().for_each(|(region, side)| {
                (side.relation, side.may_discard, service.has_agent(region)).hash(hasher)
            });
            for (run, task) in &record.tasks {
                (task.job, &task.side, task.is_automatic).hash(hasher);
                self.state.runs[run].steps.iter().for_each(|step| step.status.hash(hasher));
            }
        }
        hasher.finish()
    }

    pub(crate) fn rpo_ms(&self) -> u64 {
        if self.setting.is_synchronous() { 0 } else { 30_000 }
    }
}
