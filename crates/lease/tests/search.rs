//! Searches every order of a few events for a state in which two writers answer clients.
//!
//! Any message can be lost, and any process can freeze, because no event has to happen. Each `Disturbance` costs one unit of a
//! small budget. The world breaks a rule by what it tells the real cores, so these have no switches.

use baton_lease::*;
use stateright::{Checker, Model, Property};

use crate::counterexamples::{Counterexamples, parse};
use crate::shared::Shared;

const LASTS_MS: u64 = 6000;
/// The clocks of the kernels are slow by almost the margin.
const DRIFT_MS: u64 = MARGIN_MS - 1;
const START_MS: u64 = 100_000;
const RANDOM_BUDGET: Budget = budget(3, 3, 3);

#[derive(Debug, Clone, Copy, PartialEq)]
enum Broken {
    LowerNumbersCount,
    HandoverDoesNotWait,
    TimerStartsWithTheAnswer,
    DeposedLeaderRenews,
    NoticeRenews,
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
    OneCandidateRenews,
    AnswersOfOldRequestsCount,
    OneKeeperCountsTwice,
    NewCandidateCountsAtOnce,
    OneKeeperOpensAfterBoot,
    RestoreWaitsForTwo,
    RestoreIgnoresOtherSides,
    OneMemberEndsThePermit,
    OneMemberTimesThePermit,
    MembersRenewEachOther,
}

/// How the search begins. The first side serves, and the others follow.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Start {
    /// The permit is about to become timed.
    Untimed,
    Pair,
    /// A third side has joined the pair, and is about to become a candidate. The backup does not know it.
    Joining,
    Three,
    /// The first side has two members, and the other has one.
    Members,
    /// The same, and the permit is about to become timed.
    UntimedMembers,
    /// Both sides have two members.
    Clusters,
}

#[derive(Debug, Clone, Copy, PartialEq, Hash)]
enum Source {
    Leader,
    /// These keepers answer one request.
    Peers(Sides),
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
    /// Any coordinator tells a keeper of the permit, and promises nothing.
    Notice(Side),
    Restore,
    Terms(u64),
    RemoveAndAdd,
    /// The side can no longer take over, or can again.
    ChangeFitness(Side),
    RemoveSide(Side),
    /// The host is retired. Another one boots with its disk, and with a keeper that has just learnt the service.
    ReplaceHost(Side),
    /// A follower is closed for its rebuild, and stays a candidate.
    CloseFollower(Side),
}

/// Each permit with the side that was asked, or `None` for the leader.
type Replies = Vec<(Option<Side>, Permit)>;

#[derive(Debug, Clone, Copy, PartialEq, Hash)]
struct Timer {
    began_ms: u64,
    lasts_ms: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Hash)]
enum Late {
    Request(Side, Source, Timer, Box<Report>),
    Answer(Side, Timer, Replies),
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
    is_fit: bool,
    /// Only a broken keeper has these.
    old_answers: Answers,
}

#[derive(Debug, Clone, PartialEq, Hash)]
struct World {
    now_ms: u64,
    /// When any leader has last renewed a permit. The voters of a new one can prove no earlier time.
    promised_ms: u64,
    lease: Shared<Lease>,
    leader: Shared<Leader>,
    hosts: Vec<Shared<Host>>,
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
    rebuilds: u8,
}

struct Search {
    broken: Option<Broken>,
    start: World,
    /// Also the state of the deposed leader.
    backup: Shared<Lease>,
    claim: fn(&mut Lease, Side, u64),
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
    fn new(broken: Option<Broken>, start: Start, budget: Budget) -> Search {
        let names = match start {
            Start::Untimed | Start::Pair => "a b",
            Start::Joining | Start::Three => "a b c",
            Start::Members | Start::UntimedMembers => "a/1 a/2 b/1",
            Start::Clusters => "a/1 a/2 b/1 b/2",
        };
        let regions = &Vec::from_iter(names.split(' ').map(str::to_owned))[..];
        let hosts = regions.iter().map(|region| {
            let id = KeeperId::new(region.clone(), String::new(), String::new(), String::new());
            let (keeper, is_writer) =
                (Keeper::start(id.clone(), None, START_MS), region_of(&id.region) == "a");
            Host {
                id,
                keeper,
                journal: None,
                gate: Gate::Absent,
                open_until_ms: 0,
                is_writer,
                is_held: false,
                has_broken_disk: false,
                is_fit: true,
                old_answers: Answers::default(),
            }
        });
        let lease = Lease::new(if start == Start::Joining { &regions[..2] } else { regions }, LASTS_MS, 0);
        let (lease, leader, hosts) =
            (lease.into(), Leader::new(START_MS).into(), hosts.map(Shared::from).collect());
        let mut world = World {
            now_ms: START_MS,
            promised_ms: START_MS,
            lease,
            leader,
            hosts,
            late: None,
            claimed: None,
            left: budget,
        };
        let claim = match start {
            Start::Untimed | Start::Joining => Lease::claim,
            _ => Lease::claim_with_fallbacks,
        };
        let sound = Search { broken: None, start: world.clone(), backup: world.lease.clone(), claim };
        let settle = |world: &mut World, rounds: usize| {
            for _ in 0..rounds {
                (0..regions.len()).for_each(|side| sound.renew(world, side, Source::Leader));
                let seen = sound.observe(world);
                world.commit(seen);
            }
        };
        settle(&mut world, if matches!(start, Start::Untimed | Start::UntimedMembers) { 2 } else { 4 });
        let backup = world.lease.clone();
        if start == Start::Joining {
            world.lease.set_sides(regions, 0);
            settle(&mut world, 2);
            world.lease.note_following(2, 0);
            settle(&mut world, 1);
            assert!(world.lease.permit().unwrap().candidates.contains(2));
        }
        let witnesses = match start {
            Start::Untimed | Start::UntimedMembers => &[][..],
            Start::Members => &[2],
            Start::Clusters => &[2, 3],
            Start::Pair | Start::Joining => &[1],
            Start::Three => &[1, 2],
        };
        assert_eq!(Vec::from_iter(world.lease.witnesses().iter()), witnesses);
        Search { broken, start: world, backup, claim }
    }

    fn breaks(&self, rule: Broken) -> bool {
        self.broken == Some(rule)
    }

    fn request(&self, world: &World, side: Side) -> (Timer, Report) {
        let (keeper, mut status) = (&world.hosts[side].keeper, Status::default());
        (status.is_open, status.is_listening) = (true, true);
        let mut report = keeper.report(status, world.now_ms);
        report.holder_answers = None;
        if (self.breaks(Broken::TimedInTheLogFirst) || self.breaks(Broken::NewCandidateCountsAtOnce))
            && world.lease.permit().is_some_and(|permit| permit.grants(side))
        {
            report.status.permit = world.lease.permit().cloned();
        }
        if self.breaks(Broken::RestoreIgnoresOtherSides) && world.lease.names().len() == 2 {
            report.status.supports_more_sides = false;
        }
        (Timer { began_ms: world.now_ms, lasts_ms: keeper.timer_ms() }, report)
    }

    fn answer(&self, world: &mut World, side: Side, source: Source, mut report: Report) -> Replies {
        let Source::Peers(peers) = source else {
            let permit = match self.breaks(Broken::LeaderForgetsItsPromise) && side == 0 {
                true => world.lease.permit().cloned(),
                false => {
                    let permit = world.leader.answer(&world.lease, &report.status, world.now_ms);
                    world.leader.hear(&world.lease, report, world.now_ms);
                    permit
                }
            };
            if permit.as_ref().zip(world.place(side)).is_some_and(|(permit, place)| permit.grants(place)) {
                world.promised_ms = world.now_ms;
            }
            return Vec::from_iter(permit.map(|permit| (None, permit)));
        };
        let replies = peers.iter().filter_map(|asked| {
            let region = &world.hosts[asked].id.region;
            if self.breaks(Broken::MembersRenewEachOther) && world.is_same_side(side, asked) {
                return Some((None, world.hosts[asked].keeper.permit()?.clone()));
            }
            report.addressee =
                Some(world.hosts[side].keeper.peers().find(|peer| peer.region == *region)?.region.clone());
            let reached = match self.breaks(Broken::OneKeeperCountsTwice) {
                true => report.addressee.take().and(peers.iter().next())?,
                false => asked,
            };
            let peer = &mut world.hosts[reached].keeper;
            let permit = match self.breaks(Broken::KeeperForgetsItsPromise) {
                true => peer.permit().cloned(),
                false => peer.answer(&report, world.now_ms),
            };
            Some((Some(asked), permit?))
        });
        replies.collect()
    }

    fn receive(&self, world: &mut World, side: Side, timer: Timer, replies: Replies) {
        let mut answers = world.hosts[side].old_answers.clone();
        for (asked, permit) in replies {
            let host = &world.hosts[side];
            let present = if self.breaks(Broken::OneKeeperOpensAfterBoot) { Gate::Open } else { host.gate };
            let counts = |asked: Side| {
                host.keeper.count(&mut answers, &world.hosts[asked].id.region, &permit, present)
            };
            if asked.is_none_or(counts) || self.breaks(Broken::OneCandidateRenews) {
                self.accept(world, side, timer, permit);
            }
        }
        if self.breaks(Broken::AnswersOfOldRequestsCount)
            && world.hosts[side].old_answers == Answers::default()
        {
            world.hosts[side].old_answers = answers;
        }
    }

    fn accept(&self, world: &mut World, side: Side, timer: Timer, permit: Permit) {
        let host = &mut *world.hosts[side];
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
            let replies = self.answer(world, side, source, report);
            self.receive(world, side, timer, replies);
            if world.hosts[side].keeper == before {
                return;
            }
        }
    }

    fn observe(&self, world: &World) -> Observation {
        let is_fit = |side: Side| {
            world.hosts.iter().any(|host| host.is_fit && host.id.region == world.lease.names()[side])
        };
        let mut seen = world.leader.observe(&world.lease, is_fit, world.now_ms).0;
        let permit = world.lease.permit();
        let is_shared = match permit.map(|permit| permit.grant) {
            Some(Grant::Revoked) => self.breaks(Broken::OneMemberEndsThePermit),
            _ => self.breaks(Broken::OneMemberTimesThePermit),
        };
        if is_shared && let [Some(first), Some(second), ..] = &mut seen.keepers[..] {
            second.permit.clone_from(&first.permit);
        }
        seen
    }

    fn restart(&self, world: &mut World, side: Side) {
        let host = &mut *world.hosts[side];
        let now_ms = if self.breaks(Broken::RestartedKeeperHasNotPromised) { 0 } else { world.now_ms };
        host.keeper = Keeper::start(host.id.clone(), host.journal.clone(), now_ms);
        world
            .late
            .take_if(|late| matches!(late, Late::Request(own, ..) | Late::Answer(own, ..) if *own == side));
    }

    fn reboot(&self, world: &mut World, side: Side) {
        self.restart(world, side);
        let host = &mut *world.hosts[side];
        host.gate =
            if self.breaks(Broken::OpenAfterBoot) { Gate::Open } else { host.keeper.gate_after_boot() };
        host.is_held = host.journal.is_none() && !self.breaks(Broken::ServerStartsWithoutKeeper);
    }

    fn elect(&self, world: &mut World) {
        let proven_ms = if self.breaks(Broken::NewLeaderHasNotPromised) { 0 } else { world.promised_ms };
        world.leader = Leader::continuing(&world.lease, world.now_ms).into();
        world.leader.backdate(world.now_ms, proven_ms);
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
                let replies = Some(self.answer(world, side, source, report)).filter(|all| !all.is_empty())?;
                world.late = Some(Late::Answer(side, timer, replies));
            }
            Disturbance::LateObservation(side) => {
                self.renew(world, side, Source::Leader);
                let seen = Some(self.observe(world)).filter(|seen| seen != world.lease.seen())?;
                world.late = Some(Late::Observation(Box::new(seen)));
            }
            Disturbance::Crash(side) => {
                let (before, (timer, report)) = (world.hosts[side].clone(), self.request(world, side));
                let (_, permit) = self.answer(world, side, Source::Leader, report).pop()?;
                self.accept(world, side, timer, permit);
                let host = &mut *world.hosts[side];
                if self.breaks(Broken::JournalBeforeKernel) {
                    (host.gate, host.open_until_ms) = (before.gate, before.open_until_ms);
                } else {
                    host.journal = before.journal.clone();
                }
                self.restart(world, side);
                let (_, report) = self.request(world, side);
                self.answer(world, side, Source::Leader, report);
            }
            Disturbance::BreakDisk(side) => world.hosts[side].has_broken_disk = true,
            Disturbance::Restart(side) => self.restart(world, side),
            Disturbance::Reboot(side) => self.reboot(world, side),
            // The host stays off until another keeper knows of the revocation.
            Disturbance::PowerFence(side) => {
                let permit = world.lease.permit()?;
                let knows =
                    |other: &Side| *other != side && world.hosts[*other].journal.as_ref() == Some(permit);
                (0..world.hosts.len()).find(knows)?;
                self.reboot(world, side);
                let place = world.sole_place(side)?;
                world.lease.note_power_off(place, 0);
            }
            Disturbance::LoseJournal(side) => {
                let host = &mut *world.hosts[side];
                host.journal = None;
                if !self.breaks(Broken::LostJournalKeepsItsId) {
                    host.id.journal.push('+');
                }
                self.restart(world, side);
            }
            // After a restore, the person would have to know what the lost journal knew.
            Disturbance::ReplaceKeeper(side) => {
                world.lease.permit()?;
                let place = world.place(side)?;
                world.lease.replace_keeper(place, 0);
            }
            Disturbance::ReplaceHost(side) => {
                let place = world
                    .sole_place(side)
                    .filter(|place| world.claimed.is_none() && world.lease.can_vacate(*place))?;
                world.lease.vacate(place, 0);
                world.lease.declare_off(place, 0);
                let host = &mut *world.hosts[side];
                (host.journal, host.has_broken_disk) = (None, false);
                host.id.journal.push('*');
                self.reboot(world, side);
            }
            Disturbance::CloseFollower(side) => {
                let place = world.place(side).filter(|_| world.claimed.is_none())?;
                world.lease.permit().filter(|permit| permit.followers.contains(place))?;
                world.lease.close_as_fallback(place, 0);
            }
            Disturbance::NewLeader => self.elect(world),
            Disturbance::AskDeposedLeader(side) => {
                let permit = self.backup.permit().filter(|_| self.breaks(Broken::DeposedLeaderRenews))?;
                self.accept(world, side, self.request(world, side).0, permit.clone());
            }
            Disturbance::Notice(side) => {
                let permit = world.lease.permit()?.clone();
                if world.hosts[side].keeper.take_notice(&permit) || self.breaks(Broken::NoticeRenews) {
                    self.accept(world, side, self.request(world, side).0, permit);
                }
            }
            Disturbance::Restore => {
                (world.lease, world.claimed) = (self.backup.clone(), None);
                if !self.breaks(Broken::RestoreIsTrusted) {
                    world.lease.doubt(10_000 - 1000 * u64::from(world.left.disturbances));
                }
                if self.breaks(Broken::RestoreWaitsForTwo) {
                    world.lease.declare_off(2, 0);
                }
                self.elect(world);
            }
            Disturbance::Terms(lasts_ms) => world.lease.change_terms(Some(lasts_ms), 0),
            // The engine refuses this while a side is closed that may write.
            Disturbance::RemoveAndAdd => {
                world
                    .lease
                    .permit()
                    .filter(|permit| permit.followers == permit.others() && world.claimed.is_none())?;
                world.lease.set_terms(None, 0);
                self.renew(world, 0, Source::Leader);
                world.lease.set_terms(Some(LASTS_MS), 0);
            }
            Disturbance::ChangeFitness(side) => world.hosts[side].is_fit ^= world.hosts.len() > 2,
            // The engine refuses this during a move.
            Disturbance::RemoveSide(side) => {
                let mut regions = world.lease.names().to_vec();
                regions
                    .remove(world.sole_place(side).filter(|_| regions.len() > 2 && world.claimed.is_none())?);
                world.lease.set_sides(&regions, 0);
            }
        }
        Some(())
    }
}

impl World {
    /// The lease only records its times, so one time for all keeps the search small.
    fn commit(&mut self, seen: Observation) {
        self.lease.observe(seen, 0, 0);
        let writers = Sides::from_iter((0..self.hosts.len()).filter(|side| self.hosts[*side].is_writer));
        if let Some(writer) = writers.iter().next().filter(|_| !self.has_two_sides(writers))
            && let Some(place) = self.place(writer)
        {
            self.lease.enroll(place, 0);
        }
    }

    fn has_two_writers(&self) -> bool {
        let serves = |side: &Side| self.hosts[*side].is_writer && self.hosts[*side].is_open(self.now_ms);
        self.has_two_sides((0..self.hosts.len()).filter(serves).collect())
    }

    fn has_two_sides(&self, hosts: Sides) -> bool {
        hosts.iter().any(|one| hosts.iter().any(|other| !self.is_same_side(one, other)))
    }

    fn is_same_side(&self, one: Side, other: Side) -> bool {
        region_of(&self.hosts[one].id.region) == region_of(&self.hosts[other].id.region)
    }

    /// Any member of a side can be its writer.
    fn set_writer(&mut self, side: Side, is_writer: bool) {
        for member in Sides::from_iter(0..self.hosts.len()).filter(|one| self.is_same_side(one, side)).iter()
        {
            self.hosts[member].is_writer = is_writer;
        }
    }

    /// The number of a host's side in the lease.
    fn place(&self, side: Side) -> Option<Side> {
        self.lease.named(&self.hosts[side].id.region)?;
        self.lease.side_in(region_of(&self.hosts[side].id.region))
    }

    /// The same for what only a side without members can have.
    fn sole_place(&self, side: Side) -> Option<Side> {
        self.place(side).filter(|_| self.hosts[side].id.region == region_of(&self.hosts[side].id.region))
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
        for side in 0..world.hosts.len() {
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
                Notice,
                ChangeFitness,
                RemoveSide,
                ReplaceHost,
                CloseFollower,
            ];
            disturbances.extend(own.map(|disturbance| disturbance(side)));
            let others = Sides::from_iter(0..world.hosts.len()) - side;
            let single = others.iter().map(Sides::from).filter(|one| *one != others);
            // Only the holder needs several answers to one request.
            let is_holder = world.hosts[side].journal.as_ref().is_some_and(|own| {
                own.holders().iter().any(|one| own.keepers[one].region == world.hosts[side].id.region)
            });
            let all = (is_holder || world.hosts.len() == 2)
                .then(|| others.filter(|other| !world.is_same_side(side, other)));
            for source in single.chain(all).map(Source::Peers).chain([Source::Leader]) {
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
        // Most events are of this kind. They change nothing that the leader observes.
        let is_among_keepers = matches!(event, Event::Renew(_, Source::Peers(_)));
        match event {
            Event::Renew(side, source) => self.renew(&mut world, side, source),
            Event::Deliver => match world.late.take()? {
                Late::Request(side, source, timer, report) => {
                    let replies = self.answer(&mut world, side, source, *report);
                    world.late = (!replies.is_empty()).then_some(Late::Answer(side, timer, replies));
                }
                Late::Answer(side, timer, replies) => self.receive(&mut world, side, timer, replies),
                Late::Observation(seen) => world.commit(*seen),
            },
            Event::TimePasses => {
                world.left.waits = world.left.waits.checked_sub(1)?;
                world.now_ms += LASTS_MS + MARGIN_MS;
            }
            Event::Claim(side) | Event::Rebuild(side) if side > 0 && world.is_same_side(side - 1, side) => {
                return None;
            }
            Event::Claim(side)
                if world.claimed == Some(side)
                    || world.lease.handover(world.place(side)?) == Progress::Done =>
            {
                return None;
            }
            // Two witnesses are alike, so the first move needs to try only one.
            Event::Claim(1)
                if self.start.lease.witnesses().contains(2)
                    && self.start.lease.witnesses().contains(1)
                    && world.left.claims == self.start.left.claims =>
            {
                return None;
            }
            Event::Claim(side) => {
                (world.left.claims, world.claimed) = (world.left.claims.checked_sub(1)?, Some(side));
                let place = world.place(side)?;
                (self.claim)(&mut world.lease, place, 0);
                if self.breaks(Broken::HandoverDoesNotWait) {
                    let rival = world.lease.rival(place)?;
                    world.lease.note_power_off(rival, 0);
                }
            }
            Event::Rebuild(side) => {
                let place = world.place(side).filter(|_| world.claimed.is_none())?;
                world
                    .lease
                    .permit()
                    .filter(|permit| permit.holder != place && permit.grants(permit.holder))?;
                world.set_writer(
                    side,
                    world.hosts[side].is_writer && self.breaks(Broken::OpensWithoutFollowing),
                );
                world.lease.note_following(place, 0);
                if world.hosts.len() > 2 && world != *before {
                    world.left.rebuilds = world.left.rebuilds.checked_sub(1)?;
                }
            }
            Event::Disturb(disturbance) => {
                self.disturb(&mut world, disturbance).filter(|()| world != *before)?;
                world.left.disturbances -= 1;
            }
        }
        while !matches!(world.late, Some(Late::Observation(_)))
            && !is_among_keepers
            && let Some(seen) = Some(self.observe(&world)).filter(|seen| seen != world.lease.seen())
        {
            world.commit(seen);
        }
        let lease = &world.lease;
        let may_begin = |place: Side| match self.breaks(Broken::ActivatesBeforeConfirmation) {
            true => lease.permit().is_some_and(|permit| permit.grants(place)),
            false => lease.handover(place) == Progress::Done,
        };
        if let Some(side) = world.claimed.filter(|side| world.place(*side).is_some_and(may_begin)) {
            world.claimed = None;
            world.set_writer(side, true);
        }
        (world != *before).then_some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("one writer", |_, world: &World| !world.has_two_writers()),
            Property::sometimes("the last side takes over", |_, world: &World| {
                world.hosts[world.hosts.len() - 1].is_writer
            }),
        ]
    }
}

/// A way to two writers, if there is one.
fn search(broken: Option<Broken>, start: Start, budget: Budget) -> Option<Vec<Event>> {
    let checker = Search::new(broken, start, budget).checker();
    // A search by breadth finds short stories, but keeps gigabytes of states.
    let (states, story) = match broken {
        Some(_) => finish(checker.spawn_bfs()),
        None => finish(checker.spawn_dfs()),
    };
    println!("{broken:?}, {start:?}, {budget:?}: {states} states");
    story
}

fn finish(checker: impl Checker<Search>) -> (usize, Option<Vec<Event>>) {
    let checker = checker.join();
    checker.assert_any_discovery("the last side takes over");
    (checker.unique_state_count(), checker.discovery("one writer").map(|path| path.into_actions()))
}

/// Three keepers have too many states for several disturbances, so these are tried in random orders.
fn wander(broken: Option<Broken>, start: Start, stories: u64) -> Option<Vec<Event>> {
    let search = Search::new(broken, start, RANDOM_BUDGET);
    let found = (0..stories).find_map(|seed| {
        let (mut world, mut story, mut chance) =
            (search.start.clone(), Vec::new(), fastrand::Rng::with_seed(seed));
        for _ in 0..60 {
            let mut events = Vec::new();
            search.actions(&world, &mut events);
            let is_disturbed = chance.u8(..8) == 0;
            events.retain(|event| matches!(event, Event::Disturb(_)) == is_disturbed);
            if let Some(event) = chance.choice(events)
                && let Some(next) = search.next_state(&world, event.clone())
            {
                world = next;
                story.push(event);
            }
            if world.has_two_writers() {
                return Some((seed, story));
            }
        }
        None
    });
    found.inspect(|(seed, _)| println!("{broken:?}, {start:?}: story {seed}")).map(|(_, story)| story)
}

/// Whether a story has two writers. An event that is impossible at its time is left out.
fn replay(search: &Search, story: &str) -> bool {
    let mut world = search.start.clone();
    story.split("; ").any(|text| {
        let mut events = Vec::new();
        search.actions(&world, &mut events);
        if let Some(next) = parse(text, events).and_then(|event| search.next_state(&world, event)) {
            world = next;
        }
        world.has_two_writers()
    })
}

/// Requires a story that has two writers if the rule is broken, and only then.
fn require_rule(
    stored: &mut Counterexamples,
    (broken, start, budget): (Broken, Start, Budget),
    find: impl FnOnce() -> Option<Vec<Event>>,
) {
    let rule = format!("{broken:?}");
    let format =
        |events: Vec<Event>| Vec::from_iter(events.iter().map(|event| format!("{event:?}"))).join("; ");
    stored.require(
        &rule,
        |story| replay(&Search::new(Some(broken), start, budget), story),
        || find().map(format),
    );
    assert!(!replay(&Search::new(None, start, budget), &stored.stories[&rule]), "the real cores have {rule}");
}

const fn budget(disturbances: u8, claims: u8, waits: u8) -> Budget {
    Budget { disturbances, claims, waits, rebuilds: u8::MAX }
}

#[test]
fn two_writers_never_answer_clients() {
    let budgets = match std::env::var_os("BATON_SOAK") {
        Some(_) => [budget(0, 3, 2), budget(1, 2, 1), budget(2, 1, 1)],
        None => [budget(0, 2, 1), budget(1, 1, 1), budget(1, 2, 0)],
    };
    for budget in budgets {
        assert_eq!(search(None, Start::Pair, budget), None);
        assert_eq!(search(None, Start::Untimed, budget), None);
    }
}

#[test]
fn three_keepers_never_open_two_writers() {
    search_three(Start::Three);
}

#[test]
fn a_third_keeper_that_joins_opens_no_second_writer() {
    search_three(Start::Joining);
}

#[test]
fn members_never_open_two_sides() {
    search_three(Start::Members);
    assert_eq!(search(None, Start::UntimedMembers, budget(0, 1, 1)), None);
    let stories = if std::env::var_os("BATON_SOAK").is_some() { 300_000 } else { 1000 };
    assert_eq!(
        [Start::UntimedMembers, Start::Clusters].map(|start| wander(None, start, stories)),
        [None, None]
    );
}

fn search_three(start: Start) {
    let is_soak = std::env::var_os("BATON_SOAK").is_some();
    // A disturbance while a side joins is a pair of faults. The random stories are the sample of those.
    let disturbed = (start == Start::Three || is_soak).then_some(budget(1, 1, 0));
    for budget in [budget(0, 1, 1)].into_iter().chain(disturbed) {
        assert_eq!(search(None, start, Budget { rebuilds: is_soak.into(), ..budget }), None);
    }
    assert_eq!(wander(None, start, if is_soak { 1_000_000 } else { 1000 }), None);
}

#[test]
fn each_rule_is_needed() {
    use Broken::*;
    use Start::*;
    let mut stored = Counterexamples::open("pair");
    for (broken, start, budget) in [
        (LowerNumbersCount, Pair, budget(1, 1, 0)),
        (HandoverDoesNotWait, Pair, budget(0, 1, 0)),
        (TimerStartsWithTheAnswer, Pair, budget(1, 1, 1)),
        (DeposedLeaderRenews, Pair, budget(1, 1, 1)),
        (NoticeRenews, Pair, budget(1, 1, 1)),
        (NewLeaderHasNotPromised, Pair, budget(1, 1, 1)),
        (RestartedKeeperHasNotPromised, Pair, budget(1, 1, 1)),
        (NoMargin, Pair, budget(0, 1, 1)),
        (LeaderForgetsItsPromise, Pair, budget(0, 1, 1)),
        (KeeperForgetsItsPromise, Pair, budget(0, 1, 1)),
        (RevocationIsNotJournaled, Pair, budget(1, 1, 1)),
        (TimedInTheLogFirst, Untimed, budget(1, 1, 1)),
        (JournalBeforeKernel, Pair, budget(1, 1, 0)),
        (OpensWithoutFollowing, Pair, budget(0, 1, 0)),
        (OpenAfterBoot, Pair, budget(1, 1, 0)),
        (ServerStartsWithoutKeeper, Pair, budget(2, 1, 0)),
        (RestoreIsTrusted, Pair, budget(1, 1, 1)),
        (LostJournalKeepsItsId, Pair, budget(2, 1, 1)),
        (ActivatesBeforeConfirmation, Pair, budget(1, 2, 0)),
        (OneKeeperOpensAfterBoot, Joining, budget(1, 1, 0)),
        (RestoreIgnoresOtherSides, Joining, budget(1, 1, 0)),
        (OneMemberEndsThePermit, Members, budget(0, 1, 0)),
        (OneMemberTimesThePermit, UntimedMembers, budget(0, 1, 1)),
        (MembersRenewEachOther, Members, budget(0, 1, 1)),
    ] {
        require_rule(&mut stored, (broken, start, budget), || search(Some(broken), start, budget));
    }
}

#[test]
fn each_rule_for_three_keepers_is_needed() {
    use Broken::*;
    use Start::*;
    let mut stored = Counterexamples::open("trio");
    for (broken, start) in [
        (OneCandidateRenews, Three),
        (AnswersOfOldRequestsCount, Three),
        (OneKeeperCountsTwice, Three),
        (NewCandidateCountsAtOnce, Joining),
        (RestoreWaitsForTwo, Three),
    ] {
        require_rule(&mut stored, (broken, start, RANDOM_BUDGET), || wander(Some(broken), start, 1_000_000));
    }
}
