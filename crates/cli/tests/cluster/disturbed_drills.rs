//! Drills of a plan that lose the leader, or are shuffled.

use serde_json::json;

use crate::support::Cluster;

#[test]
fn even_the_shortest_step_spans_the_loss_of_the_leader() {
    let cluster = Cluster::start(&[("w1", "west")], "drills = true\n");
    let effects = cluster.data_dir("w1").join("effects");
    let command = format!("echo $BATON_RUN >> {}", effects.display());
    cluster.plan(
        "shop",
        &format!("  steps: [{{name: promote, region: west, idempotent: false, command: '{command}'}}]\n"),
    );
    cluster
        .baton(&["drill", "run", "shop", "--lose-leader", "demote"])
        .fails_with(2, "its steps are: promote");

    for how in ["transfer", "partition", "kill"] {
        cluster.wait_until("all coordinators", || {
            let status = cluster.json(&["cluster", "status"]);
            status["members"].as_array().unwrap().iter().all(|member| member["reachable"] == true)
        });
        let report = cluster.json(&["drill", "run", "shop", "--lose-leader", "promote", "--how", how]);
        assert_eq!(
            (&report["verdict"], &report["steps"][0]["effects"]),
            (&json!("passed"), &json!(1)),
            "{report}"
        );
        assert!(report["gap_ms"].is_u64(), "{report}");
    }
    assert_eq!(std::fs::read_to_string(effects).unwrap(), "shop-1\nshop-2\nshop-3\n");
}

#[test]
fn a_shuffle_finds_a_missing_need() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let file = format!("{}/$BATON_RUN", cluster.data_dir("w1").display());
    let step = "region: west, idempotent: true, retry: {attempts: 1}";
    let fetch = format!("{{name: fetch, {step}, command: 'touch {file}'}}");
    let promote = format!("{{name: promote, {step}, command: 'test -e {file}'}}");
    cluster.plan(
        "shop",
        &format!("  limits: {{parallel: 1}}\n  onFailure: stop\n  steps: [{fetch}, {promote}]\n"),
    );
    cluster.baton(&["run", "start", "shop", "--wait"]).success();

    let report = cluster.baton(&["drill", "run", "shop", "--shuffle", "-o", "json"]).with_code(8).json();
    let found = ["step", "kind", "others", "compared_with"].map(|field| &report["suspects"][0][field]);
    assert_eq!(json!(found), json!(["promote", "order", ["fetch"], "shop-1"]), "{report}");
    assert_eq!(cluster.json(&["drill", "report", "shop-2"])["suspects"], report["suspects"]);
}
