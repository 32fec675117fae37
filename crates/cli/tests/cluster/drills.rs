//! `baton drill`, against clusters of real processes.

use std::path::Path;
use std::process::{Command, Stdio};

use rustix::process::Signal;
use serde_json::Value;

use crate::support::marks::assert_contains;
use crate::support::{Cluster, CommandOutput, REGIONS, STABLE_LEADER, run_baton, send};

const DRILLS_ENABLED: &str = "drills = true\n";

/// The gap is generous, so that a busy machine does not fail the drill.
const DRILL: [&str; 6] = ["drill", "leader", "--max-gap", "5m", "-o", "json"];

fn drill(servers: &str, more: &[&str]) -> CommandOutput {
    run_baton(&[&DRILL, more].concat(), &[("BATON_SERVERS", servers), ("BATON_OPERATOR", "test")])
}

/// Every step took effect once.
fn assert_passed(report: &Value, rounds: usize) {
    assert_eq!(report["verdict"], "passed", "{report}");
    let played = report["rounds"].as_array().expect("rounds");
    assert_eq!(played.len(), rounds, "{report}");
    assert!(report["steps"].as_u64().expect("a number") >= 60 * rounds as u64, "{report}");
    for bad in ["repeated", "lost", "in_doubt"] {
        assert_eq!(report[bad], 0, "{report}");
    }
}

/// A killed leader that is restarted at once can win the next election. One that hands over or stands still cannot.
fn assert_others_lead(report: &Value) {
    let played = report["rounds"].as_array().expect("rounds");
    assert!(played.iter().all(|round| round["from"] != round["to"]), "{report}");
}

fn marks(cluster: &Cluster, agent: &str) -> std::path::PathBuf {
    cluster.data_dir(agent).join("drills")
}

#[test]
fn a_drill_of_stand_ins_proves_nothing() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let step = "{name: load, region: west, idempotent: true, command: 'false', inMode: {drill: {command: 'true', idempotent: true}}}";
    cluster.plan("restore", &format!("  objectives: {{rto: 5m}}\n  steps: [{step}]\n"));
    cluster.baton(&["drill", "run", "restore"]).success();
    cluster.baton(&["plan", "get", "restore", "--proven"]).with_code(3);
    cluster
        .baton(&["report", "objectives", "--strict"])
        .fails_with(3, "drills that replace or leave out steps do not count");
}

#[test]
fn a_leader_that_hands_over_repeats_nothing() {
    let cluster = Cluster::start(&REGIONS, "");
    let report = drill(&cluster.servers(), &["--times", "3"]).success().json();
    assert_passed(&report, 3);
    assert_others_lead(&report);
    let runs = cluster.json(&["run", "list"]);
    let runs = runs["runs"].as_array().expect("runs");
    assert!(runs.iter().all(|run| run["plan"] == "drill-leader" && run["status"] == "succeeded"), "{runs:?}");
    assert!(REGIONS.iter().all(|(agent, _)| !marks(&cluster, agent).exists()), "marks are left");
    let recorded = cluster.json(&["drill", "report", "drill-leader-2"]);
    assert_eq!(
        (&recorded["verdict"], &recorded["gap_ms"]),
        (&report["verdict"], &report["rounds"][1]["gap_ms"])
    );
}

#[test]
fn a_killed_leader_that_is_restarted_repeats_nothing() {
    let mut cluster = Cluster::start(&REGIONS, DRILLS_ENABLED);
    let servers = cluster.servers();
    let drill = std::thread::spawn(move || drill(&servers, &["--how", "kill", "--times", "2"]));
    while !drill.is_finished() {
        // The part of a supervisor such as systemd.
        if let Some(dead) = (1..=3).find(|id| cluster.has_server_exited(*id)) {
            cluster.wait_for_server_exit(dead);
            cluster.start_server(dead);
        }
        std::thread::park_timeout(std::time::Duration::from_millis(20));
    }
    assert_passed(&drill.join().expect("the drill").success().json(), 2);
}

#[test]
fn a_frozen_leader_resumes_automatically_and_repeats_nothing() {
    let cluster = Cluster::start(&REGIONS, DRILLS_ENABLED);
    let report = drill(&cluster.servers(), &["--how", "freeze", "--times", "2"]).success().json();
    assert_passed(&report, 2);
    assert_others_lead(&report);
    cluster.wait_until("all coordinators", || {
        let status = cluster.json(&["cluster", "status"]);
        status["members"].as_array().expect("members").iter().all(|member| member["reachable"] == true)
    });
}

#[test]
fn no_leader_is_killed_or_frozen_unless_the_configuration_allows_it() {
    let cluster = Cluster::start(&REGIONS, "");
    for how in ["kill", "freeze"] {
        drill(&cluster.servers(), &["--how", how]).fails_with(7, "drills = true");
    }
    assert!((1..=3).all(|id| !cluster.has_server_exited(id)));
}

#[test]
fn the_leader_stays_while_another_coordinator_is_missing() {
    let mut cluster = Cluster::start(&REGIONS, &format!("{DRILLS_ENABLED}{STABLE_LEADER}"));
    let leader = cluster.leader();
    let other = (1..=3).find(|id| *id != leader).expect("another");
    cluster.kill_server(other);
    drill(&cluster.servers(), &["--how", "kill"]).fails_with(7, &format!("coordinator {other} in"));
    assert_eq!(cluster.leader(), leader);
}

#[test]
fn a_second_effect_fails_the_drill() {
    let cluster = Cluster::start(&REGIONS, "");
    // As if the first step in the west had taken effect before.
    std::fs::create_dir(marks(&cluster, "west-1")).expect("a folder");
    std::fs::write(marks(&cluster, "west-1").join("drill-leader-1"), "west-1\n").expect("a mark");
    let report = drill(&cluster.servers(), &["--times", "1"]).with_code(8).json();
    assert_eq!((&report["verdict"], &report["repeated"]), (&"failed".into(), &1.into()), "{report}");
    assert_contains(report["notes"][0].as_str().expect("a note"), &["drill-leader-1/west-1"]);
    assert_eq!(cluster.json(&["drill", "report", "drill-leader-1"])["verdict"], "failed");
}

#[test]
fn an_interrupted_drill_cleans_up() {
    let cluster = Cluster::start(&REGIONS, "");
    let mut drill = Command::new(env!("CARGO_BIN_EXE_baton"))
        .args([&DRILL[..], &["--times", "1000"]].concat())
        .env("BATON_SERVERS", cluster.servers())
        .stdin(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("baton runs");
    cluster.wait_until("a mark", || Path::exists(&marks(&cluster, "east-1")));
    send(drill.id(), Signal::INT);
    assert_eq!(drill.wait().expect("its end").code(), Some(130));
    let running = cluster.json(&["run", "list", "--status", "running"]);
    assert_eq!(running["runs"].as_array().map(Vec::len), Some(0), "{running}");
    assert!(!marks(&cluster, "east-1").exists());
}

#[test]
fn a_drill_states_its_coverage_and_proves_only_its_version() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let promote = "    - {name: promote, modes: [graceful, ungraceful], region: west, idempotent: false, command: 'false'}\n";
    let look = "    - {name: look, region: west, idempotent: true, command: 'true', undo: {noop: {}}}\n";
    let register =
        |steps: &str| cluster.plan("shop", &format!("  objectives: {{rto: 10m}}\n  steps:\n{steps}"));
    let get = || cluster.baton(&["plan", "get", "shop", "--proven"]);
    let report = || cluster.baton(&["report", "objectives", "--strict"]);
    let proven = || cluster.json(&["plan", "list"])["plans"][0]["proven"].clone();

    register(promote);
    let empty = cluster.baton(&["drill", "run", "shop"]).with_code(7).stdout;
    assert_contains(&empty, &["inconclusive: it executed no step (0 of 1 step executed)"]);
    assert_eq!((get().with_code(3).stdout, proven()), (String::new(), Value::Null));
    report().fails_with(3, "never proven");

    register(&format!("{promote}{look}"));
    assert_contains(
        &cluster.baton(&["drill", "run", "shop"]).success().stdout,
        &["passed: 1 of 2 steps executed"],
    );
    get().with_code(3);
    report().fails_with(3, "leave out steps do not count");

    register(look);
    cluster.baton(&["drill", "run", "shop"]).success();
    cluster.baton(&["run", "undo", "shop-3"]).success();
    cluster.wait_for_run("shop-3", "undone");
    assert_eq!(cluster.json(&["drill", "report", "shop-3"])["verdict"], "passed");
    assert_contains(&get().success().stdout, &["name: look"]);
    report().success();

    register(&look.replace("look", "see"));
    get().with_code(3);
    cluster.baton(&["plan", "get", "shop@3", "--proven"]).success();
    assert_eq!((&proven()["version"], &proven()["run"]), (&3.into(), &"shop-3".into()));
    report().fails_with(3, "version 4 of plan shop is not proven");
}

#[test]
fn a_drill_warns_of_real_steps_in_child_plans_and_finally() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let work = "region: west, idempotent: true, command: 'true'";
    cluster.plan("db", &format!("  steps: [{{name: move, {work}}}]\n"));
    cluster
        .plan("shop", &format!("  objectives: {{rto: 10m}}\n  steps: [{{name: data, plan: db}}]\n  finally: [{{name: tell, {work}}}]\n"));
    let drill = cluster.baton(&["drill", "run", "shop", "--mode", "ungraceful"]).success();
    assert_contains(&drill.stderr, &["as in a real run: tell, data/move;"]);
    assert_eq!(cluster.state("shop-1")["mode"], "ungraceful");
}
