//! Compares the steps of two builds. The speed of a machine changes within minutes, so the two are measured in turns.

use crate::BenchArgs;
use crate::figures::median;
use crate::local_cluster::LocalCluster;
use crate::plans::{KINDS, STEPS};
use crate::report::{Report, Row, Target};
use crate::steps::{TARGET_RUNS, measure_runs};

/// How often each build is measured.
const TURNS: usize = 5;
const OTHER: &str = "the other program";

/// Measures the steps of both builds, with many concurrent chains and with one.
pub(crate) async fn measure(bench: &BenchArgs, other: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
    for kind in KINDS.iter().filter(|kind| !kind.wide) {
        let (ours, theirs) = (LocalCluster::start(bench).await?, LocalCluster::start(other).await?);
        for runs in [TARGET_RUNS, 1].into_iter().filter(|runs| *runs == 1 || !kind.starts_processes()) {
            let (mut own, mut others) = (Vec::new(), Vec::new());
            for _ in 0..TURNS {
                for (cluster, figures) in [(&ours, &mut own), (&theirs, &mut others)] {
                    let measured = measure_runs(cluster, bench, kind, runs).await?;
                    figures.push(match runs {
                        1 => measured.times.p50_ms() / STEPS as f64,
                        _ => measured.rate,
                    });
                }
            }
            let own = median(own.into_iter());
            let row = match runs {
                1 => {
                    Row::new(format!("one step, {}", kind.name), "ms", own).target(Target::AtMost(1.0, OTHER))
                }
                _ => Row::new(kind.rate_label(runs), "1/s", own).target(Target::AtLeast(1.0, OTHER)),
            };
            report.add(row.baseline(OTHER, median(others.into_iter())));
        }
    }
    Ok(())
}
