//! Shows that the laws notice broken rules of the engine. A rule is broken in a whole process, so each of them has its own.

use std::process::Command;
use std::thread;

/// The bug that breaks a rule, the first of a hundred seeds to try, and the rule.
const RULES: [(&str, u64, &str); 11] = [
    ("any-silence", 328, "a restarted region is not lost"),
    ("unconfirmed-isolation", 298, "an isolation needs its probe"),
    ("shared-isolation", 343, "a region is cut off for one run"),
    ("lost-while-it-answers", 0, "agents that answer are not lost"),
    ("repeated-alert", 42, "an alert starts one run"),
    ("forgotten-start", 3, "a start that was held back follows later"),
    ("left-out-for-good", 27, "a run does what its earlier mode left out"),
    ("any-region", 279, "a step stays in its region"),
    ("stubborn-drill", 113, "a drill ends for a real run"),
    ("trusted-copy", 2, "people say whether data is current"),
    ("repeated-finally", 2_000_008, "a restore does not repeat the steps of `finally`"),
];

fn is_broken(seed: u64, flags: &[&str]) -> bool {
    let mut sim = Command::new(env!("CARGO_BIN_EXE_baton-sim"));
    let output = sim.args(["--seed", &seed.to_string()]).args(flags).output();
    String::from_utf8_lossy(&output.expect("the simulator can be started").stdout).contains("BROKEN")
}

fn assert_noticed((bug, first_seed, rule): (&str, u64, &str)) {
    let seed = (first_seed..first_seed + 100).find(|seed| is_broken(*seed, &["--sabotage", bug]));
    let seed = seed.unwrap_or_else(|| panic!("{bug} goes unnoticed, although {rule}"));
    assert!(!is_broken(seed, &[]), "seed {seed} breaks a law without any sabotage");
    println!("{bug} is noticed by seed {seed}");
}

#[test]
fn every_broken_rule_is_noticed() {
    thread::scope(|scope| {
        for rule in RULES {
            scope.spawn(move || assert_noticed(rule));
        }
    });
}
