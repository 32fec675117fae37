//! `baton lock list`: lists the locks that are held.

use clap::Subcommand;

use crate::commands::flags::ReadArgs;
use crate::failure::{Exit, Failure};
use crate::output;

/// Subcommands of `baton lock`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// List held locks, who has held them for how long, and who is waiting
    List(ReadArgs),
}

pub(crate) async fn list(read: ReadArgs) -> Result<Exit, Failure> {
    output::print(&read.connection.client()?.list_locks(read.stale).await?, read.output)
}
