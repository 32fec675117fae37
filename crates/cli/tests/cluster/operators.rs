//! Operators' commands on a run, and their exit codes.

use crate::support::marks::{attempts, statuses};
use crate::support::{Cluster, REGIONS, run_baton};

fn blocking_spec(cluster: &Cluster, extra: &str) -> String {
    let go = cluster.file("go");
    format!(
        "{extra}  steps:\n    - {{name: a, region: west, idempotent: true, command: 'while ! test -e {go}; do sleep 0.05; done'}}\n    \
         - {{name: b, needs: [a], region: west, idempotent: true, command: 'test -e {go}.b'}}\n"
    )
}

#[test]
fn pause_holds_pending_steps_and_resume_starts_them() {
    let cluster = Cluster::start(&REGIONS, "");
    let run = cluster.run_plan("held", &blocking_spec(&cluster, ""));
    cluster.wait_for_step(&run, "a", "running");
    cluster.baton(&["run", "pause", &run]).success();
    // A decision that stands already is no error.
    cluster.baton(&["run", "pause", &run]).success();
    cluster.release("go");
    cluster.release("go.b");
    cluster.wait_for_step(&run, "a", "succeeded");
    let shown = cluster.show(&run);
    assert_eq!([&shown["status"], &shown["steps"][1]["status"]], ["paused", "waiting"]);
    cluster.baton(&["run", "wait", &run]).with_code(6);
    cluster.baton(&["run", "resume", &run]).success();
    cluster.baton(&["run", "wait", &run]).success();
}

#[test]
fn cancel_stops_what_runs() {
    let cluster = Cluster::start(&REGIONS, "");
    let run = cluster.run_plan("ended", &blocking_spec(&cluster, ""));
    cluster.wait_for_step(&run, "a", "running");
    cluster.baton(&["run", "cancel", &run]).success();
    cluster.baton(&["run", "wait", &run]).with_code(9);
    assert_eq!(statuses(&cluster.show(&run)), ["a canceled", "b canceled"]);
    cluster.baton(&["run", "cancel", &run]).with_code(7);
}

#[test]
fn a_failure_stops_or_pauses_as_the_plan_says() {
    let cluster = Cluster::start(&REGIONS, "");
    cluster.release("go");
    let stop = cluster.plan("stops", &blocking_spec(&cluster, "  onFailure: stop\n"));
    let output = cluster.baton(&["run", "start", &stop, "--wait", "-o", "json"]).with_code(8);
    assert_eq!(output.json()["steps"][1]["attempts"][0]["exit_code"], 1);
    let pause = cluster.plan("pauses", &blocking_spec(&cluster, "  onFailure: pause\n"));
    let run = cluster.run_to_end(&pause, 6);
    let run = run["run"].as_str().expect("an id").to_owned();
    cluster.baton(&["run", "resume", &run]).with_code(7);
    cluster.release("go.b");
    cluster.resolve(&run, "b", "retry", "the file is there");
    cluster.baton(&["run", "resume", &run]).success();
    cluster.baton(&["run", "wait", &run]).success();
    assert_eq!(attempts(&cluster.step(&run, "b")), 2);
}

#[test]
fn a_wait_that_times_out_leaves_the_run_going() {
    let cluster = Cluster::start(&REGIONS, "");
    let run = cluster.run_plan("long", &blocking_spec(&cluster, ""));
    cluster.baton(&["run", "wait", &run, "--wait-timeout", "300ms"]).with_code(10);
    assert_eq!(cluster.show(&run)["status"], "running");
}

#[test]
fn what_is_not_there_is_not_found() {
    let cluster = Cluster::start(&REGIONS, "");
    cluster.baton(&["run", "show", "nowhere-1"]).with_code(4);
    cluster.baton(&["run", "start", "nowhere"]).with_code(4);
    cluster.baton(&["plan", "get", "nowhere"]).with_code(4);
    cluster.baton(&["run", "cancel", "nowhere-1"]).with_code(4);
    run_baton(&["run", "sing"], &[]).with_code(2);
    run_baton(&["run", "start"], &[]).with_code(2);
}

#[test]
fn plans_are_registered_in_versions_and_given_back_as_written() {
    let cluster = Cluster::start(&REGIONS, "");
    cluster.plan("kept", "  steps:\n    - {name: a, noop: {}}\n");
    cluster.plan("kept", "  steps:\n    - {name: a, noop: {}}\n");
    cluster.plan("kept", "  steps:\n    - {name: b, noop: {}}   # changed\n");
    let listed = cluster.json(&["plan", "list"]);
    assert_eq!(listed["plans"][0]["plan_version"], 2);
    let output = cluster.baton(&["plan", "get", "kept"]).success();
    assert!(output.stdout.contains("# changed"), "{output:?}");
    let bad = "apiVersion: baton/v1\nkind: Plan\nmetadata: {name: bad}\nspec: {steps: [{name: a}]}\n";
    let bad = cluster.write("bad.yaml", bad);
    cluster.baton(&["plan", "register", &bad]).with_code(3);
    cluster.baton(&["run", "start", &bad]).with_code(3);
}

#[test]
fn parameters_are_checked_at_the_start() {
    let cluster = Cluster::start(&REGIONS, "");
    let spec =
        "  params: {to: {type: region}}\n  steps:\n    - {name: a, region: '${params.to}', noop: {}}\n";
    let plan = cluster.plan("asks", spec);
    let missing = cluster.baton(&["run", "start", &plan]);
    assert!(missing.code != 0 && missing.stderr.contains("to"), "{missing:?}");
    let output = cluster.json(&["run", "start", &plan, "--param", "to=west", "--wait"]);
    assert_eq!([&output["params"]["to"], &output["steps"][0]["region"]], ["west", "west"]);
}

#[test]
fn conditions_skip_and_waits_wait() {
    let cluster = Cluster::start(&REGIONS, "");
    let spec = concat!(
        "  params: {size: {type: integer, default: '3'}}\n  steps:\n",
        "    - {name: big, when: params.size > 5, region: west, idempotent: true, command: 'exit 1'}\n",
        "    - {name: pause, needs: [big], wait: 200ms}\n",
        "    - {name: there, needs: [pause], region: west, wait: {until: {command: 'test -d /proc'}, every: 100ms}}\n",
        "    - {name: broken, region: west, idempotent: true, optional: true, command: 'exit 1'}\n",
    );
    let plan = cluster.plan("shapes", spec);
    let output = cluster.run_to_end(&plan, 0);
    assert_eq!(statuses(&output), ["big skipped", "pause succeeded", "there succeeded", "broken failed"]);
    assert_eq!(output["exceptions"], 1);
}

#[test]
fn the_timeline_lists_all_events_in_order() {
    let cluster = Cluster::start(&REGIONS, "");
    let plan =
        cluster.plan("told", "  steps:\n    - {name: a, region: west, idempotent: false, command: 'true'}\n");
    let output = cluster.baton(&["run", "start", &plan, "--wait"]).success();
    assert!(output.stderr.contains("succeeded") || output.stdout.contains("succeeded"), "{output:?}");
    let kinds = ["run_started", "step_granted", "step_begun", "attempt_ended", "step_succeeded", "run_ended"];
    assert_eq!(cluster.event_kinds("told-1"), kinds);
}

#[test]
fn a_run_without_an_agent_shows_what_it_waits_for() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let run = cluster.run_plan("nowhere", "  steps:\n    - {name: a, region: mars, noop: {}}\n");
    let shown = cluster.show(&run);
    assert_eq!(shown["reason"], "waiting: a: no agent in mars is live", "{shown}");
    cluster.add_agent("mars-1", "mars", 1);
    cluster.wait_for_run(&run, "succeeded");
}
