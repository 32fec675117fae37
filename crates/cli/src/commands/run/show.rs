//! `baton run show`: shows one run.

use std::time::Duration;

use baton_client::Client;
use baton_client::view::RunView;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::commands::flags::ReadArgs;
use crate::failure::{Exit, Failure};
use crate::output::{self, Format};
use crate::render::printable;

/// How many running attempts are measured.
const MAX_MEASURED: usize = 10;
/// The run is shown without the footprints that take longer.
const MEASURE_TIMEOUT: Duration = Duration::from_millis(300);

/// Flags of `baton run show`.
#[derive(Debug, clap::Args)]
pub(crate) struct ShowArgs {
    /// The run's id
    run: String,
    #[command(flatten)]
    read: ReadArgs,
}

pub(crate) async fn run(ShowArgs { run, read }: ShowArgs) -> Result<Exit, Failure> {
    let client = read.connection.client()?;
    let mut run = client.get_run(&run, read.stale).await?;
    if !read.stale {
        measure_running(&client, &mut run).await;
    }
    output::print(&run, read.output)?;
    if read.output.format == Format::Table {
        for (step, command) in client.get_failed_commands(&run, read.stale).await {
            let lines = String::from_iter(command.lines().map(|line| format!("  {}\n", printable(line))));
            output::write(&format!("\nthe command of {}:\n{lines}", printable(&step)))?;
        }
    }
    Ok(Exit::Done)
}

/// Adds what the running attempts have used so far. Only their agents know that.
async fn measure_running(client: &Client, run: &mut RunView) {
    let running = run.steps.iter().enumerate().filter_map(|(index, step)| {
        let attempt = step.last_attempt().filter(|attempt| attempt.outcome.is_none())?;
        Some((index, step.step.clone(), attempt.attempt))
    });
    let mut measurements = JoinSet::new();
    for (index, step, attempt) in running.take(MAX_MEASURED) {
        let (client, run) = (client.clone(), run.run.clone());
        measurements.spawn(async move {
            let answer = timeout(MEASURE_TIMEOUT, client.get_footprint(&run, &step, attempt)).await;
            (index, answer.ok().and_then(Result::ok).flatten())
        });
    }
    for (index, footprint) in measurements.join_all().await {
        if let Some(attempt) = run.steps[index].attempts.last_mut() {
            attempt.footprint = footprint;
        }
    }
}
