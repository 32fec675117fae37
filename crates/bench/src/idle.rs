//! The memory and disk that ended runs take.

use std::time::{Duration, Instant};

use crate::BenchArgs;
use crate::load::Until;
use crate::local_cluster::LocalCluster;
use crate::machine::processor_seconds;
use crate::plans::long_chain;
use crate::report::{Report, Row};
use crate::requests::complete_runs;

/// Runs that have ended when the memory is read.
const RUNS: usize = 2000;
/// Steps of each run.
const STEPS: usize = 10;

/// Measures the memory and disk of coordinators before and after many runs, and the activity of an idle cluster.
pub(crate) async fn measure(bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
    let cluster = LocalCluster::start(bench).await?;
    let before = cluster.memory_bytes();
    cluster.register(&long_chain("short", STEPS)).await?;
    let client = cluster.client()?;
    let mut done = 0;
    while done < RUNS {
        let until = Until::after(bench.span.min(Duration::from_secs(3)));
        done += complete_runs(&client, "short", 64, until).await?.times.count();
    }
    let after = cluster.memory_bytes();
    let grown = after.saturating_sub(before) as f64 / done as f64;
    report.add(Row::size("a coordinator's memory at the start", before as f64));
    report.add(Row::size(format!("its memory after {done} runs of {STEPS} steps"), after as f64));
    report.add(Row::new("memory for each run that has ended", "KiB", grown / 1024.0));
    report.add(Row::size("a coordinator's disk then", cluster.disk_bytes()));
    let used = || cluster.coordinators().iter().map(|(_, pid)| processor_seconds(*pid)).sum::<f64>();
    let (begin, before) = (Instant::now(), used());
    tokio::time::sleep(bench.span).await;
    let share = (used() - before) / begin.elapsed().as_secs_f64() * 100.0;
    report.add(Row::new("three idle coordinators, of one core", "%", share));
    Ok(())
}
