//! Formats the results of drills.

use baton_client::view::{
    CanaryLane, Coverage, Direction, DisabledBy, Firing, Outcome, RunView, StepKind, StepView, Time, Verdict,
};
use baton_plan::duration::describe;
use serde::Serialize;

use super::suspects::{self, Suspect};
use crate::failure::Exit;
use crate::output::Data;
use crate::render::{Table, or_dash, printable};

/// The result of one drill.
#[derive(Debug, Serialize)]
pub(crate) struct DrillReport {
    verdict: Verdict,
    reason: String,
    run: String,
    plan: String,
    started_at: Option<Time>,
    /// How long the recovery took.
    recovery_ms: u64,
    objective_ms: Option<u64>,
    coverage: Option<Coverage>,
    /// In a run of a leader drill: for how long no step was granted.
    #[serde(skip_serializing_if = "Option::is_none")]
    gap_ms: Option<u64>,
    #[serde(flatten)]
    comparison: Option<Comparison>,
    #[serde(skip_serializing_if = "Option::is_none")]
    canary: Option<Requests>,
    steps: Vec<StepTime>,
}

/// What the canary of a drill has seen. The figures are missing if the drill has not reached its end.
#[derive(Debug, Serialize)]
struct Requests {
    gap_ms: Option<u64>,
    overlap_ms: Option<u64>,
    acknowledged: Option<u64>,
    missing: Option<u64>,
    lanes: Vec<CanaryLane>,
    #[serde(skip)]
    plot: String,
}

/// A shuffled drill, compared with an ordinary run.
#[derive(Debug, Serialize)]
struct Comparison {
    shuffle: String,
    compared_with: Option<String>,
    suspects: Vec<Suspect>,
}

impl Comparison {
    fn render(&self, verdict: Verdict) -> String {
        let findings = match (&self.compared_with, &self.suspects[..]) {
            (None, _) => "no ordinary run of this version has succeeded, so nothing was compared: drill it once without a shuffle\n".into(),
            (Some(run), []) if verdict != Verdict::Passed => format!(
                "no suspects, compared with {run}; a timeout or a `lasts` can expire while steps wait for their turn\n"
            ),
            (Some(run), []) => format!("no suspects, compared with {run}\n"),
            (_, suspects) => suspects.iter().map(|suspect| format!("{}\n", printable(&suspect.text))).collect(),
        };
        format!("\norder: --shuffle={}\n{findings}", self.shuffle)
    }
}

/// How long a step took, its pauses included.
#[derive(Debug, Serialize)]
struct StepTime {
    step: String,
    status: String,
    attempts: usize,
    /// If the leader was lost: the attempts that have taken effect or may have, as their agents reported.
    #[serde(skip_serializing_if = "Option::is_none")]
    effects: Option<usize>,
    reason: Option<String>,
}

impl DrillReport {
    pub(crate) fn of(run: &RunView) -> DrillReport {
        let (verdict, reason) = run.drill_verdict(describe);
        let steps = run.steps.iter().filter(|step| step.kind() != StepKind::Plan);
        let gap_ms = run.leader_drill.as_ref().and_then(|drill| drill.gap_ms);
        let step = |step: &StepView| StepTime {
            step: step.step.clone(),
            status: step.status.clone(),
            attempts: step.attempts.len(),
            effects: (gap_ms.is_some() && !step.attempts.is_empty()).then(|| count_effects(step)),
            reason: step.reason.clone(),
        };
        DrillReport {
            verdict,
            reason,
            run: run.run.clone(),
            plan: run.plan.clone(),
            started_at: run.started_at,
            recovery_ms: run.recovery.elapsed_ms,
            objective_ms: run.objectives.rto_ms,
            coverage: run.coverage,
            gap_ms,
            comparison: None,
            canary: None,
            steps: steps.map(step).collect(),
        }
    }

    /// Adds the suspects of a shuffled drill.
    pub(crate) fn compare(&mut self, shuffled: &RunView, ordinary: Option<&RunView>) {
        self.comparison = shuffled.shuffle.clone().map(|shuffle| Comparison {
            shuffle,
            compared_with: ordinary.map(|run| run.run.clone()),
            suspects: ordinary.map(|run| suspects::find(shuffled, run)).unwrap_or_default(),
        });
    }

    /// Adds the requests of the canary. `step` has judged them.
    pub(crate) fn add_requests(&mut self, step: &StepView, report: baton_report::Report) {
        let [gap_ms, overlap_ms, acknowledged, missing] = ["gap_ms", "overlap_ms", "acknowledged", "missing"]
            .map(|name| step.outputs.get(name)?.parse().ok());
        let (plot, lanes) = (baton_report::plot::text(&report), report.context.canary);
        self.canary = Some(Requests { gap_ms, overlap_ms, acknowledged, missing, lanes, plot });
    }

    pub(crate) fn exit(&self) -> Exit {
        exit(self.verdict)
    }
}

fn count_effects(step: &StepView) -> usize {
    let attempts = step.attempts.iter().filter(|attempt| attempt.direction() == Direction::Do);
    attempts
        .filter(|attempt| step.idempotent || attempt.begun && attempt.outcome() != Some(Outcome::Failed))
        .count()
}

/// The exit code is 0 only if the drill checked something and passed.
pub(crate) fn exit(verdict: Verdict) -> Exit {
    match verdict {
        Verdict::Passed => Exit::Done,
        Verdict::Failed => Exit::RunFailed,
        Verdict::Inconclusive | Verdict::Stopped | Verdict::Running => Exit::Refused,
    }
}

impl Data for DrillReport {
    fn table(&self) -> String {
        let because =
            if self.reason.is_empty() { String::new() } else { format!(": {}", printable(&self.reason)) };
        let objective =
            self.objective_ms.map(|ms| format!(", objective {}", describe(ms))).unwrap_or_default();
        let mut table = Table::of(&self.steps)
            .column("STEP", |step| &step.step)
            .column("STATUS", |step| &step.status)
            .column("ATTEMPTS", |step| step.attempts);
        if self.gap_ms.is_some() {
            table = table.column("EFFECTS", |step| or_dash(step.effects));
        }
        let comparison =
            self.comparison.as_ref().map(|comparison| comparison.render(self.verdict)).unwrap_or_default();
        let table = table.column("REASON", |step| step.reason.as_deref().unwrap_or_default());
        let (verdict, took) = (self.verdict.word(), describe(self.recovery_ms));
        let plot = self
            .canary
            .as_ref()
            .filter(|one| !one.plot.is_empty())
            .map(|one| format!("{}\n", one.plot))
            .unwrap_or_default();
        format!(
            "drill {} {verdict}{because}\nrecovery {took}{objective}\n\n{plot}{}{comparison}",
            self.run,
            table.text()
        )
    }

    fn names(&self) -> Vec<String> {
        vec![self.run.clone()]
    }
}

/// The registered drills.
#[derive(Debug, Serialize)]
pub(crate) struct DrillList {
    pub(crate) drills: Vec<Row>,
    pub(crate) revision: u64,
}

/// A registered drill with its last run.
#[derive(Debug, Serialize)]
pub(crate) struct Row {
    pub(crate) drill: String,
    pub(crate) when: String,
    pub(crate) then: String,
    pub(crate) disabled: Option<DisabledBy>,
    pub(crate) last: Option<DrillReport>,
    /// Why the drill did not start at its last scheduled time.
    pub(crate) skipped: Option<Firing>,
}

impl Data for DrillList {
    fn table(&self) -> String {
        if self.drills.is_empty() {
            return "no drills; register one with: baton apply FILE\n".into();
        }
        Table::of(&self.drills)
            .column("DRILL", |row| &row.drill)
            .column("WHEN", |row| match &row.disabled {
                Some(by) => format!("{}; disabled by {}", row.when, printable(&by.operator)),
                None => row.when.clone(),
            })
            .column("PLAN", |row| &row.then)
            .column("LAST", |row| or_dash(row.last.as_ref().map(|last| &last.run)))
            .column("VERDICT", |row| match row.skipped.as_ref().and_then(|firing| firing.reason.as_deref()) {
                Some(why) => format!("skipped: {}", printable(why)),
                None => or_dash(row.last.as_ref().map(|last| last.verdict.word())),
            })
            .column("COVERAGE", |row| or_dash(row.last.as_ref().and_then(|last| last.coverage)))
            .text()
    }

    fn names(&self) -> Vec<String> {
        self.drills.iter().map(|row| row.drill.clone()).collect()
    }
}
