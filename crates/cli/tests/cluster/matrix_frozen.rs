//! The matrix, rows Z: what is frozen (SIGSTOP) looks dead, and wakes up when others have gone on.
//! Z01 stands in `matrix_agents`, Z05 in `takeover`.

use std::path::PathBuf;

use rustix::process::Signal;

use crate::support::marks::{attempts, step, text};
use crate::support::{Cluster, SHORT_LEASES, WEST, send};

/// Starts a run, freezes its supervisor before the last check of the lease, and then freezes the agent as well. Returns
/// the run, the supervisor's pid and the attempt's directory.
fn freeze_before_exec(cluster: &Cluster, plan: &str, agent: &str) -> (String, u32, PathBuf) {
    let pid = cluster.agent_pid(agent);
    // A supervisor reads this file before its last check. Opening a pipe without a writer blocks it there.
    let pipe = cluster.data_dir(agent).join("secret-places");
    rustix::fs::mkfifoat(rustix::fs::CWD, &pipe, rustix::fs::Mode::RWXU).unwrap();
    let run = cluster.run(plan);
    let (frozen, folder) = cluster.wait_for("its supervisor", || supervisor(pid));
    send(frozen, Signal::STOP);
    let state = || std::fs::read_to_string(format!("/proc/{frozen}/stat")).unwrap_or_default();
    cluster.wait_until("that it is frozen", || state().contains(") T "));
    std::fs::remove_file(pipe).unwrap();
    assert_eq!(baton_agent::inspect_attempt(&folder), baton_agent::ledger::AttemptFiles::default());
    send(pid, Signal::STOP);
    (run, frozen, folder)
}

/// The pid of one of the agent's supervisors, and the directory of its attempt.
fn supervisor(agent: u32) -> Option<(u32, PathBuf)> {
    children(agent).into_iter().find_map(|pid| {
        let arguments = std::fs::read_to_string(format!("/proc/{pid}/cmdline")).ok()?;
        Some((pid, arguments.strip_prefix("baton\0supervise\0")?.trim_end_matches('\0').into()))
    })
}

fn children(pid: u32) -> Vec<u32> {
    let threads = std::fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    let texts = threads.map(|thread| std::fs::read_to_string(thread.path().join("children")));
    let texts: Vec<String> = texts.filter_map(Result::ok).collect();
    texts.iter().flat_map(|text| text.split_whitespace()).filter_map(|pid| pid.parse().ok()).collect()
}

/// Row Z02: a step is frozen between Begin and exec, and resumes without a lease. Checks its status while it is frozen,
/// and that it takes effect once.
fn run_frozen_past_lease(attributes: &str, asleep: &str, told: &str) {
    let mut cluster = Cluster::start(&WEST, SHORT_LEASES);
    let act = "echo $BATON_TOKEN >> \"$W-$BATON_RUN\"".replace("$W", &cluster.file("w"));
    let one = step("a", &format!("{attributes}, command: '{act}'"));
    let plan = cluster.plan("one", &format!("  steps:\n{one}"));
    let (run, frozen, folder) = freeze_before_exec(&cluster, &plan, "west-1");
    cluster.add_agent("west-2", "west", 4);
    let shown = cluster.wait_for_step(&run, "a", asleep);
    assert!(text(&shown, "reason").contains(told), "{shown}");
    // Its agent sleeps on, so nobody renews the lease for it.
    send(frozen, Signal::CONT);
    cluster.wait_until("its last check", || baton_agent::inspect_attempt(&folder).exit.is_some());
    cluster.signal_agent("west-1", Signal::CONT);
    cluster.wait_for_run(&run, "succeeded");
    cluster.wait_until_ready();
    assert_eq!(cluster.witness(&format!("w-{run}")).len(), 1, "{}", cluster.show(&run));
    assert_eq!(attempts(&cluster.step(&run, "a")), 2);
}

#[test]
fn z02_frozen_between_begin_and_exec_it_wakes_up_without_a_lease_and_does_not_act() {
    run_frozen_past_lease(
        "idempotent: false",
        "in_doubt",
        "west-1 began it and fell silent, and there is no probe to ask",
    );
}

#[test]
fn z02_with_a_probe_did_not_happen_proves_nothing_before_it_wakes_up() {
    let probe = "probe: {command: 'exit 1'}";
    run_frozen_past_lease(
        &format!("idempotent: false, {probe}"),
        "in_doubt",
        "west-1 is silent and could still act on it",
    );
}

#[test]
fn z02_what_may_be_repeated_is_done_elsewhere_and_not_once_more_when_it_wakes_up() {
    run_frozen_past_lease("idempotent: true", "succeeded", "");
}

#[test]
fn z03_an_agent_frozen_in_the_middle_reports_when_it_wakes_up() {
    let cluster = Cluster::start(&WEST, "");
    let run = cluster.start_classes_and_wait();
    cluster.signal_agent("west-1", Signal::STOP);
    cluster.release("go");
    cluster.wait_for_exit_records("west-1", 4);
    cluster.signal_agent("west-1", Signal::CONT);
    cluster.assert_classes_succeeded(&run);
    assert_eq!(cluster.class_attempts(&run), [1; 4]);
}

#[test]
fn z03_the_late_report_of_an_agent_frozen_past_its_lease_ends_the_doubt() {
    let mut cluster = Cluster::start(&WEST, SHORT_LEASES);
    let run = cluster.start_classes_and_wait();
    cluster.signal_agent("west-1", Signal::STOP);
    cluster.add_agent("west-2", "west", 4);
    cluster.wait_for_classes(&run, ["running", "succeeded", "in_doubt", "in_doubt"]);
    cluster.release("go");
    cluster.wait_for_classes(&run, ["succeeded", "succeeded", "in_doubt", "in_doubt"]);
    cluster.signal_agent("west-1", Signal::CONT);
    cluster.assert_classes_succeeded(&run);
    assert_eq!(cluster.class_attempts(&run), [2, 1, 1, 1]);
}

#[test]
fn z04_a_whole_host_that_was_frozen_continues_where_that_is_safe() {
    let mut cluster = Cluster::start(&WEST, SHORT_LEASES);
    let run = cluster.start_classes_and_wait();
    cluster.signal_host("west-1", Signal::STOP);
    cluster.add_agent("west-2", "west", 4);
    let shown = cluster.wait_for_classes(&run, ["running", "succeeded", "in_doubt", "in_doubt"]);
    let known = text(&shown["steps"][3]["doubt"], "known").to_owned();
    assert!(known.contains("has been unreachable") && known.contains("may still act"), "{known}");
    cluster.signal_host("west-1", Signal::CONT);
    // The old attempt of the step that may be repeated ends with its lease; the others go on.
    cluster.wait_for_classes(&run, ["running", "succeeded", "running", "running"]);
    cluster.release("go");
    cluster.assert_classes_succeeded(&run);
    assert_eq!(cluster.class_attempts(&run), [2, 1, 1, 1]);
}
