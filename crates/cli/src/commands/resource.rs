//! `baton resource …`: the named capacities that steps use.

use clap::Subcommand;

use crate::commands::flags::{DecisionArgs, ReadArgs};
use crate::failure::{Exit, Failure};
use crate::output;
use crate::render::CapacitySet;

/// Subcommands of `baton resource`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// List resources, their capacities, and the steps that use them
    List(ReadArgs),
    /// Set a resource's capacity for the whole cluster, even during a run
    ///
    /// The value overrides the capacity in the plans until you set it to `default`. Lowering it does not affect running
    /// steps: they keep their units, and new steps wait.
    Set {
        /// The resource's name, as written in the plans
        name: String,
        /// Number of units that can be in use at the same time; `default` uses the capacity in the plans
        #[arg(value_name = "N|default", value_parser = parse_capacity)]
        capacity: Capacity,
        /// Reason, recorded with the change
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
        #[command(flatten)]
        terms: DecisionArgs,
    },
}

/// A number of units. `None` means the capacity in the plans.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Capacity(Option<u32>);

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    match command {
        Command::List(ReadArgs { stale, connection, output }) => {
            output::print(&connection.client()?.list_resources(stale).await?, output)
        }
        Command::Set { name, capacity: Capacity(capacity), reason, terms } => {
            let (origin, reason) = (terms.decider.origin()?, reason.unwrap_or_default());
            let set = terms.connection.client()?.set_capacity(&name, capacity, &reason, &origin).await?;
            output::print(&CapacitySet { resource: set.name, capacity, revision: set.revision }, terms.output)
        }
    }
}

fn parse_capacity(text: &str) -> Result<Capacity, &'static str> {
    let units = (text != "default").then(|| text.parse()).transpose();
    units.map(Capacity).map_err(|_| "expected a whole number of units, or `default`")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_capacity_is_a_number_or_what_the_plans_say() {
        assert_eq!(parse_capacity("3"), Ok(Capacity(Some(3))));
        assert_eq!(parse_capacity("default"), Ok(Capacity(None)));
        for wrong in ["", "-1", "many", "1.5"] {
            assert!(parse_capacity(wrong).unwrap_err().contains("`default`"), "{wrong}");
        }
    }
}
