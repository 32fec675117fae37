//! `baton report reviews`: lists the actions from reviews, and the runs that have no review.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use baton_client::view::{RunStatus, RunView, Time};
use baton_client::{Client, Filter, Search};
use jiff::ZonedDateTime;
use serde::Serialize;

use crate::arguments::connection::duration;
use crate::arguments::file_name;
use crate::arguments::point_in_time::parse_time_ago;
use crate::commands::flags::QueryArgs;
use crate::failure::{Exit, Failure};
use crate::output::{self, Data, stderr};
use crate::plans::plan_file::read_text;
use crate::render::{Cell, Table};
use crate::report::{Action, ActionStatus, Review};

/// The maximum number of runs that are checked for a missing review.
const MAX_RUNS: u32 = 500;

/// Flags of `baton report reviews`.
#[derive(Debug, clap::Args)]
pub(crate) struct ReviewsArgs {
    /// Filled-in Markdown reports, or directories that contain them
    #[arg(value_name = "FILE|DIR", required = true, value_parser = file_name::parser())]
    paths: Vec<String>,
    /// Also list the cluster's runs that need a review and have none, within this duration (720h) or since this time
    /// (2026-12-01)
    #[arg(long, value_name = "DURATION|TIME", value_parser = parse_time_ago)]
    since: Option<Duration>,
    /// How long after the end of a run its review is due
    #[arg(long, value_name = "DURATION", default_value = "168h", value_parser = duration)]
    within: Duration,
    /// Exit with 3 if an action is late or a review is overdue
    #[arg(long)]
    strict: bool,
    #[command(flatten)]
    query: QueryArgs,
}

#[derive(Debug, Serialize)]
struct ReviewSummary {
    reviews: Vec<Review>,
    /// Runs without a review that need one.
    unreviewed: Vec<Unreviewed>,
}

#[derive(Debug, Serialize)]
struct Unreviewed {
    run: String,
    ended_at: Option<Time>,
    /// Why it needs a review.
    why: &'static str,
    overdue: bool,
}

pub(super) async fn run(arguments: ReviewsArgs) -> Result<Exit, Failure> {
    let ReviewsArgs { paths, since, within, strict, query } = arguments;
    let now = ZonedDateTime::now();
    let mut reviews = Vec::new();
    for path in &paths {
        for file in files(path, &["md"])? {
            // A folder may hold other pages, too.
            if let Some(review) = Review::read(&read_text(&file)?, now.date()) {
                for problem in &review.problems {
                    stderr::print_line(format!("warning: {file}: {problem}"));
                }
                reviews.push(review);
            } else if file == *path {
                let message = format!("{file} is not a report; `baton run report RUN > FILE` writes one");
                return Err(Failure::usage(message));
            }
        }
    }
    let unreviewed = match since {
        Some(since) => {
            let known = reviews.iter().filter(|review| !review.is_empty()).map(|review| review.run.as_str());
            find_unreviewed(&query.connection.client()?, since, within, &known.collect(), &now).await?
        }
        None => Vec::new(),
    };
    let is_late =
        reviews.iter().flat_map(|review| &review.actions).any(|action| action.status == ActionStatus::Late);
    let is_overdue = unreviewed.iter().any(|run| run.overdue);
    let is_unreadable = reviews.iter().any(|review| !review.problems.is_empty());
    output::print(&ReviewSummary { reviews, unreviewed }, query.output)?;
    let message = if strict && is_unreadable {
        "an action may be late; the warnings say what cannot be read"
    } else if strict && (is_late || is_overdue) {
        "an action is late, or a review is overdue"
    } else {
        return Ok(Exit::Done);
    };
    Err(Failure::new(Exit::InvalidPlan, message))
}

/// The file itself, or all files with these extensions below a folder.
pub(super) fn files(path: &str, extensions: &[&str]) -> Result<Vec<String>, Failure> {
    let folder = file_name::path(path);
    if !folder.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let mut found = Vec::new();
    collect_files(&folder, extensions, &mut found)
        .map_err(|error| Failure::usage(format!("cannot read {path}: {error}")))?;
    found.sort();
    Ok(found.into_iter().map(|file| file_name::text(&file.into_os_string())).collect())
}

fn collect_files(folder: &Path, extensions: &[&str], found: &mut Vec<PathBuf>) -> std::io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let path = entry.path();
        let is_wanted = path
            .extension()
            .is_some_and(|end| extensions.iter().any(|wanted| end.eq_ignore_ascii_case(wanted)));
        // A link to a folder could lead back here.
        if entry.file_type()?.is_dir() {
            collect_files(&path, extensions, found)?;
        } else if is_wanted && path.is_file() {
            found.push(path);
        }
    }
    Ok(())
}

async fn find_unreviewed(
    client: &Client,
    since: Duration,
    within: Duration,
    known: &BTreeSet<&str>,
    now: &ZonedDateTime,
) -> Result<Vec<Unreviewed>, Failure> {
    let mut search = Search::default();
    search.filter = Filter { limit: MAX_RUNS, ..Filter::default() };
    search.since = Some(since);
    let mut found = Vec::new();
    for run in client.find_runs(&search, false).await?.runs {
        if run.drill || run.ended_at.is_none() || known.contains(run.run.as_str()) {
            continue;
        }
        let Some(run) = client.get_kept_run(&run.run, false).await? else { continue };
        let Some(why) = review_reason(&run) else { continue };
        let waits_ms = now.timestamp().as_millisecond() - run.ended_at.map_or(0, Time::as_ms);
        let overdue = u128::try_from(waits_ms).is_ok_and(|waits_ms| waits_ms > within.as_millis());
        found.push(Unreviewed { run: run.run, ended_at: run.ended_at, why, overdue });
    }
    Ok(found)
}

/// Why a run needs a review, if it does.
fn review_reason(run: &RunView) -> Option<&'static str> {
    let has_missed = run.objectives.rto_ms.is_some_and(|objective_ms| run.recovery.elapsed_ms > objective_ms);
    match run.status() {
        RunStatus::Succeeded if has_missed => Some("it missed its objective"),
        RunStatus::Succeeded if run.exceptions > 0 => Some("an optional step failed, or an undo was skipped"),
        RunStatus::Succeeded | RunStatus::Canceled => None,
        RunStatus::Undone => Some("it was undone"),
        _ => Some("it failed"),
    }
}

impl Data for ReviewSummary {
    fn table(&self) -> String {
        let mut table = Table::new(&["RUN", "ANSWERED", "ACTION", "OWNER", "UNTIL", "STATUS"]);
        for review in &self.reviews {
            let answered = format!("{} of {}", review.answered, review.questions);
            if review.actions.is_empty() {
                table.row([review.run.as_str(), &answered, "-", "-", "-", "-"].map(Cell::from));
            }
            for Action { what, owner, until, status } in &review.actions {
                table.row(
                    [review.run.as_str(), &answered, what, owner, until, &status.to_string()].map(Cell::from),
                );
            }
        }
        let mut text = if self.reviews.is_empty() { "No reviews.\n".to_owned() } else { table.text() };
        for Unreviewed { run, why, overdue, .. } in &self.unreviewed {
            let overdue = if *overdue { ", and is overdue" } else { "" };
            text += &format!("{run} has no review{overdue}: {why}\n");
        }
        text
    }

    fn names(&self) -> Vec<String> {
        self.reviews.iter().map(|review| review.run.clone()).collect()
    }
}
