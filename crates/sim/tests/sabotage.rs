//! Shows that the laws can be broken: each sabotage is noticed within a number of seeds.

use std::thread;

use baton_plan::stored::FIRST;
use baton_sim::{Sabotage, Script, generate, generate_in, play};

/// Tries the seeds below `within`. It begins with `likely`, which shows the sabotage unless the generator has changed.
fn assert_noticed(script: fn(u64) -> Script, sabotage: Sabotage, likely: u64, within: u64) {
    let mut seeds = (likely..within).chain(0..likely);
    let broken = seeds.find_map(|seed| Some((seed, play(&script(seed), Some(sabotage), false).violation?)));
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
        (Sabotage::SkipBegin, 0, 100),
        (Sabotage::AcknowledgeBeforeCommit, 0, 100),
        (Sabotage::DropLateReports, 2, 100),
        (Sabotage::LeaseUnchecked, 9, 400),
        (Sabotage::SkipSweep, 171, 400),
        (Sabotage::RememberProbes, 131, 400),
        (Sabotage::LeaseBySending, 403, 3000),
        (Sabotage::RenewWithoutQuorum, 86, 500),
        (Sabotage::ForgetGoodbyes, 328, 2000),
    ];
    thread::scope(|scope| {
        for (sabotage, likely, within) in cases {
            scope.spawn(move || assert_noticed(generate, sabotage, likely, within));
        }
    });
}

/// From cluster version 2, nothing is repeated unless an agent's journal proves that the attempt never started. There,
/// these two sabotages only cause a doubt. They repeat a step only under version 1.
#[test]
fn a_journal_that_proves_nothing_is_noticed_before_the_upgrade() {
    assert_noticed(|seed| generate_in(FIRST, seed), Sabotage::EmptyFolderKeepsIdentity, 11, 200);
    assert_noticed(|seed| generate_in(FIRST, seed), Sabotage::ActBeforeDurable, 40, 1000);
}
