//! The field names are a contract with everyone's scripts.

use baton_client::view::*;
use serde_json::{Value, json, to_value};

/// Every name of the contract is there; more may be.
fn has(value: &Value, names: &str) {
    for name in names.split_whitespace() {
        assert!(value.get(name).is_some(), "`{name}` is missing in {value}");
    }
}

fn attempt() -> AttemptView {
    AttemptView { token: 17, started_at: Some(Time::from_ms(1_700_000_000_500)), ..Default::default() }
}

fn step(name: &str) -> StepView {
    StepView { step: name.into(), status: "running".into(), attempts: vec![attempt()], ..Default::default() }
}

fn run() -> RunView {
    RunView {
        params: [("to".to_owned(), "west".to_owned())].into(),
        started_at: Some(Time::from_ms(1_700_000_000_000)),
        objectives: Objectives { rto_ms: Some(900_000), rpo_ms: None },
        forecast: Some(Forecast { p50_ms: 1000, p90_ms: 2000, chance_met: Some(Chance(930)), runs: 7 }),
        remaining: Some(DurationRange { p50_ms: 500, p90_ms: 1500 }),
        steps: vec![step("promote")],
        ..Default::default()
    }
}

#[test]
fn a_run() {
    let value = to_value(run()).unwrap();
    let names = "run plan plan_version mode drill status reason exceptions params started_at ended_at \
                 elapsed_ms objectives critical_path takeovers steps";
    has(&value, names);
    assert_eq!(value["started_at"], "2023-11-14T22:13:20.000Z");
    assert_eq!(value["ended_at"], Value::Null);
    assert_eq!(value["reason"], Value::Null);
    assert_eq!(value["objectives"], json!({"rto_ms": 900_000, "rpo_ms": null}));
    assert_eq!(value["params"], json!({"to": "west"}));
    assert_eq!(value["forecast"], json!({"p50_ms": 1000, "p90_ms": 2000, "chance_met": 0.93, "runs": 7}));
    assert_eq!(value["remaining"], json!({"p50_ms": 500, "p90_ms": 1500}));
}

#[test]
fn a_step_and_an_attempt() {
    let value = to_value(run()).unwrap();
    let step = &value["steps"][0];
    has(step, "step status reason region idempotent outputs attempts direction");
    let attempt = &step["attempts"][0];
    let names = "attempt token agent direction outcome exit_code started_at ended_at stdout stderr";
    has(attempt, names);
    for absent in ["outcome", "exit_code", "ended_at"] {
        assert_eq!(attempt[absent], Value::Null, "{absent}");
    }
    assert_eq!(attempt["token"], 17);
}

#[test]
fn the_lists_and_the_status() {
    let started = StartedRun { run: "r".into(), revision: 1, warnings: Vec::new() };
    assert_eq!(to_value(started).unwrap(), json!({"run": "r"}));
    let list = to_value(RunList { runs: vec![RunSummary::default()], more: false, revision: 1 }).unwrap();
    has(&list["runs"][0], "run plan status reason started_at ended_at");

    let (members, agents) = (vec![Member::default()], vec![Agent::default()]);
    let status = to_value(ClusterStatus { members, agents, ..Default::default() }).unwrap();
    has(&status, "leader term members agents preferred_region warnings");
    assert_eq!(status["leader"], Value::Null);
    has(&status["members"][0], "id region address role reachable last_log applied differs_at cannot_write");
    has(&status["agents"][0], "name region status running slots");
}

#[test]
fn a_drill_does_not_pass_if_its_fault_was_gone() {
    let verdict = |missed: Option<Verdict>| {
        let (ended_at, missed_fault) =
            (Some(Time::from_ms(5000)), missed.map(|verdict| (verdict, String::new())));
        let drill = RunView { status: "succeeded".into(), ended_at, missed_fault, ..run() };
        drill.drill_verdict(|ms| ms.to_string()).0.word()
    };
    assert_eq!(verdict(None), "passed");
    assert_eq!(verdict(Some(Verdict::Inconclusive)), "inconclusive");
    assert_eq!(verdict(Some(Verdict::Stopped)), "stopped");
}

#[test]
fn a_drill_does_not_pass_unless_its_loss_is_within_the_objective() {
    let verdict = |loss_ms| {
        let (data, from, to) = ("orders".into(), "east".into(), "west".into());
        let promotions =
            vec![Promotion { data, from, to, loss_ms, objective_ms: Some(5000), loss_if_writing_ms: None }];
        RunView { status: "succeeded".into(), promotions, ..run() }
            .drill_verdict(|ms| ms.to_string())
            .0
            .word()
    };
    assert_eq!([Some(5000), Some(5001), None].map(verdict), ["passed", "failed", "inconclusive"]);
}

#[test]
fn a_drill_that_has_checked_the_sides_needs_no_objective() {
    let verdict = |checks_sides, missed_fault| {
        let mut coverage = baton_client::view::Coverage::default();
        coverage.checks_sides = checks_sides;
        let drill = RunView {
            status: "succeeded".into(),
            coverage: Some(coverage),
            missed_fault,
            ..Default::default()
        };
        drill.drill_verdict(|ms| ms.to_string()).0
    };
    assert_eq!(verdict(true, None), Verdict::Passed);
    assert_eq!(verdict(false, None), Verdict::Inconclusive);
    let idle = (Verdict::Inconclusive, "it executed no step".to_owned());
    assert_eq!(verdict(true, Some(idle)), Verdict::Inconclusive);
}
