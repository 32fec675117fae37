//! Searches every order of a few events for a state in which two writers answer clients.
//!
//! Any message can be lost, and any process can freeze, because no event has to happen. Each `Disturbance` costs one unit of a
//! small budget. The world breaks a rule by what it tells the real cores, so these have no switches.

use baton_lease::*;
use stateright::{Checker, Model, Property};

const LASTS_MS: u64 = 6000;
/// The clocks of the kernels are slow by almost the margin.
const DRIFT_MS: u64 = MARGIN_MS - 1;
const START_MS: u64 = 100_000;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Broken {
    LowerNumbersCount,
    HandoverDoesNotWait,
    TimerStartsWithTheAnswer,
    DeposedLeaderRenews,
    NewLeaderHasNotPromised,
    RestartedKeeperHasNotPromised,
    NoMargin,
    LeaderForgetsItsPromise,
    KeeperForgetsItsPromise,
    RevocationIsNotJournaled,
    TimedInTheLogFirst,
    JournalBeforeKernel,
    OpensWithoutFollowing,
    OpenAfterBoot,
    ServerStartsWithoutKeeper,
    RestoreIsTrusted,
    LostJournalKeepsItsId,
    ActivatesBeforeConfirmation,
}

#[derive(Debug, Clone, Copy, PartialEq, Hash)]
enum Source {
    Leader,
    Peer,
}

#[derive(Debug, Clone, PartialEq)]
enum Event {
    Renew(Side, Source),
    Deliver,
    TimePasses,
    /// A move, or the undo of one.
    Claim(Side),
    Rebuild(Side),
    Disturb(Disturbance),
}

#[derive(Debug, Clone, PartialEq)]
enum Disturbance {
    LateRequest(Side, Source),
    LateAnswer(Side, Source),
    /// Otherwise the leader records each change at once.
    LateObservation(Side),
    /// The keeper dies between the kernel and its journal.
    Crash(Side),
    /// The keeper goes on changing the kernel, and journals nothing any more.
    BreakDisk(Side),
    Restart(Side),
    Reboot(Side),
    PowerFence(Side),
    LoseJournal(Side),
    ReplaceKeeper(Side),
    NewLeader,
    AskDeposedLeader(Side),
    Restore,
    Terms(u64),
    RemoveAndAdd,
}

#[derive(Debug, Clone, Copy, PartialEq, Hash)]
struct Timer {
    began_ms: u64,
    lasts_ms: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Hash)]
enum Late {
    Request(Side, Source, Timer, Box<Report>),
    Answer(Side, Timer, Box<Permit>),
    Observation(Box<Observation>),
}

#[derive(Debug, Clone, PartialEq, Hash)]
struct Host {
    id: KeeperId,
    keeper: Keeper,
    journal: Option<Permit>,
    gate: Gate,
    open_until_ms: u64,
    /// Its server takes writes if they reach it. Nothing but a rebuild ends that.
    is_writer: bool,
    /// The check before the server's start has failed.
    is_held: bool,
    has_broken_disk: bool,
}

#[derive(Debug, Clone, PartialEq, Hash)]
struct World {
    now_ms: u64,
    lease: Lease,
    leader: Leader,
    hosts: [Host; 2],
    late: Option<Late>,
    /// The side that a run waits to activate.
    claimed: Option<Side>,
    left: Budget,
}

#[derive(Debug, Clone, Copy, PartialEq, Hash)]
struct Budget {
    disturbances: u8,
    claims: u8,
    waits: u8,
}

struct Search {
    broken: Option<Broken>,
    /// Its lease is also the backup, and the state of the deposed leader.
    start: World,
}

impl Host {
    fn is_open(&self, now_ms: u64) -> bool {
        match self.gate {
            Gate::Timed => now_ms < self.open_until_ms,
            gate => gate != Gate::Closed && !self.is_held,
        }
    }
}

impl Search {
    /// East serves, and west follows. The permit is timed, or is about to become so.
    fn new(broken: Option<Broken>, is_timed: bool, budget: Budget) -> Search {
        let regions = ["e", "w"].map(str::to_owned);
        let hosts = regions.clone().map(|region| {
            let id = KeeperId::new(region, String::new(), String::new(), String::new());
            let (keeper, is_writer) = (Keeper::start(id.clone(), None, START_MS), id.region == "e");
            Host {
                id,
                keeper,
                journal: None,
                gate: Gate::Absent,
                open_until_ms: 0,
                is_writer,
                is_held: false,
                has_broken_disk: false,
            }
        });
        let (lease, leader) = (Lease::new(regions, LASTS_MS, 0), Leader::new(START_MS));
        let mut world =
            World { now_ms: START_MS, lease, leader, hosts, late: None, claimed: None, left: budget };
        let sound = Search { broken: None, start: world.clone() };
        for _ in 0..if is_timed { 4 } else { 2 } {
            (0..2).for_each(|side| sound.renew(&mut world, side, Source::Leader));
            let seen = sound.observe(&world);
            world.commit(seen);
        }
        assert_eq!(world.lease.timer_ms().is_some(), is_timed);
        Search { broken, start: world }
    }

    fn breaks(&self, rule: Broken) -> bool {
        self.broken == Some(rule)
    }

    fn request(&self, world: &World, side: Side) -> (Timer, Report) {
        let (keeper, mut status) = (&world.hosts[side].keeper, Status::default());
        (status.is_open, status.is_listening) = (true, true);
        let mut report = keeper.report(status, world.now_ms);
        report.holder_answers = None;
        if self.breaks(Broken::TimedInTheLogFirst)
            && world.lease.permit().is_some_and(|permit| permit.grants(side))
        {
            report.status.permit = world.lease.permit().cloned();
        }
        (Timer { began_ms: world.now_ms, lasts_ms: keeper.timer_ms() }, report)
    }

    fn answer(&self, world: &mut World, side: Side, source: Source, report: Report) -> Option<Permit> {
        let peer = &mut world.hosts[1 - side].keeper;
        match source {
            Source::Leader if self.breaks(Broken::LeaderForgetsItsPromise) && side == 0 => {
                world.lease.permit().cloned()
            }
            Source::Leader => world.leader.answer(&world.lease, report, world.now_ms),
            Source::Peer if self.breaks(Broken::KeeperForgetsItsPromise) => peer.permit().cloned(),
            Source::Peer => peer.answer(&report.status, world.now_ms),
        }
    }

    fn accept(&self, world: &mut World, side: Side, timer: Timer, permit: Permit) {
        let host = &mut world.hosts[side];
        if self.breaks(Broken::LowerNumbersCount) {
            host.keeper.adopt(permit.clone());
        }
        let Some(gate) = host.keeper.judge(&permit, timer.lasts_ms, host.gate) else { return };
        let began_ms =
            if self.breaks(Broken::TimerStartsWithTheAnswer) { world.now_ms } else { timer.began_ms };
        let drift_ms = if self.breaks(Broken::NoMargin) { MARGIN_MS + DRIFT_MS } else { DRIFT_MS };
        host.open_until_ms =
            if gate == Gate::Timed { began_ms + timer.lasts_ms.unwrap() + drift_ms } else { 0 };
        (host.gate, host.is_held) = (gate, false);
        if host.has_broken_disk {
            return;
        }
        if !self.breaks(Broken::RevocationIsNotJournaled) {
            host.journal = Some(permit.clone());
        }
        host.keeper.adopt(permit);
    }

    /// A keeper asks again at once when it has learnt something. A late answer covers the case that it cannot.
    fn renew(&self, world: &mut World, side: Side, source: Source) {
        loop {
            let before = world.hosts[side].keeper.clone();
            let (timer, report) = self.request(world, side);
            if let Some(permit) = self.answer(world, side, source, report) {
                self.accept(world, side, timer, permit);
            }
            if world.hosts[side].keeper == before {
                return;
            }
        }
    }

    fn observe(&self, world: &World) -> Observation {
        world.leader.observe(&world.lease, |_| true, world.now_ms).0
    }

    fn restart(&self, world: &mut World, side: Side) {
        let host = &mut world.hosts[side];
        let now_ms = if self.breaks(Broken::RestartedKeeperHasNotPromised) { 0 } else { world.now_ms };
        host.keeper = Keeper::start(host.id.clone(), host.journal.clone(), now_ms);
        world
            .late
            .take_if(|late| matches!(late, Late::Request(own, ..) | Late::Answer(own, ..) if *own == side));
    }

    fn reboot(&self, world: &mut World, side: Side) {
        self.restart(world, side);
        let host = &mut world.hosts[side];
        host.gate =
            if self.breaks(Broken::OpenAfterBoot) { Gate::Open } else { host.keeper.gate_after_boot() };
        host.is_held = host.journal.is_none() && !self.breaks(Broken::ServerStartsWithoutKeeper);
    }

    fn elect(&self, world: &mut World) {
        let since_ms = if self.breaks(Broken::NewLeaderHasNotPromised) { 0 } else { world.now_ms };
        world.leader = Leader::continuing(&world.lease, since_ms);
        world
            .late
            .take_if(|late| matches!(late, Late::Request(_, Source::Leader, ..) | Late::Observation(_)));
    }

    fn disturb(&self, world: &mut World, disturbance: Disturbance) -> Option<()> {
        match disturbance {
            Disturbance::LateRequest(side, source) => {
                let (timer, report) = self.request(world, side);
                world.late = Some(Late::Request(side, source, timer, report.into()));
            }
            Disturbance::LateAnswer(side, source) => {
                let (timer, report) = self.request(world, side);
                world.late =
                    Some(Late::Answer(side, timer, self.answer(world, side, source, report)?.into()));
            }
            Disturbance::LateObservation(side) => {
                self.renew(world, side, Source::Leader);
                let seen = Some(self.observe(world)).filter(|seen| seen != world.lease.seen())?;
                world.late = Some(Late::Observation(Box::new(seen)));
            }
            Disturbance::Crash(side) => {
                let (before, (timer, report)) = (world.hosts[side].clone(), self.request(world, side));
                let permit = self.answer(world, side, Source::Leader, report)?;
                self.accept(world, side, timer, permit);
                let host = &mut world.hosts[side];
                if self.breaks(Broken::JournalBeforeKernel) {
                    (host.gate, host.open_until_ms) = (before.gate, before.open_until_ms);
                } else {
                    host.journal = before.journal;
                }
                self.restart(world, side);
                let (_, report) = self.request(world, side);
                self.answer(world, side, Source::Leader, report);
            }
            Disturbance::BreakDisk(side) => world.hosts[side].has_broken_disk = true,
            Disturbance::Restart(side) => self.restart(world, side),
            Disturbance::Reboot(side) => self.reboot(world, side),
            // The host stays off until the other keeper knows of the revocation.
            Disturbance::PowerFence(side) => {
                world.hosts[1 - side]
                    .journal
                    .as_ref()
                    .filter(|known| Some(*known) == world.lease.permit())?;
                self.reboot(world, side);
                world.lease.note_power_off(side, 0);
            }
            Disturbance::LoseJournal(side) => {
                let host = &mut world.hosts[side];
                host.journal = None;
                if !self.breaks(Broken::LostJournalKeepsItsId) {
                    host.id.journal.push('+');
                }
                self.restart(world, side);
            }
            // After a restore, the person would have to know what the lost journal knew.
            Disturbance::ReplaceKeeper(side) => {
                world.lease.permit()?;
                world.lease.replace_keeper(side, 0);
            }
            Disturbance::NewLeader => self.elect(world),
            Disturbance::AskDeposedLeader(side) => {
                let permit =
                    self.start.lease.permit().filter(|_| self.breaks(Broken::DeposedLeaderRenews))?;
                self.accept(world, side, self.request(world, side).0, permit.clone());
            }
            Disturbance::Restore => {
                (world.lease, world.claimed) = (self.start.lease.clone(), None);
                if !self.breaks(Broken::RestoreIsTrusted) {
                    world.lease.doubt(10_000 - 1000 * u64::from(world.left.disturbances));
                }
                self.elect(world);
            }
            Disturbance::Terms(lasts_ms) => world.lease.change_terms(Some(lasts_ms), 0),
            // The engine refuses this while a side is closed that may write.
            Disturbance::RemoveAndAdd => {
                world.lease.permit().filter(|permit| permit.is_followed && world.claimed.is_none())?;
                world.lease.set_terms(None, 0);
                self.renew(world, 0, Source::Leader);
                world.lease.set_terms(Some(LASTS_MS), 0);
            }
        }
        Some(())
    }
}

impl World {
    /// The lease only records its times, so one time for all keeps the search small.
    fn commit(&mut self, seen: Observation) {
        self.lease.observe(seen, 0, 0);
        if self.hosts[0].is_writer != self.hosts[1].is_writer {
            self.lease.enroll(usize::from(self.hosts[1].is_writer), 0);
        }
    }
}

impl Model for Search {
    type State = World;
    type Action = Event;

    fn init_states(&self) -> Vec<World> {
        vec![self.start.clone()]
    }

    fn actions(&self, world: &World, events: &mut Vec<Event>) {
        use Disturbance::*;
        events.extend([Event::Deliver, Event::TimePasses]);
        let mut disturbances = vec![NewLeader, Restore, Terms(3000), Terms(12_000), RemoveAndAdd];
        for side in 0..2 {
            events.extend([Event::Claim(side), Event::Rebuild(side)]);
            let own = [
                LateObservation,
                Crash,
                BreakDisk,
                Restart,
                Reboot,
                PowerFence,
                LoseJournal,
                ReplaceKeeper,
                AskDeposedLeader,
            ];
            disturbances.extend(own.map(|disturbance| disturbance(side)));
            for source in [Source::Leader, Source::Peer] {
                events.push(Event::Renew(side, source));
                disturbances.extend([LateRequest(side, source), LateAnswer(side, source)]);
            }
        }
        if world.left.disturbances > 0 {
            events.extend(disturbances.into_iter().map(Event::Disturb));
        }
    }

    fn next_state(&self, before: &World, event: Event) -> Option<World> {
        let mut world = before.clone();
        match event {
            Event::Renew(side, source) => self.renew(&mut world, side, source),
            Event::Deliver => match world.late.take()? {
                Late::Request(side, source, timer, report) => {
                    let permit = self.answer(&mut world, side, source, *report);
                    world.late = permit.map(|permit| Late::Answer(side, timer, permit.into()));
                }
                Late::Answer(side, timer, permit) => self.accept(&mut world, side, timer, *permit),
                Late::Observation(seen) => world.commit(*seen),
            },
            Event::TimePasses => {
                world.left.waits = world.left.waits.checked_sub(1)?;
                world.now_ms += LASTS_MS + MARGIN_MS;
            }
            Event::Claim(side)
                if world.claimed == Some(side) || world.lease.handover(side) == Progress::Done =>
            {
                return None;
            }
            Event::Claim(side) => {
                (world.left.claims, world.claimed) = (world.left.claims.checked_sub(1)?, Some(side));
                world.lease.claim(side, 0);
                if self.breaks(Broken::HandoverDoesNotWait) {
                    world.lease.note_power_off(1 - side, 0);
                }
            }
            Event::Rebuild(side) => {
                world.lease.permit().filter(|permit| permit.grants(1 - side) && world.claimed.is_none())?;
                world.hosts[side].is_writer &= self.breaks(Broken::OpensWithoutFollowing);
                world.lease.note_following(side, 0);
            }
            Event::Disturb(disturbance) => {
                self.disturb(&mut world, disturbance).filter(|()| world != *before)?;
                world.left.disturbances -= 1;
            }
        }
        while !matches!(world.late, Some(Late::Observation(_)))
            && let Some(seen) = Some(self.observe(&world)).filter(|seen| seen != world.lease.seen())
        {
            world.commit(seen);
        }
        let lease = &world.lease;
        let may_begin = |side: &mut Side| match self.breaks(Broken::ActivatesBeforeConfirmation) {
            true => lease.permit().is_some_and(|permit| permit.grants(*side)),
            false => lease.handover(*side) == Progress::Done,
        };
        if let Some(side) = world.claimed.take_if(may_begin) {
            world.hosts[side].is_writer = true;
        }
        (world != *before).then_some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("one writer", |_, world: &World| {
                !world.hosts.iter().all(|host| host.is_writer && host.is_open(world.now_ms))
            }),
            Property::sometimes("west takes over", |_, world: &World| world.hosts[1].is_writer),
        ]
    }
}

/// The shortest way to two writers, if there is one.
fn search(broken: Option<Broken>, is_timed: bool, budget: Budget) -> Option<Vec<Event>> {
    let checker = Search::new(broken, is_timed, budget).checker().spawn_bfs().join();
    println!("{broken:?}, {budget:?}: {} states", checker.unique_state_count());
    checker.assert_any_discovery("west takes over");
    checker.discovery("one writer").map(|path| path.into_actions())
}

fn budget(disturbances: u8, claims: u8, waits: u8) -> Budget {
    Budget { disturbances, claims, waits }
}

#[test]
fn two_writers_never_answer_clients() {
    let budgets = match std::env::var_os("BATON_SOAK") {
        Some(_) => [budget(0, 3, 2), budget(1, 2, 1), budget(2, 1, 1)],
        None => [budget(0, 2, 1), budget(1, 1, 1), budget(1, 2, 0)],
    };
    for budget in budgets {
        assert_eq!(search(None, true, budget), None);
        assert_eq!(search(None, false, budget), None);
    }
}

#[test]
fn each_rule_is_needed() {
    use Broken::*;
    for (broken, is_timed, budget) in [
        (LowerNumbersCount, true, budget(1, 1, 0)),
        (HandoverDoesNotWait, true, budget(0, 1, 0)),
        (TimerStartsWithTheAnswer, true, budget(1, 1, 1)),
        (DeposedLeaderRenews, true, budget(1, 1, 1)),
        (NewLeaderHasNotPromised, true, budget(1, 1, 1)),
        (RestartedKeeperHasNotPromised, true, budget(1, 1, 1)),
        (NoMargin, true, budget(0, 1, 1)),
        (LeaderForgetsItsPromise, true, budget(0, 1, 1)),
        (KeeperForgetsItsPromise, true, budget(0, 1, 1)),
        (RevocationIsNotJournaled, true, budget(1, 1, 1)),
        (TimedInTheLogFirst, false, budget(1, 1, 1)),
        (JournalBeforeKernel, true, budget(1, 1, 0)),
        (OpensWithoutFollowing, true, budget(0, 1, 0)),
        (OpenAfterBoot, true, budget(1, 1, 0)),
        (ServerStartsWithoutKeeper, true, budget(2, 1, 0)),
        (RestoreIsTrusted, true, budget(1, 1, 1)),
        (LostJournalKeepsItsId, true, budget(2, 1, 1)),
        (ActivatesBeforeConfirmation, true, budget(1, 2, 0)),
    ] {
        assert!(search(Some(broken), is_timed, budget).is_some(), "{broken:?} does no harm");
    }
}
