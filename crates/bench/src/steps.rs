//! Steps along the whole path: grant, agent, journal, report, commit. Runs are started and followed as `baton run start
//! --wait` does it, so the figures include the cost of clients.

use crate::figures::Times;
use crate::load::{LoadResult, Until};
use crate::local_cluster::LocalCluster;
use crate::peers::Peers;
use crate::plans::{KINDS, Kind, STEPS, plan};
use crate::plot::{Axis, Curve};
use crate::report::{Report, Row, Target};
use crate::requests::complete_runs;
use crate::{BenchArgs, disk};

/// Numbers of concurrent runs.
const RUNS: [usize; 4] = [1, 16, TARGET_RUNS, 256];
/// The number of concurrent runs for which there are targets.
pub(crate) const TARGET_RUNS: usize = 64;
/// Milliseconds that a step with a trivial process may take.
const MAX_PROCESS_STEP_MS: f64 = 10.0;

/// Measures each kind of plan with more and more concurrent runs. For steps with a process, measures only the time of
/// one: their rate would mostly show how fast the machine starts processes.
pub(crate) async fn measure(bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
    let raw = disk::measure(&bench.dir, bench.span)?;
    let peers = Peers::measure(bench, &[1, TARGET_RUNS]);
    for kind in &KINDS {
        if kind.starts_processes() {
            let measured = measure_runs(&LocalCluster::start(bench).await?, bench, kind, 1).await?;
            report.add(critical_path(kind, &measured.times).target(Target::Within(MAX_PROCESS_STEP_MS)));
            continue;
        }
        let mut curve =
            Curve { name: kind.name.into(), unit: "steps/s", axis: Axis::Concurrency, points: Vec::new() };
        for runs in RUNS {
            let LoadResult { rate, times } =
                measure_runs(&LocalCluster::start(bench).await?, bench, kind, runs).await?;
            curve.points.push((runs as f64, rate));
            report.add(rate_row(kind, runs, rate, raw.rate));
            // Other engines are measured with chains only.
            if kind.wide {
                continue;
            }
            if runs == 1 {
                report.add(critical_path(kind, &times).baselines(peers.times()));
            } else if let Some(row) = peers.rates(kind, runs, rate) {
                report.add(row);
            }
        }
        report.add_curve(curve);
    }
    Ok(())
}

fn rate_row(kind: &Kind, runs: usize, rate: f64, raw: f64) -> Row {
    let row = Row::new(kind.rate_label(runs), "1/s", rate).baseline("raw sync", raw);
    let has_target = runs == TARGET_RUNS && kind.idempotent && !kind.wide;
    if has_target { row.target(Target::AtLeast(0.7, "raw sync")) } else { row }
}

/// The time that one step adds to a run: the time of a chain divided by its length.
fn critical_path(kind: &Kind, times: &Times) -> Row {
    let each = times.p50_ms() / STEPS as f64;
    Row::new(format!("one step on the critical path, {}", kind.name), "ms", each)
        .note("p50 of a run, by its steps")
}

/// Keeps this many runs active, and starts a new one whenever one ends. The rate is that of steps, and the times are
/// those of runs.
pub(crate) async fn measure_runs(
    cluster: &LocalCluster,
    bench: &BenchArgs,
    kind: &Kind,
    runs: usize,
) -> anyhow::Result<LoadResult> {
    cluster.register(&plan("bench", STEPS, kind)).await?;
    let done = complete_runs(&cluster.client()?, "bench", runs, Until::after(bench.span)).await?;
    Ok(LoadResult { rate: done.rate * STEPS as f64, ..done })
}
