//! `baton run events`: prints a run's timeline.

use baton_client::Client;
use baton_client::view::EventList;

use crate::commands::flags::ReadArgs;
use crate::failure::{Exit, Failure};
use crate::output;

/// The number of events per request. Nearly every run fits into one page, because a coordinator reads an ended run
/// again for each page.
const PAGE_SIZE: u32 = 100_000;

/// Flags of `baton run events`.
#[derive(Debug, clap::Args)]
pub(crate) struct EventsArgs {
    /// The run's id
    run: String,
    /// Only events after the one with this number
    #[arg(long, value_name = "N", default_value_t = 0)]
    after: u64,
    /// Maximum number of events [default: all]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    limit: Option<u32>,
    #[command(flatten)]
    read: ReadArgs,
}

pub(crate) async fn run(arguments: EventsArgs) -> Result<Exit, Failure> {
    let EventsArgs { run, after, limit, read } = arguments;
    let client = read.connection.client()?;
    let events = match limit {
        Some(limit) => client.get_events(&run, after, limit, read.stale).await?,
        None => fetch_events(&client, &run, after, read.stale).await?,
    };
    output::print(&events, read.output)
}

/// Fetches all events of a run after the one with this number.
pub(crate) async fn fetch_events(
    client: &Client,
    run: &str,
    after: u64,
    stale: bool,
) -> Result<EventList, Failure> {
    let mut events = client.get_events(run, after, PAGE_SIZE, stale).await?;
    while let Some(last) = events.events.last().filter(|_| events.more) {
        let next = client.get_events(run, last.sequence, PAGE_SIZE, stale).await?;
        events.events.extend(next.events);
        (events.more, events.revision) = (next.more, next.revision);
    }
    Ok(events)
}

/// The whole timeline as it is stored, each record as JSON.
pub(super) async fn fetch_records(client: &Client, run: &str) -> Result<Vec<String>, Failure> {
    let (mut records, mut after) = (Vec::new(), 0);
    loop {
        let page = client.get_records(run, after, PAGE_SIZE).await?;
        after = page.events.last().map_or(after, |last| last.sequence);
        let is_empty = page.events.is_empty();
        records.extend(page.events.into_iter().filter_map(|event| event.record));
        if !page.more || is_empty {
            return Ok(records);
        }
    }
}
