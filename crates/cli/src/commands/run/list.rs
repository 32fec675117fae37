//! `baton run list`: lists runs.

use std::time::Duration;

use baton_client::{Filter, Search};

use crate::arguments::point_in_time::parse_time_ago;
use crate::commands::flags::ReadArgs;
use crate::failure::{Exit, Failure};
use crate::output;

/// Flags of `baton run list`.
#[derive(Debug, clap::Args)]
pub(crate) struct ListArgs {
    /// Only runs of this plan
    #[arg(long, value_name = "NAME")]
    plan: Option<String>,
    /// Only runs with this status; separate several with commas
    #[arg(long, value_name = "STATUS", value_delimiter = ',')]
    status: Vec<String>,
    /// Only runs that wait for a person, even if other steps continue
    #[arg(long)]
    needs_person: bool,
    /// Only runs started within this duration (168h) or since this time (2026-12-20, "02:00 UTC")
    #[arg(long, value_name = "DURATION|TIME", value_parser = parse_time_ago)]
    since: Option<Duration>,
    /// Only runs started longer ago than this duration, or before this time
    #[arg(long, value_name = "DURATION|TIME", value_parser = parse_time_ago)]
    until: Option<Duration>,
    /// Maximum number of runs
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..))]
    limit: u32,
    /// Only runs older than this one, to get the next page
    #[arg(long, value_name = "RUN")]
    after: Option<String>,
    #[command(flatten)]
    read: ReadArgs,
}

pub(crate) async fn run(arguments: ListArgs) -> Result<Exit, Failure> {
    let ListArgs { plan, status, needs_person, since, until, limit, after, read } = arguments;
    let mut search = Search::default();
    // An older coordinator knows only one status.
    let (one, several) = match status.as_slice() {
        [one] => (Some(one.clone()), Vec::new()),
        _ => (None, status),
    };
    search.filter = Filter { limit, after, plan, status: one };
    (search.statuses, search.needs_person, search.since) = (several, needs_person, since);
    search.or_question = true;
    search.until = until;
    let runs = read.connection.client()?.find_runs(&search, read.stale).await?;
    output::print(&runs, read.output)
}
