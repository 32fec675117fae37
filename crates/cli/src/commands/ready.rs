//! `baton ready`: checks whether plans would work now.

use crate::commands::flags::QueryArgs;
use crate::commands::run::start::{collect_params, parse_key_value};
use crate::failure::{Exit, Failure};
use crate::output;

/// Flags of `baton ready`.
#[derive(Debug, clap::Args)]
pub(crate) struct ReadyArgs {
    /// A registered plan, or else a service [default: the recoveries of all services, and all plans with `objectives.rto` or `spec.ready`]
    #[arg(value_name = "NAME")]
    plan: Option<String>,
    /// A parameter of the plan; may be repeated. With certificates, this requires the role `operator`
    #[arg(long = "param", value_name = "K=V", value_parser = parse_key_value)]
    params: Vec<(String, String)>,
    /// Assume that this region is lost, or several together [default: the region that each plan recovers from]
    #[arg(long, value_name = "REGION,…")]
    if_lost: Vec<String>,
    /// Exit with 3 unless all services and plans are ready
    #[arg(long)]
    strict: bool,
    /// Check nothing, and show the recorded results from any coordinator, even without a leader
    #[arg(long)]
    stale: bool,
    #[command(flatten)]
    query: QueryArgs,
}

pub(crate) async fn run(arguments: ReadyArgs) -> Result<Exit, Failure> {
    let ReadyArgs { plan, params: given, if_lost, strict, stale, query } = arguments;
    let (client, params) = (query.connection.client()?, collect_params(&given)?);
    let if_lost = (!if_lost.is_empty()).then(|| if_lost.join(","));
    let list = client.get_readiness(plan.as_deref(), params, if_lost.as_deref(), stale).await?;
    output::print(&list, query.output)?;
    let are_ready = list
        .plans
        .iter()
        .chain(list.services.iter().map(|one| &one.recovery))
        .all(|plan| plan.ready == Some(true));
    Ok(if strict && !are_ready { Exit::InvalidPlan } else { Exit::Done })
}
