//! Restarts all sides in turn, alone and with a fault in each state.

use baton_engine::managed::{RestartEnd, Wish};
use baton_pilot::ROWS;

use crate::faults::Fault;
use crate::hints::refusal;
use crate::sample::second_faults;
use crate::search::search_from;
use crate::world::{Setting, TICK_MS, World};

fn begin(setting: Setting, wish: Fault) -> World {
    let mut world = World::new(setting, &ROWS);
    assert!(world.strike(wish));
    world
}

/// The end, and the time in which no client could write.
fn finish(world: &mut World) -> (RestartEnd, u64) {
    let mut down_ms = 0;
    for _ in 0..2000 {
        let record = world.state.managed("shop", world.now()).unwrap().record;
        if let Some(end) = record.restart.clone().unwrap().end {
            return (end, down_ms);
        }
        world.tick();
        assert_eq!(world.ledger.harm, None);
        down_ms += if world.sides().any(|side| world.commits(side)) { 0 } else { TICK_MS };
    }
    panic!("{:?}", world.decisions);
}

fn maintained(world: &World) -> Vec<usize> {
    world.hosts.iter().map(|host| host.maintained_ms.len()).collect()
}

#[test]
fn clients_notice_only_one_move() {
    for setting in Setting::ALL {
        let mut moved = begin(setting, Fault::Move(1));
        let ticks = (0..60).filter(|_| {
            moved.tick();
            !moved.sides().any(|side| moved.commits(side))
        });
        let move_ms = ticks.count() as u64 * TICK_MS;
        for (wish, count) in [(Fault::Restart, 0), (Fault::Maintain, 1)] {
            let mut world = begin(setting, wish);
            let (end, down_ms) = finish(&mut world);
            assert_eq!((end, world.ledger.lost_ms), (RestartEnd::Succeeded, 0), "{setting:?}");
            assert!(down_ms <= move_ms + TICK_MS, "{setting:?}: {down_ms} against {move_ms}");
            assert_eq!(maintained(&world), vec![count; setting.sides()]);
        }
    }
}

fn search(setting: Setting) {
    for (number, wish) in [Fault::Restart, Fault::Maintain].into_iter().enumerate() {
        let faults = second_faults(Fault::all(setting), 7 * setting as usize + 3 * number, 47);
        search_from(begin(setting, wish), Some(faults));
    }
}

#[test]
fn a_restart_of_two_sides_keeps_all_laws() {
    Setting::ALL.into_iter().filter(|setting| setting.sides() == 2).for_each(search);
}

#[test]
fn a_restart_of_three_sides_keeps_all_laws() {
    search(Setting::Three);
}

#[test]
fn a_restart_of_three_synchronous_sides_keeps_all_laws() {
    search(Setting::SynchronousThree);
}

#[test]
fn a_side_is_removed_only_once_its_host_can_no_longer_reboot() {
    let mut world = begin(Setting::Three, Fault::Maintain);
    world.wait(4000);
    assert_eq!(maintained(&world), [0, 1, 0]);
    assert!(!world.clone().strike(Fault::Remove(1)));
    world.wish(Wish::CancelRestart);
    assert!(!world.clone().strike(Fault::Remove(1)));
    world.wait(30_000);
    assert!(world.strike(Fault::Remove(1)));
}

#[test]
fn a_service_is_not_deleted_while_its_host_may_reboot() {
    let mut world = begin(Setting::Three, Fault::Maintain);
    let has_run = |world: &World| !world.state.managed("shop", world.now()).unwrap().record.tasks.is_empty();
    while maintained(&world) == [0; 3] || has_run(&world) {
        world.tick();
    }
    world.wish(Wish::CancelRestart);
    let refusal =
        |world: &World| refusal(&world.state, world.index, world.now(), "baton service delete shop");
    assert!(refusal(&world).unwrap().contains("the end of `maintain`"));
    world.wait(60_000);
    assert_eq!(refusal(&world), None);
}

#[test]
fn a_restart_outlasts_its_leaders() {
    let mut world = begin(Setting::SynchronousThree, Fault::Maintain);
    for _ in 0..20 {
        world.wait(6500);
        world.elect();
    }
    assert_eq!((finish(&mut world).0, maintained(&world)), (RestartEnd::Succeeded, vec![1; 3]));
}

#[test]
fn a_side_with_a_new_finding_stops_it_until_a_person_continues() {
    let mut world = begin(Setting::Three, Fault::Maintain);
    world.wait(10_000);
    while world.hosts[1].is_off {
        world.tick();
    }
    world.hosts[1].finding = "risk libraries one is missing";
    assert!(matches!(finish(&mut world).0, RestartEnd::Stopped(why) if why.contains("one is missing")));
    world.hosts[1].finding = "";
    world.wait(60_000);
    assert_eq!(world.decisions[0].question.as_ref().unwrap().next, "baton service restart shop --maintain");
    assert_eq!(maintained(&world), [0, 1, 0]);
    world.strike(Fault::Maintain);
    assert_eq!((finish(&mut world).0, maintained(&world)), (RestartEnd::Succeeded, vec![1; 3]));
}

#[test]
fn a_host_that_does_not_boot_keeps_the_others_untouched() {
    let mut world = begin(Setting::Three, Fault::Maintain);
    world.wait(10_000);
    world.hosts[1].maintained_ms.clear();
    assert!(world.hosts[1].is_off);
    assert!(matches!(finish(&mut world), (RestartEnd::Stopped(_), 0)));
    assert_eq!(maintained(&world), [0; 3]);
}

#[test]
fn a_server_that_would_not_start_refuses_it() {
    let mut world = begin(Setting::Three, Fault::Restart);
    world.hosts[2].finding = "fragile settings a line is wrong";
    assert!(matches!(finish(&mut world), (RestartEnd::Refused(_), 0)));
    assert!(world.hosts.iter().all(|host| host.server.runs));
}

#[test]
fn a_canceled_restart_brings_its_side_back() {
    let mut world = begin(Setting::Synchronous, Fault::Maintain);
    world.wait(12_000);
    assert!(world.wish(Wish::CancelRestart));
    world.wait(60_000);
    assert_eq!((world.whole(), maintained(&world)), (Some(0), vec![0, 1]));
}

#[test]
fn a_side_that_is_added_meanwhile_gets_its_turn() {
    let mut world = begin(Setting::Three, Fault::Remove(2));
    world.wait(20_000);
    assert!(world.strike(Fault::Maintain));
    world.wait(1000);
    world.add_sides();
    assert_eq!((finish(&mut world).0, maintained(&world)), (RestartEnd::Succeeded, vec![1; 3]));
}

#[test]
fn it_moves_to_a_side_that_has_just_failed_only_if_a_person_continues() {
    let mut world = begin(Setting::Database, Fault::Restart);
    let has_run = |world: &World| !world.state.managed("shop", world.now()).unwrap().record.tasks.is_empty();
    while !world.commits(1) || has_run(&world) {
        world.tick();
    }
    assert!(world.strike(Fault::PowerOff(1)));
    world.wait(60_000);
    assert!(world.commits(0));
    world.end_faults();
    let (end, down_ms) = finish(&mut world);
    assert!(
        matches!(&end, RestartEnd::Stopped(why) if why.contains("has just failed")) && down_ms == 0,
        "{end:?}"
    );
    assert!(world.strike(Fault::Restart));
    assert_eq!(finish(&mut world).0, RestartEnd::Succeeded);
}
