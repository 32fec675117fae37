//! Tests of the output and the exit code of `baton plan check`.

use super::*;
use crate::output::text;

const SOUND: &str =
    "{apiVersion: baton/v1, kind: Plan, metadata: {name: p}, spec: {steps: [{name: a, noop: {}}]}}";

fn report(files: &[(&str, &str)], strict: bool) -> Report {
    let mut report = Report { strict, ..Report::default() };
    for (file, source) in files {
        report.add(file, source, check_document_bytes(source.as_bytes(), &Templates::default()));
    }
    report
}

fn plain(text: &str) -> String {
    anstream::adapter::strip_str(text).to_string()
}

#[test]
fn the_forms_of_what_was_found() {
    let report = report(&[("good.yaml", SOUND), ("bad.yaml", "kind: Plan")], false);
    assert!(report.checked.files[0].valid, "{}", report.page);
    let json: serde_json::Value = serde_json::from_str(&text(&report, Format::Json).unwrap()).unwrap();
    assert_eq!([&json["files"][0]["name"], &json["files"][0]["kind"]], ["p", "Plan"]);
    assert_eq!((&json["problems"][0]["file"], &json["problems"][0]["line"]), (&"bad.yaml".into(), &1.into()));
    assert!(json["warnings"].is_array() && json["findings"].is_array());
    assert_eq!(report.names(), ["bad.yaml"]);
    assert!(plain(&report.table()).contains("✓ good.yaml: plan p, 1 step"), "{}", report.table());
    let verdict = report.verdict().unwrap();
    assert_eq!(verdict.exit, Exit::InvalidPlan);
    assert_eq!(verdict.as_json()["error"]["message"], "1 of 2 files invalid");
}

#[test]
fn findings_count_only_where_they_are_asked_for() {
    let relaxed = report(&[("good.yaml", SOUND)], false);
    let strict = report(&[("good.yaml", SOUND)], true);
    assert!(relaxed.verdict().is_none());
    assert!(!strict.checked.findings.is_empty(), "a plan without an owner is not perfect");
    assert_eq!(strict.verdict().map(|failure| failure.exit), Some(Exit::InvalidPlan));
    let finding = &strict.checked.findings[0].item;
    assert!(plain(&strict.page).contains(&format!("finding[{}]: ", finding.code)), "{}", strict.page);
    assert!(!relaxed.page.contains("finding"), "{}", relaxed.page);
}

#[test]
fn a_check_that_fails_ends_with_a_cross() {
    let owned = SOUND.replace("name: p", "name: p, owner: sre");
    let glyphs = |files: &[(&str, &str)], strict| -> String {
        plain(&report(files, strict).table()).lines().filter_map(|line| line.chars().next()).collect()
    };
    assert_eq!(glyphs(&[("a", SOUND)], false), "✓");
    assert_eq!(glyphs(&[("a", SOUND)], true), "✗");
    assert_eq!(glyphs(&[("a", SOUND), ("b", &owned)], true), "✗✓✗");
    assert_eq!(glyphs(&[("a", "kind: Plan"), ("b", &owned)], false), "✗✓✗");
    assert_eq!(glyphs(&[("a", &owned), ("b", &owned)], true), "✓✓");
}

#[test]
fn a_step_that_is_certain_to_fail_is_said_once() {
    let plan = "{apiVersion: baton/v1, kind: Plan, metadata: {name: p}, spec: {steps: [
        {name: a, region: east, idempotent: true, command: 'echo ${run.id}'}]}}";
    let page = |strict| plain(&report(&[("p.yaml", plan)], strict).page);
    let times = |strict| page(strict).matches("has `${run.id}` in it").count();
    assert_eq!((times(false), times(true)), (1, 1));
    assert!(page(false).starts_with("warning[B105]"), "{}", page(false));
    assert!(report(&[("p.yaml", plan)], false).verdict().is_none());
}

#[test]
fn a_review_says_what_cannot_run_without_a_region() {
    let plan = "{apiVersion: baton/v1, kind: Plan, metadata: {name: p}, spec: {steps: [
        {name: a, region: east, elsewhere: false, idempotent: true, command: ./a},
        {name: b, needs: [a], region: west, idempotent: true, command: ./b}]}}";
    let (relaxed, strict) = (report(&[("p.yaml", plan)], false), report(&[("p.yaml", plan)], true));
    assert!(!relaxed.page.contains("east"), "{}", relaxed.page);
    let expected =
        "  without east, these cannot run: a, b\n  without west, agents of other regions can do its steps\n";
    assert!(strict.page.contains(expected), "{}", strict.page);
    let json: serde_json::Value = serde_json::from_str(&text(&relaxed, Format::Json).unwrap()).unwrap();
    let regions = serde_json::json!([
        {"file": "p.yaml", "region": "east", "steps": ["a", "b"]},
        {"file": "p.yaml", "region": "west", "steps": []},
    ]);
    assert_eq!(json["regions"], regions);
}

#[test]
fn keys_that_do_not_apply_to_a_child_plan_get_a_note() {
    let parent = "{apiVersion: baton/v1, kind: Plan, metadata: {name: parent, owner: sre},
                   spec: {steps: [{name: a, noop: {}}], finally: [{name: b, plan: child}]}}";
    let child = "{apiVersion: baton/v1, kind: Plan, metadata: {name: child, owner: sre},
                  spec: {objectives: {rto: 5m}, timeout: 1h, steps: [{name: a, noop: {}}]}}";
    let both = report(&[("parent.yaml", parent), ("child.yaml", child)], true);
    assert_eq!(
        plain(&both.child_notes()),
        "note: these keys of child do not apply while it runs as a child plan: objectives.rto\n --> parent.yaml\n\n"
    );
    assert!(both.verdict().is_none());
    assert_eq!(report(&[("child.yaml", child)], true).child_notes(), "");
}

#[test]
fn a_plan_that_promotes_is_advised_to_use_a_service() {
    let check = |name: &str, more: &str| {
        let plan = format!(
            "{{apiVersion: baton/v1, kind: Plan, metadata: {{name: p}}, spec: {{steps: [
            {{name: {name}, region: west, idempotent: true, command: ./a{more}}}]}}}}"
        );
        let report = report(&[("p.yaml", &plan)], true);
        assert!(report.checked.files[0].valid, "{}", report.page);
        (report.page.contains("promotes without a service"), report.checked.findings.len())
    };
    let (is_advised, findings) = check("copy", "");
    assert!(!is_advised);
    assert_eq!(check("promote", ""), (true, findings));
    assert!(!check("promote", ", activates: shop").0);
}
