//! What certificates cost. Clusters with and without them are measured in turns, so that both see the same machine.

use crate::BenchArgs;
use crate::agents::{SETTLE_TIME, TIMEOUT, measure_takeover};
use crate::commands::measure_commands;
use crate::crowd::{ConnectionMode, Crowd};
use crate::figures::{median, ms};
use crate::local_cluster::LocalCluster;
use crate::plans::{KINDS, STEPS, long_chain};
use crate::report::{Report, Row, Target, format_count};
use crate::steps::{TARGET_RUNS, measure_runs};

const PLAIN: &str = "plain";
/// The number of clusters of each kind. The median counts.
const TURNS: usize = 3;
/// How often the rates of each cluster are measured, and for which fraction of the usual time.
const SLICES: usize = 8;
const SPAN_DIVISOR: u32 = 4;
const CLIENTS: usize = 64;

/// Commands and steps per second.
struct Rates {
    commands: f64,
    steps: f64,
}

/// The times that thousands of agents need to connect.
struct Times {
    connect_ms: f64,
    takeover_ms: f64,
}

/// Compares clusters with and without certificates.
pub(crate) async fn measure(bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
    let (plain, secured) = measure_rates(bench).await?;
    let (clients, runs) = (format_count(CLIENTS, "client"), format_count(TARGET_RUNS, "run"));
    let mut rate = |what: String, of: fn(&Rates) -> f64| {
        let row = Row::new(what, "1/s", median(secured.iter().map(of)))
            .baseline(PLAIN, median(plain.iter().map(of)));
        report.add(row.target(Target::AtLeast(0.9, PLAIN)));
    };
    rate(format!("committed commands with certificates, {clients}"), |one| one.commands);
    rate(format!("steps with certificates, {runs}"), |one| one.steps);
    let agents = bench.agents;
    let (mut plain, mut secured) = (Vec::new(), Vec::new());
    for _ in 0..TURNS {
        plain.push(measure_connect_times(agents, LocalCluster::start(bench).await?).await?);
        secured.push(measure_connect_times(agents, LocalCluster::start_secured(bench).await?).await?);
    }
    let row = |what: String, of: fn(&Times) -> f64| {
        Row::new(what, "ms", median(secured.iter().map(of))).baseline(PLAIN, median(plain.iter().map(of)))
    };
    // The first connection needs a full handshake, and this machine computes both sides of it.
    let what = format!("{agents} agents with certificates come for the first time → all are live");
    report.add(row(what, |one| one.connect_ms));
    let what = format!("kill -9 of the leader → {agents} agents with certificates are live with the next");
    report.add(row(what, |one| one.takeover_ms).target(Target::AtMost(1.5, PLAIN)));
    Ok(())
}

/// Measures the rates without and with certificates. The two clusters take turns, because the speed of the machine
/// changes within seconds.
async fn measure_rates(bench: &BenchArgs) -> anyhow::Result<(Vec<Rates>, Vec<Rates>)> {
    let bench = BenchArgs { span: bench.span / SPAN_DIVISOR, ..bench.clone() };
    let (mut plain, mut secured) = (Vec::new(), Vec::new());
    for _ in 0..TURNS {
        let clusters = (LocalCluster::start(&bench).await?, LocalCluster::start_secured(&bench).await?);
        for slice in 0..SLICES {
            let mut both = [(&clusters.0, &mut plain), (&clusters.1, &mut secured)];
            // Alternate which cluster goes first.
            if slice % 2 == 1 {
                both.reverse();
            }
            for (cluster, rates) in both {
                rates.push(measure_slice(cluster, &bench).await?);
            }
        }
    }
    Ok((plain, secured))
}

async fn measure_slice(cluster: &LocalCluster, bench: &BenchArgs) -> anyhow::Result<Rates> {
    let commands = measure_commands(cluster, CLIENTS, bench).await?.rate;
    let steps = measure_runs(cluster, bench, &KINDS[0], TARGET_RUNS).await?.rate;
    Ok(Rates { commands, steps })
}

async fn measure_connect_times(agents: usize, cluster: LocalCluster) -> anyhow::Result<Times> {
    cluster.register(&long_chain("chain", STEPS)).await?;
    let mode = match cluster.certs() {
        Some(certs) => ConnectionMode::Secured(certs.join("1")),
        None => ConnectionMode::Own,
    };
    let crowd = Crowd::start(&cluster.servers(), agents, &mode)?;
    let connect_time = crowd.wait_until_live(0, crowd.began, TIMEOUT).await?;
    cluster.wait_for_connections(agents, TIMEOUT).await?;
    tokio::time::sleep(SETTLE_TIME).await;
    let (_, back, _) = measure_takeover(&cluster, &crowd).await?;
    Ok(Times { connect_ms: ms(connect_time), takeover_ms: ms(back) })
}
