//! Plays all of Baton under many seeds. No law is broken, and a seed always gives the same trace.

use std::process::Command;

/// Runs the simulator with the arguments for `cargo test`, or with those for `scripts/soak`.
fn simulate(short: &str, long: &str) {
    let arguments = if std::env::var_os("BATON_SOAK").is_some() { long } else { short };
    let output = Command::new(env!("CARGO_BIN_EXE_baton-whole")).args(arguments.split(' ')).output();
    let output = output.expect("it can be started");
    let text = String::from_utf8_lossy(&output.stdout);
    println!("{text}");
    assert!(output.status.success(), "{text}{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn no_law_is_broken_and_the_rows_are_produced() {
    simulate("--seeds 20..22 --require M06,M07,A07,A08", "--seeds 20..40 --require M06,M07,A05,A07,A08,P04");
}

#[test]
fn a_seed_played_twice_is_the_same_to_the_last_byte() {
    simulate("--twice --seeds 0..1", "--twice --seeds 0..3");
}

#[test]
fn changes_of_members_lose_no_quorum_that_the_status_promised() {
    simulate("--changes --seeds 0..1", "--changes --seeds 0..4");
}

#[test]
fn a_managed_database_has_one_writer_and_recovers() {
    simulate("--managed --seeds 0..2", "--managed --seeds 0..40");
}
