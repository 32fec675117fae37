//! Converts runs, their steps, attempts and decisions.

use baton_api as api;

use super::dataset::promotion;
use super::shared::lock;
use super::{missing_field_error, non_empty, non_zero};
use crate::view::{
    Approval, AttemptView, Cancellation, Chance, Choice, Danger, DecisionResult, Doubt, DurationRange,
    Forecast, Objectives, Recovery, RunKind, RunList, RunSummary, RunView, StepView, Time, Verdict,
};
use crate::{DecisionKind, Error, legacy};

pub(crate) fn run_list(answer: api::ListRunsResponse) -> RunList {
    let runs = answer.runs.into_iter().map(summary).collect();
    RunList { runs, more: answer.more, revision: answer.revision }
}

fn summary(run: api::RunSummary) -> RunSummary {
    RunSummary {
        run: run.run,
        plan: run.plan,
        plan_version: run.plan_version,
        status: run.status,
        reason: non_empty(run.reason),
        started_at: Time::unless_zero(run.started_at_ms),
        ended_at: Time::unless_zero(run.ended_at_ms),
        steps: run.steps,
        steps_done: run.steps_done,
        drill: run.drill,
        needs_operator: run.needs_operator,
        has_question: run.has_question,
    }
}

pub(crate) fn run(view: api::RunView) -> Result<RunView, Error> {
    let summary = summary(view.summary.ok_or_else(|| missing_field_error("run"))?);
    let cancellation =
        if view.for_expected_recovery { Cancellation::ForExpectedRecovery } else { Cancellation::Stopped };
    let run = RunView {
        run: summary.run,
        plan: summary.plan,
        plan_version: summary.plan_version,
        kind: RunKind::from_name(&view.kind),
        mode: view.mode,
        drill: view.drill,
        status: summary.status,
        reason: summary.reason,
        needs_operator: view.needs_operator,
        exceptions: view.exceptions,
        alarms: view.alarms,
        promotions: view.promotions.into_iter().map(promotion).collect(),
        missed_fault: view.missed_fault.map(|missed| {
            (if missed.stopped { Verdict::Stopped } else { Verdict::Inconclusive }, missed.reason)
        }),
        cancellation: view.canceled.then_some(cancellation),
        params: view.params,
        operator: view.operator,
        started_at: summary.started_at,
        ended_at: summary.ended_at,
        elapsed_ms: view.elapsed_ms,
        objectives: Objectives { rto_ms: non_zero(view.rto_ms), rpo_ms: non_zero(view.rpo_ms) },
        recovery: recovery(view.recovery.unwrap_or_default()),
        forecast: view.forecast.map(forecast),
        remaining: view.remaining.map(duration_range),
        predicted_ms: non_zero(view.predicted_ms),
        critical_path: view.critical_path,
        takeovers: view.takeovers,
        locks: view.locks,
        waits_for_locks: view.waits_for_locks.into_iter().map(lock).collect(),
        children: view.children,
        trace_id: non_empty(view.trace),
        steps: view.steps.into_iter().map(step).collect(),
        revision: view.revision,
    };
    Ok(if view.kind.is_empty() { legacy::complete_run(run) } else { run })
}

fn forecast(view: api::ForecastView) -> Forecast {
    let DurationRange { p50_ms, p90_ms } = duration_range(view.takes.unwrap_or_default());
    Forecast { p50_ms, p90_ms, chance_met: view.met_permille.map(Chance), runs: view.runs }
}

fn duration_range(view: api::SpreadView) -> DurationRange {
    DurationRange { p50_ms: view.p50_ms, p90_ms: view.p90_ms }
}

fn recovery(view: api::RecoveryView) -> Recovery {
    let api::RecoveryView { elapsed_ms, since_outage_ms, over, stop } = view;
    Recovery { elapsed_ms, since_outage_ms, over, stop: non_empty(stop) }
}

fn step(step: api::StepView) -> StepView {
    StepView {
        step: step.step,
        parent: non_empty(step.parent),
        item: non_empty(step.item),
        status: step.status,
        reason: non_empty(step.reason),
        region: non_empty(step.region),
        idempotent: step.idempotent,
        optional: step.optional,
        critical: step.critical,
        kind: step.kind,
        direction: step.direction,
        undoable: step.undoable,
        modes: step.modes,
        mode: step.mode,
        needs: step.needs,
        estimate_ms: non_zero(step.estimate_ms),
        not_before_ms_left: non_zero(step.not_before_ms_left),
        locks: step.locks,
        waits_for_locks: step.waits_for_locks.into_iter().map(lock).collect(),
        draws: step.draws,
        approval: step.approval.map(approval),
        doubt: step.doubt.map(doubt),
        outputs: step.outputs,
        attempts: step.attempts.into_iter().map(attempt).collect(),
        started_at: Time::unless_zero(step.started_at_ms),
        ended_at: Time::unless_zero(step.ended_at_ms),
        elapsed_ms: step.elapsed_ms,
        usual: step.usual.map(duration_range),
    }
}

fn approval(approval: api::ApprovalView) -> Approval {
    let api::ApprovalView { message, approvers, roles, approved_by, deadline_ms_left, two_person } = approval;
    Approval { message, approvers, roles, approved_by, deadline_ms_left, two_person }
}

fn doubt(doubt: api::DoubtView) -> Doubt {
    let question = doubt.question;
    let choice = |choice: api::ChoiceView| {
        let decision = DecisionKind::from_name(&choice.decision);
        // The coordinator leaves the flag out, because older programs print its commands too.
        let command = match question.filter(|_| decision.is_some_and(|kind| !kind.is_about_run())) {
            Some(number) => format!("{} --question {number}", choice.command),
            None => choice.command,
        };
        Choice { decision, command, what: choice.what }
    };
    let danger = non_empty(doubt.endangers).map(|region| Danger { region, text: doubt.danger });
    Doubt { known: doubt.known, choices: doubt.choices.into_iter().map(choice).collect(), danger, question }
}

fn attempt(attempt: api::AttemptView) -> AttemptView {
    AttemptView {
        attempt: attempt.attempt,
        token: attempt.token,
        agent: non_empty(attempt.agent),
        direction: attempt.direction,
        outcome: non_empty(attempt.outcome),
        reason: non_empty(attempt.reason),
        exit_code: attempt.exit_code,
        begun: attempt.begun,
        started_at: Time::unless_zero(attempt.started_at_ms),
        ended_at: Time::unless_zero(attempt.ended_at_ms),
        elapsed_ms: attempt.elapsed_ms,
        ready_ms: attempt.ready_ms,
        stdout: attempt.stdout,
        stderr: attempt.stderr,
        footprint: attempt.footprint.map(super::footprint),
    }
}

pub(crate) fn decision_result(
    run: &str,
    step: Option<&str>,
    answer: api::DecisionResponse,
) -> DecisionResult {
    DecisionResult {
        warnings: Vec::new(),
        run: run.to_owned(),
        status: answer.status,
        reason: non_empty(answer.reason),
        step: step.map(str::to_owned),
        step_status: non_empty(answer.step_status),
        approval: answer.approval.map(approval),
        revision: answer.revision,
    }
}
