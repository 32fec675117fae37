//! The groups of flags with which most commands end.

use crate::arguments::connection::Connection;
use crate::arguments::operator::{Decider, Request};
use crate::output::Output;

/// The flags of a command that asks the cluster and prints the answer.
#[derive(Debug, clap::Args)]
pub(crate) struct QueryArgs {
    #[command(flatten)]
    pub(super) connection: Connection,
    #[command(flatten)]
    pub(super) output: Output,
}

/// The flags of a read that needs no leader.
#[derive(Debug, clap::Args)]
pub(crate) struct ReadArgs {
    /// Allow stale data from any coordinator, even without a leader
    #[arg(long)]
    pub(super) stale: bool,
    #[command(flatten)]
    pub(super) connection: Connection,
    #[command(flatten)]
    pub(super) output: Output,
}

/// The flags of a command that changes something.
#[derive(Debug, clap::Args)]
pub(crate) struct ChangeArgs {
    #[command(flatten)]
    pub(super) request: Request,
    #[command(flatten)]
    pub(super) connection: Connection,
    #[command(flatten)]
    pub(super) output: Output,
}

/// The flags of a command that records a person's decision.
#[derive(Debug, clap::Args)]
pub(crate) struct DecisionArgs {
    #[command(flatten)]
    pub(super) decider: Decider,
    #[command(flatten)]
    pub(super) connection: Connection,
    #[command(flatten)]
    pub(super) output: Output,
}

/// Rejects an empty text, and the dots that stand for a text in suggested commands.
pub(super) fn parse_non_blank(text: &str) -> Result<String, &'static str> {
    match text.trim() {
        "" => Err("the text must not be empty, because it is recorded"),
        "…" | "..." => Err("replace the dots with your own words, because the text is recorded"),
        _ => Ok(text.to_owned()),
    }
}
