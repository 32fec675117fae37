//! Coordinators in distant regions: what the distance costs each step, and how long a takeover takes.

use std::time::Duration;

use crate::BenchArgs;
use crate::delay;
use crate::figures::Times;
use crate::load::Until;
use crate::plans::{REGIONS, chain_in, long_chain};
use crate::report::{Report, Row, Target, format_count};
use crate::requests::{complete_runs, origin};
use crate::takeover::{InterruptedRun, LeaderLoss, measure_etcd, rows};
use crate::wan_cluster::WanCluster;

/// Round trips between regions in milliseconds, each with the matching profile.
const DISTANCES: [(u64, &str); 3] = [(20, "lan"), (80, "regional"), (200, "wan")];
const ROUND_TRIP: &str = "round trip";
const STEPS: usize = 10;
/// Runs at once.
const RUNS: [usize; 3] = [1, 16, 64];
/// The most leaders to kill at each distance.
const MAX_KILLS: usize = 15;
/// Steps in a run that outlasts a takeover.
const LONG: usize = 3000;

/// Measures steps and takeovers at each distance.
pub(crate) async fn measure(bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
    for (round_trip_ms, default_profile) in DISTANCES {
        let distance = Distance {
            name: format!("{round_trip_ms} ms between regions"),
            round_trip: Duration::from_millis(round_trip_ms),
            profile: bench.profile.clone().unwrap_or_else(|| default_profile.to_owned()),
            measured_ms: delay::measure(Duration::from_millis(round_trip_ms)).await?.p50_ms(),
        };
        distance.measure(bench, report).await?;
    }
    Ok(())
}

struct Distance {
    name: String,
    round_trip: Duration,
    profile: String,
    /// The measured round trip.
    measured_ms: f64,
}

impl Distance {
    async fn measure(&self, bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
        let mut cluster = WanCluster::start(bench, self.round_trip, &self.profile).await?;
        cluster.client()?.register_plan(&chain_in("around", STEPS, &REGIONS), &origin()).await?;
        cluster.client()?.register_plan(&long_chain("long", LONG), &origin()).await?;
        let (_, region, term) = cluster.leader().await?;
        cluster.client()?.register_plan(&chain_in("near", STEPS, &[region]), &origin()).await?;
        self.measure_steps(bench, &cluster, report).await?;
        let elections = cluster.leader().await?.2.abs_diff(term) as f64;
        let row = Row::new(self.label("elections under load, with nobody dead"), "", elections);
        report.add(row.target(Target::Within(0.0)).note(format!("--distance {}", self.profile)));
        let kills = bench.kills.min(MAX_KILLS);
        let times = measure_takeovers(&mut cluster, kills).await?;
        drop(cluster);
        let theirs = measure_etcd(bench, LeaderLoss::Kill, self.round_trip, kills).await?;
        for row in rows(&self.label("kill -9 of the leader → next step"), &times, theirs.as_ref()) {
            report.add(row.baseline(ROUND_TRIP, self.measured_ms).target(Target::AtMost(8.0, ROUND_TRIP)));
        }
        Ok(())
    }

    /// Measures the rate and the latency of steps: in all regions in turn, and in the leader's region only.
    async fn measure_steps(
        &self,
        bench: &BenchArgs,
        cluster: &WanCluster,
        report: &mut Report,
    ) -> anyhow::Result<()> {
        let (leader, _, _) = cluster.leader().await?;
        for (plan, what) in [("around", "regions in turn"), ("near", "all in the leader's region")] {
            for runs in RUNS {
                let client = cluster.client_of(leader)?;
                let measured = complete_runs(&client, plan, runs, Until::after(bench.span)).await?;
                let what = |kind: &str| self.label(&format!("{kind}, {what}"));
                if runs == 1 {
                    let each_ms = measured.times.p50_ms() / STEPS as f64;
                    let row = Row::new(what("one step on the critical path"), "ms", each_ms);
                    report.add(row.baseline(ROUND_TRIP, self.measured_ms));
                }
                let rate = measured.rate * STEPS as f64;
                let alone = 1000.0 / self.measured_ms * runs as f64;
                let row = Row::new(what(&format!("steps, {}", format_count(runs, "run"))), "1/s", rate);
                report.add(row.baseline("one round trip each", alone));
            }
        }
        Ok(())
    }

    fn label(&self, what: &str) -> String {
        format!("{what}, {}", self.name)
    }
}

async fn measure_takeovers(cluster: &mut WanCluster, kills: usize) -> anyhow::Result<Times> {
    let mut times = Vec::new();
    for _ in 0..kills {
        cluster.wait_until_healthy().await?;
        let (client, (leader, _, _)) = (cluster.client()?, cluster.leader().await?);
        let run = InterruptedRun::start(&client).await?;
        cluster.kill(leader)?;
        times.push(run.time_to_next_grant().await?);
        cluster.restart(leader)?;
        run.cancel().await?;
    }
    Ok(Times::of(times))
}
