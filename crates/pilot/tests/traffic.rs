//! Plays single faults, pairs of them, and random stories, against an active-active service with two balancers.

use std::collections::BTreeMap;

use baton_engine::clients::{CanaryFailure, CanaryResult, ClientNews};
use baton_engine::command::{AgentInstance, AttemptResult, Join, MoveRequest, Request};
use baton_engine::effect::{AgentAction, Assignment, Call};
use baton_engine::managed::{Health, Next, Status, Topology, Wish};
use baton_engine::step::Outcome;
use baton_engine::{Batch, Command, Effect, Stamp, State, invariants};
use baton_pilot::{Row, TRAFFIC_ROWS};
use baton_plan::stored::NEWEST;

use crate::counterexamples::{Counterexamples, parse};
use crate::sample::{scaled, second_faults};
use crate::world::{REGIONS, side_in};

/// No client fails for longer beside a side that could serve it, in seconds.
const MAX_HARM: u64 = 20;
/// The longest probation and the stages.
const RETURN: u64 = 32 * 60;
const RANDOM_STORIES: u64 = 200;
/// The requests that one side can serve. That is all of them, except in a rush.
const CAPACITY: u32 = 400;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Fault {
    /// A side fails this many of its requests, in percent.
    Errors(usize, u32),
    ErrorsEverywhere(u32),
    PowerCut(usize),
    AgentDies(usize),
    Repair(usize),
    LoseBalancer,
    /// The second balancer answers again, with the shares that it had.
    FindBalancer,
    Reload,
    NewLeader,
    DrainByHand(usize),
    Maintain,
    /// So many clients come that no side can be spared.
    Rush,
    Calm,
}
use Fault::*;

fn faults(sides: usize) -> Vec<Fault> {
    let own = |side| {
        [
            Errors(side, 10),
            Errors(side, 100),
            PowerCut(side),
            AgentDies(side),
            Repair(side),
            DrainByHand(side),
        ]
    };
    (0..sides)
        .flat_map(own)
        .chain([ErrorsEverywhere(10), LoseBalancer, FindBalancer, Reload, NewLeader, Rush, Calm])
        .collect()
}

#[derive(Clone, Default)]
struct Side {
    errors: u32,
    is_off: bool,
    has_no_agent: bool,
    heard: u64,
    is_held: bool,
    latency_ms: u32,
    /// Its requests take longer by this much while it has all traffic.
    queue_ms: u32,
    /// The second balancer refuses to drain it.
    is_pinned: bool,
    maintained: usize,
    /// Its `maintain` fails.
    is_unmaintainable: bool,
    /// At each balancer.
    shares: [u32; 2],
    /// When it got traffic again.
    returns: Vec<u64>,
}

#[derive(Clone)]
struct Shop {
    rows: Vec<Row>,
    state: State,
    index: u64,
    term: u64,
    /// In seconds.
    now: u64,
    sides: Vec<Side>,
    balancers: usize,
    /// The requests of all clients. Each balancer gets half of them.
    load: u32,
    health: Health,
    is_asking: bool,
    hints: Vec<String>,
    story: Vec<(u64, Fault)>,
    harmed_for: u64,
}

impl Shop {
    fn new(sides: usize, rows: &[Row]) -> Shop {
        let side = |region: &&str| format!("{{region: {region}, agent: {region}}}");
        let list = Vec::from_iter(REGIONS[..sides].iter().map(side)).join(", ");
        let spec = format!(
            "{{sides: [{list}], failover: automatic, commands: {{status: [s], drain: [d], admit: [a], maintain: [m]}}, with: {{max-latency: 100ms}}}}"
        );
        let source =
            format!("{{apiVersion: baton/v1, kind: Service, metadata: {{name: shop}}, spec: {spec}}}");
        let automation =
            baton_plan::check_automation(&source, baton_plan::builtin()).expect("a valid file").into();
        let mut shop = Shop {
            rows: rows.to_vec(),
            state: State::new(NEWEST),
            index: 0,
            term: 0,
            now: 1,
            sides: vec![Side { shares: [100; 2], ..Side::default() }; sides],
            balancers: 2,
            load: CAPACITY,
            health: Health::Unknown,
            is_asking: false,
            hints: Vec::new(),
            story: Vec::new(),
            harmed_for: 0,
        };
        shop.strike(NewLeader);
        shop.propose(Command::RegisterAutomation {
            request: Request::new("file", "ana"),
            automation,
            source,
        });
        shop.wait(20).expect("a calm beginning");
        shop
    }

    fn stamp(&self) -> Stamp {
        Stamp { time_ms: self.now * 1000, wall_ms: 1_700_000_000_000 + self.now.cast_signed() * 1000 }
    }

    fn propose(&mut self, command: Command) {
        self.index += 1;
        self.state
            .apply(self.index, &Batch { stamp: self.stamp(), term: self.term, commands: vec![command] });
    }

    fn strike(&mut self, fault: Fault) {
        self.story.push((self.now, fault));
        self.harmed_for = 0;
        match fault {
            Errors(side, percent) => self.sides[side].errors = percent,
            ErrorsEverywhere(percent) => self.sides.iter_mut().for_each(|side| side.errors = percent),
            PowerCut(side) => (self.sides[side].is_off, self.sides[side].has_no_agent) = (true, true),
            AgentDies(side) => self.sides[side].has_no_agent = true,
            Repair(side) => {
                let side = &mut self.sides[side];
                (side.errors, side.is_off, side.has_no_agent) = (0, false, false);
            }
            LoseBalancer => self.balancers = 1,
            FindBalancer => self.balancers = 2,
            Rush => self.load = CAPACITY * 7 / 8 * self.sides.len() as u32,
            Calm => self.load = CAPACITY,
            Reload => self.sides.iter_mut().for_each(|side| side.shares[0] = 100),
            NewLeader => {
                self.term += 1;
                self.propose(Command::BeginTerm { node: 1 });
            }
            Maintain => {
                let (request, wish) =
                    (Request::new(&format!("wish-{}", self.index), "ana"), Wish::Restart { maintains: true });
                self.propose(Command::Wish {
                    request,
                    service: "shop".into(),
                    wish,
                    reason: String::new(),
                    salt: "salt".into(),
                });
            }
            DrainByHand(side) => {
                let mut wanted = MoveRequest::default();
                (wanted.services, wanted.from) = (vec!["shop".into()], Some(REGIONS[side].into()));
                let (request, salt) =
                    (Request::new(&format!("request-{}", self.index), "ana"), self.index.to_string());
                self.propose(Command::MoveServices { request, wanted, allowed_plans: None, salt });
                let service = self.state.managed("shop", self.stamp()).expect("a service");
                self.sides[side].is_held = service.record.sides[REGIONS[side]].share.drained_by.is_some();
            }
        }
    }

    fn run_agent(&mut self, side: usize) {
        let region = REGIONS[side].to_owned();
        let instance = AgentInstance { agent: region.clone(), incarnation: "1".into() };
        let is_live = self.state.agents.by_name.get(&region).is_some_and(|agent| agent.live);
        if self.sides[side].has_no_agent {
            if is_live && self.now >= self.sides[side].heard + 5 {
                self.propose(Command::ExpireAgent { instance });
            }
            return;
        }
        self.sides[side].heard = self.now;
        if !is_live {
            let (host, boot, labels) = (region.clone(), self.now.to_string(), BTreeMap::new());
            self.propose(Command::JoinAgent(Join {
                instance: instance.clone(),
                host,
                region,
                boot,
                slots: 4,
                labels,
            }));
            let (held, over, directions) = Default::default();
            self.propose(Command::Recount { instance: instance.clone(), held, over, directions });
        }
        for effect in self.state.effects_for(&instance.agent, |_, _| false) {
            let (key, mut ending) = (effect.key().clone(), AttemptResult::default());
            if let Effect::Assign(Assignment {
                action: AgentAction::Call(Call::Process { argv, .. }),
                environment,
                ..
            }) = effect
            {
                self.propose(Command::Begin { instance: instance.clone(), key: key.clone() });
                let value = |name: &str| {
                    let given = argv.iter().find_map(|word| word.strip_prefix(name)?.strip_prefix('='));
                    given.unwrap_or_else(|| &environment[name])
                };
                let side = &mut self.sides[side_in(value("BATON_SIDE"))];
                if key.step == "maintain" {
                    assert_eq!((side.shares[0], side.maintained), (0, 0), "{:?}", self.story);
                    side.maintained += usize::from(!side.is_unmaintainable);
                } else {
                    let share = value("BATON_SHARE").parse().unwrap();
                    side.returns.extend((side.shares[0] == 0 && share > 0).then_some(self.now));
                    side.shares[..if side.is_pinned && share == 0 { 1 } else { self.balancers }].fill(share);
                }
                let fails = key.step == "maintain" && side.is_unmaintainable;
                (ending.outcome, ending.exit_code) =
                    (Some(if fails { Outcome::Failed } else { Outcome::Succeeded }), Some(fails.into()));
            }
            self.propose(Command::Report { instance: instance.clone(), key, ending });
        }
    }

    /// What the first balancers send to a side. Health checks keep requests from one that is off.
    fn requests(&self, side: usize, balancers: usize) -> u32 {
        let at = |balancer: usize| {
            let weight = |side: &Side| if side.is_off { 0 } else { side.shares[balancer] };
            self.load / 2 * weight(&self.sides[side]) / self.sides.iter().map(weight).sum::<u32>().max(1)
        };
        (0..balancers).map(at).sum()
    }

    /// Health checks tell nothing about a drained side.
    fn status(&self, side: usize) -> Status {
        let Side { errors, is_off, shares, latency_ms, queue_ms, .. } = self.sides[side];
        let shares = &shares[..self.balancers];
        let (requests, all) = (self.requests(side, self.balancers), self.requests(side, 2));
        let accepted = requests * all.min(CAPACITY) / all.max(1);
        let outputs = [
            (
                "role",
                if is_off && shares.iter().any(|share| *share > 0) { "stopped" } else { "primary" }.into(),
            ),
            ("share", Vec::from_iter(shares.iter().map(u32::to_string)).join(",")),
            ("requests", requests.to_string()),
            ("latency", (latency_ms + if all == self.load { queue_ms } else { 0 }).to_string()),
            ("errors", (requests - accepted + accepted * errors / 100).to_string()),
        ];
        Status::parse(&outputs.map(|(name, value)| (name.to_owned(), value)).into(), Topology::ActiveActive)
            .unwrap()
    }

    fn lead(&mut self) {
        let now = self.stamp();
        if self.state.next_deadline_ms().is_some_and(|due_ms| due_ms <= now.time_ms) {
            self.propose(Command::Tick);
        }
        for side in Vec::from_iter(baton_pilot::due_sides(&self.state, "shop", now).into_iter().map(side_in))
        {
            let asked = self
                .state
                .managed("shop", now)
                .and_then(|service| service.asked_agent(REGIONS[side]))
                .unwrap();
            if !self.sides[side_in(&asked.join.region)].has_no_agent {
                let (service, region, answer) = ("shop".into(), REGIONS[side].into(), Ok(self.status(side)));
                self.propose(Command::RecordStatus { service, region, asked: now, answer });
            }
        }
        let decision = baton_pilot::decide_by(&self.rows, &self.state, "shop", now).unwrap();
        (self.health, self.is_asking) = (decision.health, decision.question.is_some());
        let hints = Vec::from_iter(decision.problems.into_iter().map(|problem| problem.next));
        for hint in hints.iter().filter(|hint| !self.hints.contains(hint)) {
            assert_eq!(
                crate::hints::refusal(&self.state, self.index, now, hint),
                None,
                "{hint}: {:?}",
                self.story
            );
        }
        self.hints = hints;
        if !decision.orders.is_empty() {
            let (generation, salt) =
                (self.state.service("shop").unwrap().1.generation, self.index.to_string());
            self.propose(Command::Steer {
                service: "shop".into(),
                generation,
                orders: decision.orders,
                salt,
            });
            invariants::check(&self.state).unwrap();
        }
    }

    fn require(&self, holds: bool, law: &str) -> Result<(), String> {
        if holds { Ok(()) } else { Err(format!("at {}, {law}: {:?}", self.now, self.story)) }
    }

    fn wait(&mut self, seconds: u64) -> Result<(), String> {
        for _ in 0..seconds {
            self.now += 1;
            let before = self.sides.clone();
            (0..self.sides.len()).for_each(|side| self.run_agent(side));
            self.lead();
            let is_in = |side: &&Side| side.shares[0] > 0;
            let (sides, served) = (self.sides.iter(), self.sides.iter().filter(is_in));
            self.require(served.clone().count() > 0, "the last side is drained")?;
            let has_returned =
                sides.clone().zip(&before).any(|(side, old)| side.is_held && side.shares[0] > old.shares[0]);
            self.require(!has_returned, "a side that a person has drained is back")?;
            let healthy = sides.filter(|side| side.errors == 0 && !side.has_no_agent && !side.is_held);
            let could_serve = healthy.count() as u32 * CAPACITY >= self.load;
            let fails = served.clone().all(|side| side.is_off)
                || served.clone().any(|side| !side.is_off && side.errors > 0 && side.shares[0] == 100);
            self.harmed_for = if fails && could_serve { self.harmed_for + 1 } else { 0 };
            self.require(self.harmed_for <= MAX_HARM, "clients fail beside a healthy side")?;
        }
        Ok(())
    }

    fn recover(mut self) -> Result<(), String> {
        (0..self.sides.len()).map(Repair).chain([FindBalancer]).for_each(|repair| self.strike(repair));
        let (deadline, is_held) = (self.now + RETURN, self.sides.iter().any(|side| side.is_held));
        let is_whole = |shop: &Shop| {
            shop.sides.iter().all(|side| side.shares == [if side.is_held { 0 } else { 100 }; 2])
                && shop.health == if is_held { Health::Degraded } else { Health::Serving }
        };
        while !is_whole(&self) {
            self.require(self.now < deadline, "the service is not whole")?;
            self.wait(5)?;
            if self.hints.iter().any(|hint| hint.contains("service restart")) {
                let request = Request::new("cancel", "ana");
                self.propose(Command::Wish {
                    request,
                    service: "shop".into(),
                    wish: Wish::CancelRestart,
                    reason: String::new(),
                    salt: "salt".into(),
                });
            }
        }
        Ok(())
    }
}

/// The number of sides, and each fault with the seconds that follow it.
#[derive(Debug)]
struct Story(usize, Vec<(Fault, u64)>);

impl Story {
    fn play(&self, rows: &[Row]) -> Result<(), String> {
        let mut shop = Shop::new(self.0, rows);
        for (fault, seconds) in &self.1 {
            shop.strike(*fault);
            shop.wait(*seconds)?;
        }
        shop.recover()
    }
}

/// All single faults, one in `step` pairs, and random stories.
fn stories(step: usize, seeds: u64) -> Vec<Story> {
    let mut all = Vec::from_iter(faults(2).into_iter().map(|fault| Story(2, vec![(fault, 50)])));
    let beginnings = faults(2).into_iter().flat_map(|fault| [1, 8, 38].map(|pause| (fault, pause)));
    for (number, first) in beginnings.enumerate() {
        let seconds = second_faults(faults(2), number, step);
        all.extend(seconds.into_iter().map(|second| Story(2, vec![first, (second, 50)])));
    }
    all.push(Story(2, vec![(Errors(0, 10), 20), (Errors(1, 100), 25), (Repair(1), 50)]));
    all.push(Story(2, vec![(Errors(0, 100), 20), (Repair(0), 1), (Errors(1, 100), 50)]));
    all.push(Story(2, vec![(Maintain, 50)]));
    for (number, pause) in [1, 8, 16, 40].into_iter().enumerate() {
        let seconds = second_faults(faults(2), number, step);
        all.extend(seconds.into_iter().map(|second| Story(2, vec![(Maintain, pause), (second, 50)])));
    }
    all.extend((0..seeds).map(|seed| {
        let (mut random, sides) = (fastrand::Rng::with_seed(seed), 2 + seed as usize % 2);
        Story(sides, (0..6).map(|_| (random.choice(faults(sides)).unwrap(), random.u64(1..100))).collect())
    }));
    all
}

#[test]
fn an_active_active_service_keeps_all_laws() {
    for story in stories(10, scaled(20, RANDOM_STORIES)) {
        story.play(&TRAFFIC_ROWS).unwrap();
    }
}

#[test]
fn each_row_of_the_traffic_is_needed() {
    let (mut stored, all) = (Counterexamples::open("traffic"), stories(1, RANDOM_STORIES));
    for (index, row) in TRAFFIC_ROWS.iter().enumerate() {
        let rows = [&TRAFFIC_ROWS[..index], &TRAFFIC_ROWS[index + 1..]].concat();
        let is_harmful = |story: &Story| story.play(&rows).is_err();
        let search = || all.iter().find(|story| is_harmful(story)).map(|story| format!("{story:?}"));
        stored.require(row.name, |text| parse(text, &all).is_some_and(is_harmful), search);
    }
    for (row, text) in &stored.stories {
        assert_eq!(
            parse(text, &all).expect("a story").play(&TRAFFIC_ROWS),
            Ok(()),
            "the table lacks `{row}`"
        );
    }
}

#[test]
fn a_side_that_fails_a_tenth_is_out_soon() {
    let mut shop = Shop::new(2, &TRAFFIC_ROWS);
    shop.strike(Errors(0, 10));
    shop.wait(MAX_HARM).unwrap();
    assert_eq!((shop.sides[0].shares, shop.sides[1].shares), ([0; 2], [100; 2]));
}

#[test]
fn a_few_errors_hold_a_stage() {
    let mut shop = Shop::new(2, &TRAFFIC_ROWS);
    shop.strike(Errors(0, 100));
    shop.wait(MAX_HARM).unwrap();
    shop.strike(Errors(0, 10));
    while shop.sides[0].returns.len() < 2 {
        shop.wait(1).unwrap();
        assert!(shop.sides[0].shares[0] <= 10);
    }
}

#[test]
fn a_fault_of_all_sides_drains_none() {
    for percent in [10, 100] {
        let mut shop = Shop::new(3, &TRAFFIC_ROWS);
        shop.strike(Errors(1, percent));
        shop.wait(2).unwrap();
        shop.strike(ErrorsEverywhere(percent));
        shop.wait(120).unwrap();
        assert_eq!(shop.health, if percent == 100 { Health::Down } else { Health::Degraded });
        shop.strike(ErrorsEverywhere(0));
        shop.wait(30).unwrap();
        assert!(
            shop.sides.iter().all(|side| side.shares == [100; 2] && side.returns.is_empty()),
            "{percent}"
        );
    }
}

#[test]
fn an_outage_calls_a_person_only_if_it_lasts() {
    let mut shop = Shop::new(2, &TRAFFIC_ROWS);
    shop.wait(60).unwrap();
    shop.strike(ErrorsEverywhere(100));
    for _ in 0..25 {
        shop.wait(1).unwrap();
        assert!(!shop.is_asking, "at {}", shop.now);
    }
    shop.wait(60).unwrap();
    assert!(shop.health == Health::Down && shop.is_asking);
}

#[test]
fn a_side_that_relapses_every_minute_returns_at_most_twice_in_ten_minutes() {
    let mut shop = Shop::new(2, &TRAFFIC_ROWS);
    for _ in 0..60 {
        for errors in [100, 0] {
            shop.strike(Errors(0, errors));
            shop.wait(30).unwrap();
        }
    }
    let returns = &shop.sides[0].returns;
    assert!(returns.len() >= 3 && returns.windows(3).all(|three| three[2] > three[0] + 600), "{returns:?}");
}

#[test]
fn a_side_is_not_returned_by_the_agent_of_a_sick_one() {
    let mut shop = Shop::new(2, &TRAFFIC_ROWS);
    shop.strike(Errors(0, 100));
    shop.wait(MAX_HARM).unwrap();
    shop.strike(Repair(0));
    shop.strike(Errors(1, 100));
    shop.wait(5).unwrap();
    let service = shop.state.managed("shop", shop.stamp()).unwrap();
    assert_eq!(service.runner(REGIONS[0]).unwrap().join.region, REGIONS[0]);
}

#[test]
fn one_answer_drains_no_side_whose_agent_then_hangs() {
    let mut shop = Shop::new(2, &TRAFFIC_ROWS);
    shop.sides[0].is_off = true;
    while !shop.state.managed("shop", shop.stamp()).unwrap().record.sides[REGIONS[0]].share.is_sick {
        shop.wait(1).unwrap();
    }
    shop.strike(Repair(0));
    shop.strike(AgentDies(0));
    shop.sides[0].heard += 2;
    shop.wait(20).unwrap();
    assert_eq!((shop.sides[0].shares, shop.sides[0].returns.len()), ([100; 2], 0));
}

#[test]
fn the_drain_of_the_last_healthy_side_is_not_offered() {
    let mut shop = Shop::new(2, &TRAFFIC_ROWS);
    shop.strike(Errors(0, 100));
    shop.wait(20).unwrap();
    assert_eq!(
        baton_pilot::offers(&shop.state, "shop", shop.stamp()),
        [Next::Enter("shop", "east"), Next::Pause("shop")]
    );
}

#[test]
fn one_side_at_a_time_is_maintained() {
    let mut shop = Shop::new(3, &TRAFFIC_ROWS);
    shop.strike(Maintain);
    for _ in 0..300 {
        shop.wait(1).unwrap();
        assert!(shop.sides.iter().filter(|side| side.shares != [100; 2]).count() <= 1 && !shop.is_asking);
    }
    assert!(shop.health == Health::Serving && shop.sides.iter().all(|side| side.maintained == 1));
}

#[test]
fn a_slow_side_leaves_only_if_another_is_clearly_faster() {
    for (other_ms, share) in [(30, 0), (250, 100)] {
        let mut shop = Shop::new(2, &TRAFFIC_ROWS);
        (shop.sides[0].latency_ms, shop.sides[1].latency_ms) = (300, other_ms);
        shop.wait(MAX_HARM).unwrap();
        assert_eq!((shop.sides[0].shares, shop.health), ([share; 2], Health::Degraded));
    }
}

#[test]
fn a_drain_that_slows_the_other_side_is_not_repeated() {
    let mut shop = Shop::new(2, &TRAFFIC_ROWS);
    (shop.sides[0].latency_ms, shop.sides[1].latency_ms, shop.sides[1].queue_ms) = (300, 30, 2000);
    shop.wait(300).unwrap();
    assert_eq!((shop.sides[0].returns.len(), shop.sides[1].returns.len(), shop.is_asking), (1, 0, true));
}

#[test]
fn a_drain_that_overloads_the_other_sides_is_repeated_only_when_the_load_falls() {
    for sides in [2, 3] {
        let mut shop = Shop::new(sides, &TRAFFIC_ROWS);
        shop.strike(Rush);
        shop.strike(Errors(0, 10));
        shop.wait(300).unwrap();
        assert_eq!((shop.sides[0].returns.len(), shop.sides[0].shares, shop.is_asking), (1, [100; 2], true));
        shop.strike(Calm);
        shop.wait(MAX_HARM).unwrap();
        assert_eq!(shop.sides[0].shares, [0; 2]);
    }
}

/// A slow side that Baton has drained, and has returned because of `fault`.
fn return_slow_side(fault: impl Fn(&mut Shop)) -> Shop {
    let mut shop = Shop::new(2, &TRAFFIC_ROWS);
    (shop.sides[0].latency_ms, shop.sides[1].latency_ms) = (300, 30);
    shop.wait(MAX_HARM).unwrap();
    fault(&mut shop);
    while shop.sides[0].returns.is_empty() {
        shop.wait(1).unwrap();
    }
    shop
}

#[test]
fn slowness_that_outlasts_the_return_of_a_side_is_no_overload() {
    for (seconds, share) in [(4, 100), (9, 0)] {
        let mut shop = return_slow_side(|shop| shop.sides[1].latency_ms = 2000);
        shop.wait(seconds).unwrap();
        shop.sides[1].latency_ms = 30;
        shop.wait(MAX_HARM).unwrap();
        assert_eq!(shop.sides[0].shares, [share; 2], "{seconds}");
    }
}

#[test]
fn a_failing_canary_and_the_usual_errors_are_no_overload() {
    let fail_canary = |shop: &mut Shop, fails: bool| {
        let (message, successors) = Default::default();
        let failure = fails.then_some(CanaryFailure { since_ms: 0, is_refusal: false, message, successors });
        let result = CanaryResult { sender: "north".into(), side: REGIONS[1].into(), failure };
        let revision = shop.state.service("shop").unwrap().1.clients().revision;
        let news = ClientNews::Results(vec![result]);
        shop.propose(Command::RecordClients { service: "shop".into(), revision, news });
    };
    let mut shop = return_slow_side(|shop| {
        shop.strike(ErrorsEverywhere(1));
        [false, true].into_iter().for_each(|fails| fail_canary(shop, fails));
    });
    fail_canary(&mut shop, false);
    shop.wait(MAX_HARM).unwrap();
    assert_eq!(shop.sides[0].shares, [0; 2]);
}

#[test]
fn a_side_that_still_fails_at_one_balancer_returns_only_if_no_other_serves() {
    let mut shop = Shop::new(2, &TRAFFIC_ROWS);
    shop.sides[0].is_pinned = true;
    shop.strike(Errors(0, 40));
    shop.wait(200).unwrap();
    assert_eq!((shop.sides[0].shares, shop.sides[0].returns.len()), ([0, 100], 0));
    shop.strike(PowerCut(1));
    shop.wait(MAX_HARM).unwrap();
    assert_eq!(shop.sides[0].shares, [100; 2]);
}

#[test]
fn a_side_whose_maintenance_has_failed_stays_out_until_that_succeeds() {
    let mut shop = Shop::new(2, &TRAFFIC_ROWS);
    shop.sides[0].is_unmaintainable = true;
    shop.strike(Maintain);
    shop.wait(200).unwrap();
    assert!(shop.is_asking && shop.sides[0].returns.is_empty() && shop.sides[1].maintained == 0);
    shop.sides[0].is_unmaintainable = false;
    shop.strike(Maintain);
    shop.wait(200).unwrap();
    assert!(shop.sides.iter().all(|side| side.maintained == 1 && side.returns.len() == 1));
}
