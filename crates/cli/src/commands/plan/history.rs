//! `baton plan history`: how long the steps of a plan took.

use std::time::Duration;

use baton_plan::duration::describe;
use serde::Serialize;

use crate::arguments::point_in_time::parse_time_ago;
use crate::commands::flags::QueryArgs;
use crate::failure::{Exit, Failure};
use crate::output::{self, Data};
use crate::plans::history::{Sample, samples};
use crate::render::{Cell, Table, footprint, or_dash};

const CSV_HEADER: &str = "step,run,plan_version,drill,region,status,attempts,took_ms,ended_at,waited_ms,cpu_ms,\
    peak_memory_bytes,read_bytes,written_bytes,cpu_wait_ms,memory_wait_ms,disk_wait_ms";

/// Flags of `baton plan history`.
#[derive(Debug, clap::Args)]
pub(crate) struct HistoryArgs {
    /// A registered plan's name
    plan: String,
    /// Only this step
    #[arg(long, value_name = "STEP")]
    step: Option<String>,
    /// Only runs within this duration (2160h) or since this time (2026-09-01)
    #[arg(long, value_name = "DURATION|TIME", value_parser = parse_time_ago)]
    since: Option<Duration>,
    /// Print comma-separated values, for a spreadsheet
    #[arg(long)]
    csv: bool,
    #[command(flatten)]
    query: QueryArgs,
}

#[derive(Debug, Serialize)]
struct History {
    plan: String,
    samples: Vec<Sample>,
}

pub(crate) async fn run(arguments: HistoryArgs) -> Result<Exit, Failure> {
    let HistoryArgs { plan, step, since, csv, query } = arguments;
    let mut samples = samples(&query.connection.client()?, &plan, since).await?;
    samples.retain(|sample| !sample.is_undo);
    samples.retain(|sample| step.as_ref().is_none_or(|step| *step == sample.step));
    let history = History { plan, samples };
    if csv {
        let text = history.csv().map_err(|error| Failure::internal(format!("cannot write CSV: {error}")))?;
        return output::print_text(&text);
    }
    output::print(&history, query.output)
}

impl History {
    fn footprints(&self) -> String {
        if self.samples.iter().all(|sample| sample.footprint.is_none()) {
            return String::new();
        }
        let mut table = Table::new(&[&["FOOTPRINT OF", "RUN"], &footprint::HEADINGS[..]].concat());
        for sample in &self.samples {
            let Some((used, took_ms)) = sample.footprint.zip(sample.last_attempt_ms) else { continue };
            let cells =
                [sample.step.clone(), sample.run.clone()].into_iter().chain(footprint::cells(&used, took_ms));
            table.row(cells.map(Cell::from));
        }
        format!("\n{}", table.text())
    }

    fn csv(&self) -> anyhow::Result<String> {
        let mut writer = csv::WriterBuilder::new().terminator(csv::Terminator::CRLF).from_writer(Vec::new());
        writer.write_record(CSV_HEADER.split(','))?;
        for sample in &self.samples {
            let used = sample.footprint;
            writer.serialize((
                (as_text(&sample.step), as_text(&sample.run), sample.plan_version, sample.drill),
                (sample.region.as_deref().map(as_text), &sample.status, sample.attempts),
                (sample.took_ms, sample.ended_at, sample.waited_ms),
                used.map_or([None; 4], |used| {
                    [used.cpu_ms, used.peak_memory_bytes, used.read_bytes, used.written_bytes].map(Some)
                }),
                used.map_or([None; 3], |used| [used.cpu_wait_ms, used.memory_wait_ms, used.disk_wait_ms]),
            ))?;
        }
        Ok(String::from_utf8(writer.into_inner()?)?)
    }
}

/// Escapes a leading `=`, `+`, `-` or `@`, which a spreadsheet would read as a formula.
fn as_text(field: &str) -> String {
    if field.starts_with(['=', '+', '-', '@']) { format!("'{field}") } else { field.to_owned() }
}

impl Data for History {
    fn table(&self) -> String {
        let table = Table::of(&self.samples)
            .column("STEP", |sample| &sample.step)
            .column("TOOK", |sample| describe(sample.took_ms))
            .column("WAITED", |sample| or_dash((sample.waited_ms > 0).then(|| describe(sample.waited_ms))))
            .column("STATUS", |sample| &sample.status)
            .column("ATTEMPTS", |sample| sample.attempts)
            .column("REGION", |sample| or_dash(sample.region.as_ref()))
            .column("RUN", |sample| sample.run.clone() + if sample.drill { " (drill)" } else { "" })
            .column("VERSION", |sample| sample.plan_version)
            .column("ENDED", |sample| or_dash(sample.ended_at));
        table.text() + &self.footprints()
    }

    fn names(&self) -> Vec<String> {
        self.samples.iter().map(|sample| sample.step.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plans::history::run_samples;
    use crate::render::samples::running;

    #[test]
    fn a_field_is_text_in_every_spreadsheet() {
        let mut run = running();
        run.steps[0].started_at = run.started_at;
        let sample = run_samples(&run).next().unwrap();
        let row = |name: &str| {
            let sample =
                Sample { step: name.into(), region: None, ended_at: None, footprint: None, ..sample.clone() };
            History { plan: String::new(), samples: vec![sample] }.csv().unwrap()
        };
        for (name, field) in
            [("a", "a"), ("a,b", "\"a,b\""), ("say \"x\"", "\"say \"\"x\"\"\""), ("=1+1", "'=1+1")]
        {
            let rest = format!(
                "shop-failover-1,3,true,,succeeded,1,{},,{},,,,,,,",
                sample.took_ms, sample.waited_ms
            );
            assert_eq!(row(name), format!("{CSV_HEADER}\r\n{field},{rest}\r\n"));
        }
    }
}
