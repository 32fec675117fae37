//! Retention deletes no plan version that a run still needs.

use std::collections::BTreeMap;

use baton_engine::command::{Mode, Request};
use baton_engine::{Batch, Command, Stamp, State};
use baton_plan::since::{KEPT_VERSIONS, PLAN_DELETION};

const DAY_MS: u64 = 24 * 3_600_000;

fn apply(state: &mut State, day: u64, command: Command) {
    let stamp = Stamp { time_ms: (day * DAY_MS).max(state.stamp.time_ms + 1), wall_ms: 0 };
    let replies = state.apply(stamp.time_ms, &Batch { stamp, term: 1, commands: vec![command] });
    assert!(replies[0].is_ok(), "{replies:?}");
}

/// Registers new versions of a plan that waits, then carries out a child plan, and has `finally`.
fn register(state: &mut State, day: u64) {
    let parent =
        "steps: [{name: a, wait: 8000h}, {name: b, needs: [a], plan: child}], finally: [{name: z, noop: {}}]";
    for (name, spec) in [("child", "steps: [{name: a, noop: {}}]"), ("parent", parent)] {
        let source = format!(
            "{{apiVersion: baton/v1, kind: Plan, metadata: {{name: {name}, owner: day-{day}}}, spec: {{{spec}}}}}"
        );
        let plan = Box::new(baton_plan::check(&source).unwrap().plan);
        let request = Request::new(&format!("{name}-{day}"), "ana");
        apply(state, day, Command::RegisterPlan { request, plan, source });
    }
}

/// Which of the first two versions of the child plan and of `finally` are deleted, while a run of the first waits.
fn deleted_versions(cluster_version: u32) -> [[bool; 2]; 2] {
    let mut state = State::new(cluster_version);
    apply(&mut state, 0, Command::BeginTerm { node: 1 });
    let (request, keep_ms) = (Request::new("keep", "ana"), Some(30 * DAY_MS));
    apply(&mut state, 0, Command::SetRetention { request, keep_ms, reason: "test".into() });
    register(&mut state, 0);
    let start = Command::StartRun {
        request: Request::new("start", "ana"),
        plan: "parent".into(),
        version: None,
        params: BTreeMap::new(),
        mode: Mode::Graceful,
        drill: false,
        queue: false,
        salt: Default::default(),
        not_before_wall_ms: Default::default(),
        disturbances: Default::default(),
    };
    apply(&mut state, 0, start);
    for day in [1, 2, 200] {
        register(&mut state, day);
    }
    ["child", "finally:parent"].map(|plan| [0, 1].map(|at| state.plans[plan].versions[at].is_deleted()))
}

#[test]
fn a_run_that_outlasts_the_retention_keeps_its_child_plan_and_its_finally() {
    assert_eq!(deleted_versions(KEPT_VERSIONS), [[false, true], [false, true]]);
}

#[test]
fn an_older_cluster_version_deletes_them_as_its_programs_do() {
    assert_eq!(deleted_versions(KEPT_VERSIONS - 1), [[true, true], [true, true]]);
}

#[test]
fn a_deleted_plan_loses_its_last_version_after_the_retention() {
    let mut state = State::new(PLAN_DELETION);
    apply(&mut state, 0, Command::BeginTerm { node: 1 });
    let (request, keep_ms) = (Request::new("keep", "ana"), Some(30 * DAY_MS));
    apply(&mut state, 0, Command::SetRetention { request, keep_ms, reason: "test".into() });
    register(&mut state, 0);
    for (day, plan) in [(1, "parent"), (200, "child")] {
        apply(
            &mut state,
            day,
            Command::DeletePlan {
                request: Request::new(plan, "ana"),
                plan: plan.into(),
                reason: String::new(),
            },
        );
    }
    let deleted =
        ["parent", "finally:parent", "child"].map(|plan| state.plans[plan].versions[0].is_deleted());
    assert_eq!(deleted, [true, true, false]);
}
