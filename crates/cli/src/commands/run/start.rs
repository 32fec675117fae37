//! `baton run start`: starts a run, and registers its plan first if that is a file.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_client::view::StartedRun;
use baton_client::{Client, Error, Origin, Start, StartOptions};
use clap::ValueEnum;
use jiff::ZonedDateTime;
use jiff::tz::TimeZone;

use super::wait::{wait, warn_about_timeout_flag};
use crate::arguments::operator::derived_origin;
use crate::arguments::{file_name, point_in_time};
use crate::commands::flags::DecisionArgs;
use crate::failure::{Exit, Failure};
use crate::follow::WaitArgs;
use crate::output::{self, Format, prompt, stderr};
use crate::plans::plan_file::{PlanArgument, load_checked_plan, parse_plan_argument};
use crate::render::printable;

const READINESS_TIMEOUT: Duration = Duration::from_millis(500);

/// Flags of `baton run start`.
#[derive(Debug, clap::Args)]
pub(crate) struct StartArgs {
    /// A registered plan's name, or a file (contains a / or ends in .yaml, .yml or .json), which is checked and
    /// registered first. With certificates, registering requires the role `author`, and starting requires `operator`
    #[arg(value_parser = file_name::parser())]
    plan: String,
    /// Start only if this is the newest version of the registered plan; otherwise exit with 7
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    plan_version: Option<u32>,
    /// A parameter of the plan; may be repeated
    #[arg(long = "param", value_name = "K=V", value_parser = parse_key_value)]
    params: Vec<(String, String)>,
    /// `graceful` if the old side still answers, otherwise `ungraceful`
    #[arg(long, value_enum, default_value = "ungraceful")]
    mode: Mode,
    /// Like `baton drill run`, but without a verdict
    #[arg(long, hide = true)]
    drill: bool,
    /// If another run holds a lock, wait for it instead of being refused
    #[arg(long)]
    queue: bool,
    /// Start even if a parameter names a region that has no coordinator or agent yet, for plans whose first steps
    /// create them
    #[arg(long)]
    new_regions: bool,
    /// A profile of the plan, which sets parameters; --param overrides its values
    #[arg(long, value_name = "NAME")]
    profile: Option<String>,
    /// Start at this time: `02:00 Europe/Berlin`, `2026-12-22 02:00 UTC` or RFC 3339. The run takes its locks only then
    #[arg(long, value_name = "TIME", value_parser = parse_start_time)]
    at: Option<ZonedDateTime>,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    /// Follow the run and exit with its result
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    patience: WaitArgs,
    #[command(flatten)]
    terms: DecisionArgs,
}

/// Whether the old side is shut down or treated as unreachable.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum Mode {
    Graceful,
    Ungraceful,
}

impl Mode {
    fn as_str(self) -> &'static str {
        match self {
            Self::Graceful => "graceful",
            Self::Ungraceful => "ungraceful",
        }
    }
}

pub(crate) async fn run(arguments: StartArgs) -> Result<Exit, Failure> {
    let DecisionArgs { decider, connection, output } = arguments.terms;
    let (client, origin) = (connection.client()?, decider.origin()?);
    let named = (arguments.plan.as_str(), arguments.plan_version);
    let (plan, version) = resolve_or_register_plan(named, &client, &origin, output.format).await?;
    let start = Start {
        plan,
        version,
        params: collect_params(&arguments.params)?,
        mode: arguments.mode.as_str().to_owned(),
        drill: arguments.drill,
        queue: arguments.queue,
    };
    let mut terms = StartOptions::default();
    (terms.known_regions, terms.profile) = (!arguments.new_regions, arguments.profile);
    terms.not_before = arguments
        .at
        .as_ref()
        .map(|at| at.timestamp().try_into().expect("Linux's clock covers all of jiff's times"));
    let may_ask = prompt::is_at_terminal() && !arguments.yes;
    let (has_problems, ()) = tokio::join!(
        print_known_problems(&client, &start, output.format),
        print_missing_proof(&client, &start, output.format)
    );
    // An ungraceful run is an emergency, and must not wait for one more answer.
    if has_problems && may_ask && matches!(arguments.mode, Mode::Graceful) {
        prompt::confirm("Type the plan's name to start it anyway:", &start.plan, "the run was not started")?;
    }
    if may_ask {
        for danger in client.find_start_dangers(&start, &terms, &origin).await {
            let question = format!(
                "BEWARE: {}. `--mode graceful` shuts the region down cleanly instead.\nType the region's name to continue:",
                danger.text
            );
            prompt::confirm(&question, &danger.region, "the run was not started")?;
        }
    }
    let started = client.start_run_with(&start, &terms, &origin).await?;
    if let Some(at) = &arguments.at {
        let (shown, utc) = (at.strftime("%F %H:%M %Z").to_string(), at.with_time_zone(TimeZone::UTC));
        let utc = utc.strftime("%F %H:%M UTC").to_string();
        let also = if shown == utc { String::new() } else { format!(", which is {utc}") };
        stderr::notice(&format!("it begins at {shown}{also}"), output.format);
    }
    print_warnings(&started, output.format);
    if !arguments.wait {
        return output::print(&started, output);
    }
    if output.format == Format::Table {
        // The id comes before the wait, so that the user can find the run again.
        stderr::print_line(format!("run {} started", started.run));
    }
    warn_about_timeout_flag(&connection, arguments.patience, output.format);
    wait(&client, &started.run, arguments.patience, output).await
}

/// Says if the version that a real run would use has never succeeded. The start does not depend on an answer.
async fn print_missing_proof(client: &Client, start: &Start, format: Format) {
    let asked = tokio::time::timeout(READINESS_TIMEOUT, client.get_plan(&start.plan, None, true)).await;
    if let Some(plan) =
        asked.ok().and_then(Result::ok).filter(|plan| !start.drill && !plan.summary.is_proven())
    {
        let (name, version) = (&start.plan, plan.summary.plan_version);
        stderr::notice(
            &format!(
                "version {version} of {name} is not proven: no run or drill has shown that its steps work"
            ),
            format,
        );
    }
}

/// Prints what the plan's last check of readiness has found, and returns whether it found anything. Only a graceful run has
/// the time to check whether that still holds. The start does not depend on an answer.
async fn print_known_problems(client: &Client, start: &Start, format: Format) -> bool {
    const RECHECK_TIMEOUT: Duration = Duration::from_secs(10);
    let ask = |is_recorded| client.get_readiness(Some(&start.plan), BTreeMap::new(), None, is_recorded);
    let Ok(Ok(mut list)) = tokio::time::timeout(READINESS_TIMEOUT, ask(true)).await else { return false };
    if start.mode == Mode::Graceful.as_str()
        && list.plans.iter().any(|plan| plan.ready == Some(false))
        && let Ok(Ok(fresh)) = tokio::time::timeout(RECHECK_TIMEOUT, ask(false)).await
    {
        list = fresh;
    }
    let Some(plan) = list.plans.first().filter(|plan| plan.ready == Some(false)) else { return false };
    let lost = plan.if_lost.as_ref().map(|region| format!(" with {region} lost")).unwrap_or_default();
    for problem in &plan.problems {
        stderr::notice(
            &format!("warning: the plan may not work{lost}: {}", printable(&problem.summary())),
            format,
        );
    }
    if let Some(at) = plan.checked_at {
        stderr::notice(
            &format!("it was last checked at {at}; `baton ready {}` checks again", plan.plan),
            format,
        );
    }
    true
}

/// Returns the plan's name and version. A file is registered first, with a request id derived from the run's, so that
/// the whole command can be repeated.
pub(crate) async fn resolve_or_register_plan(
    (plan, plan_version): (&str, Option<u32>),
    client: &Client,
    origin: &Origin,
    format: Format,
) -> Result<(String, Option<u32>), Failure> {
    let file = match parse_plan_argument(plan) {
        PlanArgument::Registered { version: Some(_), .. } if plan_version.is_some() => {
            return Err(Failure::usage("the version is given twice: after the @ and with --plan-version"));
        }
        PlanArgument::Registered { name, version } => return Ok((name, plan_version.or(version))),
        PlanArgument::File(_) if plan_version.is_some() => {
            return Err(Failure::usage("--plan-version applies to a registered plan, not to a file"));
        }
        PlanArgument::File(file) => file,
    };
    let (source, checked) = load_checked_plan(&file, Some(client), format).await?;
    let error = match client.register_plan(&source, &derived_origin(origin, "plan")).await {
        Ok(registered) => return Ok((registered.plan, Some(registered.plan_version))),
        Err(error) => error,
    };
    let is_refused = matches!(error, Error::Refused(_));
    let failure = Failure::from(error).with_outer_request_id(&origin.request_id);
    if is_refused && let Ok(known) = client.get_plan(&checked.plan.name, None, true).await {
        let (name, version) = (known.summary.plan, known.summary.plan_version);
        let hint =
            format!("version {version} of the plan is registered: `baton run start {name}` starts that one");
        return Err(failure.hint(hint));
    }
    Err(failure)
}

/// Prints the cluster's warnings about a run that has started.
pub(crate) fn print_warnings(started: &StartedRun, format: Format) {
    started.warnings.iter().for_each(|warning| stderr::notice(&format!("warning: {warning}"), format));
}

/// Reads `--at`.
fn parse_start_time(text: &str) -> Result<ZonedDateTime, String> {
    point_in_time::read(text, &ZonedDateTime::now())
}

/// Splits K=V.
pub(crate) fn parse_key_value(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        // Editors write a byte-order mark at the beginning of a file, and `$(cat FILE)` passes it on.
        Some((name, value)) if !name.is_empty() => {
            Ok((name.to_owned(), value.trim_start_matches('\u{feff}').to_owned()))
        }
        _ => Err("NAME=VALUE is expected".to_owned()),
    }
}

/// The parameters by name, each given once.
pub(crate) fn collect_params(given: &[(String, String)]) -> Result<BTreeMap<String, String>, Failure> {
    let mut params = BTreeMap::new();
    for (name, value) in given {
        if params.insert(name.clone(), value.clone()).is_some() {
            return Err(Failure::usage(format!("the parameter {name} is given twice")));
        }
    }
    Ok(params)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_may_hold_an_equals_sign_and_a_name_comes_once() {
        assert_eq!(parse_key_value("query=a=b"), Ok(("query".into(), "a=b".into())));
        assert_eq!(parse_key_value("shards=\u{feff}s1,s2"), Ok(("shards".into(), "s1,s2".into())));
        assert!(parse_key_value("alone").is_err() && parse_key_value("=x").is_err());
        let twice = [("to".to_owned(), "west".to_owned()), ("to".to_owned(), "north".to_owned())];
        assert_eq!(collect_params(&twice).unwrap_err().exit, Exit::Usage);
    }
}
