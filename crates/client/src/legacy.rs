//! Reads facts from sentences and names, where a coordinator sends them in no other form. No other module does that.

use baton_api as api;

use crate::view::{Cancellation, Choice, RunKind, RunView};

/// Adds the facts that coordinators before 0.4.0 do not send.
pub(crate) fn complete_run(run: RunView) -> RunView {
    let kind = run.plan.split_once(':').map_or(RunKind::Plan, |(kind, _)| RunKind::from_name(kind));
    RunView { kind, cancellation: cancellation(&run, kind), ..run }
}

fn cancellation(run: &RunView, kind: RunKind) -> Option<Cancellation> {
    let rest = run.reason.as_ref()?.strip_prefix("canceled by ")?;
    let expected =
        run.step("expect").filter(|_| kind == RunKind::Drill).and_then(|step| step.outputs.get("plan"));
    if expected.is_some_and(|plan| rest == format!("Baton: a real run of {plan} begins")) {
        return Some(Cancellation::ForExpectedRecovery);
    }
    Some(Cancellation::Stopped)
}

/// Coordinators before 0.4.0 say only when a plan last succeeded. A success since its registration counts for the newest
/// version.
pub(crate) fn infer_proof(plan: &mut api::PlanSummary) {
    let at_ms = plan.last_run.iter().chain(&plan.last_drill).map(|success| success.ended_at_ms).max();
    let at_ms = at_ms.filter(|at_ms| plan.proven.is_none() && *at_ms >= plan.registered_at_ms);
    if let Some(at_ms) = at_ms {
        plan.proven = Some(api::ProofView { version: plan.version, run: String::new(), at_ms });
    }
}

/// Whether Baton made this plan from a part of another file. Coordinators before 0.4.0 list some of them.
pub(crate) fn is_internal_plan(name: &str) -> bool {
    name.contains(':')
}

/// The text of an answer to a doubt begins with that answer: "it happened: …".
pub(crate) fn effect(choice: &Choice) -> &str {
    let answers = ["it happened", "it did not happen", "it was undone", "it was not undone"];
    match choice.what.split_once(": ") {
        Some((start, effect)) if answers.iter().any(|answer| start.starts_with(answer)) => effect,
        _ => &choice.what,
    }
}

#[cfg(test)]
mod tests {
    use baton_api as api;

    use crate::convert;
    use crate::view::RunKind;

    fn run(plan: &str, status: &str, reason: &str) -> api::RunView {
        let summary = api::RunSummary {
            plan: plan.into(),
            status: status.into(),
            reason: reason.into(),
            ended_at_ms: 1,
            ..Default::default()
        };
        let outputs = [("plan".into(), "failover".into())].into();
        let expect = api::StepView { step: "expect".into(), outputs, ..Default::default() };
        api::RunView { summary: Some(summary), steps: vec![expect], ..Default::default() }
    }

    fn verdict(run: api::RunView) -> &'static str {
        convert::run(run).unwrap().drill_verdict(|ms| ms.to_string()).0.word()
    }

    #[test]
    fn a_drill_passes_if_it_was_undone_for_the_recovery_that_it_expects() {
        let canceled = |status, why| verdict(run("drill:cut", status, &format!("canceled by Baton: {why}")));
        assert_eq!(canceled("undone", "a real run of failover begins"), "passed");
        assert_eq!(canceled("undone", "a real run of another begins"), "stopped");
        assert_eq!(canceled("failed", "a real run of failover begins; not undone: drill/cut"), "stopped");
        assert_eq!(verdict(run("drill:cut", "undone", "step expect failed")), "failed");
    }

    #[test]
    fn the_reason_of_a_new_coordinator_is_not_read() {
        let new = |reason, canceled, for_expected_recovery| {
            let old = run("drill:cut", "undone", reason);
            verdict(api::RunView { kind: "drill".into(), canceled, for_expected_recovery, ..old })
        };
        assert_eq!(new("other words", true, true), "passed");
        assert_eq!(new("other words", true, false), "stopped");
        assert_eq!(new("canceled by Baton: a real run of failover begins", false, false), "failed");
    }

    #[test]
    fn the_kind_of_a_run_comes_from_the_name_of_its_plan() {
        let plans = ["drill", "drill:a", "watch:a", "finally:a", "notification:a"];
        let kinds = plans.map(|plan| convert::run(run(plan, "", "")).unwrap().kind);
        assert_eq!(
            kinds,
            [RunKind::Plan, RunKind::Drill, RunKind::Watch, RunKind::Finally, RunKind::Notification]
        );
    }

    #[test]
    fn the_plan_of_a_registered_drill_is_listed() {
        let plans =
            ["drill:cut", "shop"].map(|name| api::PlanSummary { name: name.into(), ..Default::default() });
        let list = convert::plan_list(api::ListPlansResponse { plans: plans.into(), ..Default::default() });
        assert_eq!(list.plans.iter().map(|plan| &plan.plan).collect::<Vec<_>>(), ["drill:cut", "shop"]);
    }
}
