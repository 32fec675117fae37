//! A forecast as a page.

use std::fmt::Write as _;

use baton_client::view::RunStatus;
use baton_forecast::{Forecast, StepForecast};
use serde::Serialize;

use super::{Table, join_or_dash, or_dash, percent, span};
use crate::output::Data;
use crate::plans::history::{DiskLimit, FailureCount};

/// A forecast for people and programs.
#[derive(Debug, Serialize)]
pub(crate) struct Simulated {
    pub(crate) version: Option<u32>,
    #[serde(flatten)]
    pub(crate) forecast: Forecast,
    /// Steps on the critical path that mostly wait for disks.
    pub(crate) limited_by_disk: Vec<DiskLimit>,
    /// How often each step has failed in earlier runs.
    pub(crate) earlier_failures: Vec<FailureCount>,
}

impl Data for Simulated {
    fn table(&self) -> String {
        let prediction = &self.forecast;
        let mut page = format!("{}\n", headline(prediction));
        if prediction.people_ms.p50 > 0 {
            let (p50, p90) = (span(prediction.people_ms.p50), span(prediction.people_ms.p90));
            let _ = writeln!(page, "waiting for people: median {p50}, 90 % within {p90}");
        }
        for (status, share) in prediction
            .status
            .iter()
            .filter(|(status, _)| RunStatus::from_name(status) != RunStatus::Succeeded)
        {
            let _ = writeln!(page, "{} of the runs end as {status}", percent(*share));
        }
        for DiskLimit { step, waited_percent } in &self.limited_by_disk {
            let _ = writeln!(
                page,
                "the disk is the bottleneck: {step} waited for it {waited_percent} % of its time in earlier runs"
            );
        }
        let failures_of =
            |step: &StepForecast| self.earlier_failures.iter().find(|count| count.step == step.step);
        let rows = Vec::from_iter(prediction.steps.iter().map(|step| (step, failures_of(step))));
        let steps = Table::of(&rows)
            .column("STEP", |(step, _)| &step.step)
            .column("CLASS", |(step, _)| {
                format!("{}{}", step.class, if step.waits_for_person { ", person" } else { "" })
            })
            .column("DECIDES", |(step, _)| percent(step.on_path))
            .column("TAKES", |(step, _)| span(step.takes.p50_ms))
            .column("ONE OF TEN OVER", |(step, _)| span(step.takes.p90_ms))
            .column("HALVED, SAVES", |(step, _)| {
                or_dash(Some(step.saved_if_halved_ms).filter(|ms| *ms > 0).map(span))
            })
            .column("KNOWN FROM", |(step, _)| match step.samples {
                0 => step.from.to_owned(),
                samples => format!("{samples} runs"),
            })
            .column("FAILED", |(_, count)| {
                or_dash(count.map(|count| format!("{} of {}", count.failed, count.runs)))
            });
        let _ = write!(page, "\n{}", steps.text());
        for barrier in &prediction.barriers {
            let (step, wait, saved) =
                (&barrier.step, span(barrier.wait_ms), span(barrier.saved_if_removed_ms));
            page +=
                &format!("\nthe first step before {step} waits {wait}; without it, the run saves {saved}\n");
        }
        page + &sweep(prediction) + &failures(prediction)
    }

    fn names(&self) -> Vec<String> {
        vec![self.forecast.plan.clone()]
    }
}

fn headline(prediction: &Forecast) -> String {
    let (p50, p90) = (span(prediction.takes.p50_ms), span(prediction.takes.p90_ms));
    let objective = match (prediction.objective_ms, prediction.chance_met) {
        (Some(objective_ms), Some(chance)) => {
            format!("; {} of the runs meet the objective of {}", percent(chance), span(objective_ms))
        }
        _ => String::new(),
    };
    format!("{} takes {p50} (median), 90 % within {p90}{objective}", prediction.plan)
}

fn sweep(prediction: &Forecast) -> String {
    if prediction.sweep.is_empty() {
        return String::new();
    }
    let table = Table::of(&prediction.sweep)
        .column("STEPS AT ONCE", |point| point.value)
        .column("TAKES", |point| span(point.takes.p50_ms))
        .column("ONE OF TEN OVER", |point| span(point.takes.p90_ms))
        .column("MOST AT ONCE", |point| point.peak);
    let knee = prediction.knee.map(|knee| format!("more than {knee} parallel steps save little time\n"));
    format!("\n{}{}", table.text(), knee.unwrap_or_default())
}

fn failures(prediction: &Forecast) -> String {
    if prediction.failures.is_empty() {
        return String::new();
    }
    let table = Table::of(&prediction.failures)
        .column("IF IT FAILS", |failing| &failing.step)
        .column("THE RUN ENDS AS", |failing| failing.status)
        .column("AFTER", |failing| span(failing.takes.p50_ms))
        .column("TAKEN BACK", |failing| join_or_dash(&failing.undone, ", "));
    format!("\n{}", table.text())
}
