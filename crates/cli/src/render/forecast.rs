//! A forecast as a page.

use std::fmt::Write as _;
use std::time::Duration;

use baton_client::view::RunStatus;
use baton_forecast::{Forecast, Peak, StepForecast, SweepPoint};
use baton_plan::duration::describe;
use serde::Serialize;

use super::footprint::format_size;
use super::{Table, join_or_dash, or_dash, percent};
use crate::output::Data;
use crate::plans::history::{DiskLimit, FailureCount};

/// A forecast for people and programs.
#[derive(Debug, Serialize)]
pub(crate) struct Simulated {
    pub(crate) version: Option<u32>,
    #[serde(flatten)]
    pub(crate) forecast: Forecast,
    /// Replaces the sweep of the forecast.
    #[serde(flatten)]
    pub(crate) sweep: Sweep,
    pub(crate) peaks: Vec<Peak>,
    /// Steps on the critical path that mostly wait for disks.
    pub(crate) limited_by_disk: Vec<DiskLimit>,
    /// How often each step has failed in earlier runs.
    pub(crate) earlier_failures: Vec<FailureCount>,
}

/// The plan with other limits, and the cost of each.
#[derive(Debug, Serialize)]
pub(crate) struct Sweep {
    #[serde(rename = "sweep", skip_serializing_if = "Vec::is_empty")]
    rows: Vec<SweepRow>,
    #[serde(skip_serializing_if = "Option::is_none")]
    cheapest: Option<u32>,
    /// Whether most runs succeed. The fastest failure is no advice.
    #[serde(skip)]
    recovers: bool,
}

#[derive(Debug, Serialize)]
struct SweepRow {
    #[serde(flatten)]
    point: SweepPoint,
    #[serde(flatten)]
    costs: Option<Costs>,
}

/// The costs of a recovery that takes the median time.
#[derive(Debug, Clone, Copy, Default, Serialize)]
struct Costs {
    outage_cost: f64,
    step_cost: f64,
    cost: f64,
}

impl Data for Simulated {
    fn table(&self) -> String {
        let prediction = &self.forecast;
        let mut page = format!("{}\n", headline(prediction));
        if prediction.people_ms.p50 > 0 {
            let (p50, p90) = (describe(prediction.people_ms.p50), describe(prediction.people_ms.p90));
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
            .column("ON CRITICAL PATH", |(step, _)| percent(step.on_path))
            .column("MEDIAN", |(step, _)| describe(step.takes.p50_ms))
            .column("90 % WITHIN", |(step, _)| describe(step.takes.p90_ms))
            .column("SAVED IF HALVED", |(step, _)| {
                or_dash(Some(step.saved_if_halved_ms).filter(|ms| *ms > 0).map(describe))
            })
            .column("BASED ON", |(step, _)| match step.samples {
                0 => step.from.to_owned(),
                samples => format!("{samples} runs"),
            })
            .column("FAILED", |(_, count)| {
                or_dash(count.map(|count| format!("{} of {}", count.failed, count.runs)))
            });
        let _ = write!(page, "\n{}", steps.text());
        for barrier in &prediction.barriers {
            let (step, wait, saved) =
                (&barrier.step, describe(barrier.wait_ms), describe(barrier.saved_if_removed_ms));
            page +=
                &format!("\nthe first step before {step} waits {wait}; without it, the run saves {saved}\n");
        }
        page + &peaks(&self.peaks)
            + &self.sweep.render(prediction.knee, prediction.objective_ms)
            + &failures(prediction)
    }

    fn names(&self) -> Vec<String> {
        vec![self.forecast.plan.clone()]
    }
}

fn headline(prediction: &Forecast) -> String {
    let (p50, p90) = (describe(prediction.takes.p50_ms), describe(prediction.takes.p90_ms));
    let objective = match (prediction.objective_ms, prediction.chance_met) {
        (Some(objective_ms), Some(chance)) => {
            format!("; {} of the runs meet the objective of {}", percent(chance), describe(objective_ms))
        }
        _ => String::new(),
    };
    format!("{} takes {p50} (median), 90 % within {p90}{objective}", prediction.plan)
}

impl Sweep {
    /// Both prices are per hour. If only one is given, the other is 0.
    pub(crate) fn new(
        points: Vec<SweepPoint>,
        outage_price: Option<f64>,
        step_price: Option<f64>,
        recovers: bool,
    ) -> Sweep {
        let row = |point: SweepPoint| {
            let hours = Duration::from_millis(point.takes.p50_ms).as_secs_f64() / 3600.0;
            let outage_cost = outage_price.unwrap_or(0.0) * hours;
            let step_cost = step_price.unwrap_or(0.0) * f64::from(point.peak) * hours;
            let costs = Costs { outage_cost, step_cost, cost: outage_cost + step_cost };
            SweepRow { point, costs: outage_price.or(step_price).map(|_| costs) }
        };
        let rows = Vec::from_iter(points.into_iter().map(row));
        Sweep { cheapest: find_cheapest(rows.iter()).filter(|_| recovers), rows, recovers }
    }

    fn render(&self, knee: Option<u32>, objective_ms: Option<u64>) -> String {
        let (Some(knee), Some(last)) = (knee, self.rows.last()) else { return String::new() };
        let mut table = Table::of(&self.rows)
            .column("LIMIT", |row| row.point.value)
            .column("MEDIAN", |row| describe(row.point.takes.p50_ms))
            .column("90 % WITHIN", |row| describe(row.point.takes.p90_ms))
            .column("PEAK STEPS", |row| row.point.peak);
        let mut advice = if !self.recovers {
            "most runs do not succeed, so no limit is recommended\n".to_owned()
        } else if knee < last.point.value {
            format!("a limit above {knee} saves little time\n")
        } else {
            format!("a limit above {knee} was not tried, and may be better\n")
        };
        if last.costs.is_some() {
            table = table
                .column("OUTAGE COST", |row| format!("{:.2}", row.costs.unwrap_or_default().outage_cost))
                .column("STEP COST", |row| format!("{:.2}", row.costs.unwrap_or_default().step_cost))
                .column("TOTAL", |row| format!("{:.2}", row.costs.unwrap_or_default().cost));
        }
        if let Some(cheapest) = self.cheapest {
            let in_time =
                self.rows.iter().filter(|row| objective_ms.is_none_or(|ms| row.point.takes.p90_ms <= ms));
            let but = match find_cheapest(in_time) {
                Some(limit) if limit == cheapest => String::new(),
                Some(limit) => {
                    format!(", but {limit} is the cheapest that meets the objective in 90 % of the runs")
                }
                None => ", but none of these limits meets the objective in 90 % of the runs".to_owned(),
            };
            let _ = writeln!(advice, "the cheapest limit is {cheapest}{but}");
        }
        format!("\n{}{advice}the sweep assumes that steps do not slow each other down\n", table.text())
    }
}

fn find_cheapest<'a>(rows: impl Iterator<Item = &'a SweepRow>) -> Option<u32> {
    let costs = rows.filter_map(|row| Some((row.costs?.cost, row.point.value)));
    costs.min_by(|one, other| one.0.total_cmp(&other.0)).map(|(_, value)| value)
}

fn peaks(peaks: &[Peak]) -> String {
    if peaks.is_empty() {
        return String::new();
    }
    let table = Table::of(peaks)
        .column("REGION", |peak| &peak.region)
        .column("PEAK STEPS", |peak| peak.steps)
        .column("PEAK MEMORY", |peak| {
            or_dash(Some(peak.memory_bytes).filter(|bytes| *bytes > 0).map(format_size))
        })
        .column("PEAK RESOURCES", |peak| {
            join_or_dash(
                &Vec::from_iter(peak.draws.iter().map(|(name, units)| format!("{name} {units}"))),
                ", ",
            )
        });
    format!("\n{}", table.text())
}

fn failures(prediction: &Forecast) -> String {
    if prediction.failures.is_empty() {
        return String::new();
    }
    let table = Table::of(&prediction.failures)
        .column("IF IT FAILS", |failing| &failing.step)
        .column("THE RUN ENDS AS", |failing| failing.status)
        .column("AFTER", |failing| describe(failing.takes.p50_ms))
        .column("UNDONE", |failing| join_or_dash(&failing.undone, ", "));
    format!("\n{}", table.text())
}

#[cfg(test)]
mod tests {
    use baton_forecast::DurationRange;

    use super::*;

    #[test]
    fn the_peak_is_paid_for_during_the_whole_recovery() {
        let points = [(1, 1, 4), (2, 2, 2), (3, 3, 2), (4, 3, 2)].map(|(value, peak, hours)| SweepPoint {
            value,
            peak,
            takes: DurationRange { p50_ms: hours * 3_600_000, p90_ms: hours * 3_600_000 },
        });
        let sweep = Sweep::new(points.to_vec(), Some(200.0), Some(40.0), true);
        let costs = Vec::from_iter(sweep.rows.iter().map(|row| row.costs.unwrap().cost));
        assert_eq!((costs, sweep.cheapest), (vec![960.0, 560.0, 640.0, 640.0], Some(2)));
        assert_eq!(Sweep::new(points.to_vec(), None, None, true).cheapest, None);
        assert_eq!(Sweep::new(points.to_vec(), Some(1.0), None, false).cheapest, None);
        let text = Sweep::new(points[..2].to_vec(), None, Some(1.0), true).render(Some(2), Some(7_200_000));
        assert!(text.contains("above 2 was not tried") && text.contains("is 1, but 2 is"), "{text}");
    }
}
