//! What the benchmark asks a cluster to do, and what it waits for.

use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use baton_client::view::ClusterStatus;
use baton_client::{Client, Origin, Start, WatchEvent};
use tokio::time::sleep;

use crate::load::{self, LoadResult, Until};
use crate::plans::REGIONS;

/// The origin of the benchmark's requests.
pub(crate) fn origin() -> Origin {
    Origin::new("bench")
}

/// Starts a run, and returns its id.
pub(crate) async fn start_run(client: &Client, plan: &str) -> anyhow::Result<String> {
    let start = Start { plan: plan.into(), mode: "graceful".into(), ..Start::default() };
    Ok(client.start_run(&start, &origin()).await?.run)
}

/// Starts a run and waits until it has succeeded.
pub(crate) async fn complete_run(client: &Client, plan: &str) -> anyhow::Result<()> {
    let run = start_run(client, plan).await?;
    let mut watch = client.watch(&run);
    let mut last = None;
    while let Some(event) = watch.next().await? {
        if let WatchEvent::Changed(view) = event {
            last = Some(view.status.clone());
        }
    }
    match last.as_deref() {
        Some("succeeded") => Ok(()),
        other => bail!("{run} ended as {other:?}"),
    }
}

/// Keeps this many runs active, and starts a new one whenever one ends.
pub(crate) async fn complete_runs(
    client: &Client,
    plan: &'static str,
    at_once: usize,
    until: Until,
) -> anyhow::Result<LoadResult> {
    let client = client.clone();
    let complete = move |_| {
        let client = client.clone();
        async move { complete_run(&client, plan).await }
    };
    load::send_until(at_once, until, complete).await
}

/// Asks for the status of a cluster until it is as expected.
pub(crate) struct StatusPoll {
    pub(crate) client: Client,
    pub(crate) interval: Duration,
    pub(crate) timeout: Duration,
}

impl StatusPoll {
    /// The id and the term of the leader, as soon as there is one.
    pub(crate) async fn leader(&self) -> anyhow::Result<(u64, u64)> {
        self.find(|status| Some((status.leader?, status.term))).await.context("nobody leads")
    }

    /// Waits until every member has applied what the leader has, and every agent is live.
    pub(crate) async fn wait_until_healthy(&self) -> anyhow::Result<()> {
        let is_healthy = |status: &ClusterStatus| {
            status.leader.is_some()
                && status.agents.len() == REGIONS.len()
                && status.agents.iter().all(|agent| agent.status == "live")
                && status.members.iter().all(|one| one.reachable && one.applied == status.members[0].applied)
        };
        if self.find(|status| is_healthy(status).then_some(())).await.is_none() {
            bail!("the cluster is not whole: {:?}", self.client.cluster_status().await);
        }
        Ok(())
    }

    async fn find<T>(&self, found_in: impl Fn(&ClusterStatus) -> Option<T>) -> Option<T> {
        let since = Instant::now();
        while since.elapsed() < self.timeout {
            if let Some(found) = self.client.cluster_status().await.ok().as_ref().and_then(&found_in) {
                return Some(found);
            }
            sleep(self.interval).await;
        }
        None
    }
}
