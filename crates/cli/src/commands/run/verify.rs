//! `baton run verify`: checks that the timeline of a run is whole, in the cluster or in a report.

use serde::Serialize;
use serde_json::Value;

use super::events::fetch_records;
use crate::arguments::file_name;
use crate::commands::flags::QueryArgs;
use crate::failure::{Exit, Failure};
use crate::output::{self, Data};
use crate::plans::plan_file::read_text;
use crate::report::{Timeline, lines};

/// Flags of `baton run verify`.
#[derive(Debug, clap::Args)]
pub(crate) struct VerifyArgs {
    /// The run's id
    #[arg(required_unless_present = "file", conflicts_with = "file")]
    run: Option<String>,
    /// Check a report from `run report --format json`, without a cluster; - is stdin
    #[arg(long, value_name = "REPORT.json", value_parser = file_name::parser())]
    file: Option<String>,
    #[command(flatten)]
    query: QueryArgs,
}

/// A timeline that is whole.
#[derive(Debug, Serialize)]
struct Verified {
    run: String,
    events: usize,
    /// Two copies of a timeline with the same digest are the same.
    digest: String,
}

pub(crate) async fn run(arguments: VerifyArgs) -> Result<Exit, Failure> {
    let VerifyArgs { run, file, query } = arguments;
    let (run, timeline) = match (run, file) {
        (_, Some(file)) => verify_report_file(&file)?,
        (Some(run), None) => {
            let timeline = Timeline::read(&fetch_records(&query.connection.client()?, &run).await?);
            let timeline = timeline.map_err(|what| broken_timeline_failure(&run, &what))?;
            (run, timeline)
        }
        (None, None) => return Err(Failure::usage("name a run, or a report with --file")),
    };
    let (events, digest) = timeline.summary();
    output::print(&Verified { run, events, digest }, query.output)
}

fn verify_report_file(file: &str) -> Result<(String, Timeline), Failure> {
    let report: Value = serde_json::from_str(&read_text(file)?)
        .map_err(|error| Failure::usage(format!("{file} is not a JSON report: {error}")))?;
    let lines = lines(&report).map_err(|why| Failure::usage(format!("{file}: {why}")))?;
    let run = report["run"].as_str().unwrap_or(file).to_owned();
    let timeline = Timeline::read(&lines).map_err(|what| broken_timeline_failure(file, &what))?;
    timeline.check_report(&report).map_err(|what| broken_timeline_failure(file, &what))?;
    Ok((run, timeline))
}

fn broken_timeline_failure(what: &str, why: &str) -> Failure {
    Failure::internal(format!("the timeline of {what} was modified or is incomplete: {why}"))
        .hint("get a new report with `baton run report RUN --format json`, and compare")
}

impl Data for Verified {
    fn table(&self) -> String {
        let Self { run, events, digest } = self;
        format!("{run}: {events} events, all complete and unchanged (digest {digest})\n")
    }

    fn names(&self) -> Vec<String> {
        vec![self.run.clone()]
    }
}
