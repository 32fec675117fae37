//! Statistics from the runs and drills of a plan: which steps were ever executed, the share of manual work, what is
//! getting slower, and how accurate the forecasts were.

use baton_client::view::{
    Direction, Outcome, RunStatus, RunView, StepKind, StepStatus, StepView, Time, Verdict,
};
use baton_plan::duration::describe;
use baton_plan::plan::Plan;
use serde::Serialize;

use super::loss_ms;
use super::trend::growth;

const DAY_MS: f64 = 86_400_000.0;

/// The statistics of a plan.
#[derive(Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Practice {
    /// The plan's newest version, unless that has succeeded.
    pub unproven_version: Option<u32>,
    /// The recovery time objective.
    pub objective_ms: Option<u64>,
    /// The median recovery time of the runs and drills that succeeded.
    pub median_ms: Option<u64>,
    /// The longest of these times.
    pub worst_ms: Option<u64>,
    /// The recovery point objective: the plan's, or else the strictest of the datasets that its runs promoted.
    pub rpo_ms: Option<u64>,
    /// The largest loss that a run has measured.
    pub worst_loss_ms: Option<u64>,
    /// The largest loss if an old home that was cut off kept writing until its fence.
    pub worst_loss_if_writing_ms: Option<u64>,
    /// How many runs promoted a copy without knowing the loss.
    pub unknown_losses: usize,
    /// The share of `runs` that met both objectives.
    pub met: Option<f64>,
    /// Their number.
    pub runs_met: usize,
    /// The runs and drills that either recovered or failed.
    pub runs: usize,
    /// Whether the latest of them met both objectives; false if there is none.
    pub latest_met: bool,
    /// The mean time from the start of the outage to the end of the recovery, in the runs that a trigger started.
    pub mean_since_outage_ms: Option<u64>,
    /// When a real run last succeeded.
    pub last_run: Option<Time>,
    /// The same for drills.
    pub last_drill: Option<Time>,
    /// How many runs ended within the 90th percentile of their forecast, and how many had a forecast.
    pub forecasts: Forecasts,
    /// The share of the time in which people worked or were waited for.
    pub manual: Option<f64>,
    /// When the recovery will take longer than the objective, if the trend continues.
    pub misses_from: Option<Time>,
    /// The steps of the newest version.
    pub steps: Vec<StepHistory>,
}

/// How many forecasts were made, and how many of them held.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Forecasts {
    /// The runs that ended within their forecast.
    pub kept: usize,
    /// The runs that had one.
    pub made: usize,
}

/// The statistics of a step.
#[derive(Debug, Serialize)]
#[non_exhaustive]
pub struct StepHistory {
    /// Its name.
    pub step: String,
    /// When it last succeeded.
    pub last_run: Option<Time>,
    /// The same for drills.
    pub last_drill: Option<Time>,
    /// The run in which it failed, if neither a success of the step nor of a newer version has followed.
    pub failed_in: Option<String>,
    /// How much longer it takes each month, if it clearly does.
    pub slower_ms_a_month: Option<f64>,
}

impl Practice {
    /// Computes the statistics from ended runs, which must be sorted newest first.
    pub fn of(plan: &Plan, runs: &[RunView], now: Time) -> Practice {
        let counted = runs.iter().filter(|run| run.missed_fault.is_none());
        let passed: Vec<_> = counted.clone().filter(|run| is_success(run)).collect();
        // A drill with a stand-in or without a step says nothing about the time of a recovery, so it counts only against its plan.
        let counted = counted.filter(|run| {
            run.coverage.is_none_or(|coverage| coverage.stand_ins == 0) && !leaves_steps_out(plan, run)
                || !is_success(run)
                || run.drill_verdict(describe).0 == Verdict::Failed
        });
        let succeeded: Vec<_> = counted.clone().filter(|run| is_success(run)).collect();
        let mut took: Vec<_> = succeeded.iter().map(|run| run.recovery.elapsed_ms).collect();
        took.sort_unstable();
        let objective_ms = plan.recovery.rto_ms();
        // A real run that a person undid without a failure does not count.
        let judged: Vec<_> = counted
            .filter(|run| {
                has_failed(run) || run.recovery.over && (run.status() != RunStatus::Undone || is_success(run))
            })
            .collect();
        let promotions = || judged.iter().flat_map(|run| &run.promotions);
        let rpo_ms =
            plan.rpo_ms.or_else(|| promotions().filter_map(|promotion| promotion.objective_ms).min());
        let has_objective = objective_ms.or(rpo_ms).is_some();
        let meets = |run: &RunView| {
            has_objective
                && (!run.drill || run.has_succeeded())
                && run.recovery.over
                && objective_ms.is_none_or(|most_ms| run.recovery.elapsed_ms <= most_ms)
                && keeps_rpo(plan, run)
        };
        let is_unknown = |run: &&&RunView| run.promotions.iter().any(|promotion| promotion.loss_ms.is_none());
        let known_losses = promotions().filter_map(|promotion| promotion.loss_ms);
        let runs_met = judged.iter().filter(|run| meets(run)).count();
        let outages =
            judged.iter().filter(|run| run.recovery.over).filter_map(|run| run.recovery.since_outage_ms);
        let last = |drill| passed.iter().find(|run| run.drill == drill).and_then(|run| run.ended_at);
        let foreseen = succeeded.iter().filter_map(|run| Some((run.forecast?, run.recovery.elapsed_ms)));
        let median_ms = took.get(took.len() / 2).copied();
        let point = |run: &&RunView| Some((run.ended_at?.as_ms(), run.recovery.elapsed_ms));
        let whole: Vec<_> = succeeded.iter().filter_map(point).collect();
        Practice {
            unproven_version: None,
            objective_ms,
            median_ms,
            worst_ms: took.last().copied(),
            rpo_ms,
            worst_loss_ms: judged.iter().filter_map(|run| loss_ms(plan, run)).chain(known_losses).max(),
            worst_loss_if_writing_ms: promotions().filter_map(|promotion| promotion.loss_if_writing_ms).max(),
            unknown_losses: judged.iter().filter(is_unknown).count(),
            met: (has_objective && !judged.is_empty()).then(|| share(runs_met as u64, judged.len() as u64)),
            runs_met,
            runs: judged.len(),
            latest_met: judged.first().is_some_and(|run| meets(run)),
            mean_since_outage_ms: outages.clone().sum::<u64>().checked_div(outages.count() as u64),
            last_run: last(false),
            last_drill: last(true),
            forecasts: Forecasts {
                kept: foreseen.clone().filter(|(forecast, took_ms)| *took_ms <= forecast.p90_ms).count(),
                made: foreseen.count(),
            },
            manual: manual_share(&succeeded),
            misses_from: misses_from(median_ms, objective_ms, growth(&whole), now),
            steps: plan.steps.iter().map(|step| step_history(step, runs)).collect(),
        }
    }

    /// How often the objective was met, such as "0 of 1"; `None` without an objective.
    pub fn met_count(&self) -> Option<String> {
        self.has_objective().then(|| format!("{} of {}", self.runs_met, self.runs))
    }

    /// Whether it has an objective for the time or for the loss.
    pub fn has_objective(&self) -> bool {
        self.objective_ms.or(self.rpo_ms).is_some()
    }

    /// The largest loss for people.
    pub fn worst_loss(&self) -> Option<String> {
        match self.worst_loss_ms {
            _ if self.unknown_losses > 0 => Some("unknown".to_owned()),
            Some(0) => Some("nothing".to_owned()),
            Some(ms) => Some(describe(ms)),
            None => self.rpo_ms.map(|_| "not measured".to_owned()),
        }
    }

    /// The steps that no run and no drill has ever done.
    pub fn unexercised_steps(&self) -> impl Iterator<Item = &StepHistory> {
        self.steps.iter().filter(|step| step.last_run.is_none() && step.last_drill.is_none())
    }
}

/// Whether it is a drill that has skipped a step which a real run would do.
fn leaves_steps_out(plan: &Plan, run: &RunView) -> bool {
    let is_only_real = |step: &StepView| {
        let has = |mode: &str| step.modes.iter().any(|own| own == mode);
        has("graceful") && has("ungraceful") && !has("drill")
            || plan
                .steps
                .iter()
                .any(|own| own.name == step.step && own.isolates.0.is_some() && has_mode(own, run))
    };
    run.drill && run.steps.iter().any(|step| step.status() == StepStatus::Skipped && is_only_real(step))
}

fn has_mode(step: &baton_plan::plan::Step, run: &RunView) -> bool {
    step.modes.is_empty() || step.modes.iter().any(|mode| mode.word() == run.mode)
}

/// Undoing a drill is a part of the exercise. A person who undoes a real run may have found it wrong.
fn is_success(run: &RunView) -> bool {
    if run.drill { run.has_succeeded() } else { run.status() == RunStatus::Succeeded }
}

/// Whether a run lost no more than its objectives allow. A promotion with an unknown loss has not kept them.
fn keeps_rpo(plan: &Plan, run: &RunView) -> bool {
    if run.promotions.is_empty() {
        return loss_ms(plan, run).zip(plan.rpo_ms).is_none_or(|(loss_ms, most_ms)| loss_ms <= most_ms);
    }
    run.promotions
        .iter()
        .all(|promotion| promotion.objective_ms.is_none() || promotion.meets_objective() == Some(true))
}

/// Whether the run, a step, or the last attempt of a step before its undo has failed.
fn has_failed(run: &RunView) -> bool {
    // The checks of a registered drill are not among these steps.
    let has_check_failed =
        run.drill && !run.has_succeeded() && run.drill_verdict(describe).0 == Verdict::Failed;
    run.status() == RunStatus::Failed || has_check_failed || run.steps.iter().any(has_step_failed)
}

fn has_step_failed(step: &StepView) -> bool {
    let last = step.attempts.iter().rfind(|attempt| attempt.direction() == Direction::Do);
    step.status() == StepStatus::Failed || last.is_some_and(|last| last.outcome() == Some(Outcome::Failed))
}

/// The share of approvals and manual steps in the total time of all steps.
fn manual_share(runs: &[&RunView]) -> Option<f64> {
    use StepKind::{Approval, Barrier, ForEach, Gate, Manual, Wait};
    let is_work = |step: &&StepView| !matches!(step.kind(), ForEach | StepKind::Plan | Barrier | Gate | Wait);
    let steps: Vec<_> = runs.iter().flat_map(|run| &run.steps).filter(is_work).collect();
    let people = steps.iter().filter(|step| matches!(step.kind(), Approval | Manual));
    let all_ms = steps.iter().map(|step| step.elapsed_ms).sum();
    (all_ms > 0).then(|| share(people.map(|step| step.elapsed_ms).sum(), all_ms))
}

#[expect(clippy::cast_precision_loss, clippy::cast_possible_truncation, reason = "milliseconds of years")]
fn misses_from(
    median_ms: Option<u64>,
    objective_ms: Option<u64>,
    slower_a_day: Option<f64>,
    now: Time,
) -> Option<Time> {
    let left_ms = objective_ms?.saturating_sub(median_ms?) as f64;
    let in_ms = left_ms / slower_a_day? * DAY_MS;
    // A prediction for more than ten years is meaningless.
    (in_ms < 3650.0 * DAY_MS).then(|| Time::from_ms(now.as_ms() + in_ms as i64))
}

fn step_history(step: &baton_plan::plan::Step, runs: &[RunView]) -> StepHistory {
    let name = &step.name;
    let done = |run: &&RunView| {
        // A drill with `afterwards: undo` succeeds after it has undone its steps.
        let has_run = |step: &StepView| {
            step.status() == StepStatus::Succeeded
                || step.status() == StepStatus::Undone && run.drill && is_success(run)
        };
        // A fan-out or a child plan succeeds even if all of its members were skipped.
        let is_group = |step: &StepView| matches!(step.kind(), StepKind::ForEach | StepKind::Plan);
        let is_part = |step: &StepView| step.step.split(['[', '/']).next() == Some(name);
        let mut parts = run.steps.iter().filter(|step| is_part(step) && !is_group(step));
        run.step(name).is_some_and(has_run) && parts.any(has_run)
    };
    let done: Vec<_> = runs.iter().filter(|run| !(run.drill && step.has_stand_in())).filter(done).collect();
    let last = |drill| done.iter().find(|run| run.drill == drill).and_then(|run| run.ended_at);
    let took: Vec<_> =
        done.iter().filter_map(|run| Some((run.ended_at?.as_ms(), run.step(name)?.elapsed_ms))).collect();
    let mut since_success = runs.iter().take_while(|run| {
        run.plan_version == runs[0].plan_version && done.first().is_none_or(|last| last.run != run.run)
    });
    let has_failed =
        |run: &&RunView| !run.drill && !step.optional && run.step(name).is_some_and(has_step_failed);
    StepHistory {
        failed_in: since_success.find(has_failed).map(|run| run.run.clone()),
        step: name.to_owned(),
        last_run: last(false),
        last_drill: last(true),
        slower_ms_a_month: growth(&took).map(|a_day| a_day * 30.0),
    }
}

#[expect(clippy::cast_precision_loss, reason = "milliseconds of years")]
fn share(some: u64, all: u64) -> f64 {
    some as f64 / all.max(1) as f64
}

#[cfg(test)]
mod tests {
    use baton_client::view::{Forecast, Promotion, Recovery};

    use super::*;

    fn time(ms: i64) -> Option<Time> {
        Some(Time::from_ms(ms))
    }

    fn running() -> RunView {
        let forecast = Some(Forecast { p50_ms: 24_000, p90_ms: 31_000, chance_met: None, runs: 7 });
        RunView { plan: "shop".into(), status: "running".into(), drill: true, forecast, ..RunView::default() }
    }

    fn step(name: &str, status: &str) -> StepView {
        StepView {
            step: name.into(),
            status: status.into(),
            kind: "command".into(),
            direction: "do".into(),
            ..StepView::default()
        }
    }

    #[test]
    fn a_failed_run_has_not_met_the_objective() {
        let plan = "{apiVersion: baton/v1, kind: Plan, metadata: {name: shop}, spec: {objectives: {rto: 40s}, steps: [{name: a, wait: 1s}]}}";
        let plan = baton_plan::check(plan).unwrap().plan;
        let run = |status: &str, since_outage_ms| RunView {
            status: status.into(),
            recovery: Recovery { elapsed_ms: 1000, since_outage_ms, over: status != "failed", stop: None },
            steps: Vec::new(),
            ..running()
        };
        let runs = [
            run("failed", Some(1500)),
            run("undone", None),
            RunView { drill: true, ended_at: Some(Time::from_ms(1000)), ..run("undone", None) },
            run("succeeded", Some(10_000)),
            run("succeeded", Some(20_000)),
            run("succeeded", None),
            RunView { missed_fault: Some((Verdict::Stopped, String::new())), ..run("succeeded", Some(1)) },
        ];
        let practice = Practice::of(&plan, &runs, Time::from_ms(0));
        assert_eq!((practice.met_count().as_deref(), practice.met), (Some("3 of 5"), Some(0.6)));
        assert_eq!((practice.latest_met, practice.mean_since_outage_ms), (false, Some(15_000)));
    }

    #[test]
    fn a_drill_with_a_stand_in_counts_only_against_its_plan() {
        let plan = "{apiVersion: baton/v1, kind: Plan, metadata: {name: shop}, spec: {objectives: {rto: 40s}, steps: [{name: a, wait: 1s}]}}";
        let plan = baton_plan::check(plan).unwrap().plan;
        let judge = |status: &str, stand_ins| {
            let mut run = RunView { status: status.into(), ..running() };
            (run.recovery.elapsed_ms, run.recovery.over) = (32, true);
            run.coverage.get_or_insert_default().stand_ins = stand_ins;
            let practice = Practice::of(&plan, &[run], Time::from_ms(0));
            (practice.runs_met, practice.runs, practice.median_ms)
        };
        assert_eq!(judge("succeeded", 0), (1, 1, Some(32)));
        assert_eq!(judge("succeeded", 1), (0, 0, None));
        assert_eq!(judge("failed", 1), (0, 1, None));
    }

    #[test]
    fn a_drill_that_skips_a_step_does_not_hide_its_failure() {
        let plan = "{apiVersion: baton/v1, kind: Plan, metadata: {name: shop}, spec: {steps: [{name: a, wait: 1s}]}}";
        let plan = baton_plan::check(plan).unwrap().plan;
        let run = |status: &str, drill, plan_version| {
            let step = StepView { step: "a".into(), status: status.into(), ..StepView::default() };
            RunView { run: status.into(), drill, plan_version, steps: vec![step], ..running() }
        };
        let failed_in = |later| step_history(&plan.steps[0], &[later, run("failed", false, 1)]).failed_in;
        assert_eq!(failed_in(run("skipped", true, 1)).as_deref(), Some("failed"));
        assert_eq!(failed_in(run("succeeded", true, 1)), None);
        assert_eq!(failed_in(run("skipped", true, 2)), None);
    }

    #[test]
    fn a_run_must_meet_both_objectives() {
        let plan = "{apiVersion: baton/v1, kind: Plan, metadata: {name: shop}, spec: {objectives: {rto: 40s, rpo: 5s}, steps: [{name: a, wait: 1s}]}}";
        let plan = baton_plan::check(plan).unwrap().plan;
        let judge = |losses: &[Option<u64>]| {
            let promotion = |loss_ms: &Option<u64>| Promotion {
                data: "orders".into(),
                from: "east".into(),
                to: "west".into(),
                loss_ms: *loss_ms,
                objective_ms: Some(5000),
                loss_if_writing_ms: loss_ms.map(|ms| ms + 9000),
            };
            let run = RunView {
                status: "succeeded".into(),
                recovery: Recovery { elapsed_ms: 1000, since_outage_ms: None, over: true, stop: None },
                promotions: losses.iter().map(promotion).collect(),
                ..running()
            };
            let practice = Practice::of(&plan, &[run], Time::from_ms(0));
            assert_eq!(practice.worst_loss_if_writing_ms, practice.worst_loss_ms.map(|ms| ms + 9000));
            (practice.latest_met, practice.worst_loss().unwrap())
        };
        assert_eq!(judge(&[Some(0), Some(5000)]), (true, describe(5000)));
        assert_eq!(judge(&[Some(0), Some(6000)]), (false, describe(6000)));
        assert_eq!(judge(&[Some(0), None]), (false, "unknown".into()));
        assert_eq!(judge(&[]), (true, "not measured".into()));
    }

    #[test]
    fn a_child_plan_whose_steps_were_all_skipped_is_not_exercised() {
        let plan = "{apiVersion: baton/v1, kind: Plan, metadata: {name: shop}, spec: {steps: [{name: db, plan: {name: db}}]}}";
        let plan = baton_plan::check(plan).unwrap().plan;
        let unexercised = |status| {
            let group = StepView { kind: "plan".into(), ..step("db", "succeeded") };
            let steps = vec![group, step("db/promote", status)];
            let run = RunView { status: "succeeded".into(), ended_at: time(0), steps, ..running() };
            Practice::of(&plan, &[run], Time::from_ms(0)).unexercised_steps().count()
        };
        assert_eq!((unexercised("skipped"), unexercised("succeeded")), (1, 0));
    }

    #[test]
    fn steps_that_nobody_ever_did_are_found() {
        let plan = "{apiVersion: baton/v1, kind: Plan, metadata: {name: shop}, spec: {objectives: {rto: 40s}, steps: [{name: a, wait: 1s}, {name: b, wait: 1s}]}}";
        let plan = baton_plan::check(plan).unwrap().plan;
        let run = |day: i64| RunView {
            status: "succeeded".into(),
            drill: day % 2 == 0,
            ended_at: time(day * 86_400_000),
            recovery: Recovery {
                elapsed_ms: 20_000 + day.unsigned_abs() * 1000,
                since_outage_ms: None,
                over: true,
                stop: None,
            },
            steps: vec![step("a", "succeeded"), step("b", "skipped")],
            ..running()
        };
        let runs: Vec<_> = (0..12).rev().map(run).collect();
        let practice = Practice::of(&plan, &runs, time(11 * 86_400_000).unwrap());
        assert_eq!(practice.unexercised_steps().map(|step| &*step.step).collect::<Vec<_>>(), ["b"]);
        assert_eq!((practice.last_run, practice.last_drill), (runs[0].ended_at, runs[1].ended_at));
        // Nine of ten were foreseen to end within 31 s. The middle is 26 s, and grows by one second a day.
        assert_eq!(practice.forecasts, Forecasts { kept: 12, made: 12 });
        assert_eq!(practice.misses_from, time((11 + 14) * 86_400_000));
    }
}
