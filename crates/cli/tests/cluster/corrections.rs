//! Corrections of runs, with a target that counts.

use crate::console::get;
use crate::support::Cluster;

#[test]
fn a_typo_after_the_promotion_is_corrected_and_the_target_counts_one_promotion() {
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    let console = cluster.enable_console(1);
    cluster.wait_until_ready();
    let spec = r#"  params: {zone: {type: string, default: shpo}}
  steps:
    - {name: promote, region: west, idempotent: false, command: 'echo promoted >> TARGET'}
    - {name: repoint, needs: [promote], region: west, idempotent: true, command: [test, "${params.zone}", "=", shop]}
    - {name: verify, needs: [repoint], region: west, idempotent: true, command: 'ture'}
"#.replace("TARGET", &cluster.file("target"));
    let run = cluster.run_plan("shop", &spec);
    cluster.wait_for_run(&run, "failed");
    let shown = cluster.baton(&["run", "show", &run]).stdout;
    assert!(shown.contains("the command of repoint:\n  test shpo"), "{shown}");
    cluster.wait_until("the command on the page", || {
        get(&console, "/runs/shop-1").text.contains("<pre>test shpo")
    });

    let retry =
        |flags: &[&str]| cluster.baton(&[&["run", "retry", &run, "--reason", "a typo"], flags].concat());
    assert!(retry(&["--param", "zone=shop", "--dry-run"]).success().stdout.contains("shpo → shop"));
    assert_eq!(cluster.state(&run)["status"], "failed");
    retry(&["--param", "zone=shop"]).success();
    cluster.wait_for_step(&run, "verify", "failed");
    retry(&["--param", "zone=other"]).fails_with(7, "`repoint` would change, and it has succeeded");
    cluster.plan("shop", &spec.replace("'ture'", "'true'"));
    retry(&["--plan-version", "2"]).success();
    assert_eq!(cluster.wait_for_run(&run, "succeeded")["plan_version"], 2);
    assert_eq!(cluster.witness("target"), ["promoted"]);
}

#[test]
fn a_correction_that_leaves_the_run_paused_is_no_success() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let child = r#"  params: {zone: {type: string}}
  onFailure: undo
  steps:
    - {name: fence, region: west, idempotent: true, command: 'true', undo: {command: 'true', idempotent: true}}
    - {name: repoint, needs: [fence], region: west, idempotent: true, command: [test, "${params.zone}", "=", shop]}
"#;
    cluster.plan("move", child);
    let run = cluster.run_plan(
        "site",
        "  onFailure: pause\n  steps: [{name: db, plan: {name: move, params: {zone: shpo}}}]\n",
    );
    cluster.wait_for_run(&run, "paused");
    cluster
        .baton(&["run", "retry", &run, "db", "--param", "zone=shop", "--reason", "a typo"])
        .fails_with(7, "still paused");
}
