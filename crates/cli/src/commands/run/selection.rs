//! Which runs a decision is about: one by its id, or all that a filter finds.

use std::time::Duration;

use baton_client::view::{RunStatus, RunSummary};
use baton_client::{Client, Filter, Search};

use crate::arguments::point_in_time::parse_time_ago;
use crate::failure::{Exit, Failure};
use crate::output::{prompt, stderr};

/// The maximum number of runs for one command. Users can repeat the command for more.
const MAX_RUNS: u32 = 1000;

/// A run, or a filter.
#[derive(Debug, clap::Args)]
pub(crate) struct RunSelection {
    /// The run's id; or select several runs with --all-of and the other filters
    #[arg(required_unless_present_any = ["all_of", "all_status", "all_since", "all_needing"])]
    run: Option<String>,
    /// All runs of this plan that have not ended; for `retry`, all that have failed
    #[arg(long, value_name = "PLAN", conflicts_with = "run")]
    all_of: Option<String>,
    /// All runs with this status; separate several with commas
    #[arg(long, value_name = "STATUS", value_delimiter = ',', conflicts_with = "run")]
    all_status: Vec<String>,
    /// All runs started within this duration (2h) or since this time
    #[arg(long, value_name = "DURATION|TIME", value_parser = parse_time_ago, conflicts_with = "run")]
    all_since: Option<Duration>,
    /// All runs that cannot continue until a person decides
    #[arg(long, conflicts_with = "run")]
    all_needing: bool,
    /// Do not ask for confirmation
    #[arg(long)]
    pub(super) yes: bool,
}

impl RunSelection {
    /// The run, if it is named.
    pub(super) fn named(&self) -> Option<&str> {
        self.run.as_deref()
    }

    /// The runs that the filter finds, the oldest first. At a terminal, a person confirms them. Without a status, they are
    /// those that have `failed`, or those that have not ended.
    pub(super) async fn find(&self, client: &Client, failed: bool) -> Result<Vec<String>, Failure> {
        let mut search = Search::default();
        search.filter = Filter { limit: MAX_RUNS, plan: self.all_of.clone(), ..Filter::default() };
        (search.needs_person, search.since) = (self.all_needing, self.all_since);
        search.statuses.clone_from(&self.all_status);
        let found = client.find_runs(&search, false).await?;
        let open = |run: &RunSummary| {
            if failed { run.status() == RunStatus::Failed } else { run.ended_at.is_none() }
        };
        let meant = found.runs.iter().filter(|run| !self.all_status.is_empty() || open(run));
        let mut runs = Vec::new();
        for run in meant.rev() {
            if run.ended_at.is_none() || client.get_kept_run(&run.run, false).await?.is_some() {
                runs.push((run.run.clone(), run.status.clone()));
            }
        }
        if runs.is_empty() {
            return Err(Failure::new(Exit::NotFound, "no run matches the filter"));
        }
        if found.more {
            stderr::print_line(format!("more than {MAX_RUNS} runs match; these are the newest"));
        }
        if !self.yes && prompt::is_at_terminal() {
            confirm(&runs)?;
        }
        Ok(runs.into_iter().map(|(run, _)| run).collect())
    }
}

fn confirm(runs: &[(String, String)]) -> Result<(), Failure> {
    runs.iter().take(20).for_each(|(run, status)| stderr::print_line(format!("{run}  {status}")));
    if runs.len() > 20 {
        stderr::print_line(format!("and {} more", runs.len() - 20));
    }
    let count = runs.len().to_string();
    if prompt::ask(&format!("Type {count} to decide about all of them:"))? != count {
        return Err(Failure::refused("nothing was decided: the number was not typed"));
    }
    Ok(())
}
