//! `baton plan runbook`: the plan for people who carry it out by hand. `tabletop` walks people through it.

pub(super) mod tabletop;

use baton_engine::chain;
use baton_plan::plan::{Plan, Setting};
use baton_report::runbook::{Datasets, Runbook, html, markdown};
use clap::ValueEnum;

use super::check::fetch_dataset;
use crate::arguments::connection::Connection;
use crate::arguments::file_name;
use crate::commands::run::start::{Mode, collect_params, parse_key_value};
use crate::failure::{Exit, Failure};
use crate::output::{self, Format as Output};
use crate::plans::plan_file::load_plan;
use crate::plans::service_defaults::{cluster_of, service_defaults};
use crate::plans::templates::Templates;

/// Flags of `baton plan runbook`.
#[derive(Debug, clap::Args)]
pub(crate) struct RunbookArgs {
    /// A registered plan's name, or NAME@VERSION, or a file
    #[arg(value_parser = file_name::parser())]
    plan: String,
    #[command(flatten)]
    scenario: ScenarioArgs,
    /// md for wikis, html for one file that can be printed
    #[arg(long, value_enum, value_name = "FORMAT", default_value = "md", hide_possible_values = true)]
    format: Format,
    #[command(flatten)]
    connection: Connection,
}

/// The flags that choose which steps and values are shown.
#[derive(Debug, clap::Args)]
pub(super) struct ScenarioArgs {
    /// The value of a parameter, to fill in instead of its default; may be repeated
    #[arg(long = "param", value_name = "K=V", value_parser = parse_key_value)]
    params: Vec<(String, String)>,
    /// Show only the steps of this mode
    #[arg(long, value_enum)]
    mode: Option<Mode>,
    /// Show the steps of a drill
    #[arg(long)]
    drill: bool,
    #[arg(skip)]
    datasets: Datasets,
}

/// Values of `--format`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Format {
    Md,
    Html,
}

impl ScenarioArgs {
    /// Adds the values that services supply now, and the datasets. Returns the parameters for which services have no value.
    pub(super) async fn add_registered(
        &mut self,
        plan: &Plan,
        version: Option<u32>,
        connection: &Connection,
    ) -> Result<Vec<String>, Failure> {
        let cluster = cluster_of(connection, version)?;
        if let Some(client) = &cluster {
            for data in &plan.data.0 {
                let dataset = fetch_dataset(client, &data.name, &mut Templates::default()).await?;
                self.datasets.extend(dataset.map(|dataset| (data.name.clone(), dataset)));
            }
        }
        let values = service_defaults(vec![plan], cluster.as_ref()).await?;
        let params = plan.with_service_defaults(&collect_params(&self.params)?, &values);
        let missing = plan
            .params
            .iter()
            .filter(|param| param.service_default().is_some() && !params.contains_key(&param.name));
        let missing = missing.map(|param| param.name.clone()).collect();
        self.params = params.into_iter().collect();
        Ok(missing)
    }

    pub(super) fn runbook(&self, plan: &Plan, version: Option<u32>) -> Result<Runbook, Failure> {
        let params = plan.known_params(&collect_params(&self.params)?);
        let params = params.map_err(|problems| Failure::usage(problems.join("\n")))?;
        let modes: &[Setting] = match self.mode {
            None => &[Setting::Ungraceful, Setting::Graceful],
            Some(Mode::Ungraceful) => &[Setting::Ungraceful],
            Some(Mode::Graceful) => &[Setting::Graceful],
        };
        // The same plan has the same checksum, so a printed page can be compared with what is registered.
        let checksum = serde_json::to_string(plan).map(|text| format!("{:016x}", chain::digest(&text))).ok();
        Ok(Runbook::new(plan, version, checksum, &params, &self.datasets, modes, self.drill))
    }
}

pub(crate) async fn run(mut arguments: RunbookArgs) -> Result<Exit, Failure> {
    let (plan, version) = load_plan(&arguments.plan, None, &arguments.connection, Output::Table).await?;
    for name in arguments.scenario.add_registered(&plan, version, &arguments.connection).await? {
        output::stderr::print_line(format!(
            "note: the region of `{name}` is not known, so it is a variable; fill it in with `--param {name}=REGION`"
        ));
    }
    for data in plan.data.0.iter().filter(|data| !arguments.scenario.datasets.contains_key(&data.name)) {
        output::stderr::print_line(format!(
            "note: dataset `{}` is not known, so the runbook lacks the commands that measure its copies; register it, and \
             name the cluster with `--servers`",
            data.name
        ));
    }
    let runbook = arguments.scenario.runbook(&plan, version)?;
    output::print_text(&match arguments.format {
        Format::Md => markdown::page(&runbook),
        Format::Html => html::page(&runbook),
    })
}
