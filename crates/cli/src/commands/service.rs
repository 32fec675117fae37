//! `baton service …`: services, and where they are active.

mod connect;
mod moves;
mod restart;

use std::time::Duration;

use baton_client::view::ServiceSide;
use clap::{Subcommand, ValueEnum};
use tokio::time::{Instant, sleep};

use super::automation::{self, NameArgs, RegisterArgs, ShowArgs};
use crate::commands::flags::{ChangeArgs, ReadArgs, parse_non_blank};
use crate::failure::{Exit, Failure};
use crate::output::{self, Format, stderr};
use crate::render::{Changed, ServiceSet};

const KIND: &str = "service";
const DELETE_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Subcommands of `baton service`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Register a service, or replace the one with the same name
    ///
    /// `active` in the file counts only at the first registration.
    Register(RegisterArgs),
    /// List all services with their health, sides and problems
    List(ReadArgs),
    /// Show the sides, problems, outages and file of a service
    Show(ShowArgs),
    /// Print how clients reach a managed service: a connection string, or the lines for a pooler or a balancer
    Connect(connect::ConnectArgs),
    /// Move services to another region, each after those that it needs
    ///
    /// Each service gets a run of its `move` or `join` plan. Repeating the command starts no move twice.
    Move(moves::MoveArgs),
    /// Restart the sides of a managed service in turn, and wait for the end
    ///
    /// The replicas come first, then a switchover, and then the old primary. The restart goes on if this command ends.
    /// Repeat the command to follow it again, or to continue after it has stopped.
    Restart(restart::RestartArgs),
    /// Let Baton start nothing for a managed service, so that you can maintain it
    ///
    /// The command returns once the lease no longer expires. Servers and keepers may then be stopped.
    Pause(PauseArgs),
    /// End the pause of a managed service
    Resume(PauseArgs),
    /// Let a side of a managed service discard the commits that the primary lacks, so that it can follow
    Discard(DiscardArgs),
    /// Record that a service is active or inactive in a region, after a change by hand
    ///
    /// This starts and stops nothing. Baton relies on the record, so set `inactive` only if the service cannot start
    /// there by itself. With a lease, `active` moves the lease there, and `inactive` ends it.
    ///
    /// For a managed service, `inactive` says that a host is off, and `active` names a primary that Baton cannot find.
    Set(SetArgs),
    /// Delete a service and its record; its servers go on running
    ///
    /// Baton first removes its boot guards, slots and settings from the servers of a managed service.
    Delete(NameArgs),
}

/// Flags of `baton service pause` and `resume`.
#[derive(Debug, clap::Args)]
pub(crate) struct PauseArgs {
    /// The registered name
    name: String,
    /// Why; recorded with the change
    #[arg(long, value_name = "TEXT", value_parser = parse_non_blank)]
    reason: Option<String>,
    #[command(flatten)]
    change: ChangeArgs,
}

/// Flags of `baton service discard`.
#[derive(Debug, clap::Args)]
pub(crate) struct DiscardArgs {
    /// The registered name
    name: String,
    /// The region of the side
    region: String,
    /// Why its commits are not needed; recorded with the change
    #[arg(long, value_name = "TEXT", value_parser = parse_non_blank)]
    reason: String,
    #[command(flatten)]
    change: ChangeArgs,
}

/// Flags of `baton service set`.
#[derive(Debug, clap::Args)]
pub(crate) struct SetArgs {
    /// The registered name
    name: String,
    /// One of the service's regions
    region: String,
    /// What is true there now
    #[arg(value_enum, value_name = "active|inactive", hide_possible_values = true)]
    state: State,
    /// How you know; recorded with the change
    #[arg(long, value_name = "TEXT", value_parser = parse_non_blank)]
    reason: String,
    #[command(flatten)]
    change: ChangeArgs,
}

/// The states that a person can record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum State {
    Active,
    Inactive,
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Register(arguments) => automation::register(KIND, arguments).await,
        Command::List(ReadArgs { stale, connection, output }) => {
            output::print(&connection.client()?.list_services(stale).await?, output)
        }
        Command::Show(ShowArgs { name, query }) => {
            output::print(&query.connection.client()?.get_service(&name, false).await?, query.output)
        }
        Command::Connect(arguments) => connect::run(arguments).await,
        Command::Restart(arguments) => restart::run(arguments).await,
        Command::Move(arguments) => moves::run(arguments).await,
        Command::Pause(PauseArgs { name, reason, change }) => {
            let (client, origin) = (change.connection.client()?, change.request.origin()?);
            let result = client.pause_service(&name, &reason.unwrap_or_default(), &origin).await?;
            let text = format!("is paused, and does not fail over until `baton service resume {name}`");
            let exit = output::print(&Changed::of(result, text), change.output)?;
            // The pause has succeeded, even if this read fails.
            if let Ok(details) = client.get_service(&name, false).await {
                let runs = details.service.work.iter().map(|work| {
                    format!("warning: {} had begun before the pause, and still {}", work.run, work.purpose)
                });
                for warning in runs.chain(pause_warning(&name, &details.service.sides)) {
                    stderr::notice(&warning, change.output.format);
                }
            }
            Ok(exit)
        }
        Command::Resume(PauseArgs { name, reason, change }) => {
            let (client, origin) = (change.connection.client()?, change.request.origin()?);
            let result = client.resume_service(&name, &reason.unwrap_or_default(), &origin).await?;
            output::print(&Changed::of(result, "is resumed".to_owned()), change.output)
        }
        Command::Discard(DiscardArgs { name, region, reason, change }) => {
            let (client, origin) = (change.connection.client()?, change.request.origin()?);
            let result = client.discard_commits(&name, &region, &reason, &origin).await?;
            let text = format!("may discard its own commits in {}", region.trim().to_lowercase());
            output::print(&Changed::of(result, text), change.output)
        }
        Command::Set(arguments) => set(arguments).await,
        Command::Delete(arguments) => delete(arguments).await,
    }
}

async fn delete(NameArgs { name, reason, change }: NameArgs) -> Result<Exit, Failure> {
    let (client, origin) = (change.connection.client()?, change.request.origin()?);
    let send = || client.change_automation((KIND, &name), "delete", &reason, &origin);
    let mut changed = send().await?;
    let (deadline, mut has_waited) = (Instant::now() + DELETE_TIMEOUT, false);
    while let Ok(details) = client.get_service(&name, false).await {
        has_waited = true;
        if Instant::now() >= deadline {
            for problem in &details.service.problems {
                stderr::notice(
                    &format!("warning: {}\n  next: {}", problem.what, problem.next),
                    change.output.format,
                );
            }
            if change.output.format == Format::Table {
                return output::print_text(&format!(
                    "the deletion of service {name} has begun, and has not finished; see `baton status {name}`\n"
                ));
            }
            break;
        }
        sleep(POLL_INTERVAL).await;
    }
    // The same request changes nothing, and its answer now says what remains on the servers.
    if has_waited && let Ok(mut repeated) = send().await {
        repeated.warnings.retain(|warning| !changed.warnings.contains(warning));
        changed.warnings.extend(repeated.warnings);
    }
    output::print(&changed, change.output)
}

fn pause_warning(name: &str, sides: &[ServiceSide]) -> Option<String> {
    let region = &sides.iter().find(|side| side.primary && side.open == Some(false))?.region;
    Some(format!(
        "warning: the primary in {region} refuses clients, and Baton does not open it until `baton service resume {name}`"
    ))
}

async fn set(SetArgs { name, region, state, reason, change }: SetArgs) -> Result<Exit, Failure> {
    let (client, origin) = (change.connection.client()?, change.request.origin()?);
    let region = region.trim().to_lowercase();
    client.set_service(&name, &region, state == State::Active, &reason, &origin).await?;
    let details = client.get_service(&name, false).await;
    let details = details.map_err(|error| Failure::from(error).hint("the change was recorded"))?;
    let keeper = details.service.lease.as_ref().and_then(|lease| lease.keepers.get(&region));
    let of_lease = keeper.filter(|keeper| *keeper == "missing" && state == State::Inactive).map(|_| {
        format!("warning: no keeper confirms that {region} is fenced; where your word replaces it, the lease does not guarantee a single primary")
    });
    let problem = details.service.problems.first().filter(|_| details.service.sides.is_empty());
    let of_record = problem.map(|problem| format!("warning: the change is recorded, and {}", problem.what));
    let warnings = of_record.into_iter().chain(of_lease);
    let exit = output::print(&ServiceSet(details), change.output)?;
    for warning in warnings {
        stderr::notice(&warning, change.output.format);
    }
    Ok(exit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_warns_only_of_a_closed_primary() {
        for (primary, open, warns) in [
            (true, Some(false), true),
            (true, Some(true), false),
            (true, None, false),
            (false, Some(false), false),
        ] {
            let mut side = ServiceSide::default();
            (side.primary, side.open) = (primary, open);
            assert_eq!(pause_warning("shop", &[side]).is_some(), warns);
        }
    }
}
