//! Other engines for durable steps, measured with the same chains of no-ops. A separate program (`crates/bench/peers`)
//! measures them, so that their dependencies stay out of this workspace.

use std::collections::BTreeSet;
use std::process::{Command, Stdio};
use std::thread::available_parallelism;

use anyhow::bail;
use serde::Deserialize;

use crate::BenchArgs;
use crate::parent_death::kill_with_parent;
use crate::plans::{Kind, STEPS};
use crate::report::{Row, Target};

const BEST: &str = "best peer";
/// Restate's default of 24 partitions is too many for a few cores. All other engines run with their defaults, so this
/// tuned variant is shown, but never counts as the best.
const TUNED: &str = "restate (a partition per core)";

/// The results of the installed engines.
pub(crate) struct Peers(Vec<(&'static str, Measured)>);

/// What `baton-peers` prints.
#[derive(Deserialize)]
struct Measured {
    version: String,
    points: Vec<Point>,
}

#[derive(Deserialize)]
struct Point {
    runs: usize,
    steps_per_second: f64,
    chain_p50_ms: f64,
}

impl Measured {
    fn at(&self, runs: usize) -> Option<&Point> {
        self.points.iter().find(|point| point.runs == runs)
    }
}

impl Peers {
    /// Measures each engine with these numbers of concurrent runs. An engine that does not start is left out, so that
    /// the other measurements continue.
    pub(crate) fn measure(bench: &BenchArgs, runs: &[usize]) -> Peers {
        let mut peers = Vec::new();
        if !bench.peers.exists() {
            eprintln!("the peers are not installed: their figures are left out (crates/bench/peers/install)");
            return Peers(peers);
        }
        let partitions = format!("--partitions={}", available_parallelism().map_or(1, usize::from));
        let known: [(_, &[&str]); 4] = [
            ("restate", &["restate"]),
            (TUNED, &["restate", &partitions]),
            ("restate ×3", &["restate", "--nodes=3"]),
            ("dbos", &["dbos"]),
        ];
        for (name, arguments) in known {
            match measure_engine(bench, arguments, runs) {
                Ok(measured) => peers.extend(measured.map(|measured| (name, measured))),
                Err(error) => eprintln!("{name} was not measured: {error:#}"),
            }
        }
        Peers(peers)
    }

    /// Compares Baton's steps per second with those of the other engines; `None` if none was measured. None of them
    /// gives Baton's guarantee for steps that are not idempotent, so there Baton need not be faster.
    pub(crate) fn rates(&self, kind: &Kind, runs: usize, baton: f64) -> Option<Row> {
        let rates: Vec<_> = self.points(runs).map(|(name, point)| (name, point.steps_per_second)).collect();
        let with_defaults = rates.iter().filter(|(name, _)| *name != TUNED);
        let best = with_defaults.map(|(_, rate)| *rate).reduce(f64::max)?;
        let row = Row::new(format!("{}, beside others", kind.rate_label(runs)), "1/s", baton);
        let row = row.baseline(BEST, best).baselines(rates);
        let share = if kind.idempotent { 2.0 } else { 1.0 };
        let versions: BTreeSet<_> = self.0.iter().map(|(_, measured)| measured.version.as_str()).collect();
        Some(row.target(Target::AtLeast(share, BEST)).note(Vec::from_iter(versions).join(", ")))
    }

    /// The time of one step in a single chain, in milliseconds.
    pub(crate) fn times(&self) -> impl Iterator<Item = (&'static str, f64)> {
        self.points(1).map(|(name, point)| (name, point.chain_p50_ms / STEPS as f64))
    }

    fn points(&self, runs: usize) -> impl Iterator<Item = (&'static str, &Point)> {
        self.0.iter().filter_map(move |(name, measured)| Some((*name, measured.at(runs)?)))
    }
}

/// Measures one engine; `None` if it is not installed.
fn measure_engine(bench: &BenchArgs, arguments: &[&str], runs: &[usize]) -> anyhow::Result<Option<Measured>> {
    let runs: Vec<_> = runs.iter().map(ToString::to_string).collect();
    let mut command = Command::new(&bench.peers);
    command.args(arguments).args(["--runs", &runs.join(","), "--steps", &STEPS.to_string()]);
    command.args(["--seconds", &bench.span.as_secs().to_string(), "--dir"]).arg(&bench.dir);
    command.stdin(Stdio::null()).stderr(Stdio::inherit());
    // Its own children die with it in the same way.
    kill_with_parent(&mut command);
    let output = command.output()?;
    if !output.status.success() {
        bail!("it ended with {}", output.status);
    }
    Ok(serde_json::from_slice(&output.stdout)?)
}
