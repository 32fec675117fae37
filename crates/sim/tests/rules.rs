//! Shows that the laws notice broken rules of the engine. A rule is broken in a whole process, so each of them has its own.
//! `schedules.rs` shows that the same seeds break no law otherwise.

use std::process::Command;
use std::thread;

/// The bug that breaks a rule, the first of a hundred seeds that show it, and the rule.
const RULES: [(&str, u64, &str); 11] = [
    ("any-silence", 300, "a restarted region is not lost"),
    ("unconfirmed-isolation", 200, "an isolation needs its probe"),
    ("shared-isolation", 300, "a region is cut off for one run"),
    ("lost-while-it-answers", 0, "agents that answer are not lost"),
    ("repeated-alert", 0, "an alert starts one run"),
    ("forgotten-start", 0, "a start that was held back follows later"),
    ("left-out-for-good", 0, "a run does what its earlier mode left out"),
    ("any-region", 200, "a step stays in its region"),
    ("stubborn-drill", 100, "a drill ends for a real run"),
    ("trusted-copy", 0, "people say whether data is current"),
    ("repeated-finally", 2_000_000, "a restore does not repeat the steps of `finally`"),
];

fn assert_noticed((bug, first_seed, rule): (&str, u64, &str)) {
    let mut sim = Command::new(env!("CARGO_BIN_EXE_baton-sim"));
    let seeds = format!("{first_seed}..{}", first_seed + 100);
    let output = sim.args(["--seeds", &seeds, "--sabotage", bug]).output();
    let text = output.expect("the simulator can be started").stdout;
    let text = String::from_utf8_lossy(&text);
    assert!(text.contains("BROKEN"), "{bug} goes unnoticed, although {rule}: {text}");
}

#[test]
fn every_broken_rule_is_noticed() {
    thread::scope(|scope| {
        for rule in RULES {
            scope.spawn(move || assert_noticed(rule));
        }
    });
}
