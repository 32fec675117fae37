//! The time from the loss of the leader to the next granted step, according to the run's timeline. For etcd, it is the
//! time to the first put.

use std::time::{Duration, Instant, SystemTime};

use anyhow::{Context as _, bail};
use baton_client::{Client, Decision};
use futures::future::select_all;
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
/// How long etcd may take for a put, besides its round trips.
const PUT_TIMEOUT: Duration = Duration::from_millis(100);
const PUTS_AT_ONCE: u32 = 10;
/// Steps in a run that outlasts a takeover.
const CHAIN: usize = 3000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum LeaderLoss {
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
    for (loss, what, within_ms) in [
        (LeaderLoss::Kill, "kill -9 of the leader → next step", 50.0),
        (LeaderLoss::Silence, "the leader falls silent → next step", 500.0),
    ] {
        let theirs = measure_etcd(bench, loss, Duration::ZERO, bench.kills).await?;
        let ours = measure_takeovers(bench, loss, bench.kills).await?;
        for row in rows(what, &ours, theirs.as_ref()) {
            report.add(row.target(Target::Within(within_ms)));
        }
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

/// The median and the slowest of these takeovers, beside etcd's.
pub(crate) fn rows(what: &str, times: &Times, theirs: Option<&Times>) -> [Row; 2] {
    let row = |name: &str, share: f64| {
        let beside = theirs.map(|theirs| ("etcd", theirs.ms_at(share)));
        Row::new(format!("{what}, {name}"), "ms", times.ms_at(share)).baselines(beside)
    };
    [row("median", 0.5).note(times.format_spread()), row("slowest", 1.0)]
}

async fn measure_takeovers(bench: &BenchArgs, loss: LeaderLoss, count: usize) -> anyhow::Result<Times> {
    let mut cluster = LocalCluster::start_lan(bench).await?;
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
pub(crate) async fn measure_etcd(
    bench: &BenchArgs,
    loss: LeaderLoss,
    round_trip: Duration,
    count: usize,
) -> anyhow::Result<Option<Times>> {
    let Some(mut etcd) = Etcd::start_apart(&bench.dir, round_trip).await? else { return Ok(None) };
    let mut times = Vec::new();
    for _ in 0..count {
        let leader = etcd.leader().await?;
        let addresses = etcd.addresses(leader);
        etcd.signal(leader, if loss == LeaderLoss::Silence { Signal::STOP } else { Signal::KILL })?;
        let killed = Instant::now();
        put_at_any(&addresses[1..], round_trip).await?;
        times.push(killed.elapsed());
        match loss {
            LeaderLoss::Silence => etcd.signal(leader, Signal::CONT)?,
            _ => etcd.restart(leader)?,
        }
        // The next kill has to wait until this member answers again.
        put_at_any(&addresses[..1], round_trip).await?;
    }
    Ok(Some(Times::of(times)))
}

/// Returns when one of these members of etcd has accepted a put. A put that goes to a lost leader is never answered, so
/// new ones are sent while earlier ones are open.
async fn put_at_any(addresses: &[String], round_trip: Duration) -> anyhow::Result<()> {
    let within = PUT_TIMEOUT + 4 * round_trip;
    let keep_putting = async |client: &EtcdClient, delay: Duration| {
        sleep(delay).await;
        while !matches!(timeout(within, client.put("takeover", b"1")).await, Ok(Ok(()))) {
            sleep(POLL_INTERVAL).await;
        }
    };
    let clients: Vec<_> =
        addresses.iter().map(|at| EtcdClient::connect_lazy(at)).collect::<Result<_, _>>()?;
    let delays = || (0..PUTS_AT_ONCE).map(|turn| within * turn / PUTS_AT_ONCE);
    let puts =
        clients.iter().flat_map(|client| delays().map(move |delay| Box::pin(keep_putting(client, delay))));
    timeout(TIMEOUT, select_all(puts)).await.context("etcd elected nobody")?;
    Ok(())
}
