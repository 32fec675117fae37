//! `baton status`: what is down, what Baton is doing, and what needs a person.

use baton_client::Search;
use baton_client::view::Health;

use crate::commands::cluster::status_failure;
use crate::commands::flags::QueryArgs;
use crate::failure::{Exit, Failure};
use crate::host::layout::Layout;
use crate::output;
use crate::render::Summary;

const MAX_ASKING_RUNS: u32 = 5000;

/// Flags of `baton status`.
#[derive(Debug, clap::Args)]
pub(crate) struct StatusArgs {
    /// Show only this service [default: all]
    service: Option<String>,
    /// Exit with 3 unless there are services, and all of them are `serving`
    #[arg(long)]
    strict: bool,
    #[command(flatten)]
    query: QueryArgs,
}

pub(crate) async fn run(StatusArgs { service, strict, query }: StatusArgs) -> Result<Exit, Failure> {
    let client = query.connection.client()?;
    let mut cluster = client.cluster_status().await.map_err(status_failure)?;
    cluster.warnings.extend(Layout::default().root_key_warning());
    let is_stale = cluster.leader.is_none();
    let mut asking = Search::default();
    (asking.filter.limit, asking.needs_person, asking.or_question) = (MAX_ASKING_RUNS, true, true);
    let services = async {
        match &service {
            Some(name) => client.get_service(name, is_stale).await.map(|details| vec![details.service]),
            None => client.list_services(is_stale).await.map(|list| list.services),
        }
    };
    let (services, runs, moves, regions) = tokio::join!(
        services,
        client.find_runs(&asking, is_stale),
        client.list_moves(Vec::new(), is_stale),
        client.list_regions(is_stale)
    );
    // A coordinator of an older release has no moves.
    let (services, mut runs, mut moves) = (services?, runs?.runs, moves.unwrap_or_default());
    if let (Some(_), [only]) = (&service, services.as_slice()) {
        runs.retain(|run| only.plans.contains(&run.plan) || only.work.iter().any(|work| work.run == run.run));
        moves.moves.retain(|one| one.service == only.name);
    }
    let summary = Summary::new(cluster, services, runs, &moves, &regions?.regions);
    output::print(&summary, query.output)?;
    let is_well =
        !summary.services.is_empty() && summary.services.iter().all(|one| one.health() == Health::Serving);
    Ok(match (is_stale, strict && !is_well) {
        (true, _) => Exit::NoQuorum,
        (_, true) => Exit::InvalidPlan,
        _ => Exit::Done,
    })
}
