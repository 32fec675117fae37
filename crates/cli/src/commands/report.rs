//! `baton report`: which plans meet their objectives, what was never practised, and what became of reviews.

mod practice;
mod reviews;
mod watch;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::time::Duration;

use baton_client::Client;
use baton_client::view::{Availability, RunStatus, Time};
use baton_plan::Plan;
use baton_plan::duration::describe;
use baton_report::{Practice, day, format_availability, status_page_with};
use clap::{Subcommand, ValueEnum};
use serde::Serialize;

use crate::arguments::file_name;
use crate::arguments::point_in_time::parse_time_ago;
use crate::commands::flags::QueryArgs;
use crate::failure::{Exit, Failure};
use crate::output;
use crate::output::Data;
use crate::plans::history::{ended_runs, past_run};
use crate::plans::plan_file::{executable_plan, read_text};
use crate::render::{Table, or_dash, percent};
use crate::report::inventory::services;

/// The label by which a plan says which services it recovers.
const SERVICE_LABEL: &str = "service";

/// Subcommands of `baton report`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Show each plan's objectives, its recovery times and losses, its last run and drill, and what was never practised
    ///
    /// Plans that have never succeeded come first, because nothing shows that they work. Below the table, the report
    /// lists steps that no run or drill has ever executed, steps that are getting slower, and, with --inventory,
    /// services without a plan.
    Objectives(ObjectivesArgs),
    /// Show what Baton would have done for the services with `failover: watch`
    ///
    /// The report says whether Baton would have hurt, whether it would have helped, and what to fix before it takes
    /// charge.
    Watch(watch::WatchArgs),
    /// List open and late actions from reviews, and runs without a review
    ///
    /// `baton run report RUN > FILE` writes a report with a review to fill in. Keep these files in a directory, for
    /// example next to the plans. An action is done when its `done` column is not empty. It is late after the date in
    /// `until`, such as 2027-01-15.
    Reviews(reviews::ReviewsArgs),
    /// Show who has practised which plan, and who is overdue
    ///
    /// The command reads the reports of `baton plan practice` and `baton plan tabletop`. No cluster is needed.
    Practice(practice::PracticeArgs),
}

/// Flags of `baton report objectives`.
#[derive(Debug, clap::Args)]
pub(crate) struct ObjectivesArgs {
    /// Only runs within this duration (2160h) or since this time (2026-09-01)
    #[arg(long, value_name = "DURATION|TIME", value_parser = parse_time_ago)]
    since: Option<Duration>,
    /// A file with one service name per line, or a CSV file with a `service` column. A plan covers the services in its
    /// `service` label, and the service with the plan's name
    #[arg(long, value_name = "FILE", value_parser = file_name::parser())]
    inventory: Option<String>,
    /// Print a status page instead, which shows whether each objective is met
    #[arg(long = "format", value_name = "FORMAT", value_enum, conflicts_with = "inventory")]
    page: Option<Page>,
    /// Exit with 3 unless each plan with objectives has succeeded in its newest version and met them in its latest run
    /// or drill, no step still counts as failed, and each service of --inventory has a plan
    #[arg(long)]
    strict: bool,
    #[command(flatten)]
    query: QueryArgs,
}

/// Values of `--format`.
#[derive(Debug, Clone, Copy, ValueEnum)]
enum Page {
    Html,
}

/// The report.
#[derive(Debug, Serialize)]
struct Report {
    plans: Vec<Line>,
    /// By service.
    availability: BTreeMap<String, Availability>,
    /// Services of the inventory that no plan covers.
    #[serde(skip_serializing_if = "Option::is_none")]
    uncovered: Option<Vec<String>>,
}

/// One plan.
#[derive(Debug, Serialize)]
struct Line {
    plan: String,
    owner: String,
    #[serde(flatten)]
    practice: Practice,
}

pub(crate) async fn run(command: Command) -> Result<Exit, Failure> {
    match command {
        Command::Objectives(arguments) => objectives(arguments).await,
        Command::Watch(arguments) => watch::run(arguments).await,
        Command::Practice(arguments) => practice::run(&arguments),
        Command::Reviews(arguments) => reviews::run(arguments).await,
    }
}

async fn objectives(arguments: ObjectivesArgs) -> Result<Exit, Failure> {
    let ObjectivesArgs { since, inventory, page, strict, query } = arguments;
    let listed = |file: &str| {
        services(&read_text(file)?)
            .map_err(|why| Failure::usage(format!("{file} is not a list of services: {why}")))
    };
    let services = inventory.as_deref().map(listed).transpose()?;
    let client = query.connection.client()?;
    let (mut plans, mut covered) = (Vec::new(), BTreeSet::new());
    for summary in client.list_plans(false).await?.plans {
        let plan = executable_plan(&client.get_plan(&summary.plan, None, false).await?)?;
        covered.extend(covered_services(&plan));
        let mut line = line(&client, &plan, since).await?;
        line.practice.unproven_version = (!summary.is_proven()).then_some(summary.plan_version);
        plans.push(line);
    }
    plans.sort_by_key(|line| (line.practice.median_ms.is_some(), line.plan.clone()));
    let is_open = |service: &String| !covered.contains(&service.to_lowercase());
    // A coordinator before 0.4.0 has no services.
    let measured = client.list_services(false).await.map(|list| list.services).unwrap_or_default();
    let availability =
        measured.iter().filter_map(|one| Some((one.name.clone(), one.availability?))).collect();
    let report = Report {
        plans,
        availability,
        uncovered: services.map(|services| services.into_iter().filter(is_open).collect()),
    };
    match page {
        Some(Page::Html) => {
            let plans = report.plans.iter().map(|line| (line.plan.as_str(), &line.practice));
            output::write(&status_page_with(plans, &measured, now()))?;
        }
        None => _ = output::print(&report, query.output)?,
    }
    report.failure().filter(|_| strict).map_or(Ok(Exit::Done), Err)
}

async fn line(client: &Client, plan: &Plan, since: Option<Duration>) -> Result<Line, Failure> {
    let (mut runs, mut deleted) = (Vec::new(), Vec::new());
    for run in client.find_runs(&ended_runs(&plan.name, since), false).await?.runs {
        match past_run(client, &plan.name, &run.run).await? {
            Some(kept) => runs.push(kept),
            None => deleted.push(run),
        }
    }
    let mut practice = Practice::of(plan, &runs, now());
    // The list still says when a deleted run succeeded, so the report need not say "never".
    let last = |drill| {
        deleted.iter().find(|run| run.status() == RunStatus::Succeeded && run.drill == drill)?.ended_at
    };
    practice.last_run = practice.last_run.or_else(|| last(false));
    practice.last_drill = practice.last_drill.or_else(|| last(true));
    Ok(Line { plan: plan.name.clone(), owner: plan.owner.clone().unwrap_or_default(), practice })
}

fn now() -> Time {
    Time::from_ms(jiff::Timestamp::now().as_millisecond())
}

/// The services that a plan recovers, in lower case.
fn covered_services(plan: &Plan) -> impl Iterator<Item = String> + '_ {
    let named = plan.labels.get(SERVICE_LABEL).into_iter().flat_map(|names| names.split([',', ' ']));
    named.chain([&*plan.name]).filter(|name| !name.is_empty()).map(str::to_lowercase)
}

impl Data for Report {
    fn table(&self) -> String {
        let table = Table::of(&self.plans)
            .column("PLAN", |line| &line.plan)
            .column("OWNER", |line| &line.owner)
            .column("OBJECTIVE", |line| or_dash(line.practice.objective_ms.map(describe)))
            .column("TOOK", |line| or_dash(line.practice.median_ms.map(describe)))
            .column("WORST", |line| or_dash(line.practice.worst_ms.map(describe)))
            .column("RPO", |line| or_dash(line.practice.rpo_ms.map(describe)))
            .column("WORST LOSS", |line| or_dash(line.practice.worst_loss()))
            .column("MET", |line| or_dash(line.practice.met_count()))
            .column("SINCE OUTAGE", |line| or_dash(line.practice.mean_since_outage_ms.map(describe)))
            .column("WITHIN FORECAST", |line| match line.practice.forecasts.made {
                0 => "-".to_owned(),
                made => format!("{} of {made}", line.practice.forecasts.kept),
            })
            .column("BY PEOPLE", |line| or_dash(line.practice.manual.map(percent)))
            .column("LAST RUN", |line| day(line.practice.last_run))
            .column("LAST DRILL", |line| day(line.practice.last_drill));
        table.text() + &self.findings()
    }

    fn names(&self) -> Vec<String> {
        self.plans.iter().map(|line| line.plan.clone()).collect()
    }
}

impl Report {
    /// Why `--strict` fails.
    fn failure(&self) -> Option<Failure> {
        let judged = self.plans.iter().filter(|line| line.practice.has_objective());
        let unproven = judged.filter_map(|Line { plan, practice, .. }| {
            Some(match (practice.runs, practice.unproven_version) {
                (0, _) if practice.last_run.or(practice.last_drill).is_some() => {
                    format!("no run of plan {plan} that is still kept has proven its objective; drills that replace or leave out steps do not count")
                }
                (0, _) => format!("plan {plan} has never proven its objective"),
                _ if !practice.latest_met => format!("plan {plan} did not meet its objective the last time"),
                (_, Some(version)) => format!("version {version} of plan {plan} is not proven"),
                (_, None) => practice.steps.iter().find_map(|step| {
                    Some(format!(
                        "step {} failed in {}, and has not succeeded since",
                        step.step,
                        step.failed_in.as_ref()?
                    ))
                })?,
            })
        });
        let uncovered =
            self.uncovered.iter().flatten().map(|service| format!("no plan covers service {service}"));
        let problems: Vec<_> = unproven.chain(uncovered).collect();
        (!problems.is_empty()).then(|| Failure::new(Exit::InvalidPlan, problems.join("; ")))
    }

    /// The notes below the table: steps that were never executed, trends, and services without a plan.
    fn findings(&self) -> String {
        let mut text = String::new();
        for Line { plan, practice, .. } in &self.plans {
            if let Some(version) = practice.unproven_version.filter(|_| practice.median_ms.is_some()) {
                let _ = writeln!(text, "{plan}: version {version} is not proven");
            }
            if let Some(ms) =
                practice.worst_loss_if_writing_ms.filter(|ms| Some(*ms) > practice.worst_loss_ms)
            {
                let _ = writeln!(
                    text,
                    "{plan}: lost up to {} if the old home kept writing until its fence",
                    describe(ms)
                );
            }
            let never: Vec<_> = practice.unexercised_steps().map(|step| step.step.as_str()).collect();
            if !never.is_empty() && practice.median_ms.is_some() {
                let _ = writeln!(text, "{plan}: never exercised: {}", never.join(", "));
            }
            for step in &practice.steps {
                if let Some(slower_ms) = step.slower_ms_a_month {
                    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "positive")]
                    let slower = describe(slower_ms as u64);
                    let _ = writeln!(text, "{plan}: {} takes {slower} longer each month", step.step);
                }
            }
            if let Some(at) = practice.misses_from {
                let from = day(Some(at));
                let _ = writeln!(text, "{plan}: misses its objective from {from} if the trend continues");
            }
        }
        for (service, availability) in &self.availability {
            let (share, since) = (format_availability(*availability), day(Some(availability.since)));
            let _ = writeln!(text, "service {service} was available for {share} of the time since {since}");
        }
        if let Some(uncovered) = self.uncovered.as_ref().filter(|uncovered| !uncovered.is_empty()) {
            let _ = writeln!(text, "no plan covers: {}", uncovered.join(", "));
        }
        if text.is_empty() { text } else { format!("\n{text}") }
    }
}
