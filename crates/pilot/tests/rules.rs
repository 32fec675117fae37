//! Rules of the engine that no row can replace. Each story does harm in the cluster version before its rule.

use baton_engine::Command;
use baton_engine::managed::{Health, ProgressReport};
use baton_pilot::ROWS;
use baton_plan::since;

use crate::faults::EXAMINE_MS;
use crate::faults::Fault::{self, *};
use crate::laws::Harm;
use crate::world::{Setting, TICK_MS, World};

/// The story at each moment between two calls of `status`. Each fault has the milliseconds that follow it.
fn play(version: u32, setting: Setting, story: &[(Fault, u64)]) -> [World; 4] {
    let calm = World::in_version(version, setting, &ROWS);
    [0, 1, 2, 3].map(|ticks| {
        let mut world = calm.clone();
        world.wait(ticks * TICK_MS);
        for (fault, ms) in story {
            assert!(world.strike(*fault), "{fault:?} is impossible");
            world.wait(*ms);
        }
        world
    })
}

fn require_rule(version: u32, setting: Setting, story: &[(Fault, u64)], harm: Harm) {
    let find_harm = |version| {
        play(version, setting, story).into_iter().find_map(|mut world| {
            world.judge_progress();
            world.ledger.harm
        })
    };
    assert_eq!([version - 1, version].map(find_harm), [Some(harm), None]);
}

#[test]
fn a_promotion_that_fails_does_not_lower_the_loss_of_the_next() {
    let story = [(RefusePromotion(1), 0), (PowerOff(0), 30_000)];
    require_rule(since::WHOLE_LOSSES, Setting::WithCanary, &story, Harm::FalseAnnouncement);
}

#[test]
fn the_receipt_has_the_loss_of_a_promotion_that_only_seemed_to_fail() {
    let story = [(MisreportPromotion(1), 0), (Cut(0), 30_000)];
    require_rule(since::WHOLE_LOSSES, Setting::WithCanary, &story, Harm::FalseReceipt);
}

#[test]
fn the_canary_refutes_a_false_claim_of_synchronous_commit() {
    let story = [(ForeignReceiver, 0), (PowerOff(0), 30_000)];
    require_rule(since::CHECKED_CLAIMS, Setting::WithCanary, &story, Harm::FalseAnnouncement);

    for mut world in
        play(since::CHECKED_CLAIMS, Setting::WithCanary, &[(ForeignReceiver, 4000), (Repair(1), 20_000)])
    {
        assert!(world.decisions[0].problems[0].what.contains("a write that no copy had"));
        world.strike(Repair(0));
        world.wait(5000);
        assert_eq!(world.whole(), Some(0));
    }
}

#[test]
fn the_failures_of_the_canary_outlast_a_restart_of_a_sender_or_of_the_server() {
    let of_sender = [(Hang(0), 8000), (RestartSender, 60_000)];
    let of_server = [(Block(0), 13_000), (Crash(0), 14_000)];
    for story in [of_sender, of_server] {
        let moves = |version| play(version, Setting::WithCanary, &story).map(|world| world.commits(1));
        assert_eq!(
            [since::KEPT_EVIDENCE - 1, since::KEPT_EVIDENCE].map(moves),
            [[false; 4], [true; 4]],
            "{story:?}"
        );
    }
}

#[test]
fn a_restart_that_serves_nobody_does_not_end_the_outage() {
    let story = [(Block(0), 8000), (CrashAndRecover(0), 60_000)];
    for world in play(since::KEPT_EVIDENCE, Setting::WithCanary, &story) {
        let outages = &world.state.service("shop").unwrap().1.clients().outages;
        assert!(world.commits(1) && outages.len() == 1, "{outages:?}");
    }
}

#[test]
fn a_copy_that_could_not_take_over_is_the_last_choice() {
    for (setting, fault) in [(Setting::Three, PowerOff(0)), (Setting::Database, Move(1))] {
        require_rule(
            since::FINDINGS,
            setting,
            &[(Misconfigure(1), 0), (fault, 20_000)],
            Harm::LesserSuccessor,
        );
    }
}

#[test]
fn each_kind_of_finding_has_its_effect_on_the_health_and_on_moves() {
    for (finding, health, moves, fails_over) in [
        (" unfit a it would work all the same", Health::Degraded, false, true),
        ("incomplete a b", Health::Degraded, false, false),
        ("volatile a b", Health::Serving, false, true),
        ("risk a b", Health::Degraded, true, true),
    ] {
        let mut world = World::new(Setting::WithCanary, &ROWS);
        world.hosts[1].finding = finding;
        world.wait(EXAMINE_MS + 5000);
        let [planned, failover] = [Move(1), PowerOff(0)].map(|fault| {
            let mut world = world.clone();
            world.strike(fault);
            world.wait(20_000);
            world
        });
        assert_eq!(
            (world.decisions[0].health, planned.commits(1), failover.commits(1)),
            (health, moves, fails_over),
            "{finding}"
        );
        let outage = &failover.state.service("shop").unwrap().1.clients().outages[0];
        assert_eq!(outage.further_losses == ["a"], finding.starts_with("volatile"));

        world.hosts[1].finding = "";
        world.wait(4000);
        assert!(world.strike(Move(1)));
        world.wait(20_000);
        assert_eq!(world.whole(), Some(1), "{finding} is repaired");
    }
}

#[test]
fn a_way_around_the_keeper_lets_only_a_stop_or_a_person_end_the_old_primary() {
    for (version, survives_a_power_cut) in [(since::FOUND_GAPS - 1, true), (since::FOUND_GAPS, false)] {
        let mut world = World::in_version(version, Setting::WithCanary, &ROWS);
        world.hosts[0].finding = "risk relay:6432 it leads to the socket";
        world.wait(EXAMINE_MS + 5000);
        let promotes = [Move(1), Break(0), PowerOff(0)].map(|fault| {
            let mut world = world.clone();
            assert!(world.strike(fault));
            world.wait(40_000);
            let runs = &world.state.managed("shop", world.now()).unwrap().record.ended;
            assert!(fault != Move(1) || runs.iter().all(|run| run.failure.is_none()), "{runs:?}");
            world.commits(1)
        });
        assert_eq!(promotes, [true, true, survives_a_power_cut], "version {version}");
    }
}

#[test]
fn a_side_is_examined_at_once_when_its_host_opens_a_port() {
    for (listeners, health) in [(0, Health::Serving), (7, Health::Degraded)] {
        let mut world = World::new(Setting::WithCanary, &ROWS);
        world.wait(10_000);
        (world.hosts[0].finding, world.hosts[0].server.listeners) = ("risk relay a", listeners);
        world.wait(5000);
        assert_eq!(world.decisions[0].health, health);
    }
}

#[test]
fn a_way_around_the_keeper_that_returns_is_found_soon() {
    let mut world = World::new(Setting::WithCanary, &ROWS);
    for (finding, ms, health) in [
        ("risk relay a", EXAMINE_MS, Health::Degraded),
        ("", 5000, Health::Serving),
        ("risk relay a", 7000, Health::Degraded),
    ] {
        world.hosts[0].finding = finding;
        world.wait(ms);
        assert_eq!(world.decisions[0].health, health);
    }
}

#[test]
fn a_promotion_that_stands_still_pages_with_its_reason_and_goes_on_without_another_copy() {
    for mut world in
        play(since::PROGRESS, Setting::Database, &[(StickPromotion(1), 0), (PowerOff(0), 32_000)])
    {
        assert!(world.decisions[0].question.as_ref().unwrap().text.contains("it waits for its archive"));
        world.strike(Repair(1));
        world.wait(2 * TICK_MS);
        assert!(world.commits(1));
    }
}

#[test]
fn a_copy_may_take_any_time_while_it_gets_on() {
    let mut world = World::new(Setting::Database, &ROWS);
    let attempt = |world: &World| {
        world.state.managed("shop", world.now()).unwrap().record.sides["west"].attempts.keys().next().copied()
    };
    world.strike(EmptyDisk(1));
    world.hosts[1].agent.is_stalled = true;
    world.wait(10_000);
    let (token, mut done) = (attempt(&world).unwrap(), 0);
    // Whether it asks a person, and whether the first attempt still runs.
    let mut after = |minutes: u64, speed: u64| {
        for _ in 0..minutes * 30 {
            done += speed;
            let report = ProgressReport::parse(&format!("progress: {done}/9999 copying")).unwrap();
            world.propose(Command::RecordProgress { service: "shop".into(), token, report });
            world.wait(2000);
        }
        (world.decisions[0].question.is_some(), attempt(&world) == Some(token))
    };
    assert_eq!(
        [after(12, 1), after(1, 0), after(2, 0), after(8, 0)],
        [(false, true), (false, true), (true, true), (false, false)]
    );
}

#[test]
fn a_lost_primary_with_the_lineage_of_its_fallback_keeps_nothing() {
    for (has_same_lineage, discard) in [(false, "announced"), (true, "all")] {
        let mut world = World::new(Setting::WithCanary, &ROWS);
        world.strike(Move(1));
        assert!((0..100).any(|_| {
            world.tick();
            world.commits(1)
        }));
        world.strike(PowerOff(1));
        world.wait(20_000);
        assert!(world.commits(0));
        if has_same_lineage {
            world.hosts[1].server.lineage = world.hosts[0].server.lineage;
        }
        world.diary = Some(String::new());
        world.judge_progress();
        assert_eq!(world.ledger.harm, None);
        assert!(world.diary.unwrap().contains(&format!("west has discarded: {discard}")));
    }
}

#[test]
fn a_fallback_does_not_wait_for_a_follow_that_its_run_has_given_up() {
    let mut world = World::new(Setting::WithCanary, &ROWS);
    world.strike(Move(1));
    assert!((0..100).any(|_| {
        world.tick();
        world.hosts[0].agent.attempts.iter().any(|attempt| attempt.verb == "follow")
    }));
    for (fault, ms) in [(PowerOff(1), 0), (Cut(0), 20_000), (Repair(0), 20_000)] {
        assert!(world.strike(fault));
        world.wait(ms);
    }
    assert!(world.commits(0));
    world.judge_progress();
    assert_eq!(world.ledger.harm, None);
}

#[test]
fn a_service_is_degraded_until_the_keeper_has_opened_its_new_replica() {
    let mut world = World::new(Setting::WithCanary, &ROWS);
    world.strike(Move(1));
    assert!((0..100).any(|_| {
        world.tick();
        let service = world.state.managed("shop", world.now()).unwrap();
        service.writer() == Some("west") && service.is_open("east")
    }));
    world.strike(KillKeeper(0));
    world.tick();
    assert!(!world.hosts[0].keeper.is_open(world.now_ms));
    assert_eq!(world.decisions[0].health, Health::Degraded);
}
