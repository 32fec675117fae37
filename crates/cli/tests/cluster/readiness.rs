//! Whether plans would work now.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use serde_json::Value;

use crate::support::Cluster;

/// Checks the plan until the first problem, or its absence, is as expected. An agent may be reconnecting.
fn wait_for_problem(cluster: &Cluster, expected: Option<&str>) -> Value {
    cluster.wait_for(expected.unwrap_or("the plan to be ready"), || {
        let output = cluster.baton(&["ready", "-o", "json"]);
        let plan = (output.code == 0).then(|| output.json()["plans"][0].clone())?;
        let what = plan["problems"][0]["what"].as_str().unwrap_or_default();
        let fits =
            expected.map_or(plan["ready"] == true, |text| plan["ready"] == false && what.contains(text));
        fits.then_some(plan)
    })
}

#[test]
fn each_repair_shows_the_next_problem_and_nothing_is_executed() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let [key, work, can] = ["key", "work", "can"].map(|name| cluster.file(name));
    let spec = format!(
        "  objectives: {{rto: 1h}}
  params: {{from: {{type: region}}}}
  ready: {{params: {{from: east}}}}
  steps:
    - name: promote
      region: west
      idempotent: false
      command: {{run: [./promote], workdir: {work}, secrets: {{KEY: 'file:{key}'}}}}
      ready: {{command: 'test -e {can} || {{ echo the standby is behind; exit 1; }}'}}
"
    );
    cluster.plan("shop", &spec);
    let plan = wait_for_problem(&cluster, Some("cannot be read on the agent"));
    assert_eq!((&plan["if_lost"], &plan["problems"][0]["agent"]), (&"east".into(), &"w1".into()));
    cluster.baton(&["ready", "--strict"]).with_code(3);
    let misspelt = cluster.baton(&["ready", "--if-lost", "eats"]);
    assert!(misspelt.stderr.contains("region eats has never had"), "{}", misspelt.stderr);

    let nothing_lost = cluster.json(&["ready", "--if-lost", "none"]);
    assert!(nothing_lost["plans"][0]["if_lost"].is_null(), "{nothing_lost}");

    fs::write(&key, "open-sesame").unwrap();
    wait_for_problem(&cluster, Some("the working directory"));
    fs::create_dir(&work).unwrap();
    wait_for_problem(&cluster, Some("./promote does not exist"));
    let program = cluster.path("work/promote");
    fs::write(&program, "#!/no/such/shell\n").unwrap();
    wait_for_problem(&cluster, Some("./promote is not executable"));
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    wait_for_problem(&cluster, Some("needs the interpreter /no/such/shell"));
    fs::write(&program, "#!/bin/sh\ntouch executed\n").unwrap();
    wait_for_problem(&cluster, Some("the standby is behind"));
    fs::write(&can, "").unwrap();
    assert!(wait_for_problem(&cluster, None)["p50_ms"].is_u64());
    assert!(!cluster.path("work/executed").exists());
}

#[test]
fn the_leader_notices_a_problem_and_notifies() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let messages = cluster.file("messages");
    let notification = format!(
        "apiVersion: baton/v1\nkind: Notification\nmetadata: {{name: page}}\nspec:
  on: [not_ready]
  command: 'echo \"$BATON_PARAM_PLAN: $BATON_PARAM_REASON\" >>{messages}'\n"
    );
    cluster.register("notification", "page", &notification);
    let step = "{name: promote, region: west, idempotent: true, command: 'no-such-tool --now'}";
    cluster.plan("shop", &format!("  ready: {{every: 1s}}\n  steps: [{step}]\n"));
    cluster.wait_until("the notification", || {
        fs::read_to_string(&messages)
            .is_ok_and(|text| text.contains("shop: no-such-tool is not installed on w1"))
    });
}

#[test]
fn a_run_that_waits_for_a_person_does_not_stop_the_checks_of_other_plans() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let waiting =
        cluster.run_plan("mail", "  steps: [{name: call, manual: Call the vendor., timeout: 4h}]\n");
    cluster.wait_for_step(&waiting, "call", "awaiting_approval");
    let step = "{name: promote, region: west, idempotent: true, command: 'no-such-tool --now'}";
    cluster.plan("shop", &format!("  objectives: {{rto: 1h}}\n  steps: [{step}]\n"));
    wait_for_problem(&cluster, Some("no-such-tool is not installed"));
}

#[test]
fn a_service_is_checked_for_the_loss_of_the_region_in_which_it_is_active() {
    let cluster = Cluster::start(&[("e1", "east"), ("w1", "west")], "");
    let service = "{apiVersion: baton/v1, kind: Service, metadata: {name: shop}, \
        spec: {regions: [east, west], active: [east], limits: {atMost: 1}}}";
    cluster.register("service", "shop", service);
    let refused = cluster.baton(&["ready", "--strict"]).with_code(3);
    assert!(refused.stdout.contains("no plan would move shop out of east"), "{}", refused.stdout);
    let shown = cluster.baton(&["service", "show", "shop"]).stdout;
    assert!(shown.contains("next: baton plan new"), "{shown}");

    let spec = r#"  ready: {every: 1s}
  params:
    from: {type: region, default: "${services.shop.active}"}
    to: {type: region, default: "${services.shop.standby}"}
  steps:
    - {name: fence, region: "${params.to}", deactivates: {service: shop, region: "${params.from}"}, idempotent: true, command: 'true'}
    - name: promote
      needs: [fence]
      region: ${params.to}
      activates: shop
      idempotent: true
      command: 'true'
      ready: {command: 'test $BATON_REGION = west'}
"#;
    cluster.plan("move", spec);
    let recorded = || cluster.json(&["service", "show", "shop"])["if_lost"].clone();
    cluster.wait_until("the first result", || recorded()["east"]["ready"] == true);
    assert!(recorded()["east"]["p50_ms"].is_u64());
    cluster.baton(&["plan", "simulate", "move", "--draws", "10"]).success();

    cluster.wait_for_run(&cluster.run("move"), "succeeded");
    assert_ne!(recorded()["west"]["ready"], true);
    let row = cluster.wait_for("the result for the way back", || {
        Some(cluster.json(&["ready"])["services"][0].clone()).filter(|row| row["ready"] == false)
    });
    assert_eq!(recorded()["west"]["ready"], false);
    assert_eq!([&row["service"], &row["if_lost"], &row["plan"]], ["shop", "west", "move"]);
    assert_eq!(row["problems"][0]["agent"], "e1");
    let runbook = cluster.baton(&["plan", "runbook", "move"]).success().stdout;
    assert!(runbook.contains("baton service set shop east active"), "{runbook}");
}

#[test]
fn a_yes_is_withdrawn_while_nothing_confirms_it() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let [script, gate] = ["go.sh", "gate"].map(|name| cluster.file(name));
    let step = format!("{{name: a, region: west, idempotent: true, command: [timeout, '5', sh, {script}]}}");
    cluster.plan("shop", &format!("  ready: {{every: 1s}}\n  locks: [db]\n  steps: [{step}]\n"));
    wait_for_problem(&cluster, Some("go.sh does not exist"));
    // A start does not wait long for its warning.
    cluster.wait_until("the warning", || {
        cluster
            .baton(&["run", "start", "shop", "--wait"])
            .stderr
            .contains("the plan may not work: a: the script")
    });
    fs::write(&script, "").unwrap();
    let recorded = || cluster.json(&["ready", "--stale"])["plans"][0].clone();
    cluster.wait_until("a yes", || recorded()["ready"] == true);
    assert_eq!(recorded()["checked_in_part"][0], "a");

    let command = format!("until test -e {gate}; do sleep 0.1; done");
    let steps = format!("  steps: [{{name: a, region: west, idempotent: true, command: '{command}'}}]\n");
    let other = cluster.run_plan("other", &steps);
    cluster.wait_for_step(&other, "a", "running");
    cluster.baton(&["ready", "shop", "--strict"]).success();
    let busy = cluster.run_plan("busy", &format!("  locks: [db]\n{steps}"));
    cluster.wait_for_step(&busy, "a", "running");
    cluster.baton(&["ready", "shop", "--strict"]).with_code(3);
    cluster.wait_until("the end of the yes", || recorded()["ready"].is_null());
    fs::write(&gate, "").unwrap();
    cluster.wait_until("a new yes", || recorded()["ready"] == true);
}
