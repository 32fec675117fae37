//! `baton plan simulate`: says how long a plan will take, and what would make it faster.

use std::collections::BTreeMap;

use baton_client::Client;
use baton_engine::command::Mode as EngineMode;
use baton_forecast::{Changes, History, Setup, StepMemory, Tasks, peaks};
use baton_plan::plan::Plan;

use super::compare::parse_amount;
use super::progress::forecast;
use crate::arguments::file_name;
use crate::commands::flags::QueryArgs;
use crate::commands::run::start::{Mode, collect_params, parse_key_value};
use crate::failure::{Exit, Failure};
use crate::output;
use crate::plans::history::{Sample, comparable_samples, count_failures, disk_limits, summarize};
use crate::plans::neighbours::Neighbours;
use crate::plans::plan_file::{executable_plan, load_plan};
use crate::plans::service_defaults::{cluster_of, service_defaults};
use crate::render::{Simulated, Sweep};

const MAX_DRAWS: i64 = 100_000;
const MAX_SWEEP_VALUES: u32 = 64;
/// The default of `--slots`.
const DEFAULT_SLOTS: u32 = 32;

/// Flags of `baton plan simulate`.
#[derive(Debug, clap::Args)]
pub(crate) struct SimulateArgs {
    /// A registered plan's name, or NAME@VERSION, or a file
    #[arg(value_parser = file_name::parser())]
    plan: String,
    /// A parameter of the plan; may be repeated
    #[arg(long = "param", value_name = "K=V", value_parser = parse_key_value)]
    params: Vec<(String, String)>,
    /// `graceful` if the old side still answers, otherwise `ungraceful`
    #[arg(long, value_enum, default_value = "ungraceful")]
    mode: Mode,
    /// Simulate a drill
    #[arg(long)]
    drill: bool,
    /// Number of simulated runs [default: 1000, or fewer for a plan with thousands of steps]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=MAX_DRAWS))]
    draws: Option<u32>,
    /// Random seed; the same seed gives the same result
    #[arg(long, value_name = "N", default_value_t = 1)]
    seed: u64,
    /// Number of steps that the agents of each region can run at the same time
    #[arg(long, value_name = "N", default_value_t = DEFAULT_SLOTS, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    slots: u32,
    /// Change an assumption: step.restore=2x, step.promote=fails or region.east=lost; may be repeated
    #[arg(long, value_name = "WHAT=HOW", value_parser = parse_what_if)]
    what_if: Vec<WhatIf>,
    /// Let each step fail in turn, and show how the run ends
    #[arg(long)]
    fail_each: bool,
    /// Compare a range of limits, such as limits.parallel=1..16
    #[arg(long, value_name = "limits.parallel=A..B", value_parser = parse_sweep)]
    sweep: Option<Limits>,
    /// The cost of one hour of outage, to find the cheapest limit of --sweep
    #[arg(long, value_name = "AMOUNT", value_parser = parse_amount, requires = "sweep")]
    outage_cost: Option<f64>,
    /// The hourly cost of the capacity for one step; the peak is paid for during the whole recovery
    #[arg(long, value_name = "AMOUNT", value_parser = parse_amount, requires = "sweep")]
    step_cost: Option<f64>,
    /// Exit with 3 if more than 10 % of the runs would miss the objective
    #[arg(long)]
    strict: bool,
    #[command(flatten)]
    query: QueryArgs,
}

/// The values of `limits.parallel` that `--sweep` compares.
#[derive(Debug, Clone, PartialEq)]
struct Limits(Vec<u32>);

/// An assumption given with `--what-if`.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum WhatIf {
    Factor(String, f64),
    Fails(String),
    Lost(String),
}

pub(crate) async fn run(arguments: SimulateArgs) -> Result<Exit, Failure> {
    let SimulateArgs { drill, draws, seed, slots, strict, query, .. } = arguments;
    let (plan, version) = load_plan(&arguments.plan, None, &query.connection, query.output.format).await?;
    let cluster = cluster_of(&query.connection, version)?;
    let mode = match arguments.mode {
        Mode::Graceful => EngineMode::Graceful,
        Mode::Ungraceful => EngineMode::Ungraceful,
    };
    let (changes, mut params) = (changes(&plan, arguments.what_if)?, collect_params(&arguments.params)?);
    let neighbours =
        if version.is_none() { Neighbours::of(&arguments.plan, &plan) } else { Neighbours::default() };
    for (name, region) in neighbours.example_regions(&plan, &params) {
        output::stderr::notice(&format!("assuming --param {name}={region}"), query.output.format);
        params.insert(name, region);
    }
    let setup = setup_with(plan, cluster.as_ref(), neighbours).await?;
    let mut setup = Setup { params, mode, drill, slots, changes, ..setup };
    let samples = fetch_earlier_samples(&setup, cluster.as_ref()).await;
    setup.history = summarize(&samples, &setup.all_params());
    let tasks = Tasks {
        fail_each: arguments.fail_each,
        parallel: arguments.sweep.map(|limits| limits.0).unwrap_or_default(),
        ..Tasks::default()
    };
    let mut forecast = forecast(&setup, draws, seed, &tasks).map_err(Failure::usage)?;
    let recovers = forecast.status.get("succeeded").is_some_and(|share| *share >= 0.5);
    let sweep =
        Sweep::new(std::mem::take(&mut forecast.sweep), arguments.outage_cost, arguments.step_cost, recovers);
    let mut memory = StepMemory::default();
    for sample in samples.iter().filter(|sample| !sample.is_undo) {
        memory.add(&sample.step, sample.footprint.map_or(0, |footprint| footprint.peak_memory_bytes));
    }
    let peaks = peaks(&setup, seed, &memory).map_err(Failure::usage)?;
    let misses = forecast.chance_met.is_some_and(|chance| chance < 0.9);
    let mut limited_by_disk = disk_limits(&samples);
    limited_by_disk
        .retain(|limit| forecast.steps.iter().any(|step| step.step == limit.step && step.on_path >= 0.5));
    output::print(
        &Simulated {
            version,
            forecast,
            sweep,
            peaks,
            limited_by_disk,
            earlier_failures: count_failures(&samples),
        },
        query.output,
    )?;
    match strict && misses {
        true => Err(Failure::new(Exit::InvalidPlan, "more than 10 % of the runs would miss the objective")),
        false => Ok(Exit::Done),
    }
}

/// The plan with its child plans, as an ungraceful run without parameters, changes or earlier runs.
pub(super) async fn default_setup(plan: Plan, cluster: Option<&Client>) -> Result<Setup, Failure> {
    setup_with(plan, cluster, Neighbours::default()).await
}

async fn setup_with(plan: Plan, cluster: Option<&Client>, neighbours: Neighbours) -> Result<Setup, Failure> {
    let mut setup = Setup {
        children: fetch_child_plans(&plan, cluster, neighbours.plans).await?,
        plan,
        params: BTreeMap::new(),
        mode: EngineMode::Ungraceful,
        drill: false,
        slots: DEFAULT_SLOTS,
        history: History::default(),
        changes: Changes::default(),
    };
    let values = service_defaults(setup.children.iter().chain([&setup.plan]).collect(), cluster).await?;
    setup.fill_service_defaults(&neighbours.services.into_iter().chain(values).collect());
    Ok(setup)
}

pub(super) async fn fetch_earlier_samples(setup: &Setup, cluster: Option<&Client>) -> Vec<Sample> {
    match cluster {
        // A plan from a file may not be registered yet.
        Some(client) => comparable_samples(client, setup).await.unwrap_or_default(),
        None => Vec::new(),
    }
}

/// Fetches the child plans of a plan, recursively.
async fn fetch_child_plans(
    plan: &Plan,
    cluster: Option<&Client>,
    mut beside: BTreeMap<String, Plan>,
) -> Result<Vec<Plan>, Failure> {
    let mut found: Vec<Plan> = Vec::new();
    let mut wanted: Vec<_> = plan.child_plans().cloned().collect();
    while let Some(name) = wanted.pop() {
        if found.iter().any(|plan| plan.name == name) {
            continue;
        }
        let child = match cluster {
            Some(client) => match (client.get_plan(&name, None, false).await, beside.remove(&name)) {
                (Err(baton_client::Error::NotFound(_)), Some(child)) => child,
                (registered, _) => executable_plan(&registered?)?,
            },
            None => beside.remove(&name).ok_or_else(|| {
                Failure::usage(format!("a step runs the child plan {name}, which was not found"))
                    .hint("put its file beside this one, or name the cluster that has it with --context or --servers")
            })?,
        };
        wanted.extend(child.child_plans().cloned());
        found.push(child);
    }
    Ok(found)
}

pub(super) fn changes(plan: &Plan, assumed: Vec<WhatIf>) -> Result<Changes, Failure> {
    let mut changes = Changes::default();
    for one in assumed {
        if let WhatIf::Factor(step, _) | WhatIf::Fails(step) = &one
            && !plan.steps.iter().any(|known| known.name == *step)
        {
            return Err(Failure::usage(format!("plan {} has no step {step}", plan.name)));
        }
        match one {
            WhatIf::Factor(step, factor) => drop(changes.factors.insert(step, factor)),
            WhatIf::Fails(step) => _ = changes.fails.insert(step),
            WhatIf::Lost(region) => _ = changes.lost.insert(region),
        }
    }
    Ok(changes)
}

pub(super) fn parse_what_if(text: &str) -> Result<WhatIf, String> {
    let wrong =
        || format!("`{text}` is not an assumption; write step.NAME=2x, step.NAME=fails or region.NAME=lost");
    let (what, how) = text.split_once('=').ok_or_else(wrong)?;
    match (what.split_once('.').ok_or_else(wrong)?, how) {
        (("step", name), "fails") => Ok(WhatIf::Fails(name.to_owned())),
        (("region", name), "lost") => Ok(WhatIf::Lost(name.to_owned())),
        (("step", name), how) => {
            let factor = how.strip_suffix('x').and_then(|factor| factor.parse::<f64>().ok());
            let factor = factor.filter(|factor| (0.0..=1000.0).contains(factor)).ok_or_else(wrong)?;
            Ok(WhatIf::Factor(name.to_owned(), factor))
        }
        _ => Err(wrong()),
    }
}

fn parse_sweep(text: &str) -> Result<Limits, String> {
    let hint = format!("write limits.parallel=1..16, with {MAX_SWEEP_VALUES} values at most");
    let wrong = || format!("`{text}` is not a range; {hint}");
    let (first, last) =
        text.strip_prefix("limits.parallel=").and_then(|range| range.split_once("..")).ok_or_else(wrong)?;
    let (first, last) = first.parse::<u32>().ok().zip(last.parse::<u32>().ok()).ok_or_else(wrong)?;
    match first > 0 && first <= last && last - first < MAX_SWEEP_VALUES {
        true => Ok(Limits((first..=last).collect())),
        false => Err(wrong()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn assumptions_are_read_and_others_explained() {
        assert_eq!(parse_what_if("step.restore=2.5x"), Ok(WhatIf::Factor("restore".into(), 2.5)));
        assert_eq!(parse_what_if("region.east=lost"), Ok(WhatIf::Lost("east".into())));
        for wrong in ["restore=2x", "step.a=slow", "step.a=-1x", "region.east=2x", ""] {
            assert!(parse_what_if(wrong).unwrap_err().contains("step.NAME=2x"), "{wrong}");
        }
        assert_eq!(parse_sweep("limits.parallel=2..4"), Ok(Limits(vec![2, 3, 4])));
        for wrong in
            ["limits.parallel=4..2", "limits.parallel=0..2", "parallel=1..2", "limits.parallel=1..100"]
        {
            assert!(parse_sweep(wrong).unwrap_err().contains("1..16"), "{wrong}");
        }
    }
}
