//! The two tutorials, with real servers. `.ci/run` and `scripts/soak trials` play the other trials.
//!
//! They run as printed, so with the timeouts of production, and cannot share the processors with the tests in
//! `cluster`. Cargo runs one test program at a time.

#[path = "../../skip.rs"]
mod skip;

use std::path::Path;
use std::process::Command;

use crate::skip::skip;

const CANNOT_RUN: i32 = 77;

#[test]
fn the_tutorial_for_postgres_runs_as_printed() {
    play("tutorial/postgres");
}

#[test]
fn the_tutorial_for_a_service_of_your_own_runs_as_printed() {
    play("tutorial/own-service");
}

fn play(trial: &str) {
    if !Path::new("/usr/bin/python3").exists() {
        return skip("python3 is not installed");
    }
    let output = Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts/trials"))
        .args([trial, "--binary", env!("CARGO_BIN_EXE_baton")])
        .output()
        .expect("the script runs");
    let (verdict, log) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    if output.status.code() == Some(CANNOT_RUN) {
        return skip(log.trim());
    }
    assert!(output.status.success(), "{log}{verdict}");
}
