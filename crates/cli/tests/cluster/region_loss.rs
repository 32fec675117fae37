//! A whole region falls silent, its coordinator and its agents included.

use crate::support::marks::text;
use crate::support::{Cluster, REGIONS, SHORT_LEASES};

/// Everything in east dies at once.
fn lose_east(cluster: &mut Cluster) {
    cluster.kill_server(1);
    cluster.lose_host("east-1");
}

fn status_of(cluster: &Cluster, region: &str) -> String {
    let regions = cluster.json(&["region", "list"]);
    let regions = regions["regions"].as_array().expect("regions").clone();
    let found = regions.iter().find(|one| one["region"] == region).expect("the region");
    text(found, "status").to_owned()
}

/// A plan that turns east off once it is silent. `off` is the switch, and `is-off` is what it did.
fn plan(cluster: &Cluster) -> String {
    let (switched, off) = (cluster.file("switched"), cluster.file("is-off"));
    let spec = format!(
        r#"  regionLoss: {{after: 1s, agree: 2}}
  params: {{from: {{type: region, default: east}}, to: {{type: region, default: west}}}}
  steps:
    - {{name: stop, region: "${{params.from}}", idempotent: false, command: '{stop}', probe: {{command: "true"}}}}
    - name: power-off
      region: "${{params.to}}"
      modes: [ungraceful]
      isolates: "${{params.from}}"
      idempotent: true
      command: "echo off >> {switched}"
      probe: {{command: "test -e {off}"}}
    - {{name: promote, needs: [stop, power-off], region: "${{params.to}}", idempotent: false, command: '{promote}'}}
"#,
        stop = cluster.mark("stopping") + "; " + &cluster.blocking_command("stop"),
        promote = cluster.mark("promoted"),
    );
    cluster.plan("shop", &spec)
}

#[test]
fn a_silent_region_is_isolated_and_the_run_continues_without_a_person() {
    let mut cluster = Cluster::start(&REGIONS, SHORT_LEASES);
    let run = cluster.run_with(&plan(&cluster), &["--mode", "graceful"]);
    cluster.wait_for_witness("stopping");
    lose_east(&mut cluster);
    // The switch was asked, and does nothing yet: the region is not isolated, and nothing is promoted.
    cluster.wait_until("the switch to be used", || cluster.path("switched").exists());
    cluster.wait_for_step(&run, "power-off", "probing");
    assert_eq!(status_of(&cluster, "east"), "silent");
    assert_eq!(cluster.witness("promoted").len(), 0);
    cluster.release("is-off");
    cluster.wait_for_run(&run, "succeeded");
    assert_eq!(cluster.witness("promoted").len(), 1);
    assert_eq!(status_of(&cluster, "east"), "isolated");
    cluster.start_server(1);
    cluster.start_agent("east-1");
    cluster.wait_until("east to take part again", || status_of(&cluster, "east") == "live");
}

#[test]
fn an_escalation_warns_that_it_isolates_a_region_that_answers() {
    let cluster = Cluster::start(&REGIONS, "");
    cluster.baton(&["run", "start", &plan(&cluster), "--mode", "graceful"]).success();
    let escalated = cluster.baton(&["run", "escalate", "shop-1"]).success();
    assert!(escalated.stderr.contains("BEWARE: region east answers"), "{escalated:?}");
    cluster.release("stop");
}

#[test]
fn a_run_that_waits_for_a_region_asks_for_a_person() {
    let mut cluster = Cluster::start(&REGIONS, SHORT_LEASES);
    let spec = "  regionLoss: {after: 1s}\n  steps: [{name: fence, region: east, idempotent: true, command: \"true\"}]\n";
    let plan = cluster.plan("fence", spec);
    lose_east(&mut cluster);
    cluster.baton(&["run", "start", &plan, "--wait"]).fails_with(6, "baton region declare-lost east");
    cluster.baton(&["region", "declare-lost", "east", "--reason", "it burns"]).success();
    cluster.baton(&["run", "wait", "fence-1"]).success();
}
