//! Plans in plans, modes, drills, step templates and versions.

use serde_json::json;

use crate::support::marks::{attempts, statuses, step, text};
use crate::support::{Cluster, REGIONS};

/// Plans three deep, the innermost for two items: `site` → `db` → `hosts`.
fn register_nested_plans(cluster: &Cluster) -> String {
    let mark = cluster.mark("seen");
    let (held, undo) =
        (cluster.blocking_command("go"), format!("undo: {{idempotent: false, command: '{mark}'}}"));
    let moves = step("move", &format!("idempotent: false, command: '{mark}; {held}', {undo}"));
    cluster.plan("host", &format!("  steps:\n{moves}"));
    let in_mode = format!("inMode: {{ungraceful: {{command: '{mark}', idempotent: true}}}}");
    let drain = step(
        "drain",
        &format!("idempotent: true, command: '{}', {in_mode}", cluster.blocking_command("never")),
    );
    let hosts = "    - {name: hosts, needs: [drain], plan: host, forEach: [h1, h2]}\n";
    cluster.plan("service", &format!("  steps:\n{drain}{hosts}"));
    let last = step("last", "needs: [db], idempotent: true, command: 'test $BATON_MODE = ungraceful'");
    cluster.plan("site", &format!("  onFailure: undo\n  steps:\n    - {{name: db, plan: service}}\n{last}"))
}

#[test]
fn plans_three_deep_are_escalated_taken_over_and_undone_as_one_run() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let plan = register_nested_plans(&cluster);
    let run = cluster.run_with(&plan, &["--mode", "graceful"]);
    cluster.wait_for_step(&run, "db/drain", "running");
    cluster.replace_leader();
    cluster.baton(&["run", "escalate", &run, "--reason", "the old side is gone"]).success();
    for host in ["h1", "h2"] {
        cluster.wait_for_mark("seen", &format!("do db/hosts[{host}]/move"));
    }
    cluster.replace_leader();
    assert_eq!(cluster.show(&run)["children"], json!({"host": 1, "service": 1}));
    cluster.release("go");
    // The last step runs in the mode that the run was escalated to.
    cluster.baton(&["run", "wait", &run]).success();
    assert_eq!(attempts(&cluster.step(&run, "db/drain")), 2);
    cluster.baton(&["run", "undo", &run]).success();
    cluster.baton(&["run", "wait", &run]).with_code(9);
    let mut seen = cluster.marks("seen");
    seen[1..].sort();
    let moves = |way: &str| ["h1", "h2"].map(|host| format!("{way} db/hosts[{host}]/move"));
    assert_eq!(seen, [vec!["do db/drain".to_owned()], moves("do").into(), moves("undo").into()].concat());
    let events = cluster.baton(&["run", "events", &run]).success().stdout;
    assert!(events.contains("db/hosts[h1]/move") && events.contains("escalated"), "{events}");
}

#[test]
fn modes_drills_and_a_template_from_the_catalogue() {
    let cluster = Cluster::start(&REGIONS, "");
    let target = cluster.file("file");
    let drain = step("drain", "idempotent: true, command: 'true', modes: [graceful]");
    let stop = "needs: [drain], idempotent: true, command: 'echo $BATON_MODE', inMode: {drill: {noop: {}}}";
    let write = format!("needs: [stop], uses: write-file, with: {{path: {target}, text: 'said \"so\"'}}");
    let plan =
        cluster.plan("modes", &format!("  steps:\n{drain}{}{}", step("stop", stop), step("write", &write)));
    let start = |rest: &[&str]| {
        let shown = cluster.json(&[&["run", "start", &plan, "--wait"], rest].concat());
        (statuses(&shown)[..2].join(", "), shown["mode"].clone(), shown["drill"].clone(), shown)
    };
    let (steps, mode, _, shown) = start(&["--mode", "graceful"]);
    assert_eq!((&*steps, mode), ("drain succeeded, stop succeeded", json!("graceful")));
    assert_eq!(text(&shown["steps"][1]["attempts"][0], "stdout"), "graceful\n");
    assert_eq!(shown["steps"][2]["outputs"]["bytes"], "9");
    assert_eq!(std::fs::read_to_string(&target).expect("the file"), "said \"so\"");
    let (steps, mode, _, _) = start(&[]);
    assert_eq!((&*steps, mode), ("drain skipped, stop succeeded", json!("ungraceful")));
    std::fs::write(&target, "earlier").expect("a file");
    let (steps, _, drill, shown) = start(&["--drill"]);
    assert_eq!((&*steps, drill), ("drain skipped, stop succeeded", json!(true)));
    assert_eq!(attempts(&shown["steps"][1]), 0);
    assert_eq!(std::fs::read_to_string(&target).expect("the file"), "said \"so\"");
    cluster.baton(&["run", "undo", text(&shown, "run")]).success();
    cluster.baton(&["run", "wait", text(&shown, "run")]).with_code(9);
    assert_eq!(std::fs::read_to_string(&target).expect("the file"), "earlier");
}

#[test]
fn a_run_keeps_its_version_and_a_stale_one_is_refused() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let says = |word: &str| {
        let says = step(
            "a",
            &format!("idempotent: true, command: '{}; echo {word}'", cluster.blocking_command("go")),
        );
        format!("  steps:\n{says}")
    };
    let plan = cluster.plan("talks", &says("one"));
    let old = cluster.run(&plan);
    cluster.wait_for_step(&old, "a", "running");
    cluster.plan("talks", &says("two"));
    let refused = cluster.baton(&["run", "start", &plan, "--plan-version", "1"]).with_code(7);
    assert!(refused.stderr.contains('2'), "{refused:?}");
    let new = cluster.json(&["run", "start", &plan, "--plan-version", "2"]);
    cluster.replace_leader();
    cluster.release("go");
    for (run, version, word) in [(&*old, 1, "one\n"), (text(&new, "run"), 2, "two\n")] {
        let shown = cluster.wait_for_run(run, "succeeded");
        assert_eq!(shown["plan_version"], version);
        assert_eq!(text(&shown["steps"][0]["attempts"][0], "stdout"), word);
    }
    let differs = cluster.baton(&["plan", "diff", "talks@1", "talks@2", "--exit-code"]).with_code(1);
    assert!(differs.stdout.contains("one") && differs.stdout.contains("two"), "{differs:?}");
}

#[test]
fn the_runs_of_a_deleted_plan_stay_readable() {
    let cluster = Cluster::start(&[], "");
    let plan = cluster.plan("old", "  # \u{202e}\n  steps: [{name: a, noop: {}}]\n");
    let delayed = cluster.run_with(&plan, &["--at", "2099-01-01T00:00:00Z"]);
    let started = cluster.baton(&["run", "start", &plan]).success();
    assert!(started.stderr.contains("baton run cancel old-1"), "{started:?}");
    cluster.baton(&["plan", "delete", &plan]).fails_with(7, "run `old-1` has not ended");
    cluster.baton(&["run", "cancel", &delayed, "--reason", "yes\u{202e}on"]).success();
    cluster.baton(&["plan", "delete", &plan]).success();

    assert_eq!(cluster.json(&["plan", "list"])["plans"], json!([]));
    cluster.baton(&["run", "start", &plan]).with_code(4);
    cluster.baton(&["plan", "get", &plan]).fails_with(4, "baton plan get old@1");
    assert!(cluster.baton(&["plan", "get", "old@1"]).success().stdout.contains('\u{202e}'));
    for command in ["show", "events", "report", "graph"] {
        let shown = cluster.baton(&["run", command, &delayed]).success();
        assert!(!shown.stdout.contains('\u{202e}'), "{shown:?}");
    }
    assert_eq!(cluster.json(&["run", "list", "--plan", &plan])["runs"].as_array().map(Vec::len), Some(2));
    assert!(cluster.baton(&["audit", "list"]).success().stdout.contains("delete plan"));
}
