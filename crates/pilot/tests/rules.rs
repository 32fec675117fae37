//! Rules of the engine that no row can replace. Each story does harm in the cluster version before its rule.

use baton_pilot::ROWS;
use baton_plan::since;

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
