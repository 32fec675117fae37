//! When an outage begins and ends, and what its receipts say.

use baton_engine::Stamp;
use baton_engine::clients::{CanaryFailure, CanaryResult, ClientNews, Span, Trace};
use baton_engine::managed::Health;
use baton_lease::Lapse;
use baton_pilot::{ROWS, Sample};

use crate::faults::Fault;
use crate::world::{Setting, World};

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
