//! Moves of services for people and programs.

use std::collections::BTreeMap;

use baton_api as api;
use baton_engine::command::{Mode, MoveResult, ServiceMove};
use baton_engine::run::{Run, Status};
use baton_engine::{MoveQuestion, State};

use baton_plan::finding::Finding;
use baton_plan::managed::Job;

use super::readiness::loss;
use crate::clock::wall_ms;
use crate::grpc::convert::decision_name;

/// A move as far as it is known without its run.
pub(crate) fn planned(state: &State, one: &ServiceMove) -> api::MoveView {
    let ServiceMove { service, plan, from, to, mode, result } = one.clone();
    let (status, reason) = match result {
        MoveResult::Planned => ("planned", String::new()),
        // Only the run of an old move can be missing.
        MoveResult::InPlace | MoveResult::Run(_) => ("in_place", String::new()),
        MoveResult::Refused(why) => ("refused", why),
    };
    api::MoveView {
        service,
        mode: if plan.is_empty() {
            ""
        } else if mode == Mode::Graceful {
            "graceful"
        } else {
            "ungraceful"
        }
        .into(),
        plan,
        from: from.unwrap_or_default(),
        to: to.unwrap_or_default(),
        status: status.into(),
        reason,
        loss: state.move_loss(one, None, wall_ms()).into_iter().map(loss).collect(),
        ..api::MoveView::default()
    }
}

/// The move that a run makes.
pub(crate) fn of_run(state: &State, run: &Run, now_ms: u64) -> Option<api::MoveView> {
    let (one, summary, questions) = (run.as_move()?, state.summary(run), state.move_questions(run, now_ms));
    let stray = (run.move_status() == Status::Succeeded).then(|| stray_clients(state, &one)).flatten();
    let status = match run.move_status() {
        _ if matches!(stray, Some((true, _))) => "needs_person",
        _ if stray.is_some() => "moving",
        Status::Succeeded => "succeeded",
        status if status.has_ended() => "failed",
        _ if !questions.is_empty() => "needs_person",
        _ if run.queued => "waiting",
        _ => "moving",
    };
    // The record of a managed service has the last lines of the step too.
    let record = state.service(&one.service).and_then(|(_, record)| record.managed());
    let failure =
        record.and_then(|record| record.ended.iter().find(|ended| ended.run == run.id)?.failure.clone());
    Some(api::MoveView {
        status: status.into(),
        run: summary.id,
        reason: stray.map(|(_, why)| why).or(failure).or(summary.reason).unwrap_or_default(),
        steps: summary.steps,
        steps_done: summary.done,
        loss: state.move_loss(&one, Some(run), wall_ms()).into_iter().map(loss).collect(),
        questions: questions.into_iter().map(question).collect(),
        ..planned(state, &one)
    })
}

/// Why no client has followed the newest move of a service, and whether that needs a person.
fn stray_clients(state: &State, one: &ServiceMove) -> Option<(bool, String)> {
    let now = state.stamp_at(wall_ms());
    let service = state.managed(&one.service, now).filter(|service| service.awaits_entry_point())?;
    let last =
        service.record.ended.iter().rfind(|ended| ended.task.job == Job::Move && ended.failure.is_none())?;
    if one.result != MoveResult::Run(last.run.clone()) {
        return None;
    }
    let decision = baton_pilot::decide(state, &one.service, now)?;
    Some((decision.question.is_some(), decision.problems.into_iter().next()?.what))
}

/// The warnings of moves that begin now.
pub(crate) fn warnings(state: &State, moves: &[ServiceMove]) -> Vec<String> {
    let mut all = state.describe_splits(moves);
    let going = moves.iter().filter(|one| matches!(one.result, MoveResult::Planned | MoveResult::Run(_)));
    let mut goals = BTreeMap::from_iter(going.filter_map(|one| Some((&one.service, one.to.as_deref()?))));
    let beside = state
        .automations
        .services()
        .filter_map(|one| Some((&one.about.name, *goals.get(one.managed.as_ref()?.beside.as_ref()?)?)));
    goals.extend(Vec::from_iter(beside));
    for (name, to) in goals {
        let Some(service) = state.managed(name, state.stamp) else { continue };
        let finding = service.objection(to).map(Finding::advice);
        let canary =
            service.spare_result(to).and_then(Result::err).map(|why| format!("its canary fails: {why}"));
        let why = finding.or(canary).filter(|_| !service.file.has_data());
        all.extend(why.map(|why| format!("{name} may stay behind, because in {to}, {why}")));
        let flawed = service.entry_points().into_iter().filter(|(_, seen)| seen.standing.flaw().is_some());
        all.extend(flawed.map(|(entry_point, _)| {
            format!(
                "{entry_point} may not follow this move, so its clients may fail; see `baton status {}`",
                service.name
            )
        }));
    }
    all
}

/// What a person should know before a run begins.
pub(crate) fn warning(state: &State, run: &Run) -> Option<String> {
    let isolation =
        state.answering(run).pop_first().map(|region| format!("it can isolate {region}, which answers"));
    run.reason.clone().filter(|_| run.calls_person()).or(isolation)
}

fn question(
    MoveQuestion { topic, step, number, text, decisions, is_fence, .. }: MoveQuestion,
) -> api::MoveQuestionView {
    api::MoveQuestionView {
        topic: format!("{topic:016x}"),
        step: step.unwrap_or_default(),
        question: number,
        text,
        decisions: decisions.iter().filter_map(decision_name).map(str::to_owned).collect(),
        fence: is_fence,
    }
}
