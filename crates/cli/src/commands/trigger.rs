//! `baton trigger …`: manages the triggers that start plans automatically.

use std::time::Duration;

use clap::Subcommand;

use super::automation::{self, NameArgs, RegisterArgs, ShowArgs};
use crate::arguments::connection::duration;
use crate::arguments::file_name;
use crate::commands::flags::{QueryArgs, ReadArgs};
use crate::failure::{Exit, Failure};
use crate::output;

const KIND: &str = "trigger";

/// Subcommands of `baton trigger`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Register a trigger, or replace the one with the same name
    Register(RegisterArgs),
    /// List triggers and what each did last
    List(ReadArgs),
    /// Show a trigger and its history
    Show(ShowArgs),
    /// Show when a trigger would have fired for past signals
    ///
    /// Nothing is started. The cluster keeps the newest 2000 signals, and one for each region that became silent.
    Test {
        /// A trigger file; - is stdin
        #[arg(value_parser = file_name::parser())]
        file: String,
        /// How far to look back
        #[arg(long, value_name = "DURATION", default_value = "720h", value_parser = duration)]
        since: Duration,
        #[command(flatten)]
        query: QueryArgs,
    },
    /// Disable a trigger without deleting it
    Disable(NameArgs),
    /// Enable a trigger
    Enable(NameArgs),
    /// Delete a trigger
    Delete(NameArgs),
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Register(arguments) => automation::register(KIND, arguments).await,
        Command::List(arguments) => automation::list(KIND, arguments).await,
        Command::Show(arguments) => automation::show(KIND, arguments).await,
        Command::Disable(arguments) => automation::change(KIND, "disable", arguments).await,
        Command::Enable(arguments) => automation::change(KIND, "enable", arguments).await,
        Command::Delete(arguments) => automation::change(KIND, "delete", arguments).await,
        Command::Test { file, since, query } => {
            let client = query.connection.client()?;
            let source = automation::load_checked_source(&file, &client).await?;
            output::print(&client.test_trigger(&source, since).await?, query.output)
        }
    }
}
