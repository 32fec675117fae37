//! When steps will begin and end, and how much time a run has left. Pure.

use std::collections::HashMap;

use baton_client::view::{ObjectiveStatus, RunStatus, RunView, StepStatus, StepView, Time};

use crate::dependencies::topological_order;

/// The time that a run has left. Every page takes it from here, so they all show the same number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RunForecast {
    /// The wall time of the cluster at which the run was read.
    pub(crate) now_ms: i64,
    /// The time until the recovery is complete.
    pub(crate) left_ms: Option<u64>,
    /// The run waits for a person, so the time left does not count down.
    pub(crate) is_waiting: bool,
    /// The time left applies only if all questions are answered now. Otherwise it includes the usual time for answers.
    pub(crate) assumes_answer: bool,
    pub(crate) objective: Option<ObjectiveStatus>,
    /// The wall time at which the objective is missed.
    pub(crate) objective_ends_ms: Option<i64>,
}

impl RunForecast {
    /// Uses the cluster's forecast, as `baton run show` does. If there is none, adds up the usual durations of the steps.
    pub(crate) fn of(run: &RunView) -> RunForecast {
        let now_ms = wall_ms(run, run.elapsed_ms);
        let is_recovering = !run.has_ended() && !run.recovery.over;
        let estimate = || {
            let goes_forward = matches!(run.status(), RunStatus::Running | RunStatus::Paused);
            let end_ms = forecast_steps(run).into_values().map(|spans| spans.current.to_ms).max();
            Some(end_ms.filter(|_| goes_forward)?.saturating_sub(run.elapsed_ms))
        };
        let left_ms = run.remaining.map(|left| left.p50_ms).or_else(estimate).filter(|_| is_recovering);
        let objective_ms = run.objectives.rto_ms.filter(|_| is_recovering);
        let objective = run.objective_status().or_else(|| {
            let is_late = run.recovery.elapsed_ms + left_ms? > objective_ms?;
            Some(if is_late { ObjectiveStatus::Unlikely } else { ObjectiveStatus::Safe })
        });
        let recovery_began_ms = now_ms.saturating_sub_unsigned(run.recovery.elapsed_ms);
        let is_waiting =
            run.status() == RunStatus::Paused || run.steps.iter().any(|step| step.doubt.is_some());
        RunForecast {
            now_ms,
            left_ms,
            is_waiting,
            assumes_answer: is_waiting && left_ms.is_some() && run.remaining.is_none(),
            objective,
            objective_ends_ms: objective_ms.map(|ms| recovery_began_ms.saturating_add_unsigned(ms)),
        }
    }

    /// The wall time at which the recovery will be complete. Rounded, so that pages do not change with every millisecond.
    pub(crate) fn end_ms(&self) -> Option<i64> {
        self.left_ms.map(|left_ms| (self.now_ms.saturating_add_unsigned(left_ms) + 999) / 1000 * 1000)
    }
}

/// The wall time that lies `ms` after the start of a run.
pub(crate) fn wall_ms(run: &RunView, ms: u64) -> i64 {
    run.started_at.map_or(0, Time::as_ms).saturating_add_unsigned(ms)
}

/// The milliseconds from the start of a run to a wall time.
pub(crate) fn offset_ms(run: &RunView, at: Time) -> u64 {
    u64::try_from(at.as_ms() - wall_ms(run, 0)).unwrap_or(0)
}

/// A stretch of time, in milliseconds since the start of the run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Span {
    pub(crate) from_ms: u64,
    pub(crate) to_ms: u64,
}

/// When a step is expected to run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct StepSpans {
    /// As expected when the run began.
    pub(crate) initial: Span,
    /// As it happened, or as it will if all questions are answered now.
    pub(crate) current: Span,
}

/// How long a step usually takes: in earlier runs, or by the plan's estimate.
pub(crate) fn usual_ms(step: &StepView) -> Option<u64> {
    step.usual.map(|usual| usual.p50_ms).or(step.estimate_ms)
}

/// The steps of the plan itself, and the positions of the steps that each one needs.
fn top_level_steps(run: &RunView) -> (Vec<&StepView>, Vec<Vec<usize>>) {
    let steps: Vec<_> = run.steps.iter().filter(|step| step.parent.is_none()).collect();
    let index: HashMap<_, _> = steps.iter().enumerate().map(|(at, step)| (step.step.as_str(), at)).collect();
    let needs = steps
        .iter()
        .map(|step| step.needs.iter().filter_map(|need| index.get(need.as_str()).copied()).collect())
        .collect();
    (steps, needs)
}

/// The spans of the plan's steps, by name. Empty if no step has a usual duration.
pub(crate) fn forecast_steps(run: &RunView) -> HashMap<&str, StepSpans> {
    let (steps, needs) = top_level_steps(run);
    if steps.iter().all(|step| usual_ms(step).is_none()) {
        return HashMap::new();
    }
    let elapsed_ms = run.elapsed_ms;
    let offset = |at: Option<Time>| at.map(|at| offset_ms(run, at));
    let mut spans = vec![StepSpans::default(); steps.len()];
    for at in topological_order(&needs) {
        let step = steps[at];
        let before = || needs[at].iter().map(|need| spans[*need]);
        let takes_ms = usual_ms(step).unwrap_or(0);
        let is_skipped = matches!(step.status(), StepStatus::Skipped | StepStatus::Canceled);
        let from_ms = before().map(|spans| spans.initial.to_ms).max().unwrap_or(0);
        let initial = Span { from_ms, to_ms: from_ms + if is_skipped { 0 } else { takes_ms } };
        let ready_ms = before().map(|spans| spans.current.to_ms).max().unwrap_or(0);
        let (from_ms, to_ms) = match (offset(step.started_at), offset(step.ended_at)) {
            (Some(from_ms), Some(to_ms)) => (from_ms, to_ms),
            // An answer could end it now.
            (Some(from_ms), None) if step.doubt.is_some() => (from_ms, elapsed_ms),
            (Some(from_ms), None) => (from_ms, elapsed_ms.max(from_ms + takes_ms)),
            (None, _) if step.has_ended() => (ready_ms.min(elapsed_ms), ready_ms.min(elapsed_ms)),
            (None, _) => (ready_ms.max(elapsed_ms), ready_ms.max(elapsed_ms) + takes_ms),
        };
        spans[at] = StepSpans { initial, current: Span { from_ms, to_ms } };
    }
    steps.iter().map(|step| step.step.as_str()).zip(spans).collect()
}

/// For each of the plan's steps, how long the longest chain of steps that depend on it usually takes.
pub(crate) fn dependent_work_ms(run: &RunView) -> HashMap<&str, u64> {
    let (steps, needs) = top_level_steps(run);
    let mut after_ms = vec![0; steps.len()];
    for at in topological_order(&needs).into_iter().rev() {
        let chain_ms = after_ms[at] + usual_ms(steps[at]).filter(|_| !steps[at].has_ended()).unwrap_or(0);
        needs[at].iter().for_each(|need| after_ms[*need] = chain_ms.max(after_ms[*need]));
    }
    steps.iter().map(|step| step.step.as_str()).zip(after_ms).collect()
}

#[cfg(test)]
mod tests {
    use baton_client::view::DurationRange;

    use super::*;
    use crate::samples::{START_MS, run, step};

    #[test]
    fn a_step_begins_when_its_needs_have_ended() {
        let mut steps = vec![step("a", &[], 10), step("b", &["a"], 20), step("c", &["b"], 5)];
        steps[0].started_at = Some(Time::from_ms(START_MS));
        steps[0].ended_at = Some(Time::from_ms(START_MS + 30));
        steps[0].status = "succeeded".into();
        steps[1].started_at = Some(Time::from_ms(START_MS + 30));
        let run = RunView { elapsed_ms: 90, ..run(steps) };
        let spans = ["a", "b", "c"].map(|name| forecast_steps(&run)[name]);
        let pair = |span: Span| (span.from_ms, span.to_ms);
        assert_eq!(spans.map(|spans| pair(spans.initial)), [(0, 10), (10, 30), (30, 35)]);
        // `b` takes longer than usual, so `c` cannot begin before now.
        assert_eq!(spans.map(|spans| pair(spans.current)), [(0, 30), (30, 90), (90, 95)]);
        assert_eq!(RunForecast::of(&run).left_ms, Some(5));
    }

    #[test]
    fn only_dependent_steps_count_as_work_after_a_step() {
        let steps = [step("a", &[], 10), step("b", &["a"], 50), step("c", &[], 7), step("d", &["b", "c"], 5)];
        let run = run(steps.into());
        assert_eq!(["a", "b", "c", "d"].map(|name| dependent_work_ms(&run)[name]), [55, 5, 5, 0]);
    }

    #[test]
    fn the_forecast_of_the_cluster_wins_over_estimates() {
        let mut run = run(vec![step("a", &[], 60_000)]);
        run.objectives.rto_ms = Some(50_000);
        let summary = |run: &RunView| (RunForecast::of(run).left_ms, RunForecast::of(run).objective);
        assert_eq!(summary(&run), (Some(60_000), Some(ObjectiveStatus::Unlikely)));
        run.remaining = Some(DurationRange { p50_ms: 20_000, p90_ms: 30_000 });
        assert_eq!(summary(&run), (Some(20_000), Some(ObjectiveStatus::Safe)));
    }

    #[test]
    fn without_estimates_there_is_no_time_left() {
        assert_eq!(RunForecast::of(&run(vec![step("a", &[], 0)])).left_ms, None);
    }
}
