//! Agents whose journals went back in time, or belong elsewhere: the matrix's rows A11 and A12.

use crate::support::marks::text;
use crate::support::{Cluster, SHORT_LEASES, WEST, copy_folder};

const DOUBTFUL: [&str; 4] = ["succeeded", "succeeded", "succeeded", "in_doubt"];

/// Starts a cluster, and copies the data directory of its idle agent.
fn start_with_agent_copy() -> Cluster {
    let mut cluster = Cluster::start(&WEST, "");
    cluster.kill_agent("west-1");
    copy_folder(&cluster.data_dir("west-1"), &cluster.path("copy"));
    cluster.start_agent("west-1");
    cluster
}

/// Replaces the agent's data directory with the copy, and starts the agent.
fn restore_agent_copy(cluster: &mut Cluster) {
    cluster.wipe("west-1");
    copy_folder(&cluster.path("copy"), &cluster.data_dir("west-1"));
    cluster.start_agent("west-1");
}

/// Waits until step `n` is in doubt, resolves it, and asserts that no step was repeated that must not be.
fn resolve_doubt(cluster: &Cluster, run: &str) {
    let shown = cluster.wait_for_classes(run, DOUBTFUL);
    assert!(text(&shown["steps"][3], "reason").contains("came back with an older journal"), "{shown}");
    cluster.resolve(run, "n", "succeeded", "I looked");
    cluster.assert_classes_succeeded(run);
}

#[test]
fn a11_a_host_that_is_put_back_to_an_older_copy_repeats_nothing() {
    let mut cluster = start_with_agent_copy();
    let run = cluster.start_classes_and_wait();
    cluster.lose_host("west-1");
    cluster.release("go");
    restore_agent_copy(&mut cluster);
    resolve_doubt(&cluster, &run);
}

#[test]
fn a11_what_still_runs_when_the_data_is_put_back_is_ended_before_it_is_judged() {
    let mut cluster = start_with_agent_copy();
    let run = cluster.start_classes_and_wait();
    cluster.kill_agent("west-1");
    restore_agent_copy(&mut cluster);
    cluster.wait_for_step(&run, "n", "in_doubt");
    cluster.release("go");
    resolve_doubt(&cluster, &run);
}

/// Starts a run in the region of a refused agent, and waits until it shows this reason.
fn assert_run_blocked(cluster: &Cluster, why: &str) -> String {
    let step = "  steps: [{name: a, region: west, idempotent: false, command: 'true'}]\n";
    let run = cluster.run_plan("wait", step);
    cluster.wait_until(why, || text(&cluster.state(&run), "reason").contains(why));
    run
}

#[test]
fn a12_another_cluster_refuses_an_agent_and_its_steps_continue() {
    let (mut own, other) = (Cluster::start(&WEST, SHORT_LEASES), Cluster::start(&[], ""));
    let run = own.start_classes_and_wait();
    own.restart_agent_with("west-1", "--servers", &other.servers());
    assert_run_blocked(&other, "west-1 was refused: its journal belongs to the cluster");
    own.release("go");
    own.restart_agent_with("west-1", "--servers", &own.servers());
    own.assert_classes_succeeded(&run);
    assert_eq!(own.class_attempts(&run)[1..], [1; 3]);
}

#[test]
fn a12_agents_explain_what_to_do_when_coordinators_start_with_empty_data() {
    let mut cluster = Cluster::start(&WEST, "");
    let run =
        cluster.run_plan("one", "  steps: [{name: a, region: west, idempotent: false, command: 'true'}]\n");
    cluster.wait_for_run(&run, "succeeded");
    for id in 1..=3 {
        cluster.kill_server(id);
        cluster.wipe(&id.to_string());
    }
    (1..=3).for_each(|id| cluster.start_server(id));
    cluster.leader();
    let run = assert_run_blocked(&cluster, "or with an empty --data-dir to make it an agent of this one");
    cluster.kill_agent("west-1");
    cluster.wipe("west-1");
    cluster.start_agent("west-1");
    cluster.wait_for_run(&run, "succeeded");
}

#[test]
fn a12_a_renamed_agent_is_refused_and_its_steps_continue() {
    let mut cluster = Cluster::start(&WEST, SHORT_LEASES);
    let run = cluster.start_classes_and_wait();
    cluster.restart_agent_with("west-1", "--name", "west-9");
    cluster.wait_until("it to be turned away", || {
        cluster.log("agent-west-1").contains("belongs to the agent `west-1`, and it was started as `west-9`")
    });
    cluster.release("go");
    cluster.restart_agent_with("west-1", "--name", "west-1");
    cluster.assert_classes_succeeded(&run);
    assert_eq!(cluster.class_attempts(&run)[1..], [1; 3]);
}
