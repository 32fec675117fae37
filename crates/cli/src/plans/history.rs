//! How long the steps of a plan took in earlier runs and drills.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use baton_client::view::{
    AttemptView, Direction, Footprint, Mode as ModeView, Outcome, RunKind, RunStatus, RunView, StepKind,
    StepStatus, StepView, Time,
};
use baton_client::{Client, Error, Filter, Search};
use baton_engine::command::Mode;
use baton_forecast::{History, PastRun, Setup, Workload};
use baton_plan::automation::Drill;
use baton_report::parse_plan;
use serde::Serialize;

use crate::failure::Failure;

/// The maximum number of runs that are read.
const MAX_RUNS: u32 = 50;

/// A step in one run.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Sample {
    pub(crate) step: String,
    #[serde(skip)]
    pub(crate) kind: StepKind,
    pub(crate) run: String,
    pub(crate) plan_version: u32,
    pub(crate) drill: bool,
    pub(crate) region: Option<String>,
    pub(crate) status: String,
    #[serde(skip)]
    pub(crate) has_succeeded: bool,
    /// It has failed, or one of its attempts has.
    #[serde(skip)]
    pub(crate) has_failed: bool,
    /// A person or a probe has decided that it succeeded.
    #[serde(skip)]
    pub(crate) is_decided: bool,
    /// The parameters of its run.
    #[serde(skip)]
    pub(crate) params: Arc<BTreeMap<String, String>>,
    pub(crate) attempts: usize,
    /// The time in which it was worked on.
    pub(crate) took_ms: u64,
    /// The time in which it waited for a person, or for its next attempt.
    pub(crate) waited_ms: u64,
    /// How long it waited for the measurement of a dataset, between the end of its needs and its start.
    #[serde(skip)]
    pub(crate) measuring_ms: Option<u64>,
    /// The time of its last attempt; `None` if it has none, or if nobody knows when that ended.
    #[serde(skip)]
    pub(crate) last_attempt_ms: Option<u64>,
    /// If it has `lasts`: the time until it was ready.
    #[serde(skip)]
    pub(crate) ready_ms: Option<u64>,
    /// Whether the sample measures the step's undo.
    #[serde(skip)]
    pub(crate) is_undo: bool,
    pub(crate) ended_at: Option<Time>,
    /// What its last attempt used and waited for.
    pub(crate) footprint: Option<Footprint>,
}

impl Sample {
    /// The step in the plan itself: for an item or a step of a child plan, the step that has it.
    fn plan_step(&self) -> &str {
        self.step.split(['[', '/']).next().unwrap_or_default()
    }
}

/// A step that spent most of its time waiting for disks in earlier runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct DiskLimit {
    pub(crate) step: String,
    /// The share of its time.
    pub(crate) waited_percent: u64,
}

/// How often a step has failed in earlier runs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct FailureCount {
    pub(crate) step: String,
    /// The runs that have done it.
    pub(crate) runs: usize,
    /// Those in which it failed in the end, or needed another attempt.
    pub(crate) failed: usize,
}

/// The search for the newest runs of a plan that have ended.
pub(crate) fn ended_runs(plan: &str, since: Option<Duration>) -> Search {
    let mut search = Search::default();
    search.filter = Filter { limit: MAX_RUNS, plan: Some(plan.to_owned()), ..Filter::default() };
    search.statuses = [RunStatus::Succeeded, RunStatus::Failed, RunStatus::Undone]
        .map(|status| status.to_string())
        .to_vec();
    search.since = since;
    search
}

/// A run from the history of a plan, unless it was deleted, was shuffled or lost the leader on purpose.
pub(crate) async fn past_run(client: &Client, plan: &str, run: &str) -> Result<Option<RunView>, Error> {
    let run = client
        .get_kept_run(run, false)
        .await?
        .filter(|run| run.shuffle.is_none() && run.leader_drill.is_none());
    Ok(run.map(|run| without_drill_checks(run, plan)).filter(|run| !run.steps.is_empty()))
}

/// The run of a registered drill as a run of the plan that it practised.
pub(crate) fn without_drill_checks(mut run: RunView, plan: &str) -> RunView {
    if run.kind == RunKind::Drill && run.plan != plan {
        run.plan_version = run.children.get(plan).copied().unwrap_or_default();
        let of_plan = |mut step: StepView| {
            step.step = step.step.strip_prefix(Drill::PLAN_STEP)?.strip_prefix('/')?.to_owned();
            Some(step)
        };
        run.steps = run.steps.into_iter().filter_map(of_plan).collect();
    }
    run
}

/// The steps that were done in the newest runs of a plan that have ended, the newest run first.
pub(crate) async fn samples(
    client: &Client,
    plan: &str,
    since: Option<Duration>,
) -> Result<Vec<Sample>, Failure> {
    let mut samples = Vec::new();
    for run in client.find_runs(&ended_runs(plan, since), false).await?.runs {
        samples.extend(past_run(client, plan, &run.run).await?.iter().flat_map(run_samples));
    }
    Ok(samples)
}

pub(crate) fn run_samples(run: &RunView) -> impl Iterator<Item = Sample> + '_ {
    let done = run.steps.iter().filter(|step| step.started_at.is_some() && step.direction() == Direction::Do);
    let done = done.map(|step| sample(run, step));
    // A step that was undone gives two samples: one for its action and one for its undo.
    let undone = run.steps.iter().filter(|step| step.direction() == Direction::Undo).flat_map(|step| {
        [Direction::Do, Direction::Undo].into_iter().filter_map(|direction| {
            let attempt = step.attempts.iter().rfind(|attempt| attempt.direction() == direction)?;
            Some(Sample {
                took_ms: attempt.elapsed_ms,
                waited_ms: 0,
                last_attempt_ms: Some(attempt.elapsed_ms),
                status: attempt.outcome.clone()?,
                has_succeeded: attempt.outcome() == Some(Outcome::Succeeded),
                is_undo: direction == Direction::Undo,
                ended_at: attempt.ended_at,
                footprint: attempt.footprint,
                ..sample(run, step)
            })
        })
    });
    let params = Arc::new(run.params.clone());
    done.chain(undone).map(move |sample| Sample { params: Arc::clone(&params), ..sample })
}

fn sample(run: &RunView, step: &StepView) -> Sample {
    // With a reason, a person or a probe has decided, and an attempt without an exit code was ended by that decision.
    let is_decided = step.status() == StepStatus::Succeeded && step.reason.is_some();
    let has_ended_itself = |last: &&AttemptView| last.exit_code == Some(0) || last.ready_ms.is_some();
    let last = step.attempts.last().filter(|last| !is_decided || has_ended_itself(last));
    // An isolation goes on until its probe has confirmed it.
    let probing_ms = |last: &AttemptView| {
        let (ended, confirmed) =
            last.ended_at.zip(step.ended_at).filter(|_| is_decided && last.ready_ms.is_none())?;
        u64::try_from(confirmed.as_ms() - ended.as_ms()).ok()
    };
    let last_attempt_ms = last.map(|last| last.elapsed_ms + probing_ms(last).unwrap_or(0));
    let others =
        step.attempts.iter().rev().skip(last.iter().count()).filter(|other| other.exit_code.is_some());
    let took_ms = match step.kind() {
        StepKind::Approval | StepKind::Manual | StepKind::Gate => 0,
        _ if step.attempts.is_empty() => step.elapsed_ms,
        _ => others.map(|other| other.elapsed_ms).chain(last_attempt_ms).sum(),
    };
    Sample {
        step: step.step.clone(),
        kind: step.kind(),
        run: run.run.clone(),
        plan_version: run.plan_version,
        drill: run.drill,
        region: step.region.clone(),
        status: step.status.clone(),
        has_succeeded: step.status() == StepStatus::Succeeded,
        has_failed: step.status() == StepStatus::Failed
            || step
                .attempts
                .iter()
                .any(|one| one.direction() == Direction::Do && one.outcome() == Some(Outcome::Failed)),
        is_decided,
        params: Arc::default(),
        attempts: step.attempts.len(),
        took_ms,
        waited_ms: step.elapsed_ms.saturating_sub(took_ms),
        measuring_ms: idle_ms(run, step).filter(|_| !run.promotions.is_empty()),
        last_attempt_ms,
        ready_ms: last.and_then(|last| last.ready_ms),
        is_undo: false,
        ended_at: step.ended_at,
        footprint: last.and_then(|last| last.footprint),
    }
}

fn idle_ms(run: &RunView, step: &StepView) -> Option<u64> {
    let group = step.parent.as_ref().map_or(run.started_at, |parent| run.step(parent)?.started_at);
    let ends = step.needs.iter().filter_map(|need| run.step(need)?.ended_at);
    let runnable_ms = ends.chain(group).map(|time| time.as_ms()).max()?;
    u64::try_from(step.started_at?.as_ms() - runnable_ms).ok()
}

/// The samples of steps that the next run does in the same way.
pub(crate) async fn comparable_samples(client: &Client, setup: &Setup) -> Result<Vec<Sample>, Failure> {
    let name = &setup.plan.name;
    let next = Workload::new(&setup.plan, &setup.children, setup.mode, setup.drill);
    let (mut plans, mut samples) = (BTreeMap::new(), Vec::new());
    for run in client.find_runs(&ended_runs(name, None), false).await?.runs {
        let Some(run) = past_run(client, name, &run.run).await? else { continue };
        let used = Vec::from_iter([(name.clone(), run.plan_version)].into_iter().chain(run.children.clone()));
        for key in &used {
            if !plans.contains_key(key) {
                let plan = match client.get_plan(&key.0, Some(key.1), false).await {
                    Err(Error::NotFound(_)) => None,
                    found => Some(parse_plan(&found?)?),
                };
                plans.insert(key.clone(), plan);
            }
        }
        let Some(plan) = &plans[&used[0]] else { continue };
        let mode = if run.mode() == ModeView::Graceful { Mode::Graceful } else { Mode::Ungraceful };
        let earlier = Workload::new(plan, used[1..].iter().flat_map(|key| &plans[key]), mode, run.drill);
        samples.extend(run_samples(&run).filter(|sample| earlier.has_same_step(&next, &sample.step)));
    }
    Ok(samples)
}

/// What the successful steps of earlier runs tell about the next one, which has these parameters.
pub(crate) fn summarize(samples: &[Sample], params: &BTreeMap<String, String>) -> History {
    let mut runs: BTreeMap<&str, PastRun> = BTreeMap::new();
    let done = samples.iter().filter(|sample| sample.has_succeeded);
    for sample in done {
        let run = runs.entry(&sample.run).or_default();
        run.has_other_params = *sample.params != *params;
        if let Some(ms) = sample.measuring_ms.filter(|_| !sample.is_undo) {
            run.add_condition(&sample.step, ms);
        }
        match sample.last_attempt_ms {
            Some(ms) if sample.is_undo => run.add_undo(&sample.step, ms),
            Some(ms) => run.add(&sample.step, sample.ready_ms.unwrap_or(ms)),
            None if matches!(sample.kind, StepKind::Approval | StepKind::Manual) => {
                run.add_wait(&sample.step, sample.waited_ms)
            }
            None if sample.kind == StepKind::Gate && !sample.is_decided => {
                run.add(&sample.step, sample.waited_ms)
            }
            // The engine does the other steps itself, as it does in a forecast.
            None => {}
        }
    }
    History::of(&runs.into_values().collect::<Vec<_>>())
}

/// The failures of each step that has run. Items and child plans count for the step that has them.
pub(crate) fn count_failures(samples: &[Sample]) -> Vec<FailureCount> {
    let mut steps: BTreeMap<&str, BTreeMap<&str, bool>> = BTreeMap::new();
    for sample in samples.iter().filter(|sample| !sample.is_undo) {
        *steps.entry(sample.plan_step()).or_default().entry(&sample.run).or_default() |= sample.has_failed;
    }
    let count = |(step, runs): (&str, BTreeMap<&str, bool>)| FailureCount {
        step: step.to_owned(),
        runs: runs.len(),
        failed: runs.values().filter(|has_failed| **has_failed).count(),
    };
    steps.into_iter().map(count).collect()
}

/// The steps that waited for disks for at least half of their time. Items and child plans count for the step that has them.
pub(crate) fn disk_limits(samples: &[Sample]) -> Vec<DiskLimit> {
    let mut totals: BTreeMap<&str, (u64, u64)> = BTreeMap::new();
    for sample in samples.iter().filter(|sample| sample.has_succeeded && !sample.is_undo) {
        let waited_ms = sample.footprint.and_then(|footprint| footprint.disk_wait_ms);
        let Some((waited_ms, took_ms)) = waited_ms.zip(sample.last_attempt_ms) else { continue };
        let total = totals.entry(sample.plan_step()).or_default();
        *total = (total.0 + waited_ms.min(took_ms), total.1 + took_ms);
    }
    let limit = |(step, (waited_ms, took_ms)): (&str, (u64, u64))| DiskLimit {
        step: step.to_owned(),
        waited_percent: waited_ms * 100 / took_ms.max(1),
    };
    totals.into_iter().map(limit).filter(|limit| limit.waited_percent >= 50).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::render::samples::{running, step};

    #[test]
    fn the_disk_limits_a_step_that_mostly_waits_for_it() {
        let run = running();
        let waited = |name: &str, disk_wait_ms| {
            let footprint = Some(Footprint { disk_wait_ms, ..Footprint::default() });
            let attempt = AttemptView { elapsed_ms: 1000, footprint, ..run.steps[0].attempts[0].clone() };
            sample(&run, &step(name, "succeeded", "west", vec![attempt]))
        };
        let samples = [
            waited("restore[a]", Some(900)),
            waited("restore[b]", Some(500)),
            waited("restore[c]", None),
            waited("promote", Some(400)),
        ];
        assert_eq!(disk_limits(&samples), [DiskLimit { step: "restore".into(), waited_percent: 70 }]);
    }

    #[test]
    fn waiting_for_a_person_is_not_work() {
        let run = running();
        let attempt =
            |exit_code, elapsed_ms| AttemptView { exit_code, elapsed_ms, ..run.steps[0].attempts[0].clone() };
        let after_an_hour =
            |attempts| StepView { elapsed_ms: 3_600_000, ..step("a", "succeeded", "west", attempts) };
        let times = |step: StepView| {
            let sample = sample(&run, &step);
            (sample.took_ms, sample.waited_ms, summarize(&[sample], &BTreeMap::new()).step("a").to_vec())
        };
        let retried = after_an_hour(vec![attempt(Some(1), 1000), attempt(Some(0), 2000)]);
        assert_eq!(times(retried), (3000, 3_597_000, vec![2000]));
        let resolved =
            StepView { reason: Some("ada says so".into()), ..after_an_hour(vec![attempt(None, 3_600_000)]) };
        assert_eq!(times(resolved), (0, 3_600_000, vec![]));
        let approval = StepView { kind: "approval".into(), ..after_an_hour(vec![]) };
        assert_eq!(times(approval), (0, 3_600_000, vec![3_600_000]));
    }
}
