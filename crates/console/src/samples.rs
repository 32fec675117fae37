//! Runs and steps for tests.

use baton_client::view::{Approval, Doubt, Recovery, RunSummary, RunView, StepView, Time};

/// The wall time at which the sample runs start.
pub(crate) const START_MS: i64 = 1_700_000_000_000;

/// A step that waits.
pub(crate) fn step(name: &str, needs: &[&str], estimate_ms: u64) -> StepView {
    StepView {
        step: name.into(),
        status: "waiting".into(),
        region: Some("west".into()),
        idempotent: true,
        kind: "command".into(),
        direction: "do".into(),
        mode: "graceful".into(),
        needs: needs.iter().map(|need| (*need).to_owned()).collect(),
        estimate_ms: (estimate_ms > 0).then_some(estimate_ms),
        ..Default::default()
    }
}

/// A run of these steps that began ten seconds ago.
pub(crate) fn run(steps: Vec<StepView>) -> RunView {
    RunView {
        run: "shop-1".into(),
        plan: "shop".into(),
        plan_version: 1,
        mode: "graceful".into(),
        status: "running".into(),
        operator: "ana".into(),
        started_at: Some(Time::from_ms(START_MS)),
        elapsed_ms: 10_000,
        recovery: Recovery { elapsed_ms: 10_000, ..Default::default() },
        steps,
        revision: 1,
        ..Default::default()
    }
}

/// A failed step of a paused run.
pub(crate) fn failed(name: &str, parent: Option<&str>) -> StepView {
    let doubt = Some(Doubt { known: "it failed".into(), ..Default::default() });
    StepView { status: "failed".into(), parent: parent.map(str::to_owned), doubt, ..step(name, &[], 0) }
}

/// An approval that waits for an answer. Its question is its name.
pub(crate) fn approval(name: &str, timeout_ms: Option<u64>) -> StepView {
    let approval = Approval {
        message: format!("{name}?"),
        approvers: 1,
        deadline_ms_left: timeout_ms,
        ..Default::default()
    };
    let (status, started_at) = ("awaiting_approval".into(), Some(Time::from_ms(START_MS)));
    StepView { status, started_at, approval: Some(approval), ..failed(name, None) }
}

/// A run that has succeeded.
pub(crate) fn summary(run: &str) -> RunSummary {
    RunSummary {
        run: run.into(),
        plan: "shop".into(),
        plan_version: 1,
        status: "succeeded".into(),
        steps: 1,
        steps_done: 1,
        ..Default::default()
    }
}
