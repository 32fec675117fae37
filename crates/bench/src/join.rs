//! A new coordinator joins a cluster with a long history, while steps continue.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context as _, bail};
use baton_client::{Client, Error};
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::local_cluster::LocalCluster;
use crate::machine::resident_bytes;
use crate::report::{Report, Row};
use crate::requests::complete_run;

/// The region of the new coordinator.
const REGION: &str = "east";
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const TIMEOUT: Duration = Duration::from_secs(120);

/// The load during the join: this many concurrent runs of a plan with this many steps.
pub(crate) struct BackgroundLoad {
    pub(crate) plan: &'static str,
    pub(crate) steps: usize,
    pub(crate) at_once: usize,
}

/// Measures the time until the new coordinator has a vote, and compares the rate of steps during and before the join.
///
/// # Errors
/// If the coordinator never catches up, or a run does not succeed.
pub(crate) async fn measure(
    cluster: &mut LocalCluster,
    load: &BackgroundLoad,
    span: Duration,
    report: &mut Report,
) -> anyhow::Result<()> {
    let client = cluster.client()?;
    let running = RunningLoad::start(&client, load);
    // Let the load warm up.
    sleep(span / 2).await;
    let since = running.checkpoint();
    sleep(span).await;
    let before = running.throughput(&since);
    let since = running.checkpoint();
    let (id, address) = cluster.start_new_coordinator(REGION)?;
    retry_while_refused(|| client.add_member(id, REGION, &address)).await.context("it is not taken in")?;
    let added_after = since.at.elapsed();
    retry_while_refused(|| client.promote_member(id)).await.context("it is not given a vote")?;
    let (promoted, meanwhile) = (since.at.elapsed(), running.throughput(&since));
    running.end().await?;
    let what = "a new coordinator's start → caught up and promoted, while steps go on";
    let note = format!("taken in after {:.1} s", added_after.as_secs_f64());
    report.add(Row::new(what, "s", promoted.as_secs_f64()).note(note));
    let row = Row::new("steps meanwhile", "1/s", meanwhile.rate * load.steps as f64);
    let row = row.baseline("before", before.rate * load.steps as f64);
    let note = format!("the slowest run {} ms; before, {} ms", meanwhile.slowest_ms, before.slowest_ms);
    report.add(row.note(note));
    report.add(Row::size("the new coordinator's memory then", resident_bytes(cluster.pid(id)?) as f64));
    Ok(())
}

/// Repeats a request while it is refused: the new coordinator may not answer yet, or may be behind.
async fn retry_while_refused(ask: impl AsyncFn() -> Result<u64, Error>) -> anyhow::Result<()> {
    let since = Instant::now();
    loop {
        match ask().await {
            Ok(_) => return Ok(()),
            Err(Error::Refused(_) | Error::NoQuorum(_)) if since.elapsed() < TIMEOUT => {
                sleep(POLL_INTERVAL).await
            }
            Err(error) => bail!(error),
        }
    }
}

/// Runs that are restarted whenever they end, until the load is stopped.
struct RunningLoad {
    runs: JoinSet<anyhow::Result<()>>,
    done: Arc<Counters>,
}

#[derive(Default)]
struct Counters {
    count: AtomicUsize,
    /// The slowest run since the last checkpoint.
    slowest_ms: AtomicU64,
}

/// The number of ended runs at one moment.
struct Checkpoint {
    at: Instant,
    count: usize,
}

/// The speed of runs since a checkpoint.
struct Throughput {
    /// Runs per second.
    rate: f64,
    slowest_ms: u64,
}

impl RunningLoad {
    fn start(client: &Client, load: &BackgroundLoad) -> RunningLoad {
        let (mut runs, done, plan) = (JoinSet::new(), Arc::<Counters>::default(), load.plan);
        for _ in 0..load.at_once {
            let (client, done) = (client.clone(), Arc::clone(&done));
            runs.spawn(async move {
                loop {
                    let begin = Instant::now();
                    complete_run(&client, plan).await?;
                    let took_ms = u64::try_from(begin.elapsed().as_millis())?;
                    done.slowest_ms.fetch_max(took_ms, Ordering::Relaxed);
                    done.count.fetch_add(1, Ordering::Relaxed);
                }
            });
        }
        RunningLoad { runs, done }
    }

    fn checkpoint(&self) -> Checkpoint {
        self.done.slowest_ms.store(0, Ordering::Relaxed);
        Checkpoint { at: Instant::now(), count: self.done.count.load(Ordering::Relaxed) }
    }

    fn throughput(&self, since: &Checkpoint) -> Throughput {
        let count = self.done.count.load(Ordering::Relaxed) - since.count;
        Throughput {
            rate: count as f64 / since.at.elapsed().as_secs_f64(),
            slowest_ms: self.done.slowest_ms.load(Ordering::Relaxed),
        }
    }

    /// Aborts the runs in progress.
    ///
    /// # Errors
    /// If a run did not succeed.
    async fn end(mut self) -> anyhow::Result<()> {
        self.runs.abort_all();
        while let Some(ended) = self.runs.join_next().await {
            // An aborted task has no result.
            if let Ok(ended) = ended {
                ended?;
            }
        }
        Ok(())
    }
}
