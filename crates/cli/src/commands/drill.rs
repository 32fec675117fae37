//! `baton drill …`: causes faults and recoveries on purpose, to verify that recovery works.

mod leader;
mod plan;

use clap::Subcommand;

use crate::commands::automation::{self, NameArgs, RegisterArgs};
use crate::commands::flags::ReadArgs;
use crate::failure::{Exit, Failure};

const KIND: &str = "drill";

/// Subcommands of `baton drill`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Take the leader away while steps run, and verify that none is repeated or lost
    ///
    /// The drill uses the cluster given by --servers. It runs short steps that must not be repeated in every region
    /// that has agents, and takes the leader away while they run. It measures how long no step is granted, and counts
    /// the effects of each step on the agents.
    ///
    /// The drill is refused while a coordinator is missing or a recovery is in progress. All ways but `transfer` require
    /// `drills = true` in the configuration of every coordinator.
    ///
    /// Exit codes: 0 passed; 8 a step was repeated, lost or in doubt, or a gap was too long; 7 not allowed, or aborted
    /// before the last round.
    Leader(leader::LeaderArgs),
    /// Run a plan as a drill, and report whether it passed
    ///
    /// DRILL is a registered drill, a registered plan or a plan file. Steps follow their `inMode.drill`. Steps without
    /// it act as in a real run; the command lists them first.
    ///
    /// Exit codes: 0 passed; 8 failed; 7 refused, stopped, or nothing was checked; 6 the run needs a person.
    Run(plan::RunArgs),
    /// List registered drills with their next start and last result
    List(ReadArgs),
    /// Show the result of a drill, compared with its objectives
    Report(plan::ReportArgs),
    /// Stop a drill that is in progress, and undo what it did
    Stop(plan::StopArgs),
    /// Register a drill, or replace the one with the same name
    Register(RegisterArgs),
    /// Stop a drill from starting automatically, without deleting it
    Disable(NameArgs),
    /// Let a drill start automatically again
    Enable(NameArgs),
    /// Delete a drill; its runs are kept
    Delete(NameArgs),
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Leader(arguments) => leader::run(arguments).await,
        Command::Run(arguments) => plan::run(arguments).await,
        Command::List(arguments) => plan::list(arguments).await,
        Command::Report(arguments) => plan::report(arguments).await,
        Command::Stop(arguments) => plan::stop(arguments).await,
        Command::Register(arguments) => automation::register(KIND, arguments).await,
        Command::Disable(arguments) => automation::change(KIND, "disable", arguments).await,
        Command::Enable(arguments) => automation::change(KIND, "enable", arguments).await,
        Command::Delete(arguments) => automation::change(KIND, "delete", arguments).await,
    }
}
