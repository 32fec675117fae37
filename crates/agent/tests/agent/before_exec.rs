//! Faults after everything is decided and before the supervisor executes the action.

use std::fs;

use baton_api::Outcome;

use crate::assert_report::AssertReport;
use crate::bench::{Bench, key, kill, wait_for, wait_until};
use crate::leader::SHORT_LEASE_MS;

/// A03: started by the journal, never acted, and now it never will.
#[tokio::test(flavor = "multi_thread")]
async fn a_supervisor_that_dies_before_it_acts_never_acted() {
    let mut bench = Bench::start_with_paused_supervisors().await;
    bench.leader.assign(bench.script(7, "echo did >> $D/effects"));
    let pid = bench.wait_for_pid("holding").await;
    bench.leader.script(|script| script.acknowledges = false);
    bench.kill_agent();
    kill(pid);
    bench.write("breathe", "");
    bench.start_agent_and_wait().await;
    bench.leader.report(7).await.assert_outcome(Outcome::NotStarted);
    // A late supervisor finds the tombstone. It may have to try again, because the agent holds the lock for a moment
    // whenever it inspects the directory.
    let attempt = bench.attempt(7);
    let late = || {
        let mut late = std::process::Command::new(env!("CARGO_BIN_EXE_baton-agent-alone"));
        let late = late.arg("supervise").arg(&attempt).output().unwrap();
        assert!(!late.status.success());
        let output = String::from_utf8_lossy(&late.stderr).into_owned();
        (!output.contains("another supervisor has locked this attempt")).then_some(output)
    };
    let output = wait_for("nobody holds the attempt", late).await;
    assert!(output.contains("the attempt is over"), "{output}");
    assert!(bench.lines("effects").is_empty());
}

/// A03: the agent dies, the supervisor goes on and acts, once.
#[tokio::test(flavor = "multi_thread")]
async fn a_supervisor_that_acts_after_its_agent_died_is_adopted() {
    let mut bench = Bench::start_with_paused_supervisors().await;
    bench.leader.assign(bench.script(7, "echo did >> $D/effects"));
    bench.wait_for_pid("holding").await;
    assert_eq!(bench.restart_agent().await.held.len(), 1);
    bench.write("breathe", "");
    bench.leader.report(7).await.assert_success();
    assert_eq!(bench.lines("effects"), ["did"]);
}

/// Z02: the last check of the lease comes right before the action, for every class.
#[tokio::test(flavor = "multi_thread")]
async fn a_lease_that_expires_right_before_exec_means_never_started() {
    let mut bench = Bench::start_with_paused_supervisors().await;
    bench.leader.script(|script| script.lease_ms = SHORT_LEASE_MS);
    bench.kill_agent();
    // What an earlier session was given must not count; the agent may not have come to it yet.
    let _ = fs::remove_file(bench.data_dir().join("lease"));
    bench.start_agent_and_wait().await;
    bench.leader.assign(bench.script(7, "echo did >> $D/effects"));
    bench.wait_for_pid("holding").await;
    bench.leader.let_lease_expire().await;
    bench.write("breathe", "");
    let report = bench.leader.report(7).await;
    report.assert_outcome(Outcome::NotStarted);
    assert_eq!(report.reason, "the agent's lease ran out before it started");
    assert!(bench.lines("effects").is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stop_right_before_exec_means_never_started() {
    let bench = Bench::start_with_paused_supervisors().await;
    bench.leader.assign(bench.script(7, "echo did >> $D/effects"));
    bench.wait_for_pid("holding").await;
    bench.leader.stop(key(7), "the run is cancelled");
    wait_until("the supervisor is told", || bench.attempt(7).join("stop").exists()).await;
    bench.write("breathe", "");
    let report = bench.leader.report(7).await;
    report.assert_outcome(Outcome::NotStarted);
    assert_eq!(report.reason, "stopped before it started: the run is cancelled");
    assert!(bench.lines("effects").is_empty());
}

/// A supervisor that cannot do its work says why.
#[tokio::test(flavor = "multi_thread")]
async fn the_error_of_a_failed_supervisor_is_in_the_report() {
    let bench = Bench::start_with_paused_supervisors().await;
    bench.write("hold", "#!/bin/sh\necho no such luck >&2\nexit 1\n");
    let report = bench.execute(bench.script(7, "echo did >> $D/effects")).await;
    report.assert_outcome(Outcome::NotStarted);
    assert_eq!(report.reason, "its supervisor ended before the action started: no such luck");
}
