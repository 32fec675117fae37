//! Single stories, and what the pilot says in them.

use baton_engine::Command;
use baton_engine::clients::{ClientNews, Receipt};
use baton_engine::managed::{Next, Wish};
use baton_pilot::ROWS;

use crate::faults::Fault;
use crate::world::{Setting, TICK_MS, World};

#[test]
fn a_position_that_never_rises_is_a_problem() {
    for (setting, count) in [(Setting::Database, 0), (Setting::FixedPosition, 1)] {
        let mut world = World::new(setting, &ROWS);
        assert_eq!(world.decisions[0].problems, []);
        world.wait(300_000);
        let problems = &world.decisions[0].problems;
        assert_eq!(problems.len(), count, "{problems:?}");
        assert!(problems.iter().all(|problem| problem.what.contains("`position` of shop has never risen")));
    }
}

#[test]
fn only_the_third_failover_in_a_row_calls_a_person() {
    let mut world = World::new(Setting::Database, &ROWS);
    let after_failover = |primary| {
        world.strike(Fault::PowerOff(primary));
        world.wait(20_000);
        world.strike(Fault::Repair(primary));
        world.wait(60_000);
        (world.decisions[0].problems.len(), world.decisions[0].question.is_some())
    };
    assert_eq!([0, 1, 0, 1].map(after_failover), [(0, false), (0, false), (1, true), (1, false)]);
}

#[test]
fn a_primary_with_older_data_is_not_recommended_while_the_copy_only_lacks_its_agent() {
    let mut world = World::new(Setting::Database, &ROWS);
    assert!(world.strike(Fault::KillAgent(1)) && world.strike(Fault::OlderDiskAndRestart(0)));
    world.wait(90_000);
    let question = world.decisions[0].question.as_ref().expect("a question");
    assert_eq!(question.next, "on the host in west: systemctl status baton-agent", "{}", question.text);
    assert!(question.text.contains("--to east --accept-loss"), "{}", question.text);
}

/// The primary takes writes while no agent answers, and restarts from a snapshot of the middle of that time.
fn restart_from_an_unseen_snapshot(unseen_ms: u64) -> (World, usize) {
    let mut world = World::new(Setting::Guarded, &ROWS);
    assert!(world.strike(Fault::KillAgent(0)) && world.strike(Fault::KillAgent(1)));
    world.wait(unseen_ms / 2);
    let saved = world.hosts[0].server.log.len();
    world.wait(unseen_ms / 2);
    let copied = world.hosts[1].server.log.len();
    assert!(saved < copied);
    world.hosts[0].server.stop();
    world.hosts[0].server.log.truncate(saved);
    world.hosts[0].server.start(Setting::Guarded);
    world.strike(Fault::Repair(0));
    (world, copied)
}

#[test]
fn a_primary_with_a_snapshot_gives_way_to_a_copy_that_answers_a_moment_later() {
    let (mut world, copied) = restart_from_an_unseen_snapshot(14_000);
    world.wait(1500);
    world.strike(Fault::Repair(1));
    world.wait(20_000);
    assert!(world.hosts[1].server.is_primary && world.hosts[1].server.log.len() > copied);
}

#[test]
fn a_primary_with_a_snapshot_waits_for_its_copy_only_beyond_the_objective() {
    for (unseen_ms, waits) in [(14_000, false), (60_000, true)] {
        let (mut world, _) = restart_from_an_unseen_snapshot(unseen_ms);
        world.wait(90_000);
        assert_eq!(world.hosts[0].server.is_primary, !waits);
        let next = world.decisions[0].question.as_ref().map(|question| question.next.as_str());
        assert_eq!(next, waits.then_some("on the host in west: systemctl status baton-agent"));
        assert!(world.decisions[0].question.iter().all(|one| one.text.contains("--to east --accept-loss")));
    }
}

#[test]
fn of_two_sides_with_older_data_the_one_with_more_is_recommended() {
    for (commits, best) in [([4, 8], "west"), ([8, 4], "east")] {
        let mut world = World::new(Setting::Database, &ROWS);
        world.strike(Fault::PowerOff(0));
        world.wait(20_000);
        for (host, commits) in world.hosts.iter_mut().zip(commits) {
            host.server.stop();
            host.server.log.truncate(commits);
        }
        world.strike(Fault::Repair(0));
        world.wait(90_000);
        let question = world.decisions[0].question.as_ref().expect("a question");
        assert_eq!(question.next, format!("baton service move shop --to {best} --accept-loss"));
    }
}

#[test]
fn a_primary_with_older_data_is_chosen_if_its_replica_has_even_less() {
    for age_ms in [6000, 40_000] {
        let mut world = World::new(Setting::Database, &ROWS);
        world.wait(5000);
        let old = world.hosts[1].server.log.len();
        world.wait(50_000);
        let newer = world.hosts[0].server.log.len();
        world.wait(age_ms);
        for (host, commits) in world.hosts.iter_mut().zip([newer, old]) {
            host.server.stop();
            host.server.log.truncate(commits);
        }
        world.wait(45_000);
        let next = world.decisions[0].question.as_ref().map(|question| question.next.as_str());
        let is_within_objective = age_ms < 30_000;
        assert_eq!(world.commits(0), is_within_objective);
        assert_eq!(next, (!is_within_objective).then_some("baton service move shop --to east --accept-loss"));
    }
}

/// The agent of the copy is dead, so Baton begins the failover with the copy's last answer.
fn after_restarts_from_snapshots(newer: usize) -> World {
    let mut world = World::new(Setting::Guarded, &ROWS);
    world.wait(5000);
    let mut saved = [world.hosts[1].server.log.len(); 2];
    world.wait(8000);
    saved[newer] = world.hosts[1].server.log.len();
    world.wait(5000);
    world.strike(Fault::KillAgent(1));
    for (host, commits) in world.hosts.iter_mut().zip(saved) {
        host.server.stop();
        host.server.log.truncate(commits);
        host.server.start(Setting::Guarded);
    }
    world
}

#[test]
fn of_two_older_snapshots_within_the_objective_the_newer_one_serves() {
    for (newer, away_ms) in [(1, 0), (0, 0), (0, 1500), (0, 3000), (0, 6000), (0, 9000), (0, 12_000)] {
        let mut world = after_restarts_from_snapshots(newer);
        world.wait(away_ms);
        world.strike(Fault::Repair(1));
        world.wait(20_000);
        let primaries = Vec::from_iter(world.hosts.iter().map(|host| host.server.is_primary));
        assert_eq!(primaries, [newer == 0, newer == 1], "after {away_ms} ms");
    }
}

#[test]
fn the_older_snapshot_serves_if_the_host_of_the_newer_one_has_just_died() {
    for away_ms in [1500, 3000, 5000, 7000, 9000] {
        let mut world = after_restarts_from_snapshots(0);
        world.wait(away_ms);
        world.strike(Fault::PowerOff(0));
        world.strike(Fault::Repair(1));
        world.wait(40_000);
        assert!(world.hosts[1].server.is_primary, "after {away_ms} ms");
    }
}

#[test]
fn a_stopped_side_with_unknown_data_is_not_said_to_have_less() {
    let mut world = World::new(Setting::Guarded, &ROWS);
    world.strike(Fault::PowerOff(0));
    world.wait(60_000);
    world.strike(Fault::Repair(0));
    world.hosts.iter_mut().for_each(|host| host.server.stop());
    world.hosts[1].server.log.truncate(4);
    world.wait(90_000);
    let question = |world: &World| world.decisions[0].question.clone().expect("a question");
    let text = question(&world).text;
    assert!(text.contains("east is stopped, and may have more data"), "{text}");
    assert_eq!(question(&world).next, "on the host in east: start the server of shop");

    let mut unheard = world.clone();
    unheard.strike(Fault::KillAgent(0));
    unheard.wait(20_000);
    assert_eq!(question(&unheard).next, "on the host in east: systemctl status baton-agent");

    world.hosts[0].server.start(Setting::Guarded);
    world.wait(10_000);
    assert_eq!(question(&world).next, "baton service move shop --to east --accept-loss");
}

#[test]
fn after_a_restore_a_silent_side_is_awaited_and_its_commits_are_kept() {
    let mut world = World::new(Setting::Database, &ROWS);
    world.strike(Fault::Cut(0));
    world.wait(20_000);
    assert!(world.commits(1));
    assert!([Fault::Cut(1), Fault::Restore, Fault::Repair(0)].into_iter().all(|fault| world.strike(fault)));
    world.wait(40_000);
    let next = |world: &World| world.decisions[0].question.as_ref().expect("a question").next.clone();
    assert_eq!(next(&world), "on the host in west: systemctl status baton-keeper");

    let (service, region, reason) = ("shop".into(), "east".into(), "a guess".into());
    assert!(world.propose(Command::SetService {
        request: world.request(),
        service,
        region,
        active: true,
        reason
    }));
    let commits = world.hosts[1].server.log.clone();
    world.strike(Fault::Repair(1));
    world.wait(60_000);
    assert!(next(&world).starts_with("baton service discard shop west"), "{}", next(&world));
    assert!(world.hosts[1].server.log.starts_with(&commits));
}

#[test]
fn an_accepted_loss_does_not_cover_the_commits_of_a_side_that_has_been_silent_since_a_restore() {
    for fault in [Fault::Cut(0), Fault::PowerOff(0)] {
        let mut world = World::new(Setting::Database, &ROWS);
        world.strike(fault);
        world.wait(20_000);
        assert!(world.commits(1));
        assert!(
            [Fault::PowerOff(1), Fault::Restore, Fault::Repair(0)].into_iter().all(|next| world.strike(next))
        );
        world.wait(40_000);
        for (region, active) in [("east".into(), true), ("west".into(), false)] {
            let (request, service, reason) = (world.request(), "shop".into(), "a guess".into());
            assert!(world.propose(Command::SetService { request, service, region, active, reason }));
        }
        assert!(world.wish(Wish::AcceptLoss("east".into())), "{fault:?}");
        world.wait(40_000);
        assert!(world.commits(0), "{fault:?}");

        let commits = world.hosts[1].server.log.clone();
        world.strike(Fault::Repair(1));
        world.wait(60_000);
        assert!(world.hosts[1].server.log.starts_with(&commits), "{fault:?}");
        let question = world.decisions[0].question.as_ref().expect("a question");
        assert!(question.next.starts_with("baton service discard shop west"), "{}", question.next);
    }
}

#[test]
fn writes_that_a_restart_has_lost_call_a_person_also_after_a_second_outage() {
    for (missing, is_asking) in [(0, false), (2, true)] {
        let mut world = World::new(Setting::Database, &ROWS);
        let (now, sender) = (world.now(), "west".to_owned());
        let receipt =
            Receipt { sender, last: now, first: Some(now), acknowledged: 9, missing: Some(missing) };
        let crash = || ClientNews::Began { last_wall_ms: None, cause: "a crash".into() };
        for news in [crash(), ClientNews::Ended(vec![receipt]), crash(), ClientNews::Ended(Vec::new())] {
            world.record_clients(news);
        }
        world.tick();
        assert_eq!(world.decisions[0].question.is_some(), is_asking);
    }
}

#[test]
fn a_primary_that_nobody_could_replace_serves_again_although_its_keeper_returns_before_its_agent() {
    let mut closed = 0;
    for ticks in 0..16 {
        let mut world = World::new(Setting::Synchronous, &ROWS);
        world.strike(Fault::KillAgent(1));
        world.wait(ticks * TICK_MS);
        world.strike(Fault::Cut(0));
        world.wait(10_000);
        world.strike(Fault::Repair(1));
        world.wait(90_000);
        if world.accepts(0) || world.accepts(1) {
            continue;
        }
        closed += 1;
        world.strike(Fault::Repair(0));
        world.strike(Fault::KillAgent(0));
        world.wait(2000);
        world.strike(Fault::Repair(0));
        world.wait(20_000);
        assert!(world.commits(0), "{ticks}");
    }
    assert!(closed > 0);
}

/// The new primary is cut off at its first commit, and the fallback has no agent.
fn delayed_fallback() -> World {
    let mut world = World::new(Setting::Guarded, &ROWS);
    world.strike(Fault::Move(1));
    while !world.commits(1) {
        world.tick();
    }
    assert!(world.strike(Fault::Cut(1)) && world.strike(Fault::KillAgent(0)));
    world
}

#[test]
fn a_fallback_replaces_a_closed_primary_that_is_back_without_its_agent() {
    let mut world = delayed_fallback();
    world.wait(20_000);
    assert!([Fault::Repair(1), Fault::KillAgent(1)].into_iter().all(|fault| world.strike(fault)));
    world.wait(10_000);
    world.strike(Fault::Repair(0));
    world.wait(20_000);
    assert!(world.commits(0), "{:?}", world.decisions);
}

#[test]
fn the_page_about_a_closed_primary_without_any_agent_names_the_way_out() {
    let mut world = delayed_fallback();
    world.wait(20_000);
    assert!([Fault::Repair(1), Fault::KillAgent(1)].into_iter().all(|fault| world.strike(fault)));
    world.until(|world| world.decisions[0].question.is_some());
    let text = &world.decisions[0].question.as_ref().unwrap().text;
    assert!(text.contains("The host in west answers. Start its agent"), "{text}");
    world.strike(Fault::Repair(1));
    world.until(|world| world.commits(1));
    assert_eq!(world.ledger.lost_ms, 0);
}

#[test]
fn a_replica_replaces_a_primary_that_is_lost_after_its_promotion_in_place() {
    let mut world = World::new(Setting::Guarded, &ROWS);
    assert!(world.strike(Fault::Crash(0)));
    world.until(|world| world.accepts(0));
    // A real replica needs a full copy to reach the new lineage.
    world.hosts[1].server.source = None;
    for ticks in 0..10 {
        let mut lost = world.clone();
        assert!(lost.strike(Fault::PowerOff(0)));
        lost.wait(60_000);
        assert!(lost.commits(1) && lost.ledger.harm.is_none(), "{ticks}: {:?}", lost.decisions);
        world.tick();
    }
}

#[test]
fn a_new_leader_and_a_new_keeper_add_nothing_to_the_loss_of_a_fallback() {
    let mut world = delayed_fallback();
    world.wait(60_000);
    assert!(world.strike(Fault::KillKeeper(0)) && world.strike(Fault::NewLeader));
    world.strike(Fault::Repair(0));
    world.wait(20_000);
    assert!(world.commits(0), "{:?}", world.decisions);
}

#[test]
fn the_time_in_which_the_canary_is_refused_is_not_measured() {
    let mut world = World::new(Setting::WithCanary, &ROWS);
    let unmeasured_ms =
        |world: &World| world.state.service("shop").unwrap().1.clients().unmeasured_ms(world.now().wall_ms);
    let before_ms = unmeasured_ms(&world);
    world.strike(Fault::ChangePassword);
    world.wait(20_000);
    world.end_faults();
    world.wait(20_000);
    // A sender needs three seconds to report a failure.
    assert_eq!(unmeasured_ms(&world) - before_ms, 17_000);
}

#[test]
fn the_last_side_with_data_is_never_to_be_discarded() {
    let mut world = World::new(Setting::Database, &ROWS);
    let advises_it =
        |world: &World| world.decisions[0].problems.iter().any(|one| one.next.contains("discard"));
    world.strike(Fault::PromoteByHand(1));
    world.wait(10_000);
    assert!(advises_it(&world));

    world.strike(Fault::PowerOff(0));
    world.wait(60_000);
    assert!(!advises_it(&world) && world.decisions[0].question.is_some(), "{:?}", world.decisions);
}

#[test]
fn a_loss_is_offered_only_during_an_outage_and_after_the_fence() {
    fn offers(world: &World) -> Vec<Next<'_>> {
        baton_pilot::offers(&world.state, "shop", world.now())
    }
    let mut world = World::new(Setting::Database, &ROWS);
    assert_eq!(offers(&world), [Next::Enter("shop", "west"), Next::Pause("shop")]);

    world.hosts[1].is_stalled = true;
    world.wait(40_000);
    assert_eq!(offers(&world), [Next::Pause("shop")]);

    world.strike(Fault::PowerOff(0));
    world.wait(20_000);
    assert_eq!(offers(&world), [Next::Pause("shop"), Next::DeclareOff("shop", "east")]);

    let (request, service, region, reason) =
        (world.request(), "shop".into(), "east".into(), "it is off".into());
    assert!(world.propose(Command::SetService { request, service, region, active: false, reason }));
    world.wait(2000);
    assert_eq!(offers(&world), [Next::Pause("shop"), Next::AcceptLoss("shop", "west")]);
}

#[test]
fn a_person_is_told_to_wait_only_while_baton_can_help() {
    let calm = World::new(Setting::Database, &ROWS);
    for (faults, is_handled) in
        [(&[Fault::CrashAndRecover(0)][..], true), (&[Fault::PowerOff(0), Fault::PowerOff(1)], false)]
    {
        let mut world = calm.clone();
        assert!(faults.iter().all(|fault| world.strike(*fault)));
        world.wait(12_000);
        assert_eq!((world.decisions[0].is_handled, &world.decisions[0].question), (is_handled, &None));
    }

    let mut world = calm;
    world.strike(Fault::PowerOff(0));
    for tick in 0..120 {
        world.strike(Fault::RefusePromotion(1));
        world.tick();
        assert!(tick < 40 || !world.decisions[0].is_handled, "{:?}", world.decisions);
    }
}

#[test]
fn one_line_names_the_rows_that_apply_and_their_reasons() {
    let mut world = World::new(Setting::Database, &ROWS);
    let explain = |world: &World| baton_pilot::explain(&world.state, "shop", world.now()).unwrap();
    assert_eq!(explain(&world), "no row applies: NothingToDo");

    world.strike(Fault::CrashAndRecover(0));
    world.wait(5000);
    assert_eq!(explain(&world), "`fail over` waits: MayReturn");
}

#[test]
fn planned_moves_in_a_row_delay_no_copy() {
    let mut world = World::new(Setting::Database, &ROWS);
    for side in [1, 0].repeat(8) {
        assert!(world.strike(Fault::Move(side)));
        world.wait(17_000);
        assert_eq!(world.whole(), Some(side));
    }
}

fn problems(world: &World) -> String {
    Vec::from_iter(world.decisions[0].problems.iter().map(|problem| problem.what.as_str())).join("\n")
}

#[test]
fn old_unapplied_writes_are_a_problem_if_they_last_and_no_other_copy_is_quicker() {
    for (setting, unapplied_s, seen_ms, is_problem) in [
        (Setting::Database, 3600, 4000, false),
        (Setting::Database, 5, 20_000, false),
        (Setting::Database, 40, 20_000, true),
        (Setting::Three, 40, 20_000, false),
    ] {
        let mut world = World::new(setting, &ROWS);
        world.hosts[1].server.unapplied_s = unapplied_s;
        world.wait(seen_ms);
        assert_eq!(problems(&world).contains("a failover would wait"), is_problem, "{}", problems(&world));
        world.hosts[1].server.unapplied_s = 0;
        world.wait(3000);
        assert_eq!(problems(&world), "");
    }
}

#[test]
fn a_copy_that_has_just_crashed_twice_does_not_count_at_once() {
    for setting in [Setting::Database, Setting::Guarded] {
        let mut world = World::new(setting, &ROWS);
        for is_problem in [false, true] {
            assert!(world.strike(Fault::Crash(1)));
            world.wait(20_000);
            assert_eq!(problems(&world).contains("stopped twice"), is_problem, "{}", problems(&world));
        }
        world.wait(40_000);
        assert_eq!(problems(&world), "");
    }
}

#[test]
fn a_success_after_failures_is_not_said_to_be_in_vain() {
    let mut world = World::new(Setting::Guarded, &ROWS);
    world.hosts[1].server.stop();
    world.hosts[1].server.is_broken = true;
    world.wait(90_000);
    assert!(problems(&world).contains("has failed in west"), "{}", problems(&world));
    world.hosts[1].server.is_broken = false;
    for _ in 0..80 {
        world.tick();
        assert!(!problems(&world).contains("does not last"), "{}", problems(&world));
    }
    assert_eq!(problems(&world), "");
}

#[test]
fn a_canary_that_is_refused_everywhere_comes_before_a_missing_copy() {
    let mut world = World::new(Setting::WithCanary, &ROWS);
    assert!(world.strike(Fault::PowerOff(1)));
    world.wait(10_000);
    assert!(world.strike(Fault::ChangePassword));
    world.wait(10_000);
    let all = problems(&world);
    assert!(all.starts_with("the canary of shop") && all.contains("cannot fail over"), "{all}");
}

#[test]
fn short_cuts_blame_neither_the_server_nor_a_canceled_run() {
    for cut_ms in [4500, 5000, 5500, 6000] {
        let (mut world, mut said) = (World::new(Setting::Database, &ROWS), String::new());
        for _ in 0..5 {
            world.strike(Fault::Cut(0));
            world.wait(cut_ms);
            world.strike(Fault::Repair(0));
            for _ in 0..10_000 / TICK_MS {
                world.tick();
                said.extend(world.decisions[0].problems.iter().map(|problem| format!("{}\n", problem.what)));
            }
        }
        assert!(!said.contains("finds no server") && !said.contains("has failed"), "{said}");
        assert!(cut_ms < 5500 || said.contains("the lease of east has expired"), "{cut_ms}: {said}");
    }
}
