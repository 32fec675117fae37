//! Reports and runbooks. The command line, the console and the HTTP interface take them from here.
//!
//! | question | where it is answered |
//! |---|---|
//! | What does a report contain? | [`Report`] |
//! | Which requests does it take? | `fetch` |
//! | How much data did a run lose? | `data_loss` |
//! | What does a report say to people? | `facts`; [`html`], [`markdown`] |
//! | What is the receipt of an outage? How are the requests of a drill drawn? | `clients`; [`plot`] |
//! | What does a headline say about services? Which word does a side get? | [`services`] |
//! | What does the report about a watched service say? | [`watch`] |
//! | Does a plan meet its objectives? | `practice`, `trend`; `status` |
//! | What does a printed runbook say? | [`runbook`] |
//! | How are times and sizes written? | [`mod@format`], [`footprint`] |

mod clients;
mod data_loss;
mod facts;
mod fetch;
pub mod footprint;
pub mod format;
pub mod html;
pub mod markdown;
pub mod plot;
mod practice;
pub mod runbook;
pub mod services;
mod status;
mod trend;
pub mod watch;

use baton_client::view::{
    Direction, Event, EventKind, Footprint, Forecast, Mode, RunContext, RunStatus, RunView, StepKind,
    StepStatus, StepView, Time,
};
use baton_plan::Plan;
use schemars::JsonSchema;
use serde::Serialize;

pub use clients::{format_availability, format_receipt};
pub use data_loss::{DataLoss, loss_ms, measures_loss};
pub use facts::{ALERT_QUESTION, QUESTIONS};
pub use fetch::{fetch_report, parse_plan};
pub use practice::{Forecasts, Practice, StepHistory};
pub use status::{day, status_page, status_page_with};

/// The facts about one run.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Report {
    /// Its id.
    pub run: String,
    /// Its plan's name.
    pub plan: String,
    /// Its plan's version.
    pub plan_version: u32,
    /// Its status.
    #[schemars(with = "RunStatus")]
    pub status: String,
    /// The reason, if there is one.
    pub reason: Option<String>,
    /// Whether the old side was shut down, or treated as gone.
    #[schemars(with = "Mode")]
    pub mode: String,
    /// Whether it was an exercise.
    pub drill: bool,
    /// Who started it.
    pub operator: String,
    /// When it was started.
    pub started_at: Option<Time>,
    /// When it ended.
    pub ended_at: Option<Time>,
    /// Whether the recovery was completed. If not, `recovery_ms` is the time of the run.
    pub recovered: bool,
    /// What the canary of a drill has found: the gap and the lost writes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub canary: Option<String>,
    /// How long the recovery took.
    pub recovery_ms: u64,
    /// The same time since the start of the outage, if the run began during one.
    pub since_outage_ms: Option<u64>,
    /// `None` without a recovery point objective.
    pub data_loss: Option<DataLoss>,
    /// The copies that it promoted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub promotions: Vec<baton_client::view::Promotion>,
    /// The objective.
    pub objective_ms: Option<u64>,
    /// `None` without an objective, and while it can still be met.
    pub objective_met: Option<bool>,
    /// What was expected when it began.
    pub forecast: Option<Forecast>,
    /// The duration by the plan's estimates.
    pub predicted_ms: Option<u64>,
    /// How often the leader changed.
    pub takeovers: u32,
    /// The steps that decided how long it took, first to last.
    pub critical_path: Vec<String>,
    /// The steps that began.
    pub steps: Vec<Line>,
    /// What people have decided.
    pub decisions: Vec<ReportEvent>,
    /// What people have noted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<ReportEvent>,
    /// Failed attempts, doubts and delays.
    pub troubles: Vec<ReportEvent>,
    /// What happened while the run continued without it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub alarms: Vec<ReportEvent>,
    /// What happened around it.
    #[serde(flatten)]
    pub context: RunContext,
    /// The records of the timeline, each as JSON, so that anybody can check them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub timeline: Vec<String>,
}

/// A step that was done.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "ReportStep")]
#[non_exhaustive]
pub struct Line {
    /// Its name.
    pub step: String,
    /// What it does.
    #[schemars(with = "StepKind")]
    pub kind: String,
    /// Where it ran.
    pub region: Option<String>,
    /// Its status.
    #[schemars(with = "StepStatus")]
    pub status: String,
    /// The number of its attempts.
    pub attempts: usize,
    /// From the start of the run.
    pub began_ms: u64,
    /// How long it took.
    pub took_ms: u64,
    /// The plan's estimate.
    pub estimate_ms: Option<u64>,
    /// What its last attempt used and waited for, without an undo.
    pub footprint: Option<Footprint>,
    /// How long that attempt took.
    #[serde(skip)]
    pub last_attempt_ms: u64,
}

/// An event of the timeline.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ReportEvent {
    /// From the start of the run.
    pub after_ms: u64,
    /// What happened.
    pub text: String,
    /// The reason, if there is one.
    pub reason: Option<String>,
}

/// Whether a report lists such events as delays and problems.
pub fn is_trouble(kind: EventKind) -> bool {
    use EventKind::*;
    let of_run = [RunTakenOver, RunPaused, RunFailing, RunStuck, TimeOver, ObjectiveAtRisk, ObjectiveMissed];
    let of_step = [StepFailed, StepRetrying, StepInDoubt, StepHeldUp, AttemptLapsed, AttemptLost, UndoFailed];
    let of_region = [RegionSilent, RegionLost, RegionIsolated];
    of_run.contains(&kind) || of_step.contains(&kind) || of_region.contains(&kind)
}

impl Report {
    /// The facts, from the run and its timeline.
    fn of(plan: &Plan, run: &RunView, events: &[Event]) -> Report {
        let started_ms = run.started_at.map_or(0, Time::as_ms);
        let objective_ms = run.objectives.rto_ms;
        let said = |event: &Event| ReportEvent {
            after_ms: event.elapsed_ms,
            text: event.text.clone(),
            reason: event.fields.get("reason").filter(|reason| !reason.is_empty()).cloned(),
        };
        let matching =
            |is_meant: &dyn Fn(&&Event) -> bool| events.iter().filter(is_meant).map(said).collect();
        let line = |step: &StepView| {
            let began_ms = step.started_at?.as_ms().saturating_sub(started_ms);
            let last = step.attempts.iter().rfind(|attempt| attempt.direction() == Direction::Do);
            Some(Line {
                footprint: last.and_then(|last| last.footprint),
                last_attempt_ms: last.map_or(0, |last| last.elapsed_ms),
                step: step.step.clone(),
                kind: step.kind.clone(),
                region: step.region.clone(),
                status: step.status.clone(),
                attempts: step.attempts.len(),
                began_ms: began_ms.max(0).unsigned_abs(),
                took_ms: step.elapsed_ms,
                estimate_ms: step.estimate_ms,
            })
        };
        Report {
            run: run.run.clone(),
            plan: run.plan.clone(),
            plan_version: run.plan_version,
            status: run.status.clone(),
            reason: run.reason.clone(),
            mode: run.mode.clone(),
            drill: run.drill,
            operator: run.operator.clone(),
            started_at: run.started_at,
            ended_at: run.ended_at,
            recovered: run.recovery.over,
            canary: run
                .canary_step()
                .and_then(|step| step.outputs.get("summary").or(step.reason.as_ref()).cloned()),
            recovery_ms: run.recovery.elapsed_ms,
            since_outage_ms: run.recovery.since_outage_ms,
            data_loss: DataLoss::new(plan, run, events),
            promotions: run.promotions.clone(),
            objective_ms,
            objective_met: objective_ms
                .filter(|most_ms| run.has_ended() || run.recovery.over || run.recovery.elapsed_ms > *most_ms)
                .map(|most_ms| run.recovery.over && run.recovery.elapsed_ms <= most_ms),
            forecast: run.forecast,
            predicted_ms: run.predicted_ms,
            takeovers: run.takeovers,
            critical_path: critical_path(run, events),
            steps: run.steps.iter().filter_map(line).collect(),
            decisions: matching(&|event| event.fields.contains_key("operator")),
            notes: matching(&|event| event.kind() == EventKind::NoteAdded),
            troubles: matching(&|event| is_trouble(event.kind())),
            alarms: matching(&|event| run.alarms.contains(&event.text)),
            context: RunContext::default(),
            timeline: events.iter().filter_map(|event| event.record.clone()).collect(),
        }
    }
}

/// The real critical path. The cluster knows it for ended runs whose timeline has SHA-256 digests. For others, this goes
/// back from the step that completed the recovery to the one that it waited for longest, and so on.
fn critical_path(run: &RunView, events: &[Event]) -> Vec<String> {
    if run.has_ended() && events.first().is_some_and(|event| event.digest.len() == 64) {
        return run.critical_path.clone();
    }
    let own = || run.steps.iter().filter(|step| step.parent.is_none());
    let ended = |step: &&StepView| step.ended_at.map_or(0, Time::as_ms);
    let named = |name: &str| own().find(|step| step.step == name);
    let stop = run.recovery.stop.as_deref().and_then(named);
    let mut path: Vec<String> = Vec::new();
    let mut next = stop.or_else(|| own().filter(|step| step.ended_at.is_some()).max_by_key(ended));
    while let Some(step) = next.filter(|step| !path.contains(&step.step)) {
        path.push(step.step.clone());
        next = step.needs.iter().filter_map(|need| named(need)).max_by_key(ended);
    }
    path.reverse();
    path
}
