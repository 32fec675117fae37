//! `baton data …`: datasets, and what their copies would lose.

use clap::Subcommand;

use super::automation::{self, NameArgs, RegisterArgs, ShowArgs};
use crate::commands::flags::ReadArgs;
use crate::failure::{Exit, Failure};
use crate::output;
use crate::render::DatasetDetails;

const KIND: &str = "dataset";

/// Subcommands of `baton data`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Register a dataset, or replace the one with the same name
    Register(RegisterArgs),
    /// List each copy with its lag, and what a promotion would lose now
    List(ReadArgs),
    /// Show a dataset, the problems of its copies, and its file
    Show(ShowArgs),
    /// Delete a dataset and its measurements; the data itself is not touched
    Delete(NameArgs),
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Register(arguments) => automation::register(KIND, arguments).await,
        Command::List(ReadArgs { stale, connection, output }) => {
            output::print(&connection.client()?.list_datasets(None, stale).await?, output)
        }
        Command::Show(ShowArgs { name, query }) => {
            let list = query.connection.client()?.list_datasets(Some(&name), false).await?;
            let dataset = automation::first(list.datasets)?;
            output::print(&DatasetDetails { dataset, revision: list.revision }, query.output)
        }
        Command::Delete(arguments) => automation::change(KIND, "delete", arguments).await,
    }
}
