//! Compares runs of ten thousand steps, in a chain and in parallel, with runs of ten steps in the same cluster. The
//! cost of a step must not grow with its run.

use std::time::{Duration, Instant};

use crate::load::Until;
use crate::local_cluster::LocalCluster;
use crate::plans::{long_chain, wide};
use crate::report::{Report, Row};
use crate::requests::{complete_run, complete_runs};

/// Steps of the large runs.
const LARGE: usize = 10_000;
/// Steps of the small runs.
const SHORT: usize = 10;
/// Concurrent small runs that the wide run is compared with.
const AT_ONCE: usize = 64;

/// Measures both kinds.
pub(crate) async fn measure(
    cluster: &LocalCluster,
    span: Duration,
    report: &mut Report,
) -> anyhow::Result<()> {
    for plan in [
        long_chain("ten-in-a-chain", SHORT),
        wide("ten-side-by-side", SHORT),
        long_chain("large-chain", LARGE),
        wide("large-side-by-side", LARGE),
    ] {
        cluster.register(&plan).await?;
    }
    let client = cluster.client()?;
    let shapes = [
        ("in a chain", "ten-in-a-chain", "large-chain", 1),
        ("side by side", "ten-side-by-side", "large-side-by-side", AT_ONCE),
    ];
    for (shape, short, large, at_once) in shapes {
        let short = complete_runs(&client, short, at_once, Until::after(span)).await?.rate * SHORT as f64;
        let begin = Instant::now();
        complete_run(&client, large).await?;
        let rate = LARGE as f64 / begin.elapsed().as_secs_f64();
        let row = Row::new(format!("steps, one run of {LARGE} {shape}"), "1/s", rate);
        report.add(row.baseline("runs of ten", short));
    }
    Ok(())
}
