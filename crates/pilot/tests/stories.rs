//! Single stories, and what the pilot says in them.

use baton_engine::clients::{CanaryFailure, CanaryResult, ClientNews, Receipt, Span, Trace};
use baton_engine::managed::{Health, Next, Wish};
use baton_engine::{Command, Stamp};
use baton_lease::Lapse;
use baton_pilot::{ROWS, Sample};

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
fn an_outage_ends_only_with_a_success_after_the_last_repair() {
    let mut world = World::new(Setting::Database, &ROWS);
    let news = ClientNews::Began { last_wall_ms: None, cause: "a crash".into() };
    world.record_clients(news);
    world.wait(2000);
    world.strike(Fault::Crash(0));
    world.wait(10_000);
    for (ago_ms, has_ended) in [(11_000, false), (0, true)] {
        let span = Span { first_ago_ms: ago_ms, last_ago_ms: ago_ms, sent_ago_ms: ago_ms, ..Span::default() };
        let trace = Trace { at: world.now(), spans: vec![span], ..Trace::default() };
        let samples = [Sample { trace, ..Sample::default() }];
        let news = baton_pilot::client_news(&world.state, "shop", (&samples, true), 0, world.now());
        assert_eq!(matches!(news, Some(ClientNews::Ended(_))), has_ended, "{news:?}");
    }
}

#[test]
fn a_silent_sender_delays_the_end_of_an_outage_only_briefly() {
    let mut world = World::new(Setting::Database, &ROWS);
    world.record_clients(ClientNews::Began { last_wall_ms: None, cause: "a crash".into() });
    let ends = |world: &World, senders: usize| {
        let trace = Trace { at: world.now(), spans: vec![Span::default()], ..Trace::default() };
        let samples = vec![Sample { trace, ..Sample::default() }; senders];
        let news = baton_pilot::client_news(&world.state, "shop", (&samples, false), 0, world.now());
        matches!(news, Some(ClientNews::Ended(_)))
    };
    world.wait(2000);
    assert!(!ends(&world, 1));
    world.wait(2000);
    assert_eq!([0, 1].map(|senders| ends(&world, senders)), [false, true]);
}

#[test]
fn an_outage_includes_the_time_without_a_quorum_after_its_recorded_failure() {
    let mut world = World::new(Setting::WithCanary, &ROWS);
    assert!(world.strike(Fault::Block(0)));
    world.tick();
    let failed = world.now();
    world.until(|world| world.state.service("shop").unwrap().1.clients().results[0].failure.is_some());
    let later = Stamp { time_ms: world.now().time_ms + 4000, wall_ms: world.now().wall_ms + 20_000 };
    let news = baton_pilot::client_news(&world.state, "shop", (&[], false), later.time_ms, later);
    assert!(
        matches!(news, Some(ClientNews::Began { last_wall_ms: Some(ms), .. }) if ms == failed.wall_ms),
        "{news:?}"
    );
}

#[test]
fn a_pause_does_not_end_the_outage_of_a_stopped_server() {
    let mut world = World::new(Setting::Database, &ROWS);
    let news = ClientNews::Began { last_wall_ms: None, cause: "a crash".into() };
    world.record_clients(news);
    let news = |world: &World| baton_pilot::client_news(&world.state, "shop", (&[], true), 0, world.now());
    world.strike(Fault::Pause);
    world.wait(10_000);
    assert_eq!(news(&world), Some(ClientNews::Measured(false)));
    world.record_clients(ClientNews::Measured(false));
    assert_eq!(news(&world), Some(ClientNews::Ended(Vec::new())));

    world.strike(Fault::Crash(0));
    world.wait(10_000);
    assert_eq!(news(&world), None);
}

#[test]
fn the_canary_of_a_paused_service_goes_on_until_its_outage_ends() {
    let mut world = World::new(Setting::WithCanary, &ROWS);
    let seen = |world: &World| {
        let record = world.state.service("shop").expect("a service").1;
        (record.clients().open_outage().is_some(), record.canary_sides().len())
    };
    world.strike(Fault::Block(0));
    world.wait(10_000);
    world.strike(Fault::Pause);
    world.wait(90_000);
    assert_eq!(seen(&world), (true, 1));

    world.hosts[0].is_blocked = false;
    world.wait(10_000);
    assert_eq!(seen(&world), (false, 0));
}

#[test]
fn commits_end_no_outage_while_the_canary_fails_and_nothing_was_repaired() {
    let mut world = World::new(Setting::WithCanary, &ROWS);
    world.strike(Fault::Block(0));
    world.wait(10_000);
    world.hosts[0].is_blocked = false;
    for is_cut in [true, false] {
        world.senders.iter_mut().for_each(|sender| sender.is_cut[0] = is_cut);
        world.wait(20_000);
        let clients = world.state.service("shop").expect("a service").1.clients();
        assert_eq!((clients.outages.len(), clients.open_outage().is_some()), (1, is_cut));
    }
}

#[test]
fn a_lapse_that_no_canary_reports_becomes_one_outage() {
    let mut world = World::new(Setting::Database, &ROWS);
    world.wait(60_000);
    let news = |world: &World, lasted_ms, ago_ms| {
        baton_pilot::lapse_news(&world.state, "shop", Lapse::new(lasted_ms, ago_ms), world.now())
    };
    assert_eq!([news(&world, 2000, 10_000), news(&world, 18_000, 1000)], [None, None]);

    let (lapse, now) = (news(&world, 18_000, 10_000).expect("an outage"), world.now());
    world.record_clients(lapse);
    let outage = world.state.service("shop").expect("a service").1.clients().outages[0].clone();
    assert_eq!((outage.began_wall_ms, outage.ended), (now.wall_ms - 28_000, Some(now.earlier_by(10_000))));

    world.wait(5000);
    assert_eq!(news(&world, 18_000, 14_900), None);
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
fn an_outage_does_not_include_the_refusals_before_it() {
    for fault in [Fault::PowerOff(0), Fault::Crash(0), Fault::Block(0)] {
        let mut world = World::new(Setting::WithCanary, &ROWS);
        assert!(world.strike(Fault::ChangePassword));
        world.wait(36_000);
        let fault_ms = world.now().wall_ms;
        assert!(world.strike(fault));
        world.refuses_canary = false;
        world.wait(60_000);
        let outage = world.state.service("shop").unwrap().1.clients().outages.back().unwrap();
        assert!(
            outage.ended.is_some() && outage.began_wall_ms.abs_diff(fault_ms) <= 3000,
            "{fault:?}: {outage:?}"
        );
    }
}

/// Each sender has had a gap between two times, in seconds ago. Returns the senders with receipts, for each outage.
fn report_gaps(world: &mut World, gaps: &[Option<(u64, u64)>]) -> Vec<Vec<String>> {
    let began_ms = world.now().time_ms;
    for _ in 0..4 {
        let now = world.now();
        let ago_ms = |seconds: u64| now.time_ms - began_ms + seconds * 1000;
        let span = |first_ago_ms, last_ago_ms| Span {
            first_ago_ms,
            last_ago_ms,
            sent_ago_ms: last_ago_ms,
            ..Span::default()
        };
        let samples = Vec::from_iter(gaps.iter().enumerate().map(|(sender, gap)| {
            let spans = match *gap {
                Some((from, until)) => vec![span(ago_ms(from + 1), ago_ms(from)), span(ago_ms(until), 0)],
                None => vec![span(ago_ms(15), 0)],
            };
            let trace = Trace { at: now, spans, ..Trace::default() };
            Sample { sender: sender.to_string(), trace, ..Sample::default() }
        }));
        if let Some(news) = baton_pilot::client_news(&world.state, "shop", (&samples, true), 0, now) {
            world.record_clients(news);
        }
        world.now_ms += 500;
    }
    let outages = world.state.service("shop").unwrap().1.clients().outages.iter();
    outages.map(|outage| outage.receipts.iter().map(|receipt| receipt.sender.clone()).collect()).collect()
}

#[test]
fn each_region_gets_one_receipt_for_its_gap_without_a_quorum() {
    let cases: [(&[_], &[&[&str]]); 5] = [
        (&[None, Some((14, 1))], &[&["1"]]),
        (&[Some((14, 2)), None, Some((13, 1))], &[&["0", "2"]]),
        (&[Some((14, 10)), Some((6, 1))], &[&["0", "1"]]),
        (&[None, Some((4, 2))], &[]),
        (&[None, Some((50, 1))], &[]),
    ];
    for (gaps, expected) in cases {
        for new_leaders in 0..3 {
            let mut world = World::new(Setting::WithCanary, &ROWS);
            world.wait(60_000);
            world.now_ms += 14_000;
            (0..new_leaders).for_each(|_| assert!(world.strike(Fault::NewLeader)));
            world.record_clients(ClientNews::Results(Vec::new()));
            assert_eq!(report_gaps(&mut world, gaps), expected, "{gaps:?} {new_leaders}");
        }
    }
}

/// An outage begins at second 0, and the quorum is lost until second 30. Each sender has succeeded on a side in these
/// seconds. Returns the seconds of the recorded outages.
fn outages_of_two_faults(side: &str, senders: [&[(u64, u64)]; 2]) -> Vec<(i64, Option<i64>)> {
    let mut world = World::new(Setting::WithCanary, &ROWS);
    world.wait(60_000);
    let began = world.now();
    world.record_clients(ClientNews::Began { last_wall_ms: Some(began.wall_ms), cause: "a fault".into() });
    world.now_ms += 30_000;
    assert!(world.strike(Fault::NewLeader));
    for _ in 0..6 {
        let now = world.now();
        let span = |&(first, last): &(u64, u64)| {
            let [first_ago_ms, last_ago_ms] =
                [first, last].map(|second| now.time_ms.saturating_sub(began.time_ms + second * 1000));
            Span {
                target: side.into(),
                first_ago_ms,
                last_ago_ms,
                sent_ago_ms: last_ago_ms,
                ..Span::default()
            }
        };
        let samples = senders.map(|served| {
            let spans = [(0, 0)].iter().chain(served).map(span).collect();
            Sample { trace: Trace { at: now, spans, ..Trace::default() }, ..Sample::default() }
        });
        if let Some(news) = baton_pilot::client_news(&world.state, "shop", (&samples, true), 0, now) {
            world.record_clients(news);
        }
        world.now_ms += 200;
    }
    let second = |wall_ms: i64| (wall_ms - began.wall_ms) / 1000;
    let outages = world.state.service("shop").unwrap().1.clients().outages.iter();
    outages.map(|one| (second(one.began_wall_ms), one.ended.map(|ended| second(ended.wall_ms)))).collect()
}

#[test]
fn two_faults_are_two_outages_if_all_senders_were_served_between_them() {
    let (long, short, never) = (&[(8, 14), (24, 99)][..], &[(8, 9), (24, 99)][..], &[(24, 99)][..]);
    assert_eq!(outages_of_two_faults("east", [long, long]), [(0, Some(8)), (14, Some(24))]);
    assert_eq!(outages_of_two_faults("east", [&long[..1], &long[..1]])[0], (0, Some(8)));
    let brief = &[(1, 14), (24, 99)][..];
    assert_eq!(outages_of_two_faults("east", [brief, brief]), [(0, Some(1)), (14, Some(24))]);
    for other in [short, never] {
        assert_eq!(outages_of_two_faults("east", [long, other]), [(0, Some(24))]);
    }
}

#[test]
fn two_faults_share_an_outage_if_the_second_has_moved_the_service() {
    let served = &[(8, 14), (24, 99)][..];
    assert_eq!(outages_of_two_faults("west", [served, served]), [(0, Some(24))]);
}

#[test]
fn the_gap_of_one_region_is_no_outage_while_there_is_a_quorum() {
    let mut world = World::new(Setting::WithCanary, &ROWS);
    world.wait(60_000);
    assert!(report_gaps(&mut world, &[None, Some((14, 1))]).is_empty());
}

#[test]
fn a_receipt_does_not_include_the_refusals_before_its_outage() {
    let mut world = World::new(Setting::Database, &ROWS);
    world.record_clients(ClientNews::Measured(false));
    world.wait(36_000);
    let began = world.now();
    world.record_clients(ClientNews::Began { last_wall_ms: Some(began.wall_ms), cause: "a crash".into() });
    world.record_clients(ClientNews::Measured(true));
    world.wait(4000);
    let success =
        |ago_ms| Span { first_ago_ms: ago_ms, last_ago_ms: ago_ms, sent_ago_ms: ago_ms, ..Span::default() };
    let trace = Trace { at: world.now(), spans: [41_000, 0].map(success).into(), ..Trace::default() };
    let samples = [Sample { trace, ..Sample::default() }];
    let news = baton_pilot::client_news(&world.state, "shop", (&samples, true), 0, world.now());
    assert!(matches!(&news, Some(ClientNews::Ended(receipts)) if receipts[0].last == began), "{news:?}");
}

#[test]
fn a_sender_that_starts_during_an_outage_does_not_delay_its_beginning() {
    let mut world = World::new(Setting::Database, &ROWS);
    let began = world.now();
    world.record_clients(ClientNews::Measured(false));
    assert!(world.strike(Fault::PowerOff(0)));
    world.until(|world| world.decisions[0].health == Health::Down);
    let now = world.now();
    let sample = |since_ms: u64, spans: Vec<Span>| {
        let failure =
            CanaryFailure { since_ms, is_refusal: false, message: "no answer".into(), successors: [].into() };
        let results =
            vec![CanaryResult { sender: "north".into(), side: "east".into(), failure: Some(failure) }];
        Sample { trace: Trace { at: now, spans, ..Trace::default() }, results, ..Sample::default() }
    };
    let ago_ms = now.time_ms - began.time_ms;
    let success = Span { first_ago_ms: ago_ms, last_ago_ms: ago_ms, sent_ago_ms: ago_ms, ..Span::default() };
    let samples = [sample(began.time_ms, vec![success]), sample(now.time_ms - 1000, Vec::new())];
    let news = baton_pilot::client_news(&world.state, "shop", (&samples, true), 0, now);
    assert!(
        matches!(news, Some(ClientNews::Began { last_wall_ms: Some(ms), .. }) if ms == began.wall_ms),
        "{news:?}"
    );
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
