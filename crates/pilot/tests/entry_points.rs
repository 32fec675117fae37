//! A pooler on a host of its own, with the real orders of the pilot, and the laws about entry points.

use std::collections::BTreeMap;

use baton_engine::Command;
use baton_engine::command::ContactUpdate;
use baton_engine::managed::{EntryPoint, Health, Observation, Standing, Target};
use baton_pilot::{PoolerOrder, ROWS, Sighting};
use baton_plan::since;

use crate::agent::{Attempt, Phase};
use crate::faults::Fault;
use crate::laws::Harm;
use crate::world::{REGIONS, Setting, TICK_MS, World, side_in};

const CHECK_MS: u64 = 2000;
const HOLD_MS: u64 = 15_000;
const ORDER_MS: u64 = 4000;

#[derive(Clone, Default)]
pub(crate) struct Pooler {
    pub(crate) side: usize,
    pub(crate) is_dead: bool,
    pub(crate) is_agent_dead: bool,
    /// Its settings do not include Baton's file.
    pub(crate) ignores_file: bool,
    /// The id of the last hold, and its end.
    hold: (u64, u64),
    last_order: Option<(PoolerOrder, u64)>,
}

impl Pooler {
    pub(crate) fn fingerprint(&self, now_ms: u64) -> impl std::hash::Hash {
        (self.side, self.is_dead, self.is_agent_dead, self.ignores_file, now_ms < self.hold.1)
    }

    /// The outputs of its verb.
    fn obey(&mut self, order: &PoolerOrder, now_ms: u64) -> Vec<(&'static str, String)> {
        self.last_order = Some((order.clone(), now_ms));
        match order {
            _ if self.is_dead => return vec![("failure", "it is dead".into()), ("target", String::new())],
            _ if self.ignores_file => {
                let server = format!("10.0.0.{}:7000", self.side);
                return vec![("failure", "no include".into()), ("target", server), ("stuck", String::new())];
            }
            PoolerOrder::Hold(id) if self.hold.0 != *id => self.hold = (*id, now_ms + HOLD_MS),
            PoolerOrder::Point { region, .. } => (self.side, self.hold.1) = (side_in(region), 0),
            _ => {}
        }
        Vec::from_iter((now_ms < self.hold.1).then(|| ("held", String::new())))
    }
}

impl World {
    pub(crate) fn run_pooler(&mut self) {
        let (now, writer) = (self.now(), self.sides().find(|side| self.accepts(*side)));
        let Some(mut pooler) = self.pooler.take() else { return };
        let order = baton_pilot::pooler_order(&self.state, "shop", now).filter(|_| self.has_quorum);
        let is_due = |order: &PoolerOrder| {
            pooler
                .last_order
                .as_ref()
                .is_none_or(|(last, at_ms)| last != order || now.time_ms >= at_ms + CHECK_MS)
        };
        if let Some(order) = order.filter(is_due) {
            let said = (!pooler.is_agent_dead).then(|| pooler.obey(&order, now.time_ms));
            if !matches!(order, PoolerOrder::Expect(_)) {
                self.record_pooler(&order, said);
            }
        }
        if let (Some((PoolerOrder::Expect(_), at_ms)), Some(writer)) = (&pooler.last_order, writer)
            && now.time_ms >= at_ms + ORDER_MS
            && !pooler.ignores_file
            && !self.accepts(pooler.side)
        {
            (pooler.side, pooler.hold.1) = (writer, 0);
        }
        self.pooler = Some(pooler);
    }

    fn record_pooler(&mut self, order: &PoolerOrder, said: Option<Vec<(&str, String)>>) {
        let service = self.state.managed("shop", self.now()).expect("a service");
        let sighting = said.map_or(Sighting::failed("it is silent"), |said| {
            let said = BTreeMap::from_iter(said.into_iter().map(|(name, value)| (name.to_owned(), value)));
            Sighting::of_pooler(&service, order, &said)
        });
        let entry_point = EntryPoint::Pooler(service.file.poolers[0].clone());
        let earlier = service.observation(&entry_point);
        let (seen, service) = (sighting.after(&earlier, self.now_ms), "shop".to_owned());
        if seen == earlier {
            return;
        }
        self.propose(match self.state.rules().records_entry_points() {
            true => Command::RecordEntryPoint {
                service,
                entry_point: entry_point.into(),
                seen: Some(seen.into()),
            },
            false => Command::RecordPooler { service, index: 0, state: (&seen).into() },
        });
    }

    /// Whether the clients of the last service fail only because of its entry point.
    pub(crate) fn has_stranded_clients(&self) -> bool {
        match &self.pooler {
            Some(pooler) => {
                let serves = |side: usize| self.commits(side) && !self.hosts[side].server.is_stray;
                self.sides().any(serves) && (pooler.is_dead || !self.commits(pooler.side))
            }
            None => {
                let runs = |side: usize| self.hosts[side].has_application;
                self.sides().any(runs) && self.routed.is_some_and(|side| !runs(side))
            }
        }
    }

    /// While no client can arrive for two checks, Baton neither says `serving` nor ends the outage.
    pub(crate) fn judge_entry_points(&mut self) {
        if !self.has_quorum || !self.has_stranded_clients() {
            self.ledger.arrived_ms = self.now_ms;
        }
        let Some(last) =
            self.decisions.last().filter(|_| self.now_ms > self.ledger.arrived_ms + 2 * CHECK_MS)
        else {
            return;
        };
        let is_restored = self.story.iter().any(|(_, fault)| *fault == Fault::Restore);
        let is_known = match &self.pooler {
            Some(pooler) => !pooler.is_agent_dead && self.story.len() <= 2 && !is_restored,
            None => matches!(self.story[..], [(_, Fault::RefuseRoute), (_, Fault::PowerOff(0))]),
        };
        let is_true = match last.health {
            Health::Serving => false,
            Health::Degraded => {
                !is_known || !self.state.rules().records_entry_points() && !self.ledger.is_strict
            }
            _ => true,
        };
        self.require(is_true, Harm::HiddenOutage);
    }
}

fn harm_in(version: u32, story: &[(Fault, u64)]) -> Option<Harm> {
    let mut world = World::in_version(version, Setting::WithPooler, &ROWS);
    world.ledger.is_strict = true;
    for (fault, ms) in story {
        world.strike(*fault);
        world.wait(*ms);
    }
    world.ledger.harm
}

#[test]
fn only_the_record_of_entry_points_shows_stranded_clients() {
    for (story, harm) in [
        (&[(Fault::KillPooler, 20_000)][..], Harm::HiddenOutage),
        (&[(Fault::DropInclude, 5000), (Fault::PowerOff(0), 30_000)], Harm::HiddenOutage),
        (&[(Fault::DropInclude, 5000), (Fault::Move(1), 30_000)], Harm::StrandedClients),
        (&[(Fault::DropInclude, 0), (Fault::Move(1), 30_000)], Harm::StrandedClients),
    ] {
        let harms = [since::ENTRY_POINTS - 1, since::ENTRY_POINTS].map(|version| harm_in(version, story));
        assert_eq!(harms, [Some(harm), None], "{story:?}");
    }
}

#[test]
fn an_outage_lasts_until_an_entry_point_leads_to_the_primary() {
    for faults in [
        &[Fault::KillPooler][..],
        &[Fault::KillPooler, Fault::PowerOff(0)],
        &[Fault::DropInclude, Fault::PowerOff(0)],
        &[Fault::KillPoolerAgent, Fault::PowerOff(0)],
    ] {
        let (mut world, mut failed_ms) =
            (World::in_version(since::ENTRY_POINTS, Setting::WithPooler, &ROWS), 0);
        for fault in faults.iter().copied().chain([Fault::RepairEntryPoint]) {
            assert!(world.strike(fault));
            for _ in 0..80 {
                world.tick();
                let pooler = world.pooler.as_ref().unwrap();
                failed_ms += if pooler.is_dead || !world.commits(pooler.side) { TICK_MS } else { 0 };
            }
        }
        let clients = world.state.service("shop").unwrap().1.clients();
        assert_eq!(clients.outages.len(), 1, "{faults:?}");
        let recorded_ms = clients.downtime(world.now().wall_ms).1;
        assert!(recorded_ms.abs_diff(failed_ms) <= CHECK_MS, "{faults:?}: {recorded_ms} against {failed_ms}");
    }
}

#[test]
fn a_dead_pooler_pages_and_costs_the_primary_none_of_its_patience() {
    let mut world = World::in_version(since::ENTRY_POINTS, Setting::WithPooler, &ROWS);
    assert!(world.strike(Fault::KillPooler));
    world.wait(120_000);
    let (health, question) = (world.decisions[0].health, world.decisions[0].question.clone().unwrap());
    assert_eq!((health, &*question.next), (Health::Down, "on the host of app-1: systemctl status pgbouncer"));
    assert!(world.strike(Fault::CrashAndRecover(0)));
    world.wait(60_000);
    assert!(world.commits(0) && world.state.runs.keys().all(|run| !run.contains("move")));
}

#[test]
fn a_planned_move_does_not_leave_the_only_pooler_behind_with_its_silent_agent() {
    let mut world = World::in_version(since::ENTRY_POINTS, Setting::WithPooler, &ROWS);
    assert!(world.strike(Fault::KillPoolerAgent));
    world.wait(5000);
    assert_eq!(world.decisions[0].health, Health::Degraded);
    assert!(!world.strike(Fault::Move(1)));
}

/// West and far have a balancer, and the agent in far has died. Its balancer was last seen to lead to this side.
fn with_a_silent_balancer(side: Option<usize>) -> World {
    let mut world = World::new(Setting::Three, &ROWS);
    assert!(world.strike(Fault::KillAgent(2)));
    observe_balancer(&mut world, 1, Some(0), Standing::Obedient);
    observe_balancer(&mut world, 2, side, Standing::Unobserved("it is silent".into()));
    world.wait(20_000);
    world
}

fn observe_balancer(world: &mut World, host: usize, side: Option<usize>, standing: Standing) {
    let target = side.map_or(Target::Unknown, |side| Target::Side(REGIONS[side].into()));
    let seen = Observation { target, standing, ..Observation::default() };
    let entry_point = EntryPoint::Balancer(format!("{}-1", REGIONS[host])).into();
    assert!(world.propose(Command::RecordEntryPoint {
        service: "shop".into(),
        entry_point,
        seen: Some(seen.into())
    }));
}

fn declare_far_off(world: &mut World) {
    let (request, service, region) = (world.request(), "shop".into(), "far".into());
    assert!(world.propose(Command::SetService {
        request,
        service,
        region,
        active: false,
        reason: "off".into()
    }));
}

fn report_far_unreachable(world: &mut World) {
    let unanswered_ms = ["east", "west"].map(|observer| (observer.to_owned(), 0)).into();
    let mut update = ContactUpdate { unanswered_ms, ..ContactUpdate::default() };
    update.coordinators.vanished = 1;
    assert!(world.propose(Command::ObserveRegions { seen: [("far".to_owned(), update)].into() }));
    world.wait(11_000);
}

#[test]
fn a_planned_move_leaves_a_silent_balancer_behind_only_if_people_know_that_its_host_is_off() {
    for (last_seen, tell) in [(Some(0), declare_far_off as fn(&mut World)), (None, report_far_unreachable)] {
        let mut world = with_a_silent_balancer(last_seen);
        assert!(!world.strike(Fault::Move(1)));
        assert!(world.strike(Fault::PowerOff(2)));
        world.wait(20_000);
        assert!(!world.strike(Fault::Move(1)));
        tell(&mut world);
        assert!(world.strike(Fault::Move(1)));
    }
}

#[test]
fn a_balancer_that_was_never_seen_pages_while_its_agent_is_dead() {
    let mut world = with_a_silent_balancer(None);
    world.wait(20_000);
    assert!(world.decisions[0].question.as_ref().unwrap().text.contains("the balancer at far-1"));
}

#[test]
fn a_balancer_that_misses_a_failover_pages_until_its_host_is_declared_off() {
    let mut world = with_a_silent_balancer(Some(0));
    let page = |world: &World| world.decisions[0].question.clone().map(|question| question.text);
    assert_eq!(page(&world), None);
    assert!(world.strike(Fault::Break(0)));
    world.until(|world| world.commits(1));
    observe_balancer(&mut world, 1, Some(1), Standing::Obedient);
    world.wait(40_000);
    assert!(page(&world).unwrap().contains("the balancer at far-1 has last led to east"));
    assert!(world.strike(Fault::PowerOff(2)));
    world.wait(20_000);
    assert!(page(&world).unwrap().contains("If its host is off, run `baton service set shop far inactive"));
    declare_far_off(&mut world);
    world.tick();
    assert!(!page(&world).unwrap_or_default().contains("balancer"));
}

#[test]
fn a_balancer_in_a_region_that_returns_pages_only_if_its_agent_stays_away() {
    let mut world = with_a_silent_balancer(None);
    let pages =
        |world: &World| world.decisions[0].question.as_ref().is_some_and(|one| one.text.contains("balancer"));
    report_far_unreachable(&mut world);
    world.wait(20_000);
    assert!(!pages(&world));
    let update = ContactUpdate { heard_by: ["east".to_owned()].into(), ..ContactUpdate::default() };
    assert!(world.propose(Command::ObserveRegions { seen: [("far".to_owned(), update)].into() }));
    world.wait(10_000);
    assert!(!pages(&world));
    world.wait(10_000);
    assert!(pages(&world));
}

#[test]
fn people_who_would_not_learn_of_a_pooler_in_an_unreachable_region_are_warned() {
    for (setting, events, is_warned) in [
        (Setting::WithPooler, "needs_person", true),
        (Setting::WithPooler, "needs_person, region_silent", false),
        (Setting::WithPooler, "succeeded", false),
        (Setting::Three, "needs_person", false),
    ] {
        let mut world = World::new(setting, &ROWS);
        let spec = format!("{{on: [{events}], command: [page]}}");
        assert!(world.register_document("Notification", "oncall", &spec));
        assert_eq!(world.state.silence_warning().is_some(), is_warned, "{events}");
    }
}

#[test]
fn a_route_that_hangs_does_not_outlast_its_primary() {
    let mut world = World::new(Setting::WithApplication, &ROWS);
    let is_route = |attempt: &Attempt| attempt.verb == "route" && attempt.phase == Phase::Begun;
    assert!(world.strike(Fault::Move(1)));
    world.until(|world| world.hosts[1].agent.attempts.iter().any(is_route));
    let attempts = world.hosts[1].agent.attempts.iter_mut();
    attempts.filter(|attempt| is_route(attempt)).for_each(|attempt| attempt.phase = Phase::Hanging);
    for side in [0, 1] {
        world.wait(20_000);
        assert!(world.strike(Fault::Move(side)));
        world.wait(20_000);
        assert_eq!(world.routed, Some(side));
    }
}
