//! `baton status`: what is down, what Baton is doing, and what needs a person.

use std::time::Duration;

use baton_client::view::{ClusterStatus, Health};
use baton_client::{Error, Search};
use tokio::time::{Instant, sleep, timeout_at};

use crate::commands::cluster::status_failure;
use crate::commands::flags::QueryArgs;
use crate::failure::{Exit, Failure};
use crate::host::layout::Layout;
use crate::output;
use crate::render::Summary;

const MAX_ASKING_RUNS: u32 = 5000;
/// An election, or a late answer on a busy host, hides the leader for less than this.
const LEADER_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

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
    let mut cluster =
        await_leader(query.connection.timeout(), || client.cluster_status()).await.map_err(status_failure)?;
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

/// The first status that names a leader, or else the last one within the `timeout`.
async fn await_leader<F: Future<Output = Result<ClusterStatus, Error>>>(
    timeout: Duration,
    mut ask: impl FnMut() -> F,
) -> Result<ClusterStatus, Error> {
    let deadline = Instant::now() + timeout;
    let mut status = ask().await?;
    let first_answer = Instant::now();
    while status.leader.is_none() && first_answer.elapsed() < LEADER_TIMEOUT {
        let ask_again = async {
            sleep(RETRY_INTERVAL).await;
            ask().await
        };
        let Ok(answer) = timeout_at(deadline, ask_again).await else { break };
        status = answer?;
    }
    Ok(status)
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn leader_after(timeout_ms: u64, answers: impl IntoIterator<Item = Option<u64>>) -> Option<u64> {
        let mut answers = answers.into_iter();
        let ask = || {
            std::future::ready(Ok(ClusterStatus {
                leader: answers.next().unwrap(),
                ..ClusterStatus::default()
            }))
        };
        await_leader(Duration::from_millis(timeout_ms), ask).await.unwrap().leader
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_lasting_lack_of_a_leader_is_reported() {
        assert_eq!(leader_after(10_000, [Some(1)]).await, Some(1));
        assert_eq!(leader_after(10_000, [None, None, Some(2)]).await, Some(2));
        assert_eq!(leader_after(10_000, [None; 20].into_iter().chain([Some(2)])).await, None);
    }

    #[tokio::test(start_paused = true)]
    async fn a_short_timeout_ends_the_wait_for_a_leader() {
        assert_eq!(leader_after(300, [None, None, Some(2)]).await, None);
    }
}
