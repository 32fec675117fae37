//! What is known from earlier runs: how long each step took, and how fast each run was as a whole.

use std::collections::BTreeMap;

use baton_engine::command::{Choice, Mode, Subject};
use baton_engine::event::Event;
use baton_engine::forecast::{DurationRange, kind};
use baton_engine::plans::PlanVersion;
use baton_engine::run::Run;
use baton_engine::step::{Attempt, Status};
use baton_engine::{State, scope};
use baton_plan::plan::Action;

use crate::PEOPLE_MS;
use crate::workload::Workload;

/// How long the steps of one run took.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PastRun {
    /// Milliseconds, by the [`kind`] of the step.
    pub steps: BTreeMap<String, Vec<u64>>,
    /// How long people took to answer, in the same form. That is no work, and says nothing about the other steps.
    pub waits: BTreeMap<String, Vec<u64>>,
    /// How long the whole recovery took, milliseconds. `None` for a run of another kind than the next one, and for one
    /// that had to wait for a decision that its plan does not ask for.
    pub whole_ms: Option<u64>,
    /// It had other parameters than the next run.
    pub has_other_params: bool,
}

impl PastRun {
    /// The steps of a run that were done by an agent or a person, and succeeded. Left out are those that the `next` run of
    /// the plan does in another way.
    pub fn of(state: &State, run: &Run, next: &Run) -> PastRun {
        let params = &next.frames[0].params;
        PastRun::comparable_with(state, run, &state.version_of(next), (next.mode, next.drill), params)
    }

    /// As [`PastRun::of`], for a next run of this version, with this mode and kind, and with these parameters.
    pub(crate) fn comparable_with(
        state: &State,
        run: &Run,
        now: &PlanVersion,
        (mode, drill): (Mode, bool),
        params: &BTreeMap<String, String>,
    ) -> PastRun {
        // A disturbed drill says little about the times of other runs.
        if !run.disturbances.is_empty() {
            return PastRun { has_other_params: true, ..PastRun::default() };
        }
        let is_alike = (run.mode, run.drill) == (mode, drill);
        let is_repeated = is_alike && run.version == now.version && run.frames[0].params == *params;
        let mut past = PastRun { has_other_params: run.frames[0].params != *params, ..PastRun::default() };
        let is_unplanned = |event: &Event| match event {
            Event::StepDecided { choice, .. } => !matches!(choice, Choice::Approve | Choice::Finish),
            event => matches!(event, Event::RunPaused { .. }),
        };
        if is_repeated && !run.timeline.iter().any(|entry| is_unplanned(&entry.event)) {
            past.whole_ms = Some(run.recovery(&state.plans, state.stamp.time_ms).elapsed_ms);
        }
        let before = state.version_of(run);
        let child = |name: &String, version| Some(&state.plans.get(name)?.version(version)?.plan);
        let pinned = run.pins.iter().filter_map(|(name, version)| child(name, Some(*version)));
        let earlier = Workload::new(&before.plan, pinned, run.mode, run.drill);
        let next =
            Workload::new(&now.plan, run.pins.keys().filter_map(|name| child(name, None)), mode, drill);
        for (index, step) in run.steps.iter().enumerate().filter(|(_, step)| step.status == Status::Succeeded)
        {
            let name = scope::name(run, &state.plans, index);
            match (&scope::work(run, &state.plans, index).action, step.times(), step.attempt()) {
                _ if !step.members.is_empty() || !earlier.has_same_step(&next, &name) => {}
                (Action::Approval(_) | Action::Manual(_), (Some(began), Some(ended)), _) => {
                    past.add_wait(&name, ended.time_ms.saturating_sub(began.time_ms));
                }
                (Action::Gate(_), (Some(began), Some(ended)), _) if step.reason.is_none() => {
                    past.add(&name, ended.time_ms.saturating_sub(began.time_ms));
                }
                // How long others needed a step with `lasts` says nothing about it.
                (_, _, Some(Attempt { ready_ms: Some(ready_ms), granted, .. })) => {
                    past.add(&name, ready_ms.saturating_sub(granted.stamp.time_ms));
                }
                // With a reason, a person or a probe has decided, and the end of the attempt says nothing about the work.
                (_, (_, Some(ended)), Some(attempt))
                    if step.reason.is_none() || attempt.exit_code == Some(0) =>
                {
                    past.add(&name, ended.time_ms.saturating_sub(attempt.granted.stamp.time_ms));
                }
                _ => {}
            }
        }
        for entry in &run.timeline {
            if let Event::Evaluated { step, subject: Subject::When, .. } = &entry.event
                && let Some(since_ms) =
                    scope::find(run, &state.plans, step).and_then(|index| run.steps[index].runnable_ms)
            {
                past.add_condition(step, entry.at.stamp.time_ms.saturating_sub(since_ms));
            }
        }
        past
    }

    /// Adds the time that the `when` of a step took. One that reads a dataset waits for a measurement, and so does a promotion.
    pub fn add_condition(&mut self, step: &str, took_ms: u64) {
        self.add_wait(&condition_key(step), took_ms);
    }

    /// Adds the time that the successful attempt of a step took.
    pub fn add(&mut self, step: &str, took_ms: u64) {
        self.steps.entry(kind(step).into_owned()).or_default().push(took_ms.max(1));
    }

    /// Adds the time that people took to answer a step.
    pub fn add_wait(&mut self, step: &str, waited_ms: u64) {
        self.waits.entry(kind(step).into_owned()).or_default().push(waited_ms.max(1));
    }

    /// Adds the time that it took to undo a step.
    pub fn add_undo(&mut self, step: &str, took_ms: u64) {
        self.add(&undo_key(step), took_ms);
    }
}

/// The name under which a history keeps how long it takes to undo a step. No step can be called like this.
fn undo_key(step: &str) -> String {
    format!("undo of {step}")
}

/// The same for its `when`.
fn condition_key(step: &str) -> String {
    format!("condition of {step}")
}

/// From this many comparable runs on, their total times predict better than a simulation of their steps.
const MIN_WHOLE_RUNS: usize = 9;

/// The range of the total times of comparable runs, and the chance in thousandths that the next one meets
/// `objective_ms`. `None` if there are too few. The ranks are chosen so that the next run stays below `p90_ms` in nine
/// of ten cases, whatever the distribution is.
pub(crate) fn forecast_from_whole_runs(
    past: &[PastRun],
    objective_ms: Option<u64>,
) -> Option<(DurationRange, Option<u16>)> {
    let mut took: Vec<_> = past.iter().filter_map(|run| run.whole_ms).collect();
    took.sort_unstable();
    let count = took.len();
    if count < MIN_WHOLE_RUNS {
        return None;
    }
    let nine_of_ten = (9 * (count + 1)).div_ceil(10).min(count);
    let met = objective_ms.map(|most_ms| took.iter().filter(|took_ms| **took_ms <= most_ms).count());
    let permille = met.and_then(|met| u16::try_from(1000 * (2 * met + 1) / (2 * (count + 1))).ok());
    Some((DurationRange { p50_ms: took[count / 2], p90_ms: took[nine_of_ten - 1] }, permille))
}

/// What earlier runs tell about the next one.
#[derive(Debug, Clone, Default)]
pub struct History {
    /// The past durations of each step, divided by the slowdown of their run, in milliseconds.
    steps: BTreeMap<String, Vec<u64>>,
    /// How much slower each run was than the others, as a factor.
    run_factors: Vec<f64>,
}

const MIN_QUICK_ANSWERS: usize = 3;
/// With fewer runs, no slowdown is estimated.
const MIN_RUNS_FOR_SLOWDOWN: usize = 3;
/// The medians of nine equally likely slices of the standard normal distribution.
const NORMAL_QUANTILES: [f64; 9] = [-1.593, -0.967, -0.589, -0.282, 0.0, 0.282, 0.589, 0.967, 1.593];
/// The 90th percentile of the standard normal distribution.
const P90_Z_SCORE: f64 = 1.2816;

impl History {
    /// Learns from earlier runs. Those with other parameters count only for steps that no run with the same ones has done.
    pub fn of(runs: &[PastRun]) -> History {
        let (others, alike): (Vec<_>, Vec<_>) = runs.iter().partition(|run| run.has_other_params);
        let mut history = History::of_alike(if alike.is_empty() { &others } else { &alike });
        for (step, took) in History::of_alike(&others).steps {
            history.steps.entry(step).or_insert(took);
        }
        history
    }

    fn of_alike(runs: &[&PastRun]) -> History {
        let mut all: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
        for (step, took) in runs.iter().flat_map(|run| &run.steps) {
            all.entry(step).or_default().extend(took);
        }
        let middle: BTreeMap<&str, u64> =
            all.into_iter().map(|(step, mut took)| (step, percentile(&mut took, 50))).collect();
        let slowdown = |run: &&PastRun| {
            let usual: u64 = run.steps.iter().map(|(step, took)| middle[&**step] * took.len() as u64).sum();
            let took: u64 = run.steps.values().flatten().sum();
            ratio(took.max(1), usual.max(1))
        };
        let run_factors: Vec<_> = match runs.len() {
            ..MIN_RUNS_FOR_SLOWDOWN => vec![1.0; runs.len()],
            _ => runs.iter().map(slowdown).collect(),
        };
        let mut steps: BTreeMap<String, Vec<u64>> = BTreeMap::new();
        for (run, slowdown) in runs.iter().zip(&run_factors) {
            for (step, took) in &run.steps {
                let usual = took.iter().map(|ms| scaled(*ms, 1.0 / slowdown));
                steps.entry(step.clone()).or_default().extend(usual);
            }
            for (step, waited) in &run.waits {
                steps.entry(step.clone()).or_default().extend(waited);
            }
        }
        let run_factors = if runs.len() < MIN_RUNS_FOR_SLOWDOWN { Vec::new() } else { run_factors };
        History { steps, run_factors }
    }

    /// Rebuilds a history from the forecast that was stored when a run began.
    pub fn from_forecast(steps: &BTreeMap<String, DurationRange>) -> History {
        let around = |takes: &DurationRange| {
            let spread = ratio(takes.p90_ms.max(1), takes.p50_ms.max(1)).ln() / P90_Z_SCORE;
            NORMAL_QUANTILES.map(|deviation| scaled(takes.p50_ms, (spread * deviation).exp())).to_vec()
        };
        let steps = steps.iter().map(|(step, takes)| (step.clone(), around(takes)));
        History { steps: steps.collect(), run_factors: Vec::new() }
    }

    /// How long a step took before, milliseconds.
    pub fn step(&self, name: &str) -> &[u64] {
        self.steps.get(&*kind(name)).map(Vec::as_slice).unwrap_or_default()
    }

    /// How long people took for a step. One or two quick answers do not replace its estimate.
    pub(crate) fn answers(&self, name: &str, estimate_ms: Option<u64>) -> &[u64] {
        let past_ms = self.step(name);
        let is_quick = |took_ms: &u64| *took_ms < estimate_ms.unwrap_or(PEOPLE_MS);
        if past_ms.len() < MIN_QUICK_ANSWERS && past_ms.iter().all(is_quick) { &[] } else { past_ms }
    }

    /// How long the `when` of a step took before, milliseconds.
    pub(crate) fn condition(&self, name: &str) -> &[u64] {
        self.step(&condition_key(name))
    }

    /// Whether there were runs, and none of them did this step or a part of it.
    pub(crate) fn has_left_out(&self, name: &str) -> bool {
        !self.steps.is_empty() && !self.steps.keys().any(|known| scope::is_part_of(known, &kind(name)))
    }

    /// How long it takes to undo a step. If that was never done, it takes as long as the step.
    pub fn undo(&self, name: &str) -> &[u64] {
        match self.step(&undo_key(name)) {
            [] => self.step(name),
            undone => undone,
        }
    }

    /// The median and the 90th percentile of each step's duration.
    pub fn spreads(&self) -> BTreeMap<String, DurationRange> {
        self.steps.iter().map(|(step, took)| (step.clone(), duration_range(took.iter().copied()))).collect()
    }

    /// How much slower each earlier run was than the others. Empty if there were too few.
    pub(crate) fn run_factors(&self) -> &[f64] {
        &self.run_factors
    }
}

/// The median and the 90th percentile of these times.
pub(crate) fn duration_range(times: impl Iterator<Item = u64>) -> DurationRange {
    let mut times: Vec<_> = times.collect();
    DurationRange { p50_ms: percentile(&mut times, 50), p90_ms: percentile(&mut times, 90) }
}

/// Sorts the values and returns the given percentile; 0 without values.
fn percentile(values: &mut [u64], percent: usize) -> u64 {
    values.sort_unstable();
    let place = (values.len() * percent / 100).min(values.len().saturating_sub(1));
    values.get(place).copied().unwrap_or(0)
}

#[expect(clippy::cast_precision_loss, reason = "milliseconds of days")]
pub(crate) fn ratio(one: u64, other: u64) -> f64 {
    one as f64 / other as f64
}

/// Multiplies a duration by a factor. The result is at least one millisecond.
#[expect(
    clippy::cast_precision_loss,
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "milliseconds of days, and positive"
)]
pub(crate) fn scaled(ms: u64, factor: f64) -> u64 {
    (ms as f64 * factor).round().max(1.0) as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(a_ms: u64, b_ms: u64) -> PastRun {
        let mut run = PastRun::default();
        run.add("a", a_ms);
        run.add("b[east]", b_ms);
        run
    }

    #[test]
    fn a_slow_day_is_told_from_a_slow_step() {
        let history = History::of(&[run(100, 1000), run(200, 2000), run(100, 1000), run(50, 500)]);
        assert_eq!(history.run_factors(), [1.0, 2.0, 1.0, 0.5]);
        assert_eq!((history.step("a"), history.step("b[west]")), (&[100; 4][..], &[1000; 4][..]));
        let few = History::of(&[run(100, 1000), run(200, 2000)]);
        assert_eq!((few.step("a"), few.run_factors().len()), (&[100, 200][..], 0));
    }

    #[test]
    fn a_late_answer_does_not_make_a_slow_day() {
        let runs = [1000, 1000, 8 * 3_600_000].map(|waited_ms| {
            let mut run = run(100, 1000);
            run.add_wait("approve", waited_ms);
            run
        });
        let history = History::of(&runs);
        assert_eq!((history.run_factors(), history.step("a")), (&[1.0; 3][..], &[100; 3][..]));
        assert_eq!(history.spreads()["approve"].p50_ms, 1000);
    }

    #[test]
    fn enough_whole_runs_speak_for_themselves() {
        let runs = |count: u64| -> Vec<_> {
            (1..=count).map(|ms| PastRun { whole_ms: Some(ms * 100), ..PastRun::default() }).collect()
        };
        assert_eq!(forecast_from_whole_runs(&runs(8), None), None);
        let of_ten = DurationRange { p50_ms: 600, p90_ms: 1000 };
        assert_eq!(forecast_from_whole_runs(&runs(10), Some(500)), Some((of_ten, Some(500))));
        let of_twenty = DurationRange { p50_ms: 1100, p90_ms: 1900 };
        assert_eq!(forecast_from_whole_runs(&runs(20), None), Some((of_twenty, None)));
    }

    #[test]
    fn what_was_foreseen_is_foreseen_again() {
        let known = BTreeMap::from([("a".to_owned(), DurationRange { p50_ms: 1000, p90_ms: 3000 })]);
        let again = History::from_forecast(&known).spreads()["a"];
        assert!(again.p50_ms == 1000 && again.p90_ms.abs_diff(3000) < 1000, "{again:?}");
    }

    #[test]
    fn an_undo_has_times_of_its_own_once_there_was_one() {
        let mut run = PastRun::default();
        run.add("a", 1000);
        assert_eq!(History::of(&[run.clone()]).undo("a"), [1000]);
        run.add_undo("a", 200);
        let history = History::of(&[run]);
        assert_eq!((history.step("a"), history.undo("a")), (&[1000][..], &[200][..]));
    }
}
