//! Steps with `lasts`, and faults, with real processes. `cluster/scenarios/faults` has the faults that need root.

use std::fs;

use rustix::process::{Pid, Signal, kill_process};

use crate::support::marks::{step, text};
use crate::support::{Cluster, WEST};

/// A step `tunnel` that writes the pids of its supervisor and of its own child into the witness `pids`, and a step `copy`
/// that needs it and ends when the test lets `go` go.
fn tunnel_and_copy(cluster: &Cluster) -> String {
    let pids = cluster.file("pids");
    let tunnel = format!(
        "sleep 600 & (echo $PPID; echo $!) > {pids}; (echo port=4000; echo ready=true) >> $BATON_OUTPUT; wait"
    );
    let copy = format!(
        "echo $BATON_OUTPUT_TUNNEL_PORT >> {}; {}",
        cluster.file("copy"),
        cluster.blocking_command("go")
    );
    let steps = step("tunnel", &format!("lasts: 10m, command: '{tunnel}'"))
        + &step("copy", &format!("needs: [tunnel], idempotent: false, command: '{copy}'"));
    cluster.plan("shop", &format!("  steps:\n{steps}"))
}

fn is_running(pid: &str) -> bool {
    fs::read(format!("/proc/{pid}/cmdline")).is_ok_and(|arguments| !arguments.is_empty())
}

#[test]
fn a_process_runs_as_long_as_it_is_needed_and_dies_with_its_supervisor() {
    let mut cluster = Cluster::start(&WEST, "");
    let plan = tunnel_and_copy(&cluster);
    let run = cluster.run(&plan);
    cluster.wait_for_witness("copy");
    assert_eq!(cluster.witness("copy"), ["4000"]);
    let child = cluster.witness("pids")[1].clone();
    assert!(is_running(&child));
    cluster.release("go");
    cluster.wait_for_run(&run, "succeeded");
    assert!(!is_running(&child));
    let attempt = &cluster.step(&run, "tunnel")["attempts"][0];
    let (ready_ms, elapsed_ms) = (attempt["ready_ms"].as_u64(), attempt["elapsed_ms"].as_u64());
    assert!(ready_ms.is_some() && ready_ms <= elapsed_ms, "{attempt}");
    let history = cluster.json(&["plan", "history", &plan, "--step", "tunnel"]);
    assert_eq!(history["samples"][0]["took_ms"], attempt["elapsed_ms"]);

    // Without an agent, only the kernel can end the child.
    fs::remove_file(cluster.path("go")).expect("a file");
    let run = cluster.run(&plan);
    cluster.wait_until("the second copy", || cluster.witness("copy").len() == 2);
    let pids = cluster.witness("pids");
    cluster.kill_agent("west-1");
    let supervisor = pids[0].parse().ok().and_then(Pid::from_raw).expect("a pid");
    kill_process(supervisor, Signal::KILL).expect("the supervisor");
    cluster.wait_until("the child to die", || !is_running(&pids[1]));
    cluster.start_agent("west-1");
    cluster.wait_for_step(&run, "tunnel", "failed");
    cluster.release("go");
    cluster.wait_for_run(&run, "failed");
}

#[test]
fn a_fault_needs_a_drill_and_the_permission_of_its_host() {
    let mut cluster = Cluster::start(&WEST, "");
    let load = step("load", "lasts: 200ms, timeout: 5m, uses: fault-load, with: {cpus: 0, memory: 1Mi}");
    let plan = cluster.plan("busy", &format!("  steps:\n{load}"));
    let drill = |cluster: &Cluster, status| {
        let run = &cluster.run_with(&plan, &["--drill"]);
        cluster.wait_for_run(run, status);
        text(&cluster.step(run, "load"), "reason").to_owned()
    };
    let refusal = drill(&cluster, "failed");
    assert!(refusal.contains("this host does not permit the fault `load`"), "{refusal}");

    cluster.restart_agent("west-1", &["--faults", "load"]);
    assert_eq!(drill(&cluster, "succeeded"), "its time of 200 ms is over");
    let real = cluster.run(&plan);
    cluster.wait_for_step(&real, "load", "skipped");
}
