//! Acknowledged commands are durable, and a minority commits nothing.

use serde_json::Value;

use crate::support::{Cluster, REGIONS};

const NOOPS: &str =
    "  steps:\n    - {name: a, noop: {}}\n    - {name: b, needs: [a], region: west, noop: {}}\n";

#[test]
fn what_was_acknowledged_survives_the_death_of_all() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let plan = cluster.plan("kept", NOOPS);
    let runs: Vec<_> = (0..10).map(|_| cluster.run(&plan)).collect();
    (1..=3).for_each(|id| cluster.kill_server(id));
    (1..=3).for_each(|id| cluster.start_server(id));
    cluster.wait_until_ready();
    let listed = cluster.json(&["run", "list"]);
    let listed: Vec<_> =
        listed["runs"].as_array().expect("runs").iter().rev().map(|run| run["run"].clone()).collect();
    assert_eq!(listed, runs);
    for run in &runs {
        cluster.wait_for_run(run, "succeeded");
    }
    assert_eq!(cluster.run(&plan), "kept-11", "numbers go on");
}

#[test]
fn a_minority_refuses_writes_with_an_error() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let plan = cluster.plan("kept", NOOPS);
    let run = cluster.run(&plan);
    cluster.wait_for_run(&run, "succeeded");
    // The other two are a majority without it.
    cluster.wait_until_caught_up(2);
    cluster.kill_server(1);
    cluster.kill_server(3);
    let output = cluster.baton(&["run", "start", &plan, "--timeout", "3s", "-o", "json"]).with_code(5);
    let error: Value = serde_json::from_str(&output.stderr).unwrap_or_else(|_| panic!("{output:?}"));
    assert!(error["error"]["message"].is_string() && error["error"]["code"].is_string(), "{error}");
    cluster.baton(&["run", "show", &run, "--timeout", "3s"]).with_code(5);
    cluster.wait_until("the last one to say that nobody leads", || {
        let status =
            cluster.baton_at(cluster.address(2), &["cluster", "status", "-o", "json"]).success().json();
        let members = status["members"].as_array().cloned().unwrap_or_default();
        let gone = members.iter().filter(|member| member["reachable"] == false);
        status["leader"].is_null() && gone.filter(|member| member["applied"].is_null()).count() == 2
    });
    // This coordinator still serves stale reads.
    cluster.baton(&["run", "show", &run, "--stale"]).success();
    cluster.kill_server(2);
    (1..=3).for_each(|id| cluster.start_server(id));
    cluster.wait_until_ready();
    cluster.wait_for_run(&run, "succeeded");
    let listed = cluster.json(&["run", "list"]);
    let listed = listed["runs"].as_array().expect("runs").len();
    assert!(listed <= 2, "at most the one whose outcome was unknown has been added");
}

#[test]
fn a_request_repeated_at_any_coordinator_takes_effect_once() {
    let cluster = Cluster::start(&REGIONS, "");
    let plan = cluster.plan("once", NOOPS);
    let start = |address: &str, plan: &str| {
        cluster.baton_at(address, &["run", "start", plan, "--request-id", "r1", "-o", "json"])
    };
    let runs: Vec<_> =
        (1..=3).map(|id| start(cluster.address(id), &plan).success().json()["run"].clone()).collect();
    assert_eq!(runs, ["once-1", "once-1", "once-1"]);
    let other = cluster.plan("other", NOOPS);
    start(cluster.address(1), &other).with_code(7);
    let listed = cluster.json(&["run", "list"]);
    assert_eq!(listed["runs"].as_array().map(Vec::len), Some(1));
}

#[test]
fn a_read_from_anywhere_sees_what_was_just_written() {
    let cluster = Cluster::start(&REGIONS, "");
    let plan = cluster.plan("seen", NOOPS);
    for round in 1..=6 {
        let run = cluster.run(&plan);
        let shown = cluster.baton_at(cluster.address(round % 3 + 1), &["run", "show", &run, "-o", "json"]);
        assert_eq!(shown.success().json()["run"], run.as_str());
    }
}

#[test]
fn a_member_that_fell_behind_is_caught_up_by_a_snapshot() {
    let mut cluster = Cluster::start(&REGIONS, "snapshot_after = 60\n");
    let plan = cluster.plan("many", NOOPS);
    let leader = cluster.leader();
    let behind = (1..=3).find(|id| *id != leader).expect("a follower");
    cluster.kill_server(behind);
    let runs: Vec<_> = (0..60).map(|_| cluster.run(&plan)).collect();
    cluster.wait_for_run(&runs[59], "succeeded");
    cluster.start_server(behind);
    cluster.wait_until("the member to catch up", || {
        let status = cluster.baton(&["cluster", "status", "-o", "json"]).json();
        let members = status["members"].as_array().cloned().unwrap_or_default();
        let applied: Vec<_> = members.iter().filter_map(|member| member["applied"].as_u64()).collect();
        applied.len() == 3 && applied.iter().all(|index| *index == applied[0] && *index > 60)
    });
    let address = cluster.address(behind);
    let shown =
        cluster.baton_at(address, &["run", "show", &runs[59], "--stale", "-o", "json"]).success().json();
    assert_eq!(shown["status"], "succeeded");
    // It has the state from a snapshot: the log before it is trimmed.
    let log = cluster.log(&format!("server-{behind}"));
    assert!(log.contains("snapshot"), "{log}");
}

#[test]
fn a_wiped_member_is_not_let_in_under_its_old_id() {
    let mut cluster = Cluster::start(&REGIONS, "");
    cluster.plan("kept", NOOPS);
    cluster.kill_server(2);
    cluster.wipe("2");
    cluster.start_server(2);
    let code = cluster.wait_for_server_exit(2);
    assert_eq!(code, 1);
    let log = cluster.log("server-2");
    assert!(log.contains("id"), "{log}");
    cluster.baton(&["plan", "get", "kept"]).success();
}

#[test]
fn a_second_process_on_the_same_data_is_refused() {
    let cluster = Cluster::start(&REGIONS, "");
    let data = cluster.data_dir("1").display().to_string();
    let server = ["server", "--id", "1", "--region", "east", "--listen", "127.0.0.1:0", "--data-dir", &data];
    let peers = ["--peers", "1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3"];
    let output = cluster.baton(&[&server[..], &peers].concat());
    assert_eq!(output.code, 1, "{output:?}");
    assert!(output.stderr.contains("in use") || output.stderr.contains("lock"), "{output:?}");
}

#[test]
fn the_status_names_members_and_agents() {
    let cluster = Cluster::start(&REGIONS, "");
    let status = cluster.wait_for("a leader", || {
        Some(cluster.json(&["cluster", "status"])).filter(|status| status["leader"].is_u64())
    });
    let leader = status["leader"].as_u64().expect("a leader");
    let members = status["members"].as_array().expect("members");
    let roles: Vec<_> =
        members.iter().map(|member| (member["id"].as_u64(), member["role"].as_str())).collect();
    for id in 1..=3 {
        let role = if id == leader { "leader" } else { "follower" };
        assert!(roles.contains(&(Some(id), Some(role))), "{status}");
    }
    let agents = status["agents"].as_array().expect("agents");
    let idle = |agent: &Value| agent["status"] == "live" && agent["slots"] == 4 && agent["running"] == 0;
    assert!(agents.iter().all(idle));
}

#[test]
fn a_new_cluster_begins_with_the_newest_version_although_a_founder_dies() {
    let mut cluster = Cluster::start(&[], "");
    for id in 1..=3 {
        cluster.kill_server(id);
        cluster.wipe(&id.to_string());
    }
    (1..=3).for_each(|id| cluster.start_server(id));
    cluster.wait_until("the second founding", || {
        cluster.log("server-1").matches("founding the cluster").count() == 2
    });
    cluster.kill_server(3);
    let upgrade: Value = cluster.wait_for("a leader", || {
        let status = cluster.baton(&["cluster", "upgrade", "status", "-o", "json"]);
        serde_json::from_str::<Value>(&status.stdout).ok().filter(|status| status["cluster_version"].is_u64())
    });
    assert_eq!(upgrade["cluster_version"], upgrade["newest_version"], "{upgrade}");
}
