//! `baton run report`: what happened in a run, for those who review it.

use std::sync::Arc;

use baton_client::Client;
use baton_console::{Reporter, graph_of};
use baton_report::fetch_report;
use clap::ValueEnum;

use crate::arguments::connection::Connection;
use crate::failure::{Exit, Failure};
use crate::output::{self, Data, Format, Output};
use crate::report::{Report, page, text};

/// Flags of `baton run report`.
#[derive(Debug, clap::Args)]
pub(crate) struct ReportArgs {
    /// The run's id
    run: String,
    /// md for wikis and tickets, html for a single printable file, json for programs
    #[arg(
        long = "format",
        value_enum,
        value_name = "FORMAT",
        default_value = "md",
        hide_possible_values = true,
        conflicts_with = "format"
    )]
    document: Document,
    #[command(flatten)]
    connection: Connection,
    // The id of `--output` is `format`.
    #[command(flatten)]
    output: Output,
}

/// Values of `--format`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Document {
    Md,
    Html,
    Json,
}

impl Data for Report {
    fn table(&self) -> String {
        text(self)
    }

    fn names(&self) -> Vec<String> {
        vec![self.run.clone()]
    }
}

/// Creates the function by which the console gets the HTML report of a run.
pub(crate) fn reporter(client: &Client) -> Reporter {
    let client = client.clone();
    Arc::new(move |run| {
        let client = client.clone();
        Box::pin(async move {
            let seen = fetch_report(&client, &run, false).await;
            seen.map(|(run, report)| page(&report, &graph_of(&run))).map_err(|error| error.to_string())
        })
    })
}

pub(crate) async fn run(arguments: ReportArgs) -> Result<Exit, Failure> {
    let ReportArgs { run, document, connection, output } = arguments;
    let client = connection.client()?;
    let format = if document == Document::Json { Format::Json } else { output.format };
    let (seen, report) = fetch_report(&client, &run, matches!(format, Format::Json | Format::Yaml)).await?;
    if document == Document::Html {
        return output::print_text(&page(&report, &graph_of(&seen)));
    }
    output::print(&report, Output { format })
}
