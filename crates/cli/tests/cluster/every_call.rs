//! Kills a coordinator before its n-th system call that changes a file: while it recovers, follows, leads, takes
//! snapshots and trims its log. Without `BATON_SOAK`, it takes a small sample of each call.

use std::process::Command;

use crate::support::marks::once;
use crate::support::{Cluster, REGIONS};

/// System calls, each with the stride between the tested occurrences. `strace` counts each separately, per thread.
/// Frequent calls are sampled, because the log's own tests cover all of them.
const CALLS: [(&str, usize); 7] = [
    ("rename", 1),
    ("unlink", 1),
    ("mkdir", 1),
    ("ftruncate", 1),
    ("write", 3),
    ("pwrite64", 3),
    ("fdatasync", 3),
];
const VICTIM: u64 = 1;
const CHAIN_LENGTH: usize = 4;

/// Steps that must not be repeated, one after the other, over all regions.
fn register_chain(cluster: &Cluster) -> String {
    let mut spec = String::from("  steps:\n");
    for link in 0..CHAIN_LENGTH {
        let needs = if link == 0 { String::new() } else { format!("s{}", link - 1) };
        let region = ["west", "east", "north"][link % 3];
        let command = format!("echo \"$BATON_RUN $BATON_STEP\" >> {}", cluster.file("seen"));
        spec += &once(&format!("s{link}"), &needs, region, &command);
    }
    cluster.plan("chain", &spec)
}

/// Runs the plan while the victim is set to be killed at this call. Returns the run, and whether the victim was killed.
fn run_with_kill(cluster: &mut Cluster, plan: &str, call: &str, nth: usize) -> (String, bool) {
    let mut strace = Command::new("strace");
    let (trace, kill) = (format!("trace={call}"), format!("inject={call}:signal=KILL:when={nth}"));
    // The cluster's `Drop` finds the tracer by this variable and kills it.
    strace.env("BATON_AGENT_HOME", cluster.path("tracer")).args(["-E", "BATON_AGENT_HOME"]);
    strace.args(["-f", "-qq", "-D", "-o", "/dev/null", "-e", &trace, "-e", &kill, "--"]);
    cluster.kill_server(VICTIM);
    cluster.start_server_via(VICTIM, strace);
    let transfer = ["cluster", "transfer-leader", "--to", "1"];
    cluster.wait_until("it to lead or to die", || {
        cluster.has_server_exited(VICTIM) || cluster.baton(&transfer).code == 0
    });
    let run = cluster.run_with(plan, &["--request-id", &format!("{call}-{nth}")]);
    cluster.wait_for_run(&run, "succeeded");
    let died = cluster.has_server_exited(VICTIM);
    cluster.kill_server(VICTIM);
    cluster.start_server(VICTIM);
    cluster.wait_until_ready();
    (run, died)
}

#[test]
fn a_coordinator_killed_before_any_call_forgets_nothing() {
    let traced = Command::new("strace").args(["-o", "/dev/null", "true"]).status();
    if !traced.is_ok_and(|traced| traced.success()) {
        crate::skip::skip("strace is not installed or may trace nothing");
        return;
    }
    let mut cluster = Cluster::start(&REGIONS, "snapshot_after = 30\n");
    let plan = register_chain(&cluster);
    let mut runs = Vec::new();
    for (call, step) in CALLS {
        let next =
            |nth: &usize| Some(if std::env::var_os("BATON_SOAK").is_some() { nth + step } else { nth * 6 });
        for nth in std::iter::successors(Some(1), next) {
            let (run, died) = run_with_kill(&mut cluster, &plan, call, nth);
            runs.push(run);
            if !died {
                break;
            }
        }
    }
    let mut expected: Vec<_> =
        runs.iter().flat_map(|run| (0..CHAIN_LENGTH).map(move |link| format!("{run} s{link}"))).collect();
    let mut seen = cluster.witness("seen");
    expected.sort();
    seen.sort();
    assert_eq!(seen, expected);
    cluster
        .wait_until("it to lead", || cluster.baton(&["cluster", "transfer-leader", "--to", "1"]).code == 0);
    runs.iter().for_each(|run| drop(cluster.wait_for_run(run, "succeeded")));
}
