//! `baton run report`: what happened in a run, for those who review it.

use baton_console::graph_of;
use baton_report::{Report, fetch_report, html, markdown};
use clap::ValueEnum;

use crate::arguments::connection::Connection;
use crate::failure::{Exit, Failure};
use crate::output::{self, Data, Format, Output};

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
        markdown::text(self)
    }

    fn names(&self) -> Vec<String> {
        vec![self.run.clone()]
    }
}

pub(crate) async fn run(arguments: ReportArgs) -> Result<Exit, Failure> {
    let ReportArgs { run, document, connection, output } = arguments;
    let client = connection.client()?;
    let format = if document == Document::Json { Format::Json } else { output.format };
    let (seen, report) = fetch_report(&client, &run, matches!(format, Format::Json | Format::Yaml)).await?;
    if document == Document::Html {
        return output::print_text(&html::page(&report, &graph_of(&seen)));
    }
    output::print(&report, Output { format })
}
