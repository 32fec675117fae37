//! What must hold while the members change.

use std::time::Duration;

use baton_client::view::ClusterStatus;
use baton_client::{Client, Origin};
use tokio::time::{Instant, sleep};

/// The name under which tested promises are counted.
pub(super) const PROMISES: &str = "losses that the status allowed";

/// Far more than an election and a snapshot take.
const PATIENCE: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// What was broken, and how.
pub(super) type Law<T = ()> = Result<T, String>;

/// Whether this status says that any one member may be lost.
pub(super) fn allows_loss(status: &ClusterStatus) -> bool {
    status.leader == Some(status.answered_by) && status.warnings.is_empty() && status.members.len() > 1
}

/// The members with a vote.
pub(super) fn voters(status: &ClusterStatus) -> Vec<u64> {
    status.members.iter().filter(|member| member.role != "learner").map(|member| member.id).collect()
}

/// The cluster takes a write.
pub(super) async fn require_write(client: Client, after: &str) -> Law {
    let client = client.with_deadline(PATIENCE);
    let written = client.prefer_leader(None, &Origin::new("law")).await;
    written.map(drop).map_err(|error| format!("no write after {after}: {error}"))
}

/// Once all machines run, every member catches up and every change ends: three voters can lose one.
pub(super) async fn require_health(client: Client) -> Law<ClusterStatus> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let status = client.cluster_status().await.map_err(|error| format!("no status: {error}"))?;
        let are_able = status.members.iter().all(|member| member.reachable && member.cannot_write.is_none());
        let is_led = status.leader == Some(status.answered_by);
        if is_led && are_able && (voters(&status).len() < 3 || allows_loss(&status)) {
            return Ok(status);
        }
        if Instant::now() > deadline {
            return Err(format!("all machines run, and the cluster does not recover: {status:?}"));
        }
        sleep(POLL_INTERVAL).await;
    }
}
