//! Timeouts, leases and the leader's request to stop.

use baton_api::{Assignment, Cause, Outcome};

use crate::assert_report::AssertReport;
use crate::bench::{Bench, is_alive, key, wait_for, wait_until};

/// A process tree that ignores SIGTERM, with a grandchild in a session of its own.
const IGNORES_SIGTERM: &str = "trap '' TERM; echo $$ > $D/pid;
    setsid sh -c 'trap \"\" TERM; echo $$ > $D/grandchild; while :; do sleep 1; done' &
    while :; do sleep 1; done";

#[tokio::test(flavor = "multi_thread")]
async fn a_timeout_ends_the_whole_tree() {
    let bench = Bench::start().await;
    for (token, idempotent, outcome) in [(7, false, Outcome::Unknown), (8, true, Outcome::Failed)] {
        let report = bench
            .execute(Assignment { timeout_ms: 3000, idempotent, ..bench.script(token, IGNORES_SIGTERM) })
            .await;
        report.assert_outcome(outcome);
        assert_eq!(report.reason, "timed out after 3 s");
        let (pid, grandchild) = (bench.wait_for_pid("pid").await, bench.wait_for_pid("grandchild").await);
        assert!(!is_alive(pid) && !is_alive(grandchild));
        bench.remove("pid");
        bench.remove("grandchild");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_step_that_is_killed_from_outside_leaves_no_process_that_could_still_act() {
    let bench = Bench::start().await;
    bench.leader.assign(bench.script(7, IGNORES_SIGTERM));
    let (pid, grandchild) = (bench.wait_for_pid("pid").await, bench.wait_for_pid("grandchild").await);
    crate::bench::kill(pid);
    bench.leader.report(7).await.assert_outcome(Outcome::Unknown);
    assert!(!is_alive(grandchild));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wait_that_times_out_reports_the_last_answer() {
    let bench = Bench::start().await;
    let report = bench.execute(Assignment { timeout_ms: 3000, ..bench.wait(7, "exit 4") }).await;
    report.assert_outcome(Outcome::Failed);
    assert_eq!(report.reason, "timed out after 3 s, and the last answer was exit 4");
    assert_eq!(report.cause(), Cause::TimedOut);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stop_ends_the_tree_and_says_why() {
    let bench = Bench::start().await;
    for (token, idempotent, outcome) in [(7, false, Outcome::Unknown), (8, true, Outcome::Failed)] {
        bench.leader.assign(Assignment { idempotent, ..bench.script(token, IGNORES_SIGTERM) });
        let (pid, grandchild) = (bench.wait_for_pid("pid").await, bench.wait_for_pid("grandchild").await);
        bench.leader.stop(key(token), "the run is cancelled");
        let report = bench.leader.report(token).await;
        report.assert_outcome(outcome);
        assert_eq!(report.reason, "stopped: the run is cancelled");
        assert_eq!(report.cause(), Cause::Other);
        assert!(!is_alive(pid) && !is_alive(grandchild));
        bench.remove("pid");
        bench.remove("grandchild");
    }
}

/// R5 and R11: the leader falls silent, and only what may be repeated is ended.
#[tokio::test(flavor = "multi_thread")]
async fn a_lapsed_lease_ends_only_idempotent_steps() {
    let bench = Bench::start_with_short_lease().await;
    let slow = |name: &str| format!("echo $$ > $D/{name}; until [ -e $D/go ]; do sleep 0.01; done");
    bench.leader.assign(bench.script(7, &slow("once")));
    bench.leader.assign(Assignment { idempotent: true, ..bench.script(8, &slow("again")) });
    let (once, again) = (bench.wait_for_pid("once").await, bench.wait_for_pid("again").await);
    bench.leader.let_lease_expire().await;
    bench.wait_for_exit(&[again]).await;
    assert!(is_alive(once));
    // Nothing new starts meanwhile, though a leader is there to ask for it.
    let connected = bench.leader.script(|script| script.hellos.len());
    wait_until("a fresh session", || bench.leader.script(|script| script.hellos.len() > connected)).await;
    bench.leader.assign(bench.script(9, "echo did >> $D/effects"));
    bench.write("go", "");
    bench.leader.report(7).await.assert_success();
    bench.leader.report(8).await.assert_outcome(Outcome::Unknown);
    assert!(bench.lines("effects").is_empty());
    bench.leader.script(|script| script.renews = true);
    wait_for("the step runs once the lease does", || {
        bench.leader.assign(bench.script(9, "echo did >> $D/effects"));
        bench.leader.find_report(9)
    })
    .await;
    assert_eq!(bench.lines("effects"), ["did"]);
}
