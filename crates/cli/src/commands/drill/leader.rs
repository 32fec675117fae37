//! `baton drill leader`: takes the leader away on purpose.

use std::time::Duration;

use crate::arguments::connection::duration;
use crate::arguments::operator::Person;
use crate::commands::flags::QueryArgs;
use crate::commands::shutdown_signal;
use crate::drills::leader::{Drill, DrillOptions, How};
use crate::drills::verdict;
use crate::failure::{Exit, Failure};
use crate::output::{self, Format};

/// Flags of `baton drill leader`.
#[derive(Debug, clap::Args)]
pub(crate) struct LeaderArgs {
    /// How to take the leader away
    #[arg(long, value_enum, default_value_t = How::Transfer)]
    how: How,
    /// Number of rounds
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=1000))]
    times: u32,
    /// Fail the drill if no step is granted for longer than this
    #[arg(long, value_name = "DURATION", default_value = "2s", value_parser = duration)]
    max_gap: Duration,
    /// Run the drill even while a recovery is in progress
    #[arg(long)]
    despite_runs: bool,
    #[command(flatten)]
    person: Person,
    #[command(flatten)]
    query: QueryArgs,
}

pub(super) async fn run(arguments: LeaderArgs) -> Result<Exit, Failure> {
    let LeaderArgs { how, times, max_gap, despite_runs, person, query } = arguments;
    let print_rounds = query.output.format == Format::Table;
    let terms = DrillOptions { how, times, max_gap, despite_runs, operator: person.name()?, print_rounds };
    let mut drill = Drill::new(query.connection.client()?, terms);
    let played = tokio::select! {
        played = drill.run_rounds() => played,
        () = shutdown_signal() => Err(Failure::new(Exit::Interrupted, "the drill was interrupted; its run is canceled")),
    };
    if let Err(failure) = played {
        drill.clean().await;
        return Err(failure);
    }
    let report = drill.into_report().await?;
    output::print(&report, query.output)?;
    Ok(verdict::exit(report.verdict))
}
