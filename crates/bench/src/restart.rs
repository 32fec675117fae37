//! The time from the start of a coordinator until it serves.

use std::time::Instant;

use rustix::process::Signal;

use crate::BenchArgs;
use crate::figures::Times;
use crate::local_cluster::LocalCluster;
use crate::plans::long_chain;
use crate::report::{Report, Row};
use crate::requests::complete_run;

const TIMES: usize = 10;

/// Restarts a killed coordinator that has a long log, and measures the time until it has caught up with the leader.
///
/// # Errors
/// If it does not come back.
pub(crate) async fn measure(bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
    let mut cluster = LocalCluster::start(bench).await?;
    cluster.register(&long_chain("long", 1000)).await?;
    for _ in 0..5 {
        complete_run(&cluster.client()?, "long").await?;
    }
    let mut times = Vec::new();
    for _ in 0..TIMES {
        let leader = cluster.leader().await?;
        let follower = if leader == 1 { 2 } else { 1 };
        cluster.signal(follower, Signal::KILL)?;
        let begin = Instant::now();
        cluster.restart(follower).await?;
        cluster.wait_until_healthy().await?;
        times.push(begin.elapsed());
    }
    let row = Row::new("a coordinator's restart → caught up, median", "ms", Times::of(times).p50_ms());
    report.add(row.note("5,000 steps in its log"));
    Ok(())
}
