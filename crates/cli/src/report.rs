//! The report of a run that has ended: what happened compared with the plan, and a review to fill in. [`Report`] has the
//! facts, `markdown` and `html` write them down.

mod data_loss;
mod facts;
mod html;
pub(crate) mod inventory;
mod markdown;
mod practice;
mod review;
mod status;
mod timeline;
mod trend;

pub(crate) use data_loss::{loss_ms, measures_loss};
pub(crate) use html::{escape_html, html_head, page};
pub(crate) use markdown::{escape_markdown, text};
pub(crate) use practice::Practice;
pub(crate) use review::{Action, ActionStatus, Review, cells};
pub(crate) use status::{day, status_page};
pub(crate) use timeline::{Timeline, lines};

use baton_client::view::{Direction, Event, EventKind, Footprint, Forecast, RunView, StepView, Time};
use baton_plan::Plan;
use serde::Serialize;

use crate::render::{footprint, span};
use data_loss::DataLoss;

/// The facts about one run.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Report {
    pub(crate) run: String,
    pub(crate) plan: String,
    pub(crate) plan_version: u32,
    pub(crate) status: String,
    pub(crate) reason: Option<String>,
    pub(crate) mode: String,
    pub(crate) drill: bool,
    pub(crate) operator: String,
    pub(crate) started_at: Option<Time>,
    pub(crate) ended_at: Option<Time>,
    /// Whether the recovery was completed. If not, `recovery_ms` is the time of the run.
    pub(crate) recovered: bool,
    pub(crate) recovery_ms: u64,
    /// The same time since the start of the outage, if a trigger started the run.
    pub(crate) since_outage_ms: Option<u64>,
    pub(crate) data_loss: Option<DataLoss>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) promotions: Vec<baton_client::view::Promotion>,
    pub(crate) objective_ms: Option<u64>,
    pub(crate) objective_met: Option<bool>,
    /// What was expected when it began.
    pub(crate) forecast: Option<Forecast>,
    pub(crate) predicted_ms: Option<u64>,
    pub(crate) takeovers: u32,
    /// The steps that decided how long it took, first to last.
    pub(crate) critical_path: Vec<String>,
    pub(crate) steps: Vec<Line>,
    /// What people have decided.
    pub(crate) decisions: Vec<ReportEvent>,
    /// Failed attempts, doubts and delays.
    pub(crate) troubles: Vec<ReportEvent>,
    /// What happened while the run continued without it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) alarms: Vec<ReportEvent>,
    /// The records of the timeline, each as JSON, so that anybody can check them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) timeline: Vec<String>,
}

/// A step that was done.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Line {
    pub(crate) step: String,
    pub(crate) kind: String,
    pub(crate) region: Option<String>,
    pub(crate) status: String,
    pub(crate) attempts: usize,
    /// From the start of the run.
    pub(crate) began_ms: u64,
    pub(crate) took_ms: u64,
    pub(crate) estimate_ms: Option<u64>,
    /// What its last attempt used and waited for, without an undo.
    pub(crate) footprint: Option<Footprint>,
    #[serde(skip)]
    last_attempt_ms: u64,
}

/// An event of the timeline.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct ReportEvent {
    /// From the start of the run.
    pub(crate) after_ms: u64,
    pub(crate) text: String,
    pub(crate) reason: Option<String>,
}

impl ReportEvent {
    fn render(&self) -> String {
        let reason = self.reason.as_ref().filter(|reason| !self.text.contains(*reason));
        let reason = reason.map(|reason| format!(" ({reason})")).unwrap_or_default();
        format!("after {}: {}{reason}", span(self.after_ms), self.text)
    }
}

/// Whether a report lists such events as delays and problems.
fn is_trouble(kind: EventKind) -> bool {
    use EventKind::*;
    let of_run = [RunTakenOver, RunPaused, RunFailing, RunStuck, TimeOver, ObjectiveAtRisk, ObjectiveMissed];
    let of_step = [StepFailed, StepRetrying, StepInDoubt, StepHeldUp, AttemptLapsed, AttemptLost, UndoFailed];
    let of_region = [RegionSilent, RegionLost, RegionIsolated];
    of_run.contains(&kind) || of_step.contains(&kind) || of_region.contains(&kind)
}

impl Report {
    /// The steps that have a footprint, each with its cells.
    fn footprints(&self) -> Vec<(&str, [String; 6])> {
        let cells = |line: &Line| Some(footprint::cells(&line.footprint?, line.last_attempt_ms));
        self.steps.iter().filter_map(|line| Some((line.step.as_str(), cells(line)?))).collect()
    }

    /// The lists of events, each with its heading. Each event is one sentence.
    fn event_lists(&self) -> Vec<(&'static str, Vec<String>)> {
        let render = |events: &[ReportEvent]| events.iter().map(ReportEvent::render).collect();
        let mut lists =
            vec![("Decisions", render(&self.decisions)), ("Delays and problems", render(&self.troubles))];
        if !self.alarms.is_empty() {
            lists.push(("Steps that took effect after the run continued without them", render(&self.alarms)));
        }
        lists
    }

    /// The facts, from the run and its timeline.
    pub(crate) fn of(plan: &Plan, run: &RunView, events: &[Event]) -> Report {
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
            troubles: matching(&|event| is_trouble(event.kind())),
            alarms: matching(&|event| run.alarms.contains(&event.text)),
            timeline: Vec::new(),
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

/// The questions of the review. It asks about the system, and not about people.
const QUESTIONS: [&str; 5] = [
    "What went well, and should stay as it is?",
    "What made the recovery slower than necessary?",
    "Where did somebody have to guess, or to wait for somebody?",
    "What was done by hand that the plan could do?",
    "What would have happened if one more thing had failed?",
];
