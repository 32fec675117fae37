//! What a long history and many active runs cost: lists, takeovers, memory, disk, and the rate of steps while the
//! history grows.

use std::time::{Duration, Instant};

use anyhow::Context as _;
use baton_client::{Client, Filter, WatchEvent};
use rustix::process::Signal;

use crate::BenchArgs;
use crate::figures::{Times, ms};
use crate::join::{self, BackgroundLoad};
use crate::large;
use crate::load::{self, Until};
use crate::local_cluster::LocalCluster;
use crate::plans::{header, long_chain};
use crate::plot::{Axis, Curve};
use crate::report::{Report, Row, Target};
use crate::requests::{complete_run, complete_runs, start_run};

/// Steps of a run that ends.
const SHORT: usize = 10;
/// The number of active runs at the end, and the steps of each.
const RUNNING: usize = 1000;
const LONG: usize = 50;
/// Concurrent runs while the history grows, and the number of measurements during that time.
const AT_ONCE: usize = 64;
const PARTS: usize = 10;
/// How often a list is requested. The number is large, so that work left over from the load before hardly matters.
const READ_REQUESTS: usize = 1000;

/// Measures with the requested number of ended runs.
pub(crate) async fn measure(bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
    let mut cluster = LocalCluster::start(bench).await?;
    cluster.register(&long_chain("short", SHORT)).await?;
    cluster.register(&waiting_plan()).await?;
    let client = cluster.client()?;
    for _ in 0..10 {
        complete_run(&client, "short").await?;
    }
    let few = measure_reads(&client, "short-1").await?;
    large::measure(&cluster, bench.span, report).await?;
    let rates = grow_history(&cluster, bench.runs).await?;
    for (past, rate) in &rates {
        report.add(Row::new(format!("steps with {past:.0} steps done before"), "1/s", *rate));
    }
    let (first, last) = (rates.first().map_or(0.0, |one| one.1), rates.last().map_or(0.0, |one| one.1));
    let flat = Row::new("the last of these", "1/s", last).baseline("first", first);
    report.add(flat.target(Target::AtLeast(0.9, "first")));
    let name = "steps by steps done before".into();
    report.add_curve(Curve { name, unit: "1/s", axis: Axis::StepsDone, points: rates });
    start_waiting(&client).await?;
    let many = measure_reads(&client, "short-1").await?;
    for (what, few, many) in [("run list", few.0, many.0), ("run show", few.1, many.1)] {
        let row = Row::new(format!("{what}, {} ended and {RUNNING} running", bench.runs), "ms", many);
        report.add(row.baseline("with ten", few));
    }
    let what = format!("a coordinator's memory, {} ended and {RUNNING} running", bench.runs);
    report.add(Row::size(what, cluster.memory_bytes() as f64).target(Target::Within(150.0)));
    report.add(Row::size("a coordinator's disk then", cluster.disk_bytes()));
    measure_restart(&mut cluster, report).await?;
    let meanwhile = BackgroundLoad { plan: "short", steps: SHORT, at_once: AT_ONCE };
    join::measure(&mut cluster, &meanwhile, bench.span, report).await
}

/// A chain that waits for an approval halfway.
fn waiting_plan() -> String {
    let mut text = header("waiting");
    for step in 0..LONG {
        let needs = if step == 0 { String::new() } else { format!(", needs: [s{}]", step - 1) };
        let action = if step == LONG / 2 {
            "approval: {message: Go on?}"
        } else {
            "region: east, idempotent: true, noop: {}"
        };
        text.push_str(&format!("    - {{name: s{step}, {action}{needs}}}\n"));
    }
    text
}

/// Completes this many runs. Returns the rate of each part, by the number of steps before it.
async fn grow_history(cluster: &LocalCluster, ended: usize) -> anyhow::Result<Vec<(f64, f64)>> {
    let mut rates = Vec::new();
    let mut done = 0;
    while done < ended {
        let (client, begin) = (cluster.client()?, Instant::now());
        let part = (ended / PARTS).max(1);
        let each = part.div_ceil(AT_ONCE);
        let count = complete_runs(&client, "short", AT_ONCE, Until::Count(each)).await?.times.count();
        rates.push(((done * SHORT) as f64, (count * SHORT) as f64 / begin.elapsed().as_secs_f64()));
        done += count;
    }
    Ok(rates)
}

/// Starts the runs that will wait, and returns when all do.
async fn start_waiting(client: &Client) -> anyhow::Result<()> {
    let starter = client.clone();
    let each = RUNNING.div_ceil(AT_ONCE);
    load::repeat(AT_ONCE, each, move |_| {
        let client = starter.clone();
        async move {
            let run = start_run(&client, "waiting").await?;
            let mut watch = client.watch(&run);
            while let Some(event) = watch.next().await? {
                if let WatchEvent::Changed(view) = event
                    && view.needs_operator
                {
                    return Ok(());
                }
            }
            anyhow::bail!("{run} ended where it should wait")
        }
    })
    .await?;
    Ok(())
}

/// The median times of listing runs and of showing one, in milliseconds.
async fn measure_reads(client: &Client, run: &str) -> anyhow::Result<(f64, f64)> {
    let (mut lists, mut shows) = (Vec::new(), Vec::new());
    for _ in 0..READ_REQUESTS {
        let begin = Instant::now();
        client.list_runs(&Filter { limit: 20, ..Filter::default() }, false).await?;
        lists.push(begin.elapsed());
        let begin = Instant::now();
        client.get_run(run, false).await?;
        shows.push(begin.elapsed());
    }
    Ok((Times::of(lists).p50_ms(), Times::of(shows).p50_ms()))
}

/// Kills the leader. Measures the time until a run succeeds again, and until the old leader has restarted and caught
/// up.
async fn measure_restart(cluster: &mut LocalCluster, report: &mut Report) -> anyhow::Result<()> {
    let leader = cluster.leader().await?;
    let client = cluster.client()?.with_attempt(Duration::from_millis(300));
    cluster.signal(leader, Signal::KILL)?;
    let begin = Instant::now();
    complete_run(&client, "short").await.context("after the leader's death")?;
    report.add(Row::new("kill -9 of the leader → a whole run of ten steps, then", "ms", ms(begin.elapsed())));
    let begin = Instant::now();
    cluster.restart(leader).await?;
    cluster.wait_until_healthy().await?;
    report.add(Row::new("its restart → caught up", "ms", ms(begin.elapsed())));
    Ok(())
}
