//! `baton notification …`: manages the notifications that inform people about runs.

use clap::Subcommand;

use super::automation::{self, NameArgs, RegisterArgs, ShowArgs};
use crate::commands::flags::ReadArgs;
use crate::failure::{Exit, Failure};

const KIND: &str = "notification";

/// Subcommands of `baton notification`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Register a notification, or replace the one with the same name
    Register(RegisterArgs),
    /// List notifications
    List(ReadArgs),
    /// Show a notification and its file
    Show(ShowArgs),
    /// Disable a notification without deleting it
    Disable(NameArgs),
    /// Enable a notification
    Enable(NameArgs),
    /// Delete a notification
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
    }
}
