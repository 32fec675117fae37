//! `baton run wait` waits for the end of a run: the final state goes to stdout, and the progress to stderr. `baton run
//! watch` prints every change to stdout.

use std::io::IsTerminal;

use baton_client::Client;

use crate::arguments::connection::Connection;
use crate::commands::flags::QueryArgs;
use crate::failure::{Exit, Failure};
use crate::follow::{Live, Plain, Screen, Silent, Stream, WaitArgs, follow, require_success};
use crate::output::{self, Format, Output, stderr};

/// Flags of `baton run wait` and `baton run watch`.
#[derive(Debug, clap::Args)]
pub(crate) struct FollowArgs {
    /// The run's id
    run: String,
    #[command(flatten)]
    patience: WaitArgs,
    #[command(flatten)]
    query: QueryArgs,
}

pub(crate) async fn run(FollowArgs { run, patience, query }: FollowArgs) -> Result<Exit, Failure> {
    let client = query.connection.client()?;
    warn_about_timeout_flag(&query.connection, patience, query.output.format);
    wait(&client, &run, patience, query.output).await
}

pub(crate) async fn watch(FollowArgs { run, patience, query }: FollowArgs) -> Result<Exit, Failure> {
    let client = query.connection.client()?;
    let format = query.output.format;
    warn_about_timeout_flag(&query.connection, patience, format);
    let drawn = format == Format::Table && std::io::stdout().is_terminal() && std::io::stderr().is_terminal();
    let mut screen: Box<dyn Screen> = match format {
        Format::Table if drawn => Box::new(Live::new()),
        Format::Table => Box::new(Plain::new(true)),
        format => Box::new(Stream(format)),
    };
    let (view, exit) = follow(&client, &run, patience, screen.as_mut()).await?;
    if drawn {
        output::print(&view, query.output)?;
        return Ok(exit);
    }
    require_success(&view, exit)
}

/// Warns people who pass `--timeout` without `--wait-timeout`, because they may have confused the two. Programs get no
/// warning.
pub(super) fn warn_about_timeout_flag(connection: &Connection, patience: WaitArgs, format: Format) {
    if format == Format::Table && connection.has_timeout() && patience.wait_timeout.is_none() {
        stderr::print_line(
            "--timeout only limits the search for a leader; to limit the wait for the run, use --wait-timeout",
        );
    }
}

/// Follows a run, prints it as `run show` does, and returns the exit code for its result.
pub(super) async fn wait(
    client: &Client,
    run: &str,
    patience: WaitArgs,
    output: Output,
) -> Result<Exit, Failure> {
    let mut screen: Box<dyn Screen> = match output.format {
        _ if std::io::stderr().is_terminal() => Box::new(Live::new()),
        Format::Table => Box::new(Plain::new(false)),
        _ => Box::new(Silent),
    };
    let (view, exit) = follow(client, run, patience, screen.as_mut()).await?;
    output::print(&view, output)?;
    match output.format {
        // The printed page already has the outcome. A second message would only push it off the screen.
        Format::Table => Ok(exit),
        _ => require_success(&view, exit),
    }
}
