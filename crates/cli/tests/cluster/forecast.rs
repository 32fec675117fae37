//! Forecasts from what steps took before.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::console::get;
use crate::support::marks::assert_contains;
use crate::support::{Cluster, run_baton};

#[test]
fn a_forecast_uses_what_steps_took_in_earlier_runs() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let plan = cluster.plan(
        "shop",
        "  objectives: {rto: 10m}\n  steps:\n    - {name: a, region: west, idempotent: true, estimate: 1h, timeout: 9h, command: 'true'}\n    - {name: b, region: west, estimate: 1h, timeout: 9h, wait: {until: {command: 'true'}, every: 50ms}}\n",
    );
    let simulate = ["plan", "simulate", "shop", "--draws", "50", "-o", "json"];
    let forecast = |flags: &[&str]| cluster.baton(&[&simulate, flags].concat());
    let before = forecast(&[]).success().json();
    assert_eq!(before["steps"][0]["from"], "estimate", "{before}");
    assert_eq!(before["chance_met"], 0.0, "{before}");
    forecast(&["--strict"]).with_code(3);
    for _ in 0..8 {
        cluster.run_to_end(&plan, 0);
    }
    let after = forecast(&[]).success().json();
    for step in 0..2 {
        let step = &after["steps"][step];
        assert_eq!((&step["from"], &step["samples"]), (&"history".into(), &8.into()), "{step}");
    }
    assert!(after["p50_ms"].as_u64() < Some(60_000), "{after}");

    let history = cluster.baton(&["plan", "history", "shop", "--csv"]).success().stdout;
    assert_eq!(history.lines().filter(|line| line.starts_with("a,shop-")).count(), 8, "{history}");
    cluster.plan("never", "  steps: [{name: a, wait: 1s}]\n");
    let objectives = cluster.json(&["report", "objectives"]);
    assert_eq!(objectives["plans"][0]["plan"], "never");
    assert_eq!(objectives["plans"][0]["last_run"], serde_json::Value::Null);
    assert_eq!(objectives["plans"][1]["met"], 1.0, "{objectives}");
    // Without a cluster, a file has its estimates.
    let file = cluster.file("shop.yaml");
    let alone = run_baton(&["plan", "simulate", &file, "--draws", "20"], &[]).success();
    assert!(alone.stdout.contains("0 % of the runs meet the objective of 10 min"), "{alone:?}");
}

#[test]
fn readiness_simulations_and_the_console_forget_the_times_of_a_changed_step() {
    let mut cluster = Cluster::start(&[("w1", "west")], "");
    let console = cluster.enable_console(1);
    let register = |command: &str| {
        let step = format!(
            "name: a, region: west, idempotent: true, estimate: 1h, timeout: 9h, command: '{command}'"
        );
        cluster.plan("shop", &format!("  objectives: {{rto: 10m}}\n  steps: [{{{step}}}]\n"))
    };
    let are_quick = || {
        let simulated = cluster.json(&["plan", "simulate", "shop", "--draws", "20"]);
        let ready = cluster.json(&["ready", "shop"]);
        [&simulated["p50_ms"], &ready["plans"][0]["p50_ms"]]
            .map(|ms| ms.as_u64().unwrap_or_else(|| panic!("{ready}")) < 600_000)
    };
    let plan = register("true");
    for _ in 0..8 {
        cluster.run_to_end(&plan, 0);
    }
    assert_eq!(are_quick(), [true, true]);
    assert_contains(&get(&console, "/plans/shop/forecast").text, &[" 100\u{a0}% of runs meet"]);
    register("sleep 3600");
    assert_eq!(are_quick(), [false, false]);
    assert_contains(&get(&console, "/plans/shop/forecast").text, &[" 0\u{a0}% of runs meet"]);
}

#[test]
fn a_run_knows_how_long_it_takes_and_that_its_objective_is_missed() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let go = cluster.file("go");
    let spec = format!(
        "  objectives: {{rto: 2s}}\n  steps:\n    - {{name: a, region: west, idempotent: true, estimate: 1h, timeout: 9h, command: 'until test -e {go}; do sleep 0.05; done'}}\n"
    );
    let run = cluster.run_plan("slow", &spec);
    let forecast = cluster.wait_for("a forecast", || {
        Some(cluster.show(&run)["forecast"].clone()).filter(|forecast| !forecast.is_null())
    });
    assert_eq!((&forecast["chance_met"], &forecast["runs"]), (&0.0.into(), &0.into()), "{forecast}");
    assert!(forecast["p50_ms"].as_u64() > Some(1_800_000), "{forecast}");
    // A busy coordinator answers without the remaining time.
    let shown = cluster.wait_for("the remaining time", || {
        let shown = cluster.baton(&["run", "show", &run]).success().stdout;
        Some(shown).filter(|shown| !shown.contains("for the whole recovery"))
    });
    assert!(shown.matches("90 % within").count() == 1 && shown.contains("objective of 2 s"), "{shown}");
    cluster.wait_until("the objective is missed", || {
        cluster.event_kinds(&run).contains(&"objective_missed".into())
    });
    cluster.release("go");
    let ended = cluster.wait_for_run(&run, "succeeded");
    assert_eq!((&ended["forecast"], &ended["remaining"]), (&forecast, &().into()), "it never changes");
    assert_review_flow(&cluster, &run);
}

#[test]
fn people_are_notified_before_an_objective_is_missed() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let (go, told) = (cluster.file("go"), cluster.path("told"));
    let text = format!(
        "apiVersion: baton/v1\nkind: Notification\nmetadata: {{name: oncall}}\nspec:\n  on: [objective_at_risk]\n  command: [sh, -c, 'echo \"$1\" >> {}', sh, \"${{params.reason}}\"]\n",
        told.display()
    );
    cluster.register("notification", "oncall", &text);
    let spec = format!(
        "  objectives: {{rto: 10m}}\n  steps:\n    - {{name: a, region: west, idempotent: true, estimate: 1h, timeout: 9h, command: 'until test -e {go}; do sleep 0.05; done'}}\n"
    );
    let run = cluster.run_plan("slow", &spec);
    let reason = cluster
        .wait_for("a message", || std::fs::read_to_string(&told).ok().filter(|text| text.ends_with('\n')));
    assert!(reason.contains("will probably take") && reason.contains("its objective is 10m"), "{reason}");
    cluster.release("go");
    cluster.wait_for_run(&run, "succeeded");
    let kinds = cluster.event_kinds(&run);
    let of_objective = kinds.iter().filter(|kind| kind.starts_with("objective"));
    assert_eq!(of_objective.count(), 1, "it was kept in the end: {kinds:?}");
}

/// A run that missed its objective needs a review, whose actions are followed to their end.
fn assert_review_flow(cluster: &Cluster, run: &str) {
    let folder = cluster.file("reviews");
    std::fs::create_dir(&folder).expect("a folder");
    let reviews = ["report", "reviews", &folder, "--since", "1h", "-o", "json"];
    let ask = |flags: &[&str]| cluster.baton(&[&reviews, flags].concat());
    let found = ask(&["--strict"]).success().json();
    let open = &found["unreviewed"][0];
    assert_eq!((&open["run"], &open["why"]), (&run.into(), &"it missed its objective".into()), "{found}");
    ask(&["--strict", "--within", "0s"]).with_code(3);
    let report = cluster.baton(&["run", "report", run]).success().stdout;
    let write = |action: &str| cluster.write("reviews/slow.md", &report.replacen("| | | | |", action, 1));
    write("| look at the step | ana | 2026-01-31 | |");
    let found = ask(&[]).success().json();
    assert_eq!(found["reviews"][0]["actions"][0]["status"], "late", "{found}");
    assert_eq!(found["unreviewed"], serde_json::json!([]));
    ask(&["--strict"]).with_code(3);
    write("| look at the step | ana | 2026-01-31 | yes |");
    ask(&["--strict"]).success();
}

#[test]
fn a_report_has_the_facts_and_keeps_text_text() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let plan = cluster.plan(
        "shop",
        "  objectives: {rto: 10m}\n  steps:\n    - {name: ok, approval: {message: go?}}\n    - {name: a, needs: [ok], region: west, idempotent: true, command: 'true'}\n    - {name: side, region: west, idempotent: true, command: 'true'}\n",
    );
    let run = cluster.run(&plan);
    cluster.wait_for_step(&run, "ok", "awaiting_approval");
    // If it ended last, it would be the critical path.
    cluster.wait_for_step(&run, "side", "succeeded");
    cluster.baton(&["run", "approve", &run, "ok", "--reason", "<script>alert(1)</script> | sure"]).success();
    cluster.wait_for_run(&run, "succeeded");
    let report = |format: &str| cluster.baton(&["run", "report", &run, "--format", format]).success().stdout;
    let text = report("md");
    assert!(text.contains("within the objective of 10 min") && text.contains("ok → a\n"), "{text}");
    assert!(text.contains("&lt;script>alert(1)&lt;/script> \\| sure"), "{text}");
    let page = report("html");
    assert!(page.contains("&lt;script&gt;alert(1)") && !page.contains("<script"), "{page}");
    let graph =
        page.split_once("svg+xml;base64,").and_then(|(_, after)| after.split_once('"')).expect("a graph").0;
    let graph = String::from_utf8(STANDARD.decode(graph).expect("base64")).expect("UTF-8");
    assert!(graph.starts_with("<svg ") && graph.contains("side"), "{graph}");
    let json = report("json");
    assert!(json.contains("\"objective_met\": true"));
    let output = |format: &str| cluster.baton(&["run", "report", &run, "-o", format]).success().stdout;
    assert_eq!(output("json"), json);
    assert!(output("yaml").contains("objective_met: true"));

    // Anybody can check it later, also without the cluster.
    let verified = cluster.json(&["run", "verify", &run]);
    let verify = |text: &str| {
        run_baton(&["run", "verify", "--file", &cluster.write("report.json", text), "-o", "json"], &[])
    };
    assert_eq!(verify(&json).success().json(), verified);
    assert!(verified["events"].as_u64() > Some(5), "{verified}");
    verify(&json.replace("| sure", "| never")).fails_with(1, "was changed");
    let status = |status: &str| format!("\"status\": \"{status}\",\n  \"reason\"");
    verify(&json.replace(&status("succeeded"), &status("failed"))).with_code(1);
    verify("no report").with_code(2);
}

#[test]
fn plans_are_compared_by_costs_and_steps_without_practice_are_named() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let step = |rest: &str| {
        format!(
            "  steps:\n    - {{name: a, region: west, idempotent: true, command: 'echo seconds=3 >> $BATON_OUTPUT'}}\n{rest}"
        )
    };
    let quick =
        step("    - {name: fits, needs: [a], gate: 'double(steps.a.outputs.seconds) <= objectives.rpo'}\n");
    let quick = cluster.plan("quick", &format!("  objectives: {{rto: 10m, rpo: 5s}}\n{quick}"));
    cluster.run_to_end(&quick, 0);
    let odd = "    - {name: odd, needs: [a], when: run.drill, region: west, idempotent: true, estimate: 2h, timeout: 9h, command: 'true'}\n";
    let slow = cluster.plan("slow", &step(odd));
    cluster.run_to_end(&slow, 0);
    let costs = ["--outage-cost", "3600", "--running-cost", "quick=10", "--running-cost", "slow=1"];
    let told = cluster.baton(&[&["plan", "compare", "quick", "slow", "-o", "json"], &costs[..]].concat());
    let told = told.success().json();
    let quick = &told["plans"][0];
    assert_eq!((&quick["data_loss_ms"], &quick["rpo_ms"]), (&3000.into(), &5000.into()), "{told}");
    assert!(quick["cost_a_year"].as_f64() >= Some(120.0), "{told}");
    cluster.baton(&["plan", "compare", "quick", "slow", "--running-cost", "other=1"]).with_code(2);

    let inventory = cluster.write("services.txt", "# ours\r\nQuick\r\nbilling\r\n");
    let report = cluster.baton(&["report", "objectives", "--inventory", &inventory]).success().stdout;
    assert!(report.contains("slow: never exercised: odd\n"), "{report}");
    assert!(report.contains("no plan covers: billing\n"), "{report}");
    cluster.baton(&["report", "objectives", "--inventory", &inventory, "--strict"]).with_code(3);
    cluster.baton(&["report", "objectives", "--strict"]).success();
}

#[test]
fn the_report_of_an_automatic_run_has_its_real_path_its_outage_and_the_accepted_loss() {
    let cluster = Cluster::start(&[("w1", "west")], "");
    let spec = "  objectives: {rto: 10m, rpo: 2s}
  steps:
    - {name: slow-by-estimate, region: west, idempotent: true, estimate: 1m, command: 'true'}
    - {name: lag, region: west, idempotent: true, estimate: 1s, command: 'echo seconds=3 >> $BATON_OUTPUT'}
    - {name: loss, needs: [lag], gate: 'double(steps.lag.outputs.seconds) <= objectives.rpo'}
    - {name: promote, needs: [slow-by-estimate, loss], region: west, idempotent: true, command: 'true'}
";
    cluster.plan("shop", spec);
    let text = "{apiVersion: baton/v1, kind: Trigger, metadata: {name: down}, spec: {when: {signal: {alertname: Down}}, then: {plan: shop, start: run}}}";
    cluster.register("trigger", "down", text);
    cluster.baton(&["report", "objectives", "--strict"]).with_code(3);
    cluster.baton(&["signal", "send", "Down"]).success();
    cluster.wait_for_step("shop-1", "slow-by-estimate", "succeeded");
    cluster.wait_for_step("shop-1", "loss", "awaiting_approval");
    assert_eq!(cluster.show("shop-1")["critical_path"], serde_json::json!(["slow-by-estimate", "promote"]));

    let complete = |line: &str| cluster.baton(&["completion", "bash", "--line", line]);
    for (line, name) in [
        ("baton run show s", "shop-1\n"),
        ("baton run override shop-1 lo", "loss\n"),
        ("baton run start s", "shop\n"),
    ] {
        cluster.wait_until("the name is completed in time", || complete(line).success().stdout == name);
    }

    let accept = ["run", "override", "shop-1", "loss", "--reason", "east is gone", "--operator", "ada"];
    cluster.baton(&accept).success();
    let ended = cluster.wait_for_run("shop-1", "succeeded");
    assert_eq!(ended["critical_path"], serde_json::json!(["lag", "loss", "promote"]));
    assert_eq!(ended["steps"][0]["critical"], false);
    let report = cluster.baton(&["run", "report", "shop-1"]).success().stdout;
    assert_contains(&report, &["lag → loss → promote", "since the outage began"]);
    assert_contains(&report, &["above the objective of 2 s; accepted by ada"]);
    // An accepted loss still misses the objective.
    cluster.baton(&["report", "objectives", "--strict"]).fails_with(3, "did not meet its objective");
    let objectives = cluster.json(&["report", "objectives"]);
    assert_eq!(
        (&objectives["plans"][0]["rpo_ms"], &objectives["plans"][0]["worst_loss_ms"]),
        (&2000.into(), &3000.into())
    );
    assert_eq!(objectives["plans"][0]["mean_since_outage_ms"], ended["recovery"]["since_outage_ms"]);
    let triggers = cluster.baton(&["trigger", "list"]).success().stdout;
    assert!(triggers.contains("started shop-1: succeeded"), "{triggers}");
}
