//! `baton drill run`, `list`, `report` and `stop`: drills of plans.

use baton_client::view::{FiringResult, RunKind, RunView};
use baton_client::{Client, Decision, Error, Filter, Start, StartOptions};
use baton_engine::scope::is_part_of;
use baton_plan::Automation;
use baton_plan::automation::Shuffle;
use baton_plan::plan::Setting;
use baton_plan::since::Rules;

use super::KIND;
use crate::commands::flags::{ChangeArgs, QueryArgs, ReadArgs};
use crate::commands::run::start::{
    Mode, collect_params, parse_key_value, print_warnings, resolve_or_register_plan,
};
use crate::drills::leader::{How, require_terms};
use crate::drills::suspects::is_alike;
use crate::drills::verdict::{DrillList, DrillReport, Row};
use crate::failure::{Exit, Failure};
use crate::follow::{Plain, Silent, WaitArgs, follow};
use crate::output::{self, Format, prompt};
use crate::plans::history::{ended_runs, past_run, without_drill_checks};
use crate::plans::plan_file::{executable_plan, load_plan};

/// The prefix of the names of plans that execute registered drills.
const DRILL_PLAN_PREFIX: &str = "drill:";

/// Flags of `baton drill run`.
#[derive(Debug, clap::Args)]
pub(crate) struct RunArgs {
    /// A registered drill, a registered plan, or a plan file
    #[arg(value_name = "DRILL")]
    drill: String,
    /// A parameter of the plan; may be repeated
    #[arg(long = "param", value_name = "K=V", value_parser = parse_key_value)]
    params: Vec<(String, String)>,
    /// `graceful` shuts the old side down, and `ungraceful` treats it as unreachable
    #[arg(long, value_enum, default_value = "graceful")]
    mode: Mode,
    /// The same as `--mode ungraceful`
    #[arg(long, hide = true, conflicts_with = "mode")]
    ungraceful: bool,
    /// Execute one step at a time in an unusual order, and name steps that seem to depend on each other [default: reverse]
    #[arg(long, value_name = "reverse|SEED", num_args = 0..=1, require_equals = true, default_missing_value = "reverse")]
    shuffle: Option<Shuffle>,
    /// Remove the leader while this step runs
    #[arg(long, value_name = "STEP", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    lose_leader: Option<String>,
    /// How to remove the leader
    #[arg(long, value_enum, default_value_t = How::Kill, requires = "lose_leader")]
    how: How,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    patience: WaitArgs,
    #[command(flatten)]
    change: ChangeArgs,
}

/// Flags of `baton drill report`.
#[derive(Debug, clap::Args)]
pub(crate) struct ReportArgs {
    /// A registered drill (its last run is shown), or a run's id
    drill: String,
    #[command(flatten)]
    query: QueryArgs,
}

/// Flags of `baton drill stop`.
#[derive(Debug, clap::Args)]
pub(crate) struct StopArgs {
    /// A registered drill, or a run's id
    drill: String,
    #[command(flatten)]
    change: ChangeArgs,
}

pub(super) async fn run(arguments: RunArgs) -> Result<Exit, Failure> {
    let RunArgs { drill, params: given, mode, ungraceful, shuffle, lose_leader, how, yes, patience, change } =
        arguments;
    let ChangeArgs { request, connection, output } = change;
    let (client, origin) = (connection.client()?, request.origin()?);
    let registered = match client.list_automations(KIND, Some(&drill), false).await {
        Ok(list) => list.automations.into_iter().next(),
        Err(Error::NotFound(_) | Error::Usage(_)) => None,
        Err(error) => return Err(error.into()),
    };
    // An older leader would ignore both flags.
    if (shuffle.is_some() || lose_leader.is_some())
        && !Rules::of(client.upgrade().await?.cluster_version).disturbs_drills()
    {
        let message = "--shuffle and --lose-leader need cluster version 4";
        return Err(Failure::refused(message).hint("baton cluster upgrade status"));
    }
    if let Some(step) = &lose_leader {
        // The cluster checks the whole name, but only after a file is registered.
        if registered.is_none() {
            let (plan, _) = load_plan(&drill, None, &connection, output.format).await?;
            let names = Vec::from_iter(plan.steps.iter().map(|step| step.name.as_str()));
            if !names.iter().any(|name| is_part_of(step, name)) {
                let message = format!("plan {} has no `{step}` under `steps`", plan.name);
                return Err(Failure::usage(message).hint(format!("its steps are: {}", names.join(", "))));
            }
        }
        require_terms(&client, how, false).await?;
    }
    let (plan, version) = match &registered {
        Some(one) if !are_drill_params(&given, &one.source) => {
            return Err(Failure::usage(format!("drill {drill} takes its parameters from its file")));
        }
        Some(_) => (format!("{DRILL_PLAN_PREFIX}{drill}"), None),
        None => resolve_or_register_plan((&drill, None), &client, &origin, output.format).await?,
    };
    let mode =
        if ungraceful || matches!(mode, Mode::Ungraceful) { Setting::Ungraceful } else { Setting::Graceful };
    if registered.is_none() && !yes && prompt::is_at_terminal() {
        let (target, _) = load_plan(&plan, version, &connection, output.format).await?;
        let sections = target.sections().filter(|_| !target.drills_as_written.0);
        let real: Vec<_> = sections
            .flat_map(|plan| plan.real_steps_in_drill(mode))
            .filter(|step| !step.is_drilled_as_written())
            .map(|step| step.name.as_str())
            .collect();
        if !real.is_empty() {
            let question = format!(
                "BEWARE: this drill does these steps as in a real run: {}\nType the plan's name to continue:",
                real.join(", ")
            );
            prompt::confirm(&question, &plan, "the drill was not started")?;
        }
    }
    let mode = mode.word().to_owned();
    let start = Start { plan, version, params: collect_params(&given)?, mode, drill: true, queue: false };
    let mut options = StartOptions::default();
    (options.known_regions, options.shuffle) = (true, shuffle.map(|order| order.to_string()));
    options.lose_leader = lose_leader.map(|step| (step, how.word().to_owned()));
    let started = client.start_run_with(&start, &options, &origin).await?;
    print_warnings(&started, output.format);
    let (view, exit) = match output.format {
        Format::Table => follow(&client, &started.run, patience, &mut Plain::new(false)).await?,
        _ => follow(&client, &started.run, patience, &mut Silent).await?,
    };
    let report = fetch_report(&client, &view).await?;
    let is_waiting = matches!(exit, Exit::NeedsOperator | Exit::WaitTimedOut);
    // A plan that pauses at a failure has shown its suspects by then.
    if !is_waiting || view.shuffle.is_some() {
        output::print(&report, output)?;
    }
    if is_waiting { crate::follow::require_success(&view, exit) } else { Ok(report.exit()) }
}

/// The report of a run. A shuffled drill is compared with the newest ordinary success of its version, if possible with one
/// that did the same work.
async fn fetch_report(client: &Client, run: &RunView) -> Result<DrillReport, Failure> {
    let mut report = DrillReport::of(run);
    if let Some(step) = run.canary_step() {
        report.add_requests(step, baton_report::fetch_report(client, &run.run, false).await?.1);
    }
    if run.shuffle.is_none() {
        return Ok(report);
    }
    let mut plan = run.plan.clone();
    if run.kind == RunKind::Drill {
        let around = executable_plan(&client.get_plan(&plan, Some(run.plan_version), false).await?)?;
        plan = around.children().next().cloned().unwrap_or(plan);
    }
    let (shuffled, mut ordinary) = (without_drill_checks(run.clone(), &plan), None);
    for listed in client.find_runs(&ended_runs(&plan, None), false).await?.runs {
        let is_ordinary = |other: &RunView| {
            other.has_succeeded()
                && other.plan_version == shuffled.plan_version
                && other
                    .children
                    .iter()
                    .all(|(name, own)| run.children.get(name).is_none_or(|one| one == own))
        };
        match past_run(client, &plan, &listed.run).await?.filter(is_ordinary) {
            Some(other) if is_alike(&shuffled, &other) => {
                ordinary = Some(other);
                break;
            }
            other => ordinary = ordinary.or(other),
        }
    }
    report.compare(&shuffled, ordinary.as_ref());
    Ok(report)
}

/// Whether all given parameters have `oneOf` in the drill's file.
fn are_drill_params(given: &[(String, String)], source: &str) -> bool {
    let Ok(Automation::Drill(drill)) = baton_plan::check_automation(source, baton_plan::builtin()) else {
        return given.is_empty();
    };
    given.iter().all(|(name, _)| drill.plan.params.iter().any(|param| param.name == *name))
}

pub(super) async fn list(ReadArgs { stale, connection, output }: ReadArgs) -> Result<Exit, Failure> {
    let client = connection.client()?;
    let drills = client.list_automations(KIND, None, stale).await?;
    let mut rows = Vec::new();
    for drill in drills.automations {
        let last = match find_newest_run(&client, &drill.name).await? {
            Some(run) => client.get_kept_run(&run, stale).await?.as_ref().map(DrillReport::of),
            None => None,
        };
        let skipped = drill.firings.first().filter(|firing| firing.result() == FiringResult::Held).cloned();
        rows.push(Row {
            drill: drill.name,
            when: drill.when,
            then: drill.then,
            disabled: drill.disabled,
            last,
            skipped,
        });
    }
    output::print(&DrillList { drills: rows, revision: drills.revision }, output)
}

pub(super) async fn report(ReportArgs { drill, query }: ReportArgs) -> Result<Exit, Failure> {
    let client = query.connection.client()?;
    let run = resolve_run(&client, &drill).await?;
    output::print(&fetch_report(&client, &client.get_run(&run, false).await?).await?, query.output)
}

pub(super) async fn stop(StopArgs { drill, change }: StopArgs) -> Result<Exit, Failure> {
    let (client, origin) = (change.connection.client()?, change.request.origin()?);
    let run = resolve_run(&client, &drill).await?;
    if !client.get_run(&run, false).await?.drill {
        let hint = format!("baton run cancel {run} ends it");
        return Err(Failure::refused(format!("run {run} is not a drill")).hint(hint));
    }
    client.decide(&Decision::Cancel { undo: true }, &run, "the drill is stopped", &origin).await?;
    output::print(&DrillReport::of(&client.get_run(&run, false).await?), change.output)
}

/// The newest run of the drill. If there is none, the argument is taken as a run's id.
async fn resolve_run(client: &Client, drill: &str) -> Result<String, Failure> {
    Ok(find_newest_run(client, drill).await?.unwrap_or_else(|| drill.to_owned()))
}

/// The newest run of a registered drill.
async fn find_newest_run(client: &Client, drill: &str) -> Result<Option<String>, Failure> {
    let filter = Filter { limit: 1, plan: Some(format!("{DRILL_PLAN_PREFIX}{drill}")), ..Filter::default() };
    match client.list_runs(&filter, false).await {
        Ok(list) => Ok(list.runs.into_iter().next().map(|run| run.run)),
        Err(Error::NotFound(_)) => Ok(None),
        Err(error) => Err(error.into()),
    }
}
