//! The time from the loss of the leader to the next granted step, according to the run's timeline. For etcd, it is the
//! time to the first put.

use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context as _, bail};
use baton_client::{Client, Decision};
use rustix::process::Signal;
use tokio::time::{sleep, timeout};

use crate::BenchArgs;
use crate::etcd::{Etcd, EtcdClient};
use crate::figures::Times;
use crate::local_cluster::LocalCluster;
use crate::plans::long_chain;
use crate::report::{Report, Row, Target};
use crate::requests::{origin, start_run};

const POLL_INTERVAL: Duration = Duration::from_millis(20);
const TIMEOUT: Duration = Duration::from_secs(20);
/// Steps in a run that outlasts a takeover.
const CHAIN: usize = 3000;

#[derive(Clone, Copy, PartialEq, Eq)]
enum LeaderLoss {
    Kill,
    /// The process stops and its connections stay open, as when a machine or the network to a region is lost.
    Silence,
    Shutdown,
    Transfer,
}

/// Measures each way of losing the leader.
///
/// # Errors
/// If no coordinator takes over.
pub(crate) async fn measure(bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
    for (loss, what) in [
        (LeaderLoss::Kill, "kill -9 of the leader → next step"),
        (LeaderLoss::Silence, "the leader falls silent → next step"),
    ] {
        let theirs = measure_etcd(bench, loss).await?;
        let ours = measure_takeovers(bench, loss, bench.kills).await?;
        add_rows(report, what, &ours, theirs.as_ref());
    }
    for (loss, what) in [
        (LeaderLoss::Shutdown, "clean shutdown → next step"),
        (LeaderLoss::Transfer, "transfer-leader → next step"),
    ] {
        let times = measure_takeovers(bench, loss, bench.kills.div_ceil(2)).await?;
        let row = Row::new(format!("{what}, median"), "ms", times.p50_ms());
        report.add(row.target(Target::Within(50.0)).note(times.format_spread()));
    }
    Ok(())
}

fn add_rows(report: &mut Report, what: &str, times: &Times, theirs: Option<&Times>) {
    let beside = |share| theirs.map(|theirs| ("etcd", theirs.ms_at(share)));
    let median = Row::new(format!("{what}, median"), "ms", times.p50_ms()).baselines(beside(0.5));
    report.add(median.target(Target::AtMost(0.5, "etcd")).note(times.format_spread()));
    let tail = Row::new(format!("{what}, p99"), "ms", times.p99_ms()).baselines(beside(0.99));
    report.add(tail.target(Target::Within(2000.0)));
}

async fn measure_takeovers(bench: &BenchArgs, loss: LeaderLoss, count: usize) -> anyhow::Result<Times> {
    let mut cluster = LocalCluster::start(bench).await?;
    cluster.register(&long_chain("long", CHAIN)).await?;
    let mut times = Vec::new();
    while times.len() < count {
        cluster.wait_until_healthy().await?;
        let (client, leader) = (cluster.client()?, cluster.leader().await?);
        let run = InterruptedRun::start(&client).await?;
        match loss {
            LeaderLoss::Kill => cluster.signal(leader, Signal::KILL)?,
            LeaderLoss::Silence => cluster.signal(leader, Signal::STOP)?,
            LeaderLoss::Shutdown => cluster.signal(leader, Signal::TERM)?,
            LeaderLoss::Transfer => drop(client.transfer_leader(leader, None).await?),
        }
        times.push(run.time_to_next_grant().await?);
        match loss {
            LeaderLoss::Kill | LeaderLoss::Shutdown => cluster.restart(leader).await?,
            LeaderLoss::Silence => cluster.signal(leader, Signal::CONT)?,
            LeaderLoss::Transfer => {}
        }
        run.cancel().await?;
    }
    Ok(Times::of(times))
}

/// A run of the plan `long` whose leader is about to be lost.
pub(crate) struct InterruptedRun<'a> {
    client: &'a Client,
    run: String,
    /// The sequence number of its first grant.
    first_grant: u64,
    lost_at_ms: i64,
}

impl<'a> InterruptedRun<'a> {
    /// Starts the run and waits for its first grant. Take the leader away right after this.
    pub(crate) async fn start(client: &'a Client) -> anyhow::Result<Self> {
        let run = start_run(client, "long").await?;
        let (first_grant, _) = wait_for_grant(client, &run, 0, 0).await?;
        // Timelines use the wall clock.
        let lost_at_ms = i64::try_from(SystemTime::UNIX_EPOCH.elapsed()?.as_millis())?;
        Ok(InterruptedRun { client, run, first_grant, lost_at_ms })
    }

    pub(crate) async fn time_to_next_grant(&self) -> anyhow::Result<Duration> {
        let (_, next_ms) = wait_for_grant(self.client, &self.run, self.first_grant, self.lost_at_ms).await?;
        Ok(Duration::from_millis(u64::try_from(next_ms - self.lost_at_ms)?))
    }

    pub(crate) async fn cancel(self) -> anyhow::Result<()> {
        self.client.decide(&Decision::Cancel { undo: false }, &self.run, "measured", &origin()).await?;
        Ok(())
    }
}

/// The sequence number and time of the first grant after this number by a leader that was elected after this time. With
/// a time of zero, any leader counts.
///
/// # Errors
/// If no such grant appears in time.
async fn wait_for_grant(client: &Client, run: &str, after: u64, at_ms: i64) -> anyhow::Result<(u64, i64)> {
    let (since, mut last_sequence, mut taken_over) = (Instant::now(), after, at_ms == 0);
    while since.elapsed() < TIMEOUT {
        let page = client.get_events(run, last_sequence, 500, false).await?;
        for event in &page.events {
            last_sequence = event.sequence;
            let event_ms = event.at.context("an event has no time")?.as_ms();
            taken_over |= event.kind == "run_taken_over" && event_ms >= at_ms;
            if taken_over && event.kind == "step_granted" && event_ms >= at_ms {
                return Ok((event.sequence, event_ms));
            }
        }
        if !page.more {
            sleep(POLL_INTERVAL).await;
        }
    }
    bail!("no step of {run} was granted within {} s", TIMEOUT.as_secs())
}

/// Measures the time from the loss of etcd's leader to the first successful put.
async fn measure_etcd(bench: &BenchArgs, loss: LeaderLoss) -> anyhow::Result<Option<Times>> {
    let Some(mut etcd) = Etcd::start(&bench.dir).await? else { return Ok(None) };
    let mut times = Vec::new();
    for _ in 0..bench.kills {
        let leader = etcd.leader().await?;
        let others = etcd.addresses(leader)[1..].to_vec();
        etcd.signal(leader, if loss == LeaderLoss::Silence { Signal::STOP } else { Signal::KILL })?;
        let killed = Instant::now();
        let puts: Vec<_> =
            others.iter().map(|address| EtcdClient::connect_lazy(address)).collect::<Result<_, _>>()?;
        'asking: loop {
            for put in &puts {
                let put_result = timeout(Duration::from_millis(100), put.put("takeover", b"1")).await;
                if matches!(put_result, Ok(Ok(()))) {
                    break 'asking;
                }
            }
            if killed.elapsed() > TIMEOUT {
                bail!("etcd elected nobody");
            }
        }
        times.push(killed.elapsed());
        match loss {
            LeaderLoss::Silence => etcd.signal(leader, Signal::CONT)?,
            _ => etcd.restart(leader)?,
        }
        // The next kill has to wait until this member answers again.
        let back = EtcdClient::connect_lazy(&etcd.addresses(leader)[0])?;
        while !matches!(timeout(Duration::from_millis(300), back.put("back", b"1")).await, Ok(Ok(()))) {
            sleep(POLL_INTERVAL).await;
        }
    }
    Ok(Some(Times::of(times)))
}
