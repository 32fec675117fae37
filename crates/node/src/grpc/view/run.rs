//! Views of a run and its timeline.

use baton_api as api;
use baton_engine::command::LeaderDrill;
use baton_engine::event::{Event, TimelineEntry};
use baton_engine::forecast::{DurationRange, Forecast};
use baton_engine::locks::Owner;
use baton_engine::run::Run;
use baton_engine::summary::Summary;
use baton_engine::trace::trace_id;
use baton_engine::{State, scope};
use baton_plan::plan::{Plan, Setting};
use serde_json::json;

use super::{datasets, shared, step};

/// A run's summary for lists.
pub(crate) fn summary(state: &State, run: &Run) -> api::RunSummary {
    let (needs_operator, has_question) = (run.needs_operator(), run.has_question());
    api::RunSummary { needs_operator, has_question, ..archived_summary(state.summary(run)) }
}

/// The same for a run in the archive, which waits for no person.
pub(crate) fn archived_summary(summary: Summary) -> api::RunSummary {
    api::RunSummary {
        run: summary.id,
        plan: summary.plan,
        status: summary.status.word().into(),
        reason: summary.reason.unwrap_or_default(),
        started_at_ms: summary.started.stamp.wall_ms,
        ended_at_ms: summary.ended.map_or(0, |ended| ended.stamp.wall_ms),
        plan_version: summary.version,
        steps: summary.steps,
        steps_done: summary.done,
        drill: summary.drill,
        ..Default::default()
    }
}

/// A view has only the newest alarms; the timeline has all.
const MAX_ALARMS: usize = 10;

/// How many steps are described while the state is held. Nothing can be applied meanwhile.
const MAX_STEPS_PER_READ: usize = 250;

/// A run, with the steps that changed after log index `since`; with all steps if it is 0. `read` reads the state.
pub(crate) fn run(
    read: impl Fn(&mut dyn FnMut(&State)),
    run: &Run,
    since: u64,
    now_ms: u64,
    revision: u64,
) -> api::RunView {
    let mut view = api::RunView::default();
    read(&mut |state| view = without_steps(state, run, now_ms.max(state.stamp.time_ms), revision));
    let (mut paths, mut changed) = (step::Paths::default(), Vec::new());
    read(&mut |state| {
        let actual = actual_path(state, run);
        if let Some(actual) = &actual {
            let steps = &state.version_of(run).plan.steps;
            view.critical_path =
                actual.iter().filter_map(|index| Some(steps.get(*index)?.name.clone())).collect();
        }
        paths = step::Paths::new(actual);
        let has_changed = |index: &usize| {
            since == 0 || run.steps[*index].changed > since || paths.has_changed(run, &state.plans, *index)
        };
        changed = (0..run.steps.len()).filter(has_changed).filter(|index| !run.is_replaced(*index)).collect();
    });
    for piece in changed.chunks(MAX_STEPS_PER_READ) {
        read(&mut |state| {
            let steps = piece.iter().map(|index| step::step(state, run, *index, &mut paths, view.now_ms));
            view.steps.extend(steps);
        });
    }
    view
}

/// The steps that an ended run has really waited for. Runs that began before cluster version 3, whose timeline entries
/// have a checksum, keep the path with which they were first shown.
fn actual_path(state: &State, run: &Run) -> Option<Vec<usize>> {
    let has_checksums = run.timeline.first().is_some_and(|entry| entry.digest != 0);
    (run.ended.is_some() && !has_checksums).then(|| baton_forecast::critical_steps(run, &state.plans))
}

/// The newest alarms.
fn alarms(run: &Run) -> Vec<String> {
    let alarms = run.timeline.iter().rev().filter(|record| record.event.is_alarm());
    alarms.take(MAX_ALARMS).map(|record| record.event.text()).collect()
}

/// Whether a drill of the plan runs verbs of a managed service. Only their templates are named `SERVICE:VERB`, which
/// stays true when the service is deleted.
pub(super) fn checks_sides(plan: &Plan) -> bool {
    plan.steps.iter().any(|step| {
        step.modes.contains(&Setting::Drill) && step.uses.as_ref().is_some_and(|uses| uses.name.contains(':'))
    })
}

fn without_steps(state: &State, run: &Run, now_ms: u64, revision: u64) -> api::RunView {
    let version = state.version_of(run);
    let critical = version.graph.critical_path();
    let steps = &version.plan.steps;
    let first = critical.first().filter(|_| steps.iter().any(|step| step.estimate_ms.is_some()));
    let cancel = run.timeline.iter().rfind(|entry| matches!(entry.event, Event::RunCanceling { .. }));
    let has_succeeded = run.has_succeeded();
    let drilled = run.drilled_plan(&state.plans).map_or(&version.plan, |(_, plan)| plan);
    api::RunView {
        summary: Some(summary(state, run)),
        failed_commands: state.failed_commands(run),
        kind: run.kind().word().into(),
        canceled: cancel.is_some(),
        for_expected_recovery: cancel.is_some_and(|cancel| run.was_canceled_for_expected_recovery(cancel)),
        mode: scope::mode_word(run.mode).into(),
        drill: run.drill,
        exceptions: run.exceptions,
        alarms: alarms(run),
        promotions: run.promotions.iter().map(datasets::promotion).collect(),
        missed_fault: state
            .flaw(run)
            .map(|flaw| api::MissedFaultView { stopped: flaw.is_stopped, reason: flaw.reason }),
        has_succeeded,
        coverage: (run.drill && (has_succeeded || run.status.has_ended())).then(|| {
            let coverage = run.coverage(&state.plans);
            api::CoverageView {
                steps: coverage.steps,
                executed: coverage.executed,
                stand_ins: coverage.stand_ins,
                checks_sides: checks_sides(drilled),
            }
        }),
        leader_drill: run
            .leader_drill
            .as_deref()
            .cloned()
            .map(|LeaderDrill { passed, reason, gap_ms }| api::LeaderDrillView { passed, reason, gap_ms }),
        shuffle: run.disturbances.shuffle.map(|order| order.to_string()).unwrap_or_default(),
        later_recovery: state
            .later_recovery(run)
            .map(|(run, question)| api::LaterRecoveryView { run, question }),
        params: run.frames[0].params.clone(),
        elapsed_ms: run.elapsed_ms(now_ms),
        rto_ms: run.objective_ms(&state.plans).unwrap_or(0),
        rpo_ms: drilled.rpo_ms.unwrap_or(0),
        critical_path: critical.iter().map(|index| steps[*index].name.clone()).collect(),
        takeovers: run.takeovers,
        steps: Vec::new(),
        needs_operator: run.needs_operator(),
        operator: run.operator.clone(),
        revision,
        now_ms,
        predicted_ms: first.map_or(0, |first| version.graph.remaining_ms(*first)),
        locks: run.locks.clone(),
        waits_for_locks: queued_for(state, run, now_ms),
        children: run.pins.clone(),
        recovery: Some(recovery(state, run, now_ms)),
        trace: trace_id(run).unwrap_or_default(),
        forecast: run.forecast.as_deref().map(forecast),
        remaining: None,
    }
}

fn forecast(forecast: &Forecast) -> api::ForecastView {
    api::ForecastView {
        takes: Some(spread(forecast.takes)),
        met_permille: forecast.met_permille.map(u32::from),
        runs: forecast.runs,
    }
}

pub(super) fn spread(spread: DurationRange) -> api::SpreadView {
    api::SpreadView { p50_ms: spread.p50_ms, p90_ms: spread.p90_ms }
}

fn recovery(state: &State, run: &Run, now_ms: u64) -> api::RecoveryView {
    let recovery = run.recovery(&state.plans, now_ms);
    api::RecoveryView {
        elapsed_ms: recovery.elapsed_ms,
        since_outage_ms: run.outage_began_wall_ms.map(|began_ms| {
            recovery.elapsed_ms + u64::try_from(run.started.stamp.wall_ms - began_ms).unwrap_or(0)
        }),
        over: recovery.is_over,
        stop: recovery.stop.unwrap_or_default(),
    }
}

/// The locks that keep a queued run from starting.
fn queued_for(state: &State, run: &Run, now_ms: u64) -> Vec<api::LockView> {
    if !run.queued {
        return Vec::new();
    }
    shared::held_by_others(state, &run.locks, &Owner { run: run.id.clone(), step: None }, now_ms)
}

/// The events of a run's timeline after the first `after`.
pub(crate) fn events(run: &Run, after: usize, limit: usize, with_records: bool) -> Vec<api::EventView> {
    let mut digest = String::new();
    // Every digest covers all earlier events.
    let views =
        run.timeline.iter().take(after.saturating_add(limit)).enumerate().map(|(position, record)| {
            // Writing numbers and texts as JSON cannot fail.
            let event = serde_json::to_string(&record.event).unwrap_or_default();
            digest = record.hash(&digest, &event);
            (position >= after).then(|| view_event(run, record, &digest, with_records))
        });
    views.flatten().collect()
}

fn view_event(run: &Run, record: &TimelineEntry, digest: &str, with_record: bool) -> api::EventView {
    let fields = record.event.fields().into_iter().map(|(name, value)| (name.to_owned(), value));
    let TimelineEntry { sequence, at, event, digest: link } = record;
    let written = || match link {
        0 => json!({"sequence": sequence, "at": at, "event": event, "digest": digest}).to_string(),
        _ => serde_json::to_string(record).unwrap_or_default(),
    };
    api::EventView {
        sequence: *sequence,
        revision: at.index,
        at_ms: at.stamp.wall_ms,
        elapsed_ms: at.stamp.time_ms.saturating_sub(run.started.stamp.time_ms),
        kind: event.kind().into(),
        step: event.step().unwrap_or_default().into(),
        text: event.text(),
        fields: fields.collect(),
        digest: digest.into(),
        record: if with_record { written() } else { String::new() },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_the_generated_plans_only_the_move_checks_the_sides() {
        let source = "apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  uses: postgres
  sides: [{region: east, agent: e1, host: 10.0.1.7}, {region: west, agent: w1, host: 10.0.2.7}]
";
        let Ok(baton_plan::Automation::Service(service)) =
            baton_plan::check_automation(source, baton_plan::builtin())
        else {
            panic!("the file is a service")
        };
        for plan in &service.managed.unwrap().plans {
            assert_eq!(checks_sides(plan), plan.name == "shop-move", "{}", plan.name);
        }
    }
}
