//! The loss of a copy whose probes report positions. Files stand for the two servers.

use std::fs;

use serde_json::Value;

use crate::support::Cluster;

/// A cluster with the dataset `orders`, whose copy has caught up at position 10, and a plan that stops and promotes.
pub(crate) fn start(stop: &str) -> Cluster {
    let cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], "");
    let [east, west, file] = ["east", "west", "orders.yaml"].map(|name| cluster.file(name));
    for server in ["east", "west"] {
        write(&cluster, server, 10);
    }
    let copy = |server: &str| format!("{{by: log, behind: {{command: 'cat {server} >> $BATON_OUTPUT'}}}}");
    let spec = format!(
        "{{home: east, objectives: {{rpo: 10s}}, copies: {{east: {}, west: {}}}}}",
        copy(&east),
        copy(&west)
    );
    fs::write(
        &file,
        format!("{{apiVersion: baton/v1, kind: Dataset, metadata: {{name: orders}}, spec: {spec}}}"),
    )
    .unwrap();
    cluster.baton(&["data", "register", &file]).success();
    let spec = format!(
        "  data: [orders]
  steps:
    - name: stop
      region: east
      idempotent: true
      command: 'rm {east}; printf \"%s\\n\" {stop} >> $BATON_OUTPUT'
      undo: {{idempotent: true, command: 'true'}}
    - {{name: ask, needs: [stop], approval: {{message: Promote}}}}
    - {{name: promote, needs: [ask], region: west, idempotent: true, command: 'true'}}
"
    );
    cluster.plan("move", &spec);
    wait_for_copy(&cluster, "the copy to catch up", |copy| copy["loss_ms"] == 0 && copy["reported"] == false);
    cluster.baton(&["run", "start", "move"]).success();
    cluster.wait_for_step("move-1", "ask", "awaiting_approval");
    cluster
}

fn write(cluster: &Cluster, server: &str, position: u64) {
    let new = cluster.file("new");
    fs::write(&new, format!("position={position}\nlineage=shop/1\n")).unwrap();
    fs::rename(new, cluster.file(server)).unwrap();
}

fn wait_for_copy(cluster: &Cluster, what: &str, fits: impl Fn(&Value) -> bool) {
    cluster.wait_until(what, || fits(&cluster.json(&["data", "show", "orders"])["copies"][0]));
}

fn promote(cluster: &Cluster) -> Value {
    cluster.baton(&["run", "approve", "move-1", "ask"]).success();
    cluster.wait_for_run("move-1", "succeeded")["promotions"][0].clone()
}

#[test]
fn a_promotion_measures_again_and_finds_the_final_position() {
    let cluster = start("final_lineage=shop/1 final_position=20");
    write(&cluster, "west", 20);
    let moved = promote(&cluster);
    assert_eq!((&moved["loss_ms"], &moved["loss_if_writing_ms"]), (&0.into(), &0.into()), "{moved}");
}

#[test]
fn a_copy_without_the_final_position_loses_the_time_until_the_stop() {
    let moved = promote(&start("final_lineage=shop/1 final_position=20"));
    assert!(moved["loss_ms"].as_u64() > Some(0), "{moved}");
    assert_eq!(moved["loss_if_writing_ms"], moved["loss_ms"]);
}

#[test]
fn the_stop_of_another_server_proves_nothing() {
    let moved = promote(&start("final_lineage=mail/1 final_position=10"));
    assert!(moved["loss_ms"].as_u64() > Some(0) && moved["loss_if_writing_ms"].is_null(), "{moved}");
}

#[test]
fn a_final_position_below_an_earlier_one_proves_nothing() {
    let moved = promote(&start("final_lineage=shop/1 final_position=5"));
    assert!(moved["loss_ms"].as_u64() > Some(0), "{moved}");
}

#[test]
fn the_stop_of_a_clone_in_another_run_proves_nothing() {
    let cluster = start("final_lineage=shop/1 final_position=20");
    let stop = "printf \"%s\\n\" final_lineage=shop/1 final_position=10 >> $BATON_OUTPUT";
    let steps = format!(
        "{{name: stop, region: east, idempotent: true, command: '{stop}'}}, {{name: ask, needs: [stop], approval: {{message: Go}}}}"
    );
    cluster.plan("staging", &format!("  steps: [{steps}]\n"));
    cluster.baton(&["run", "start", "staging"]).success();
    cluster.wait_for_step("staging-1", "ask", "awaiting_approval");
    assert!(promote(&cluster)["loss_ms"].as_u64() > Some(0));
}

#[test]
fn the_final_position_is_void_once_the_home_answers_again() {
    let cluster = start("final_lineage=shop/1 final_position=10");
    wait_for_copy(&cluster, "an exact loss", |copy| copy["loss_ms"] == 0);
    write(&cluster, "east", 30);
    wait_for_copy(&cluster, "a loss", |copy| copy["loss_ms"].as_u64() > Some(0));
}

#[test]
fn the_final_position_is_void_once_the_stop_is_undone() {
    let cluster = start("final_lineage=shop/1 final_position=10");
    wait_for_copy(&cluster, "an exact loss", |copy| copy["loss_ms"] == 0);
    cluster.baton(&["run", "undo", "move-1", "--reason", "not today"]).success();
    wait_for_copy(&cluster, "a loss", |copy| copy["loss_ms"].as_u64() > Some(0));
}

#[test]
fn a_gate_waits_for_no_regular_measurement() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let [hanging, healed, file] = ["hanging", "healed", "data.yaml"].map(|name| cluster.file(name));
    let command = format!(
        "test -e {healed} || {{ echo >> {hanging}; while test -e {hanging}; do sleep 1; done; }}; echo behind_ms=0 >> $BATON_OUTPUT"
    );
    let spec = format!(
        "{{home: east, copies: {{west: {{by: log, behind: {{command: '{command}', timeout: 5m}}}}}}}}"
    );
    for number in 0..10 {
        let text =
            format!("{{apiVersion: baton/v1, kind: Dataset, metadata: {{name: d{number}}}, spec: {spec}}}");
        fs::write(&file, text).unwrap();
        cluster.baton(&["data", "register", &file]).success();
    }
    cluster.wait_until("eight probes that hang", || fs::read(&hanging).is_ok_and(|lines| lines.len() >= 8));
    fs::write(&healed, "").unwrap();
    let run = cluster.run_plan(
        "move",
        "  data: [d9]\n  steps: [{name: accept, gate: 'data.d9.west.loss_ms <= 1000.0'}]\n",
    );
    cluster.wait_for_run(&run, "succeeded");
}
