//! `baton region …`: lists the regions, and declares one lost or restores it.

use clap::Subcommand;

use crate::arguments::region_name;
use crate::commands::flags::{DecisionArgs, ReadArgs, parse_non_blank};
use crate::failure::{Exit, Failure};
use crate::output::{self, prompt};
use crate::render::RegionSettled;

/// Subcommands of `baton region`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// List regions with their coordinators and agents, and show which were declared lost
    List(ReadArgs),
    /// Declare that a region is gone, so that its running steps are treated as ended
    ///
    /// Baton cannot distinguish a region that is gone from one that is only unreachable, so it never declares a region
    /// lost automatically. With this command you confirm that nothing in the region can act any more: it is switched
    /// off, fenced, or cut off from everything that its steps could change.
    ///
    /// Steps that were running there are treated as ended. Agents in other regions retry the idempotent ones, and those
    /// whose probe shows that they did not happen, unless the plan sets `elsewhere: false`. The others are in doubt
    /// until a person resolves them. The region's agents get no steps until `baton region restore`.
    ///
    /// In a terminal, the command asks for confirmation unless you pass --yes. In a script, it acts immediately.
    DeclareLost {
        /// The region
        #[arg(value_parser = region_name::parse_existing)]
        region: String,
        /// How you know that the region is gone; recorded with the decision
        #[arg(long, value_name = "TEXT", value_parser = parse_non_blank)]
        reason: Option<String>,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
        #[command(flatten)]
        terms: DecisionArgs,
    },
    /// Put a region that was declared lost back into service
    Restore {
        /// The region
        #[arg(value_parser = region_name::parse_existing)]
        region: String,
        /// Reason, recorded with the decision
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
        #[command(flatten)]
        terms: DecisionArgs,
    },
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    let (settled, lost, output) = match command {
        Command::List(ReadArgs { stale, connection, output }) => {
            return output::print(&connection.client()?.list_regions(stale).await?, output);
        }
        Command::DeclareLost { region, reason, yes, terms } => {
            let (client, origin) = (terms.connection.client()?, terms.decider.origin()?);
            if prompt::is_at_terminal() && !yes {
                let known = client.list_regions(false).await?.regions;
                let live = known.iter().find(|known| known.region == region).map(|known| known.agents_live);
                let refusal = format!("region {region} was not declared lost");
                prompt::confirm(&confirmation_prompt(&region, live), &region, &refusal)?;
            }
            let reason = reason.unwrap_or_else(|| format!("declared lost by {}", origin.operator));
            (client.declare_lost(&region, &reason, &origin).await?, true, terms.output)
        }
        Command::Restore { region, reason, terms } => {
            let (origin, reason) = (terms.decider.origin()?, reason.unwrap_or_default());
            (terms.connection.client()?.restore_region(&region, &reason, &origin).await?, false, terms.output)
        }
    };
    output::print(&RegionSettled { region: settled.name, lost, revision: settled.revision }, output)
}

/// Explains the consequences of declaring a region lost. `live` is the number of its live agents, or `None` if the
/// region is unknown.
fn confirmation_prompt(region: &str, live: Option<u32>) -> String {
    let warning = match live {
        None => format!("Region {region} has no coordinator and no agent. Is the name correct?\n"),
        Some(0) => String::new(),
        Some(1) => format!("ONE AGENT IN {region} ANSWERS: it is not gone.\n"),
        Some(live) => format!("{live} AGENTS IN {region} ANSWER: it is not gone.\n"),
    };
    format!(
        "{warning}By declaring {region} lost, you confirm that nothing there can act any more. Its running steps are \
         treated as ended\nand may be retried elsewhere. If one of them is still running, it happens twice.\n\
         Type the region's name to continue:"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_declares_is_told_what_it_means() {
        let asked = [None, Some(0), Some(1), Some(3)].map(|live| confirmation_prompt("east", live));
        insta::assert_snapshot!(asked.join("\n\n"));
    }
}
