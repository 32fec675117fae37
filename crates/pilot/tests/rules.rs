//! Rules of the engine that no row can replace. Each story does harm in the cluster version before its rule.

use baton_engine::Command;
use baton_engine::managed::{Health, ProgressReport};
use baton_pilot::ROWS;
use baton_plan::since;

use crate::faults::EXAMINE_MS;
use crate::faults::Fault::{self, *};
use crate::laws::Harm;
use crate::server::Commit;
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
            world.ledger.is_strict = true;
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
fn an_empty_disk_does_not_prove_that_a_starting_primary_took_no_write() {
    let story = [(CrashAndRecover(0), 10_000), (PowerOff(1), 10_000), (Repair(1), 0), (EmptyDisk(0), 0)];
    for setting in [Setting::Database, Setting::WithApplication] {
        require_rule(since::UNSEEN_STARTS, setting, &story, Harm::FalseAnnouncement);
    }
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
        assert!(world.decisions[0].problems[0].what.contains("a write that no replica had"));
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
fn a_promotion_that_stands_still_gives_way_to_the_old_primary_whenever_that_returns() {
    for setting in [Setting::Database, Setting::Synchronous, Setting::WithCanary] {
        for (loss, away_ms) in
            [(PowerOff(0), 15_000), (PowerOff(0), 300_000), (Cut(0), 15_000), (Cut(0), 300_000)]
        {
            let story = [(StickPromotion(1), 0), (loss, away_ms), (Repair(0), 40_000)];
            for mut world in play(since::SUCCESSION, setting, &story) {
                assert!(world.commits(0), "{setting:?} {story:?}");
                world.judge_progress();
                assert_eq!((world.ledger.lost_ms, world.ledger.harm), (0, None));
            }
        }
    }
}

#[test]
fn a_pause_does_not_reopen_a_primary_that_somebody_else_has_replaced() {
    let story = [(Pause, 4000), (PowerOff(0), 6000), (PromoteByHand(1), 15_000), (Repair(0), 20_000)];
    for setting in [Setting::Database, Setting::Guarded, Setting::Three] {
        for world in play(since::SUCCESSION, setting, &story) {
            assert!(!world.hosts[0].keeper.is_open(world.now_ms), "{setting:?}");
            assert!(world.decisions[0].question.as_ref().unwrap().text.contains("until you choose"));
        }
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
        service.primary() == Some("west") && service.is_open("east")
    }));
    world.strike(KillKeeper(0));
    world.tick();
    assert!(!world.hosts[0].keeper.is_open(world.now_ms));
    assert_eq!(world.decisions[0].health, Health::Degraded);
}

#[test]
fn the_earlier_server_of_a_side_confirms_no_commit_for_the_present_one() {
    let story = [(ReplaceHost(1), 30_000), (StallCopies, 1000), (PowerOff(0), 30_000)];
    require_rule(since::NUMBERED_SERVERS, Setting::Synchronous, &story, Harm::FalseAnnouncement);
}

#[test]
fn a_pause_keeps_no_primary_out_that_returns_during_its_failover() {
    let stays = |version| {
        let mut world = World::in_version(version, Setting::Database, &ROWS);
        world.strike(Cut(0));
        world.until(|world| world.state.managed_move("shop").is_some());
        assert!(world.strike(Pause) && world.strike(Repair(0)));
        world.wait(20_000);
        world.commits(0)
    };
    assert_eq!([since::SUCCESSION - 1, since::SUCCESSION].map(stays), [false, true]);
}

#[test]
fn a_failover_routes_its_clients_although_it_was_paused() {
    let routes = |version| {
        let mut world = World::in_version(version, Setting::WithApplication, &ROWS);
        world.strike(PowerOff(0));
        world.until(|world| world.state.managed_move("app").is_some());
        let (request, salt) = (world.request(), String::new());
        let wish = baton_engine::managed::Wish::Pause;
        assert!(world.propose(Command::Wish {
            request,
            service: "app".into(),
            wish,
            reason: String::new(),
            salt
        }));
        world.wait(20_000);
        world.routed
    };
    assert_eq!([since::SUCCESSION - 1, since::SUCCESSION].map(routes), [Some(0), Some(1)]);
}

/// Both servers have lost writes, and the replica more than the primary.
fn restarted_from_snapshots(version: u32) -> World {
    let mut world = World::in_version(version, Setting::Guarded, &ROWS);
    assert!(world.strike(Blackout(0)));
    for (host, lost) in world.hosts.iter_mut().zip([4, 10]) {
        host.server.log.truncate(host.server.log.len() - lost);
    }
    assert!(world.strike(Repair(1)));
    world
}

#[test]
fn the_permit_goes_to_no_keeper_that_has_died_before_a_promotion_in_place() {
    let serves = |version| {
        let mut world = restarted_from_snapshots(version);
        world.until(|world| {
            let mut next = world.clone();
            next.wait(2 * TICK_MS);
            next.state.managed_move("shop").is_some()
        });
        assert!(world.strike(KillKeeper(0)));
        world.wait(60_000);
        world.commits(1)
    };
    assert_eq!([since::SUCCESSION - 1, since::SUCCESSION].map(serves), [false, true]);
}

#[test]
fn a_run_that_baton_has_canceled_has_not_failed() {
    let has_failed = |version| {
        let mut world = World::in_version(version, Setting::Database, &ROWS);
        world.strike(Cut(0));
        world.until(|world| world.state.managed_move("shop").is_some());
        world.strike(Repair(0));
        world.wait(5000);
        let last = world.state.managed("shop", world.now()).unwrap().record.ended.back().unwrap().clone();
        assert!(world.commits(0) && last.failure.is_some());
        last.has_failed()
    };
    assert_eq!([since::SUCCESSION - 1, since::SUCCESSION].map(has_failed), [true, false]);
}

#[test]
fn a_primary_that_was_seen_to_be_down_after_its_fence_may_be_lost_then() {
    let serves = |version| {
        let mut world = World::in_version(version, Setting::Database, &ROWS);
        world.strike(CrashAndStick(0));
        world.until(|world| world.hosts[0].agent.attempts.iter().any(|attempt| attempt.verb == "stop"));
        world.strike(PowerOff(0));
        world.wait(60_000);
        world.commits(1)
    };
    assert_eq!([since::SUCCESSION - 1, since::SUCCESSION].map(serves), [false, true]);
}

#[test]
fn a_primary_that_crashes_in_its_own_promotion_is_started_before_an_older_snapshot_serves() {
    let mut world = restarted_from_snapshots(since::SUCCESSION);
    world.until(|world| world.hosts[0].agent.attempts.iter().any(|attempt| attempt.verb == "promote"));
    assert!(world.strike(Crash(0)));
    world.wait(30_000);
    assert_eq!((world.commits(0), world.ledger.harm), (true, None));
}

#[test]
fn a_primary_that_restarts_with_older_data_is_closed_although_it_has_passed_its_old_position() {
    let serves = |version| {
        let mut world = World::in_version(version, Setting::Database, &ROWS);
        let log = world.hosts[0].server.log.clone();
        assert!(world.strike(OlderDiskAndRestart(0)));
        let own = &mut world.hosts[0].server.log;
        own.extend(log[own.len()..].iter().map(|commit| Commit {
            at_ms: commit.at_ms + 1,
            is_stray: true,
            ..*commit
        }));
        world.wait(20_000);
        [world.commits(0), world.commits(1)]
    };
    let versions = [since::LOG_CHECKSUMS - 1, since::LOG_CHECKSUMS];
    assert_eq!(versions.map(serves), [[true, false], [false, true]]);
}

#[test]
fn a_keeper_that_was_silent_when_its_side_left_the_host_no_longer_speaks_for_that_side() {
    let is_former = |version| {
        let mut world = World::in_version(version, Setting::Database, &ROWS);
        world.strike(PowerOff(1));
        world.wait(10_000);
        let spec = "{with: {port: 7000},
            commands: {status: [a], start: [a], stop: [a], promote: [a], follow: [a]},
            sides: [{region: east, agent: east-1, host: 10.0.0.0}, {region: west, agent: west-2, host: 10.0.0.9}]}";
        assert!(world.register_document("Service", "shop", spec));
        [0, 1].map(|side| world.state.is_former_keeper("shop", &world.hosts[side].keeper.id))
    };
    assert_eq!(
        [since::NUMBERED_SERVERS - 1, since::NUMBERED_SERVERS].map(is_former),
        [[false, false], [false, true]]
    );
}

#[test]
fn a_primary_that_is_back_with_its_snapshot_from_before_its_promotion_beats_an_older_one() {
    let stays = |version| {
        let mut world = restarted_from_snapshots(version);
        world.until(|world| world.hosts[0].agent.attempts.iter().any(|attempt| attempt.verb == "promote"));
        let snapshot = world.hosts[0].server.clone();
        world.hosts[1].server.source = None;
        world.until(|world| world.commits(0) && world.state.managed_move("shop").is_none());
        world.hosts[0].server = snapshot;
        assert!(world.strike(Crash(0)));
        world.wait(30_000);
        assert_eq!(world.ledger.harm, None);
        world.commits(0)
    };
    assert_eq!([since::SUCCESSION - 1, since::SUCCESSION].map(stays), [false, true]);
}

#[test]
fn a_primary_whose_keeper_has_just_died_is_not_promoted_in_place() {
    let mut world = World::new(Setting::Guarded, &ROWS);
    assert!(world.strike(Crash(0)) && world.strike(Supervisor(0)) && world.strike(KillKeeper(0)));
    world.wait(30_000);
    assert_eq!((world.commits(1), world.hosts[0].server.lineage), (true, Some(0)));
}

#[test]
fn a_primary_that_stops_before_its_own_promotion_gets_another_start() {
    let mut world = restarted_from_snapshots(since::SUCCESSION);
    world.until(|world| world.state.managed_move("shop").is_some());
    assert!(world.strike(Crash(0)));
    world.wait(30_000);
    assert!(world.commits(0));
}

#[test]
fn a_restart_of_the_primary_together_with_its_agent_moves_nothing() {
    let mut world = World::new(Setting::Database, &ROWS);
    // The last `status` has failed, as when the agent ends it.
    for (fault, ms) in [(Hang(0), 2500), (KillAgent(0), 6000)] {
        assert!(world.strike(fault));
        world.wait(ms);
    }
    assert!(world.strike(Crash(0)));
    world.wait(2000);
    assert!(world.strike(Repair(0)) && world.strike(Supervisor(0)));
    world.wait(20_000);
    assert!(world.commits(0) && world.state.runs.keys().all(|run| !run.contains("move")));
}

#[test]
fn a_fallback_outlasts_two_promotions_in_place() {
    let serves = |version| {
        let mut world = World::in_version(version, Setting::Guarded, &ROWS);
        world.hosts[1].server.source = None;
        for _ in 0..2 {
            assert!(world.strike(Crash(0)) && world.strike(Supervisor(0)));
            world.until(|world| world.commits(0) && world.state.managed_move("shop").is_none());
        }
        assert!(world.strike(PowerOff(0)));
        world.wait(60_000);
        assert_eq!(world.ledger.harm, None);
        world.commits(1)
    };
    assert_eq!([since::KEPT_FALLBACKS - 1, since::KEPT_FALLBACKS].map(serves), [false, true]);
}
