//! Agents whose journals went back in time, or belong elsewhere: the matrix's rows A11 and A12.

use crate::support::marks::text;
use crate::support::{Cluster, SHORT_LEASES, WEST, copy_folder};

const DOUBTFUL: [&str; 4] = ["succeeded", "succeeded", "succeeded", "in_doubt"];

/// On a machine that has much to do, members may be too slow for a cluster to begin with its newest version.
fn finalize(cluster: &Cluster) {
    cluster.until("version 2", || cluster.baton(&["cluster", "upgrade", "finalize"]).code == 0);
}

/// A cluster whose agent was copied in a moment in which it had nothing to do.
fn copied() -> Cluster {
    let mut cluster = Cluster::start(&WEST, "");
    finalize(&cluster);
    cluster.kill_agent("west-1");
    copy_folder(&cluster.data_dir("west-1"), &cluster.path("copy"));
    cluster.start_agent("west-1");
    cluster
}

/// The agent's folder is as it was when it was copied, and the agent starts in it.
fn put_back(cluster: &mut Cluster) {
    cluster.wipe("west-1");
    copy_folder(&cluster.path("copy"), &cluster.data_dir("west-1"));
    cluster.start_agent("west-1");
}

/// What must not be repeated was not, and a person says how it ended.
fn is_decided(cluster: &Cluster, run: &str) {
    let shown = cluster.until_classes(run, DOUBTFUL);
    assert!(text(&shown["steps"][3], "reason").contains("came back with an older journal"), "{shown}");
    cluster.resolve(run, "n", "succeeded", "I looked");
    cluster.classes_succeeded(run);
}

#[test]
fn a11_a_host_that_is_put_back_to_an_older_copy_repeats_nothing() {
    let mut cluster = copied();
    let run = cluster.classes_under_way();
    cluster.lose_host("west-1");
    cluster.let_go("go");
    put_back(&mut cluster);
    is_decided(&cluster, &run);
}

#[test]
fn a11_what_still_runs_when_the_data_is_put_back_is_ended_before_it_is_judged() {
    let mut cluster = copied();
    let run = cluster.classes_under_way();
    cluster.kill_agent("west-1");
    put_back(&mut cluster);
    cluster.until_step(&run, "n", "in_doubt");
    cluster.let_go("go");
    is_decided(&cluster, &run);
}

/// A run of a step in the region of an agent that is not let in says so.
fn says_why(cluster: &Cluster, why: &str) -> String {
    let step = "  steps: [{name: a, region: west, idempotent: false, command: 'true'}]\n";
    let run = cluster.run_plan("wait", step);
    cluster.until(why, || text(&cluster.show(&run), "reason").contains(why));
    run
}

#[test]
fn a12_another_cluster_refuses_an_agent_and_its_steps_continue() {
    let (mut own, other) = (Cluster::start(&WEST, SHORT_LEASES), Cluster::start(&[], ""));
    finalize(&own);
    finalize(&other);
    let run = own.classes_under_way();
    own.restart_agent_with("west-1", "--servers", &other.servers());
    says_why(&other, "west-1 came and was turned away: its journal belongs to the cluster");
    own.let_go("go");
    own.restart_agent_with("west-1", "--servers", &own.servers());
    own.classes_succeeded(&run);
    assert_eq!(own.class_attempts(&run)[1..], [1; 3]);
}

#[test]
fn a12_agents_explain_what_to_do_when_coordinators_start_with_empty_data() {
    let mut cluster = Cluster::start(&WEST, "");
    finalize(&cluster);
    let run =
        cluster.run_plan("one", "  steps: [{name: a, region: west, idempotent: false, command: 'true'}]\n");
    cluster.until_run(&run, "succeeded");
    for id in 1..=3 {
        cluster.kill_server(id);
        cluster.wipe(&id.to_string());
    }
    (1..=3).for_each(|id| cluster.start_server(id));
    finalize(&cluster);
    let run = says_why(&cluster, "or with an empty --data-dir to make it an agent of this one");
    cluster.kill_agent("west-1");
    cluster.wipe("west-1");
    cluster.start_agent("west-1");
    cluster.until_run(&run, "succeeded");
}

#[test]
fn a12_a_renamed_agent_is_refused_and_its_steps_continue() {
    let mut cluster = Cluster::start(&WEST, SHORT_LEASES);
    let run = cluster.classes_under_way();
    cluster.restart_agent_with("west-1", "--name", "west-9");
    cluster.until("it to be turned away", || {
        cluster.log("agent-west-1").contains("belongs to the agent `west-1`, and it was started as `west-9`")
    });
    cluster.let_go("go");
    cluster.restart_agent_with("west-1", "--name", "west-1");
    cluster.classes_succeeded(&run);
    assert_eq!(cluster.class_attempts(&run)[1..], [1; 3]);
}
