//! `baton plan show`: shows what a plan will do, with all defaults filled in.

use std::fmt::Write;

use baton_plan::duration::describe;
use baton_plan::plan::{Action, Plan, RecoveredData, Step, Work};
use baton_report::runbook::{Runbook, text};
use serde::Serialize;

use super::runbook::ScenarioArgs;
use crate::arguments::file_name;
use crate::commands::flags::QueryArgs;
use crate::failure::{Exit, Failure};
use crate::output::{self, Data};
use crate::plans::plan_file::load_plan;
use crate::render::{Cell, Table};

/// The timeout of a child plan that has none of its own.
const UNLIMITED_MS: u64 = 366 * 24 * 3600 * 1000;

/// Flags of `baton plan show`.
#[derive(Debug, clap::Args)]
pub(crate) struct ShowArgs {
    /// A registered plan's name, or NAME@VERSION, or a file
    #[arg(value_parser = file_name::parser())]
    plan: String,
    /// The version of a registered plan [default: the newest]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    plan_version: Option<u32>,
    #[command(flatten)]
    scenario: ScenarioArgs,
    #[command(flatten)]
    query: QueryArgs,
}

/// A plan with every default filled in.
#[derive(Debug, Serialize)]
struct PlanDetails {
    plan_version: Option<u32>,
    #[serde(flatten)]
    plan: Plan,
    #[serde(skip)]
    runbook: Runbook,
}

pub(crate) async fn run(arguments: ShowArgs) -> Result<Exit, Failure> {
    let ShowArgs { plan, plan_version, mut scenario, query } = arguments;
    let (plan, plan_version) = load_plan(&plan, plan_version, &query.connection, query.output.format).await?;
    scenario.add_registered(&plan, plan_version, &query.connection).await?;
    let runbook = scenario.runbook(&plan, plan_version)?;
    output::print(&PlanDetails { plan_version, plan, runbook }, query.output)
}

impl Data for PlanDetails {
    fn table(&self) -> String {
        let plan = &self.plan;
        let mut page = format!("plan       {}", plan.name);
        let mut line = |name: &str, value: Option<String>| {
            if let Some(value) = value {
                let _ = write!(page, "\n{name:<10} {value}");
            }
        };
        line("version", self.plan_version.map(|version| version.to_string()));
        line("owner", plan.owner.clone());
        line("about", plan.description.clone());
        line("rto", plan.recovery.rto_ms().map(describe));
        line("clock stops", plan.recovery.stop().map(|stop| plan.steps[stop].name.clone()));
        line("rpo", plan.rpo_ms.map(describe));
        let promotion = |data: &RecoveredData| match data.step {
            Some(step) => format!("{} (promoted by {})", data.name, plan.steps[step].name),
            None => format!("{} (moves when the plan succeeds)", data.name),
        };
        line("data", join_names(plan.data.0.iter().map(promotion)));
        line("params", join_names(plan.params.iter().map(|param| param.name.clone())));
        line("locks", join_names(plan.locks.iter().map(ToString::to_string)));
        let resources = plan.resources.iter().map(|one| format!("{} {}", one.name, one.capacity));
        line("resources", join_names(resources));
        format!("{page}\n\n{}{}", steps(plan), text::procedures(&self.runbook))
    }

    fn names(&self) -> Vec<String> {
        vec![self.plan.name.clone()]
    }
}

fn join_names(names: impl Iterator<Item = String>) -> Option<String> {
    let names: Vec<_> = names.collect();
    (!names.is_empty()).then(|| names.join(", "))
}

fn steps(plan: &Plan) -> String {
    let mut table = Table::new(&["STEP", "DOES", "REPEATABLE", "UNDO", "TIMEOUT", "NEEDS"]);
    for step in &plan.steps {
        let needs: Vec<_> = step.needs.iter().filter_map(|index| plan.steps.get(*index)).collect();
        let needs: Vec<_> = needs.iter().map(|step| step.name.as_str()).collect();
        table.row([
            Cell::from(&step.name),
            Cell::from(describe_action(step)),
            Cell::from(repeatable(&step.work)),
            Cell::from(step.undo.as_ref().map_or("-", |undo| undo.action.word())),
            Cell::from(timeout(&step.work)),
            Cell::from(needs.join(", ")),
        ]);
    }
    table.text()
}

fn describe_action(step: &Step) -> String {
    let kind = step.action_word(&step.work.action);
    let by = step.uses.as_ref().map(|uses| format!(" by {}", uses.name)).unwrap_or_default();
    let each = if step.for_each.is_some() { " for each item" } else { "" };
    format!("{kind}{by}{each}")
}

/// Whether Baton may repeat the step when its outcome is unknown.
fn repeatable(work: &Work) -> &'static str {
    match (work.idempotent, &work.probe) {
        (true, _) => "yes",
        (false, Some(_)) => "asks its probe first",
        (false, None) => "never",
    }
}

/// The time limit of an attempt, or of the wait for people, a gate or a barrier. Such waits usually have no limit.
fn timeout(work: &Work) -> String {
    let ms = match &work.action {
        Action::Approval(approval) => approval.timeout_ms,
        Action::Manual(manual) => manual.timeout_ms,
        Action::Gate(gate) => gate.timeout_ms,
        Action::Barrier(barrier) => barrier.timeout_ms,
        Action::WaitFor(ms) => Some(*ms),
        Action::Child(_) => Some(work.timeout_ms).filter(|ms| *ms < UNLIMITED_MS),
        _ => Some(work.timeout_ms),
    };
    ms.map_or_else(|| "-".to_owned(), describe)
}
