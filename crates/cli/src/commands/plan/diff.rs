//! `baton plan diff`: compares two plans after parsing, so comments and layout do not matter.

use baton_client::Client;
use baton_plan::{Change, Plan};
use serde::Serialize;

use crate::arguments::file_name;
use crate::commands::flags::QueryArgs;
use crate::failure::{Exit, Failure};
use crate::output::{self, Data};
use crate::plans::plan_file::{PlanArgument, executable_plan, load_checked_plan, parse_plan_argument};

/// Flags of `baton plan diff`.
#[derive(Debug, clap::Args)]
pub(crate) struct DiffArgs {
    /// The old plan: a file, a registered name, or NAME@VERSION. If NEW is omitted, this must be a file, and it is
    /// compared as the new plan with the newest registered version of the same name
    #[arg(value_name = "OLD|FILE", value_parser = file_name::parser())]
    old: String,
    /// The new plan: a file, a registered name, or NAME@VERSION
    #[arg(value_name = "NEW", value_parser = file_name::parser())]
    new: Option<String>,
    /// Exit with 1 if the plans differ
    #[arg(long)]
    exit_code: bool,
    #[command(flatten)]
    query: QueryArgs,
}

/// Two plans, and what changes from the one to the other.
#[derive(Debug, Serialize)]
struct Diff {
    old: String,
    new: String,
    changes: Vec<Line>,
}

/// A change and its description.
#[derive(Debug, Serialize)]
struct Line {
    text: String,
    #[serde(flatten)]
    change: Change,
}

/// One of the two compared plans, with its title in the output.
struct Side {
    title: String,
    plan: Plan,
}

pub(crate) async fn run(arguments: DiffArgs) -> Result<Exit, Failure> {
    let DiffArgs { old, new, exit_code, query } = arguments;
    let (old, new) = match new {
        Some(new) => (load_side(&old, &query).await?, load_side(&new, &query).await?),
        None => load_registered_and_file(&old, &query).await?,
    };
    let changes = baton_plan::diff(&old.plan, &new.plan).into_iter();
    let changes = changes.map(|change| Line { text: change.to_string(), change }).collect();
    let diff = Diff { old: old.title, new: new.title, changes };
    output::print(&diff, query.output)?;
    let differ = exit_code && !diff.changes.is_empty();
    Ok(if differ { Exit::Error } else { Exit::Done })
}

/// Returns the newest registered version of a file's plan, and the plan in the file.
async fn load_registered_and_file(file: &str, query: &QueryArgs) -> Result<(Side, Side), Failure> {
    if let PlanArgument::Registered { name, .. } = parse_plan_argument(file) {
        let failure = Failure::usage(format!("{name} is not a file, and no second plan was given"));
        return Err(failure.hint("name two plans, or one file"));
    }
    let new = load_side(file, query).await?;
    Ok((fetch_version(&query.connection.client()?, &new.plan.name, None).await?, new))
}

async fn load_side(plan: &str, query: &QueryArgs) -> Result<Side, Failure> {
    match parse_plan_argument(plan) {
        PlanArgument::File(file) => {
            let cluster = query.connection.client_if_named()?;
            let (_, checked) = load_checked_plan(&file, cluster.as_ref(), query.output.format).await?;
            Ok(Side { title: file, plan: checked.plan })
        }
        PlanArgument::Registered { name, version } => {
            fetch_version(&query.connection.client()?, &name, version).await
        }
    }
}

async fn fetch_version(client: &Client, name: &str, version: Option<u32>) -> Result<Side, Failure> {
    let found = client.get_plan(name, version, false).await?;
    let title = format!("{name}@{}", found.summary.plan_version);
    Ok(Side { title, plan: executable_plan(&found)? })
}

impl Data for Diff {
    fn table(&self) -> String {
        match self.changes.as_slice() {
            [] => format!("{} and {} are equivalent\n", self.old, self.new),
            changes => {
                let lines: String = changes.iter().map(|line| format!("{}\n", line.text)).collect();
                format!("{} → {}\n{lines}", self.old, self.new)
            }
        }
    }

    fn names(&self) -> Vec<String> {
        self.changes.iter().map(|line| line.text.clone()).collect()
    }
}
