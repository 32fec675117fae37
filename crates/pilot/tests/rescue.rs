//! The transfer of a log through the leader, and the stories in which it matters.

use baton_engine::Command;
use baton_engine::managed::{Role, Transfer, TransferResult};
use baton_pilot::ROWS;
use baton_plan::since;

use crate::faults::Fault::{self, *};
use crate::laws::Harm;
use crate::sample::{scaled, version};
use crate::search::search_from;
use crate::server::Commit;
use crate::world::{Setting, World, side_in};

/// A transfer is exported in one tick, and imported and recorded in the next.
#[derive(Clone)]
pub(crate) struct Parcel {
    transfer: Transfer,
    result: TransferResult,
    log: Vec<Commit>,
    /// Only the leader of this term records it, but the import may still act.
    term: u64,
}

impl World {
    fn answers(&self, region: &str) -> bool {
        self.reaches_leader(side_in(region)) && !self.hosts[side_in(region)].agent.is_dead
    }

    pub(crate) fn rescue(&mut self) {
        let Some(Parcel { transfer, mut result, log, term }) = self.parcel.take() else {
            self.parcel = baton_pilot::due_transfer(&self.state, "shop", self.now())
                .map(|transfer| self.export(transfer));
            return;
        };
        if result.bytes > 0 {
            result.failure = self.import(&transfer, log).err().map(str::to_owned);
        }
        if term == self.term {
            self.propose(Command::RecordRescue { service: "shop".into(), transfer: transfer.into(), result });
        }
    }

    fn export(&self, transfer: Transfer) -> Parcel {
        let server = &self.hosts[side_in(&transfer.from)].server;
        let is_at_rest = !server.runs || self.setting == Setting::Guarded;
        let (mut log, mut result) = (server.log.clone(), TransferResult::default());
        if self.answers(&transfer.from) && server.lineage == transfer.lineage.parse().ok() {
            log.truncate(if is_at_rest { usize::MAX } else { transfer.seen as usize });
            (result.end, result.is_damaged) = (is_at_rest.then_some(log.len() as u64), server.is_damaged);
            result.bytes = (log.len() as u64).saturating_sub(transfer.position);
        } else {
            result.failure = Some("it has no such log".into());
        }
        Parcel { transfer, result, log, term: self.term }
    }

    fn import(&mut self, transfer: &Transfer, log: Vec<Commit>) -> Result<(), &'static str> {
        let (answers, is_poisonous) =
            (self.answers(&transfer.to), self.hosts[side_in(&transfer.from)].server.is_poisonous);
        let server = &mut self.hosts[side_in(&transfer.to)].server;
        if !answers
            || server.role(self.now_ms) != Role::Standby
            || server.lineage.is_none()
            || server.lineage > transfer.lineage.parse().ok()
            || !log.starts_with(&server.log)
        {
            return Err("it takes no such log");
        }
        server.lineage = transfer.lineage.parse().ok();
        if is_poisonous {
            server.stop();
            self.ledger.poisonings += 1;
        } else if server.drops_imports {
            server.stored = log.len();
        } else {
            server.log = log;
        }
        Ok(())
    }
}

/// The copies stay behind for a time, and then these faults strike.
fn behind(version: u32, setting: Setting, lag_ms: u64, faults: &[Fault]) -> World {
    let mut world = World::in_version(version, setting, &ROWS);
    assert!(world.strike(StallCopies));
    world.wait(lag_ms);
    faults.iter().for_each(|fault| assert!(world.strike(*fault)));
    world
}

const STORIES: [(Setting, Fault); 6] = [
    (Setting::Database, Break(0)),
    (Setting::Guarded, Break(0)),
    (Setting::ThreeWithRescue, Break(0)),
    (Setting::Database, CrashAndStick(0)),
    (Setting::WithCanary, Hang(0)),
    (Setting::WithCanary, Block(0)),
];

#[test]
fn a_failover_loses_no_write_that_a_living_host_has() {
    for (setting, fault) in STORIES {
        for (lag_ms, harm) in [(2000, Harm::NeedlessLoss), (60_000, Harm::Outage)] {
            let play = |version| {
                let mut world = behind(version, setting, lag_ms, &[fault]);
                world.wait(90_000);
                world.judge_rest();
                world.ledger.harm
            };
            assert_eq!(
                [since::RESCUE - 1, since::RESCUE].map(play),
                [Some(harm), None],
                "{setting:?} {fault:?} {lag_ms}"
            );
        }
    }
}

#[test]
fn a_rescue_keeps_all_laws_whatever_interrupts_it() {
    let likeliest = [
        PowerOff(0),
        PowerOff(1),
        KillAgent(0),
        KillAgent(1),
        NewLeader,
        Supervisor(0),
        DropImports(1),
        Pause,
    ];
    for ((setting, fault), lag_ms) in STORIES.into_iter().zip([60_000, 10_000].into_iter().cycle()) {
        search_from(behind(version(), setting, lag_ms, &[fault]), scaled(Some(likeliest.into()), None));
    }
}

/// The new primary of a planned move has taken writes, and the old one has not followed it.
fn before_follow(version: u32, setting: Setting) -> World {
    let mut world = World::in_version(version, setting, &ROWS);
    assert!(world.strike(Move(1)));
    world.until(|world| world.commits(1) && world.state.managed_move("shop").is_none());
    assert!(world.hosts[0].server.source.is_none());
    world
}

#[test]
fn a_fallback_gets_the_writes_of_the_new_primary() {
    for setting in [Setting::WithCanary, Setting::Guarded] {
        let loses = |version| {
            let mut world = before_follow(version, setting);
            assert!(world.strike(Break(1)));
            world.until(|world| world.commits(0));
            world.judge_progress();
            assert_eq!(world.ledger.harm, None);
            world.ledger.lost_ms > 0
        };
        assert_eq!([since::RESCUED_FALLBACKS - 1, since::RESCUED_FALLBACKS].map(loses), [true, false]);
    }
}

#[test]
fn the_rescue_of_a_fallback_keeps_all_laws_whatever_interrupts_it() {
    let likeliest = [PowerOff(1), KillAgent(0), NewLeader, Supervisor(1), DropImports(0), Pause];
    for setting in [Setting::WithCanary, Setting::Guarded] {
        let mut world = before_follow(version(), setting);
        assert!(world.strike(Break(1)));
        search_from(world, scaled(Some(likeliest.into()), None));
    }
}

#[test]
fn the_loss_of_a_host_is_not_waited_for() {
    let ticks = |version| {
        let mut world = behind(version, Setting::Database, 2000, &[PowerOff(0)]);
        (0..100).find(|_| {
            world.tick();
            world.commits(1)
        })
    };
    assert_eq!(ticks(since::RESCUE).unwrap(), ticks(since::RESCUE - 1).unwrap());
}

#[test]
fn a_damaged_log_is_used_as_far_as_it_is_valid_and_the_rest_is_announced() {
    for lag_ms in [10_000, 10_500, 11_000, 11_500] {
        let mut world = behind(since::RESCUE, Setting::WithCanary, lag_ms, &[Break(0), DamageLog]);
        world.wait(30_000);
        assert_eq!((world.commits(1), world.ledger.lost_ms, &world.ledger.harm), (true, 1, &None));
        assert!(world.state.service("shop").unwrap().1.clients().outages[0].rescued_bytes > 0);
    }
}

#[test]
fn a_log_that_crashes_a_copy_goes_to_no_other() {
    for setting in [Setting::Database, Setting::ThreeWithRescue] {
        let mut world = behind(since::RESCUE, setting, 10_000, &[Break(0), PoisonLog]);
        world.wait(40_000);
        assert!(world.others(0).any(|side| world.commits(side)));
        assert_eq!((world.ledger.poisonings, world.ledger.harm), (1, None));
    }
}

#[test]
fn the_move_of_a_person_rescues_nothing() {
    let mut world = behind(since::RESCUE, Setting::Database, 10_000, &[Break(0)]);
    world.wait(1500);
    assert!(world.strike(Move(1)));
    world.wait(20_000);
    assert!(world.commits(1) && world.ledger.lost_ms >= 9000);
}

#[test]
fn a_primary_whose_log_was_cut_stays_closed_although_its_start_passes_the_old_position() {
    let serves = |version| {
        let mut world = behind(version, Setting::Database, 60_000, &[Break(0)]);
        let cut = world.hosts[0].server.log.split_off(8);
        world.wait(10_000);
        assert!(world.strike(Repair(0)));
        let server = &mut world.hosts[0].server;
        server.log.extend(cut.iter().map(|commit| Commit { at_ms: commit.at_ms + 1, ..*commit }));
        server.start(Setting::Database);
        world.wait(10_000);
        world.commits(0)
    };
    assert_eq!([since::RESCUE - 1, since::RESCUE].map(serves), [true, false]);
}

#[test]
fn a_crash_just_after_the_promotion_of_a_restarted_primary_loses_nothing() {
    for status_fails in [false, true] {
        let mut world = behind(version(), Setting::Guarded, 2000, &[Crash(0)]);
        world.until(|world| world.accepts(0));
        assert!(world.strike(Crash(0)));
        world.hosts[0].server.hangs = status_fails;
        world.until(|world| world.state.managed("shop", world.now()).unwrap().record.ended.len() == 2);
        world.hosts[0].server.hangs = false;
        world.wait(30_000);
        assert_eq!((world.commits(0), world.ledger.lost_ms), (true, 0), "{status_fails}");
    }
}

#[test]
fn log_that_a_replica_never_applies_is_announced_as_lost() {
    let play = |version| {
        let mut world = behind(version, Setting::WithCanary, 10_000, &[DropImports(1), Break(0)]);
        world.wait(30_000);
        assert!(world.commits(1));
        world.judge_progress();
        world.ledger.harm
    };
    assert_eq!([since::SUCCESSION - 1, since::SUCCESSION].map(play), [Some(Harm::FalseAnnouncement), None]);
}

#[test]
fn a_person_decides_if_such_a_replica_is_beyond_the_objective() {
    let mut world = behind(since::SUCCESSION, Setting::Database, 60_000, &[DropImports(1), Break(0)]);
    world.wait(90_000);
    let question = world.decisions[0].question.as_ref().unwrap();
    assert!(
        question.text.contains("west could not apply that log") && question.next.ends_with("--accept-loss")
    );
    assert!(!world.commits(1) && world.strike(Repair(0)));
    world.wait(40_000);
    assert_eq!((world.commits(0), world.ledger.lost_ms), (true, 0));
}

#[test]
fn a_pause_does_not_end_the_rescue_of_a_failover() {
    let loses = |version| {
        let mut world = behind(version, Setting::Database, 10_000, &[Break(0)]);
        world.until(|world| world.state.managed_move("shop").is_some());
        assert!(world.strike(Pause));
        world.wait(30_000);
        assert!(world.commits(1));
        world.ledger.lost_ms > 0
    };
    assert_eq!([since::SUCCESSION - 1, since::SUCCESSION].map(loses), [true, false]);
}

#[test]
fn a_replica_that_cannot_take_over_gives_its_log_to_one_that_can() {
    let lost_ms = |version| {
        let mut world = World::in_version(version, Setting::ThreeWithRescue, &ROWS);
        world.hosts[1].is_stalled = true;
        world.wait(10_000);
        assert!(world.strike(KillKeeper(2)) && world.strike(PowerOff(0)));
        world.wait(30_000);
        assert!(world.commits(1) && world.hosts[2].server.runs);
        world.ledger.lost_ms
    };
    assert!(lost_ms(since::SUCCESSION - 1) > 9000 && lost_ms(since::SUCCESSION) <= 1);
}
