//! `baton trigger …`: manages the triggers that start plans automatically.

mod replay;

use clap::Subcommand;

use super::automation::{self, NameArgs, RegisterArgs, ShowArgs};
use crate::commands::flags::ReadArgs;
use crate::failure::{Exit, Failure};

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
    /// Show when a trigger would have fired in the past, and score it against outages
    ///
    /// Nothing is started. The cluster keeps the newest 2000 signals, and one for each region that became unreachable.
    ///
    /// A trigger for an alert also gets a score: the outages that it would have warned of, and its false alarms. Outages are
    /// unreachable regions, ungraceful runs, and the lines of --outages.
    Test(replay::TestArgs),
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
        Command::Test(arguments) => replay::run(arguments).await,
    }
}
