//! Undo: what was done is taken back in reverse order, whoever dies; and the ways on where it
//! cannot be.

use crate::support::marks::{attempts, place, statuses, step, text};
use crate::support::{Cluster, REGIONS};

/// A step that marks its doing and its undoing. Neither may be repeated.
fn reversible(cluster: &Cluster, name: &str, needs: &str) -> String {
    let mark = cluster.mark("witness");
    let undo = format!("undo: {{idempotent: false, command: '{mark}'}}");
    step(name, &format!("needs: [{needs}], idempotent: false, command: '{mark}', {undo}"))
}

/// Root, two branches, and a last step that needs both.
fn diamond(cluster: &Cluster, last: &str) -> String {
    let steps = [("root", ""), ("left", "root"), ("right", "root")];
    let steps: String = steps.iter().map(|(name, needs)| reversible(cluster, name, needs)).collect();
    format!("  steps:\n{steps}{}", step("last", &format!("needs: [left, right], {last}")))
}

/// Everything was done once and undone once, the undo in reverse order and under newer tokens.
fn assert_undone_in_reverse(cluster: &Cluster) {
    let (marks, tokens) = (cluster.marks("witness"), cluster.tokens("witness"));
    assert_eq!(marks.len(), 6, "{marks:?}");
    let at = |mark: &str| place(&marks, mark);
    assert!(at("do root") < at("do left").min(at("do right")), "{marks:?}");
    assert!(at("undo root") > at("undo left").max(at("undo right")), "{marks:?}");
    assert!(at("undo left").min(at("undo right")) > at("do left").max(at("do right")), "{marks:?}");
    for name in ["root", "left", "right"] {
        assert!(tokens[at(&format!("do {name}"))] < tokens[at(&format!("undo {name}"))], "{tokens:?}");
    }
}

#[test]
fn a_failure_undoes_everything_in_reverse_order() {
    let cluster = Cluster::start(&REGIONS, "");
    let spec = diamond(&cluster, "idempotent: true, command: 'exit 4'");
    let plan = cluster.plan("all", &format!("  onFailure: undo\n{spec}"));
    let shown = cluster.run_to_end(&plan, 9);
    assert_eq!((text(&shown, "status"), statuses(&shown).join(", ")), ("undone", UNDONE.to_owned()));
    assert!(text(&shown, "reason").contains("last failed: exited with 4"), "{shown}");
    assert_undone_in_reverse(&cluster);
    let root = &shown["steps"][0]["attempts"];
    assert_eq!((text(&root[0], "direction"), text(&root[1], "direction")), ("do", "undo"));
}

const UNDONE: &str = "root undone, left undone, right undone, last failed";

#[test]
fn operators_undo_runs_that_ended_and_runs_under_way() {
    let cluster = Cluster::start(&REGIONS, "");
    let spec = diamond(&cluster, "idempotent: true, command: 'true'");
    let ended = cluster.plan("ended", &spec);
    let shown = cluster.run_to_end(&ended, 0);
    cluster.baton(&["run", "undo", text(&shown, "run"), "--reason", "only an exercise"]).success();
    cluster.baton(&["run", "wait", text(&shown, "run")]).with_code(9);
    let shown = cluster.show(text(&shown, "run"));
    assert!(text(&shown, "reason").contains("undone by test: only an exercise"), "{shown}");
    assert_undone_in_reverse(&cluster);
    // And one whose last step is in the middle of its work: it is ended first.
    std::fs::remove_file(cluster.path("witness")).expect("a new page");
    let spec =
        diamond(&cluster, &format!("idempotent: true, command: '{}'", cluster.blocking_command("never")));
    let run = cluster.run_plan("held", &spec);
    cluster.wait_for_step(&run, "last", "running");
    cluster.baton(&["run", "cancel", &run, "--undo", "--reason", "not today"]).success();
    cluster.baton(&["run", "wait", &run]).with_code(9);
    let shown = cluster.show(&run);
    assert_eq!(text(&shown, "status"), "undone", "{shown}");
    assert!(text(&shown, "reason").contains("not today"), "{shown}");
    assert_undone_in_reverse(&cluster);
}

#[test]
fn a_half_done_undo_continues_after_leaders_die() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let mark = cluster.mark("witness");
    let (steps, held) = (reversible(&cluster, "a", ""), cluster.blocking_command("go"));
    let undo = format!("undo: {{idempotent: false, command: '{mark}; {held}'}}");
    let middle = step("b", &format!("needs: [a], idempotent: false, command: '{mark}', {undo}"));
    let rest = reversible(&cluster, "c", "b");
    let fails = step("d", "needs: [c], idempotent: true, command: 'exit 1'");
    let run = cluster.run_plan("half", &format!("  onFailure: undo\n  steps:\n{steps}{middle}{rest}{fails}"));
    cluster.wait_for_mark("witness", "undo b");
    for _ in 0..2 {
        cluster.replace_leader();
        let shown = cluster.show(&run);
        assert_eq!(text(&shown, "status"), "unwinding", "{shown}");
        assert_eq!(statuses(&shown).join(", "), "a succeeded, b undoing, c undone, d failed");
    }
    cluster.release("go");
    cluster.baton(&["run", "wait", &run]).with_code(9);
    assert_eq!(cluster.marks("witness"), ["do a", "do b", "do c", "undo c", "undo b", "undo a"]);
    assert!(cluster.tokens("witness").is_sorted(), "{:?}", cluster.witness("witness"));
    let shown = cluster.show(&run);
    assert!(shown["takeovers"].as_u64() >= Some(2), "{shown}");
    assert!(shown["steps"].as_array().expect("steps")[..3].iter().all(|step| attempts(step) == 2), "{shown}");
}

/// A run that is stuck, because the undo of `b` fails until somebody mends it.
fn run_until_stuck(cluster: &Cluster, plan: &str) -> String {
    let mended = cluster.file(&format!("{plan}.mended"));
    let first = reversible(cluster, "a", "");
    let undo = format!("undo: {{idempotent: true, command: 'test -e {mended}'}}");
    let second = step("b", &format!("needs: [a], idempotent: true, command: 'true', {undo}"));
    let fails = step("c", "needs: [b], idempotent: true, command: 'exit 1'");
    let plan = cluster.plan(plan, &format!("  onFailure: undo\n  steps:\n{first}{second}{fails}"));
    let shown = cluster.run_to_end(&plan, 6);
    assert_eq!(statuses(&shown).join(", "), "a succeeded, b undo_failed, c failed");
    assert_eq!((text(&shown, "status"), shown["needs_operator"].as_bool()), ("stuck", Some(true)));
    assert!(text(&shown, "reason").contains("undo failed: b"), "{shown}");
    let choices = shown["steps"][1]["doubt"]["choices"].as_array().expect("choices").len();
    assert_eq!(choices, 3, "{shown}");
    text(&shown, "run").to_owned()
}

#[test]
fn each_way_out_of_a_stuck_undo() {
    let mut cluster = Cluster::start(&REGIONS, "");
    let runs = ["retried", "resolved", "skipped"].map(|plan| run_until_stuck(&cluster, plan));
    cluster.replace_leader();
    // Retried before it was mended, it is stuck again.
    cluster.baton(&["run", "retry", &runs[0], "b"]).success();
    cluster.baton(&["run", "wait", &runs[0]]).with_code(6);
    cluster.release("retried.mended");
    cluster.baton(&["run", "retry", &runs[0], "b"]).success();
    cluster.resolve(&runs[1], "b", "succeeded", "I looked");
    cluster.baton(&["run", "skip", &runs[2], "b"]).with_code(2);
    cluster.baton(&["run", "skip", &runs[2], "b", "--reason", "I looked"]).success();
    let ends = ["undone", "undone", "undo_failed"];
    for (run, b) in runs.iter().zip(ends) {
        cluster.baton(&["run", "wait", run]).with_code(9);
        assert_eq!(statuses(&cluster.show(run)).join(", "), format!("a undone, b {b}, c failed"));
        cluster.baton(&["run", "retry", run, "b"]).with_code(7);
    }
    assert!(text(&cluster.show(&runs[2]), "reason").contains("not undone: b"));
    let marks = cluster.marks("witness");
    assert_eq!(marks.iter().filter(|mark| *mark == "undo a").count(), 3, "{marks:?}");
}
