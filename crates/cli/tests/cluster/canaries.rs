//! Canaries that are commands, with files as their servers. The trials `clients` and `own-failover` have real servers.

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::support::marks::assert_contains;
use crate::support::{Cluster, SHORT_LEASES};

/// Raises the number in the file `count-SERVER`, and fails without that file.
fn write_to(cluster: &Cluster, server: &str) -> String {
    let file = format!("{}-{server}", cluster.file("count"));
    format!(
        "test -e {file} && exec 9>>{file} && flock 9 && echo >&9 && echo count=$(wc -l < {file}) > $BATON_OUTPUT"
    )
}

fn register(cluster: &Cluster, kind: &str, name: &str, spec: &str) {
    let file = format!("apiVersion: baton/v1\nkind: {kind}\nmetadata: {{name: {name}}}\nspec: {spec}\n");
    cluster.register(&kind.to_lowercase(), name, &file);
}

fn start_shop(settings: &str) -> Cluster {
    let cluster = Cluster::start(&[("n1", "north")], settings);
    cluster.write("count-east", "");
    let canary = format!("{{from: [north], command: '{}'}}", write_to(&cluster, "east"));
    register(
        &cluster,
        "Service",
        "shop",
        &format!("{{regions: [east, west], active: [east], canary: {canary}}}"),
    );
    cluster.wait_until("three writes", || cluster.witness("count-east").len() > 3);
    wait_for_health(&cluster, "serving");
    cluster
}

fn wait_for_health(cluster: &Cluster, health: &str) -> Value {
    let show = || cluster.json(&["service", "show", "shop"]);
    cluster.wait_for(health, || {
        Some(show()).filter(|shown| shown["health"] == health && shown["canary"][0].is_object())
    })
}

fn wait_for_ended_outage(cluster: &Cluster) -> Value {
    cluster.wait_for("the end of the outage", || {
        Some(wait_for_health(cluster, "serving")["outages"][0].take())
            .filter(|one| one["ended_at"].is_string())
    })
}

#[test]
fn an_outage_that_only_the_canary_sees_has_a_receipt_in_spite_of_a_new_leader() {
    let mut cluster = start_shop("");
    std::fs::rename(cluster.path("count-east"), cluster.path("lost")).expect("the server ends");
    assert!(wait_for_health(&cluster, "down")["down_since"].is_string());
    cluster.replace_leader();
    let written = cluster.witness("lost").len();
    cluster.write("count-east", "\n");

    let outage = wait_for_ended_outage(&cluster);
    let receipt = &outage["receipts"][0];
    assert_eq!(
        (&receipt["acknowledged"], &receipt["missing"]),
        (&written.into(), &(written - 1).into()),
        "{outage}"
    );
    let shown = cluster.baton(&["service", "show", "shop"]).success().stdout;
    assert_contains(&shown, &["clients in north had no write for"]);
    assert_contains(&shown, &[&format!("{} of {written} writes of the canary are missing", written - 1)]);
    assert_contains(
        &cluster.baton(&["report", "objectives"]).success().stdout,
        &["service shop was available for"],
    );
}

#[test]
fn an_outage_does_not_end_because_its_only_sender_is_away() {
    let mut cluster = start_shop(SHORT_LEASES);
    std::fs::remove_file(cluster.path("count-east")).expect("the server ends");
    wait_for_health(&cluster, "down");
    cluster.kill_agent("n1");
    cluster.wait_until("no results", || cluster.json(&["service", "show", "shop"])["canary"][0].is_null());
    cluster.start_agent("n1");
    wait_for_health(&cluster, "down");
    let outages = cluster.wait_for("an open outage", || {
        let outages = cluster.json(&["service", "show", "shop"])["outages"].take();
        outages[0]["ended_at"].is_null().then_some(outages)
    });
    assert!(outages[0].is_object() && outages[1].is_null(), "{outages}");
}

#[test]
fn the_time_in_which_a_sender_was_frozen_is_in_no_receipt() {
    let cluster = start_shop(SHORT_LEASES);
    cluster.signal_agent("n1", Signal::STOP);
    cluster.wait_until("the end of its lease", || {
        cluster.json(&["cluster", "status"])["agents"][0]["status"] != "live"
    });
    std::fs::rename(cluster.path("count-east"), cluster.path("away")).expect("the server ends");
    cluster.signal_agent("n1", Signal::CONT);
    wait_for_health(&cluster, "down");
    std::fs::rename(cluster.path("away"), cluster.path("count-east")).expect("the server returns");

    let outage = wait_for_ended_outage(&cluster);
    assert_eq!(outage["receipts"], json!([]), "{outage}");
}

#[test]
fn a_canary_goes_on_without_coordinators() {
    let mut cluster = start_shop(SHORT_LEASES);
    (1..=3).for_each(|id| cluster.kill_server(id));
    let written = cluster.witness("count-east").len();
    cluster.wait_until("more writes than a lease has seconds", || {
        cluster.witness("count-east").len() > written + 8
    });
}

#[test]
fn a_canary_that_has_never_succeeded_is_a_problem_and_no_outage() {
    let cluster = start_shop("");
    let spec =
        "{regions: [east, west], active: [east], canary: {from: [north], command: 'echo mistyped; exit 1'}}";
    register(&cluster, "Service", "shop", spec);
    let shown = cluster.wait_for("the problem", || {
        Some(cluster.json(&["service", "show", "shop"]))
            .filter(|shown| shown["problems"].to_string().contains("has never succeeded"))
    });
    assert_contains(&shown["problems"].to_string(), &["mistyped"]);
    assert!(shown["health"] != "down" && shown["outages"][0].is_null(), "{shown}");
}

/// Runs a drill whose plan is this command. Its canary writes to the servers `a` and `b`, of which only `a` exists.
fn drill(command: &str, objectives: &str) -> (i32, Value) {
    let cluster = Cluster::start(&[("n1", "north")], "");
    cluster.write("count-a", "");
    let step = format!(
        "{{name: act, region: north, idempotent: false, command: 'cd {}; {command}'}}",
        cluster.file("")
    );
    cluster.plan("act", &format!("  drills: as-written\n  steps: [{step}]\n"));
    let canary = format!(
        "{{from: [north], targets: [a, b], command: '{}'}}",
        write_to(&cluster, "$BATON_PARAM_CANARY_TARGET")
    );
    register(&cluster, "Drill", "own", &format!("{{plan: act, canary: {canary}, objectives: {objectives}}}"));
    let output = cluster.baton(&["drill", "run", "own", "-o", "json"]);
    (output.code, output.json())
}

/// Waits in a step until a server has had five more writes.
fn await_writes(server: &str) -> String {
    format!("n=$(wc -l < count-{server}); until [ $(wc -l < count-{server}) -gt $((n + 5)) ]; do :; done")
}

#[test]
fn a_drill_passes_a_clean_switch() {
    let (code, report) = drill("flock count-a mv count-a count-b", "{gap: 5m, lostWrites: 0, overlap: 0s}");
    assert_eq!(
        (code, &report["canary"]["missing"], &report["canary"]["overlap_ms"]),
        (0, &0.into(), &0.into()),
        "{report}"
    );
}

#[test]
fn a_drill_fails_with_two_writers() {
    // Only punctual answers prove an overlap, and a busy machine can delay several in a row.
    let both = ["b", "a"].repeat(4).into_iter().map(await_writes).collect::<Vec<_>>().join("; ");
    let (code, report) = drill(&format!("cp count-a count-b; {both}; rm count-a"), "{overlap: 0s}");
    assert_eq!(code, 8, "{report}");
    assert_contains(&report["reason"].to_string(), &["several targets succeeded together"]);
}

#[test]
fn a_drill_fails_with_lost_writes() {
    let (code, report) =
        drill(&format!("{}; rm count-a; touch count-b", await_writes("a")), "{lostWrites: 2}");
    assert_eq!(code, 8, "{report}");
    assert_contains(
        &report["reason"].to_string(),
        &["acknowledged writes are missing, and the objective is 2"],
    );
}

#[test]
fn a_drill_that_avoids_every_step_that_is_not_idempotent_proves_nothing() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let steps = "[{name: check, region: west, idempotent: true, command: 'true'}, \
        {name: promote, region: west, idempotent: false, command: 'exit 0', inMode: {drill: {command: 'true', idempotent: true}}}]";
    cluster.plan("move", &format!("  objectives: {{rto: 5m}}\n  drills: as-written\n  steps: {steps}\n"));
    cluster.baton(&["drill", "run", "move"]).success();
    cluster.baton(&["plan", "get", "move", "--proven"]).with_code(3);
    assert_contains(
        &cluster.baton(&["run", "start", "move", "--wait"]).success().stderr,
        &["version 1 of move is not proven"],
    );
    assert!(!cluster.baton(&["run", "start", "move", "--wait"]).success().stderr.contains("not proven"));
}

#[test]
fn a_drill_proves_a_plan_only_with_all_work_of_its_mode() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    for (plan, keys, code) in [
        ("skipped", "modes: [graceful, ungraceful]", 3),
        ("replaced", "inMode: {drill: {noop: {}}}", 3),
        ("other-mode", "modes: [ungraceful]", 0),
    ] {
        let work = "region: west, idempotent: true, command: 'true'";
        let steps = format!("[{{name: check, {work}}}, {{name: switch, {work}, {keys}}}]");
        cluster.plan(plan, &format!("  objectives: {{rto: 5m}}\n  drills: as-written\n  steps: {steps}\n"));
        cluster.baton(&["drill", "run", plan]).success();
        cluster.baton(&["plan", "get", plan, "--proven"]).with_code(code);
    }
}

#[test]
fn a_report_lists_no_pages_of_other_runs() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    register(&cluster, "Notification", "oncall", "{on: [failed], command: 'true'}");
    for plan in ["other", "own"] {
        cluster.plan(plan, "  steps: [{name: act, region: west, idempotent: true, command: 'false'}]\n");
        cluster.baton(&["run", "start", plan]).success();
        cluster.wait_for_run(&format!("{plan}-1"), "failed");
    }
    let report = cluster.baton(&["run", "report", "own-1"]).stdout;
    assert!(report.contains("oncall got failed of own-1") && !report.contains("other-1"), "{report}");
}
