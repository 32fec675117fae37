//! Shows that the laws can be broken: each sabotage is noticed within a number of seeds.

use std::thread;

use baton_plan::stored::FIRST;
use baton_sim::{Sabotage, Script, generate, generate_in, play};

fn assert_noticed(script: fn(u64) -> Script, sabotage: Sabotage, within: u64) {
    let broken =
        (0..within).find_map(|seed| Some((seed, play(&script(seed), Some(sabotage), false).violation?)));
    let Some((seed, violation)) = broken else {
        panic!("{sabotage:?} went unnoticed for {within} seeds");
    };
    let whole = play(&script(seed), None, false);
    assert_eq!(whole.violation, None, "seed {seed} breaks a law without any sabotage");
    println!("{sabotage:?} is noticed by seed {seed}: {}: {}", violation.law, violation.what);
}

#[test]
fn every_sabotage_is_noticed() {
    let cases = [
        (Sabotage::SkipBegin, 100),
        (Sabotage::AcknowledgeBeforeCommit, 100),
        (Sabotage::DropLateReports, 100),
        (Sabotage::LeaseUnchecked, 400),
        (Sabotage::SkipSweep, 400),
        (Sabotage::RememberProbes, 400),
        (Sabotage::LeaseBySending, 3000),
        (Sabotage::RenewWithoutQuorum, 500),
        (Sabotage::ForgetGoodbyes, 2000),
    ];
    thread::scope(|scope| {
        for (sabotage, within) in cases {
            scope.spawn(move || assert_noticed(generate, sabotage, within));
        }
    });
}

/// From cluster version 2, nothing is repeated unless an agent's journal proves that the attempt never started. There,
/// these two sabotages only cause a doubt. They repeat a step only under version 1.
#[test]
fn a_journal_that_proves_nothing_is_noticed_before_the_upgrade() {
    assert_noticed(|seed| generate_in(FIRST, seed), Sabotage::EmptyFolderKeepsIdentity, 200);
    assert_noticed(|seed| generate_in(FIRST, seed), Sabotage::ActBeforeDurable, 1000);
}
