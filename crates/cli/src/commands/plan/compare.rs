//! `baton plan compare`: compares plans by recovery time, data loss and cost.

use baton_client::view::RunStatus;
use baton_client::{Client, Filter, Search};
use baton_forecast::{Setup, Tasks};
use baton_plan::Plan;
use baton_plan::duration::describe;
use baton_report::{loss_ms, measures_loss};
use serde::Serialize;

use super::progress::forecast;
use super::simulate::{default_setup, fetch_earlier_samples};
use crate::commands::flags::QueryArgs;
use crate::commands::run::start::{collect_params, parse_key_value};
use crate::failure::{Exit, Failure};
use crate::output;
use crate::output::Data;
use crate::plans::history::{past_run, summarize};
use crate::plans::plan_file::load_plan;
use crate::plans::service_defaults::cluster_of;
use crate::render::{Table, or_dash, percent};

const DRAWS: u32 = 500;
const SEED: u64 = 1;
const HOUR_MS: f64 = 3_600_000.0;
const MONTHS: f64 = 12.0;

/// Flags of `baton plan compare`.
#[derive(Debug, clap::Args)]
pub(crate) struct CompareArgs {
    /// Names of registered plans, or files
    #[arg(required = true, num_args = 2.., value_name = "PLAN")]
    plans: Vec<String>,
    /// A parameter, for the plans that have it; may be repeated
    #[arg(long = "param", value_name = "K=V", value_parser = parse_key_value)]
    params: Vec<(String, String)>,
    /// The cost of one hour of outage
    #[arg(long, value_name = "AMOUNT", value_parser = parse_amount)]
    outage_cost: Option<f64>,
    /// The expected number of outages per year
    #[arg(long, value_name = "N", default_value = "1", value_parser = parse_amount)]
    outages: f64,
    /// A monthly cost of a plan's standby; several for one plan are added up
    #[arg(long, value_name = "PLAN=AMOUNT", value_parser = parse_running_cost)]
    running_cost: Vec<(String, f64)>,
    #[command(flatten)]
    query: QueryArgs,
}

#[derive(Debug, Serialize)]
struct Comparison {
    outages_a_year: f64,
    plans: Vec<Line>,
}

/// One plan. Costs are in the unit in which they were given.
#[derive(Debug, Serialize)]
struct Line {
    plan: String,
    p50_ms: u64,
    p90_ms: u64,
    objective_ms: Option<u64>,
    chance_met: Option<f64>,
    rpo_ms: Option<u64>,
    /// The largest loss of data that a run or drill has measured.
    data_loss_ms: Option<u64>,
    cost_an_outage: Option<f64>,
    running_cost_a_year: Option<f64>,
    /// The running cost plus the cost of the expected number of outages.
    cost_a_year: Option<f64>,
}

pub(crate) async fn run(arguments: CompareArgs) -> Result<Exit, Failure> {
    let CompareArgs { outage_cost, outages, running_cost, query, .. } = arguments;
    let given = collect_params(&arguments.params)?;
    let mut plans = Vec::new();
    for name in &arguments.plans {
        let (plan, version) = load_plan(name, None, &query.connection, query.output.format).await?;
        let cluster = cluster_of(&query.connection, version)?;
        let known = given.iter().filter(|(key, _)| plan.params.iter().any(|param| param.name == **key));
        let params = known.map(|(key, value)| (key.clone(), value.clone())).collect();
        let data_loss_ms = match &cluster {
            Some(client) => data_loss_ms(client, &plan).await,
            None => None,
        };
        let mut setup = Setup { params, ..default_setup(plan.clone(), cluster.as_ref()).await? };
        let samples = fetch_earlier_samples(&setup, cluster.as_ref()).await;
        setup.history = summarize(&samples, &setup.all_params());
        let only_times = Tasks { only_times: true, ..Tasks::default() };
        let prediction = forecast(&setup, Some(DRAWS), SEED, &only_times);
        let prediction = prediction.map_err(|why| Failure::usage(format!("{}: {why}", plan.name)))?;
        let is_this = |named: &str| named == *name || named == plan.name;
        let monthly = running_cost
            .iter()
            .filter(|(named, _)| is_this(named))
            .map(|(_, amount)| *amount)
            .reduce(|sum, amount| sum + amount);
        #[expect(clippy::cast_precision_loss, reason = "milliseconds of days")]
        let cost_an_outage = outage_cost.map(|an_hour| an_hour * prediction.takes.p50_ms as f64 / HOUR_MS);
        let running_cost_a_year = monthly.map(|monthly| monthly * MONTHS);
        let costs = cost_an_outage.zip(running_cost_a_year);
        plans.push(Line {
            plan: plan.name.clone(),
            p50_ms: prediction.takes.p50_ms,
            p90_ms: prediction.takes.p90_ms,
            objective_ms: prediction.objective_ms,
            chance_met: prediction.chance_met,
            rpo_ms: plan.rpo_ms,
            data_loss_ms,
            cost_an_outage,
            running_cost_a_year,
            cost_a_year: costs.map(|(outage, running)| outage * outages + running),
        });
    }
    for (named, _) in &running_cost {
        if !plans.iter().any(|line| line.plan == *named) && !arguments.plans.contains(named) {
            let message = format!("--running-cost names {named}, which is not one of the compared plans");
            return Err(Failure::usage(message));
        }
    }
    output::print(&Comparison { outages_a_year: outages, plans }, query.output)
}

/// The largest loss of data that the newest runs of a plan have measured. A plan from a file may have none.
async fn data_loss_ms(client: &Client, plan: &Plan) -> Option<u64> {
    if !measures_loss(plan) {
        return None;
    }
    let mut search = Search::default();
    search.filter = Filter { limit: 10, plan: Some(plan.name.clone()), ..Filter::default() };
    search.filter.status = Some(RunStatus::Succeeded.to_string());
    let mut worst_ms = None;
    for run in client.find_runs(&search, false).await.ok()?.runs {
        let kept = past_run(client, &plan.name, &run.run).await.ok()?;
        worst_ms = worst_ms.max(kept.and_then(|run| loss_ms(plan, &run)));
    }
    worst_ms
}

pub(super) fn parse_amount(text: &str) -> Result<f64, String> {
    // In some countries, a dot separates the thousands.
    if let Some((whole, rest)) = text.trim().split_once('.')
        && (1..=3).contains(&whole.len())
        && rest.len() == 3
        && !whole.starts_with('0')
    {
        return Err(format!("`{text}` can mean two amounts; write {whole}{rest} or {whole}.{rest}0"));
    }
    let amount = text.trim().replace(['_', '\''], "").parse::<f64>().ok();
    amount
        .filter(|amount| amount.is_finite() && *amount >= 0.0)
        .ok_or_else(|| format!("`{text}` is not an amount; write a number such as 1200 or 0.5"))
}

fn parse_running_cost(text: &str) -> Result<(String, f64), String> {
    let (plan, cost) =
        text.rsplit_once('=').ok_or_else(|| format!("`{text}` has no `=`; write PLAN=AMOUNT"))?;
    Ok((plan.to_owned(), parse_amount(cost)?))
}

fn format_cost(amount: Option<f64>) -> String {
    or_dash(amount.map(|amount| format!("{amount:.0}")))
}

impl Data for Comparison {
    fn table(&self) -> String {
        Table::of(&self.plans)
            .column("PLAN", |line| &line.plan)
            .column("WOULD TAKE", |line| describe(line.p50_ms))
            .column("90 % WITHIN", |line| describe(line.p90_ms))
            .column("OBJECTIVE", |line| or_dash(line.objective_ms.map(describe)))
            .column("MET", |line| or_dash(line.chance_met.map(percent)))
            .column("DATA LOSS", |line| or_dash(line.data_loss_ms.map(describe)))
            .column("LOSS OBJECTIVE", |line| or_dash(line.rpo_ms.map(describe)))
            .column("COST PER OUTAGE", |line| format_cost(line.cost_an_outage))
            .column("STANDBY PER YEAR", |line| format_cost(line.running_cost_a_year))
            .column("TOTAL PER YEAR", |line| format_cost(line.cost_a_year))
            .text()
    }

    fn names(&self) -> Vec<String> {
        self.plans.iter().map(|line| line.plan.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn costs_are_read_and_others_explained() {
        assert_eq!(parse_running_cost("hot=1_200.5"), Ok(("hot".into(), 1200.5)));
        assert_eq!(parse_amount("0.125"), Ok(0.125));
        assert!(parse_amount("12.000").unwrap_err().contains("write 12000 or 12.0000"));
        for wrong in ["hot=much", "hot=-1", "hot=inf", "hot"] {
            assert!(parse_running_cost(wrong).is_err(), "{wrong}");
        }
    }
}
