//! Thousands of idle agents: what they cost the leader, and how soon they are all live again after it dies.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use baton_client::Client;
use rustix::process::Signal;

use crate::BenchArgs;
use crate::bare::BareServer;
use crate::crowd::{ConnectionMode, Crowd};
use crate::figures::{Times, ms};
use crate::load::Until;
use crate::local_cluster::LocalCluster;
use crate::machine::{processor_seconds, resident_bytes};
use crate::plans::long_chain;
use crate::report::{Report, Row, Target};
use crate::requests::{complete_run, complete_runs};

/// The timeout for all agents to connect. With certificates, this machine computes both sides of every handshake.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(180);
/// The time that agents need to spread their renewals and to connect to all coordinators.
pub(crate) const SETTLE_TIME: Duration = Duration::from_secs(12);
/// The shortest period over which processor use is measured.
const MIN_SPAN: Duration = Duration::from_secs(10);
/// The steps of a run that is measured while the agents are connected, and the number of such runs.
const STEPS: usize = 10;
const RUNS: usize = 50;
const STATUS_REQUESTS: usize = 20;

/// Connects the agents, lets them idle, and kills their leader.
pub(crate) async fn measure(bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
    let mut cluster = LocalCluster::start(bench).await?;
    cluster.register(&long_chain("chain", STEPS)).await?;
    let client = cluster.client()?;
    let few = step_ms(&client).await?;
    let (leader, size) = (cluster.leader().await?, bench.agents);
    let before = resident_bytes(cluster.pid(leader)?);
    let begin = Instant::now();
    let crowd = Crowd::start(&cluster.servers(), size, &ConnectionMode::Shared(bench.agents_a_connection))?;
    let connect_time = crowd.wait_until_live(0, begin, TIMEOUT).await?;
    let row = Row::new(format!("{size} agents come → all are live"), "ms", ms(connect_time));
    report.add(row.note(format!("{} of them on one connection", bench.agents_a_connection)));
    tokio::time::sleep(SETTLE_TIME).await;
    let each = resident_bytes(cluster.pid(leader)?).saturating_sub(before);
    report.add(Row::new("the leader's memory for each", "KiB", each as f64 / 1024.0 / size as f64));
    measure_idle(bench, &cluster, &crowd, report).await?;
    let many = step_ms(&client).await?;
    let row = Row::new(format!("one step on the critical path, {size} agents idling"), "ms", many);
    report.add(row.baseline("with three", few));
    report.add(Row::new("cluster status then", "ms", status_ms(&client).await?));
    kill_leader(&mut cluster, &crowd, report).await
}

/// Measures the leader's work in an idle cluster.
async fn measure_idle(
    bench: &BenchArgs,
    cluster: &LocalCluster,
    crowd: &Crowd,
    report: &mut Report,
) -> anyhow::Result<()> {
    let (client, span) = (cluster.client()?, bench.span.max(MIN_SPAN));
    let pid = cluster.pid(cluster.leader().await?)?;
    let first = last_log(&client).await?;
    let (begin, used, renewed) = (Instant::now(), processor_seconds(pid), crowd.renewals());
    tokio::time::sleep(span).await;
    let (took, used) = (begin.elapsed().as_secs_f64(), processor_seconds(pid) - used);
    let renewals = (crowd.renewals() - renewed) as f64;
    let written = last_log(&client).await?.saturating_sub(first) as f64;
    let what = format!("entries written to the log in {took:.0} s of idling");
    report.add(Row::new(what, "", written).target(Target::Within(0.0)));
    let what = format!("the leader with {} idle agents, of one core", bench.agents);
    let share = Row::new(what, "%", used / took * 100.0);
    report.add(share.target(Target::Within(10.0)).note(format!("{:.0} renewals a second", renewals / took)));
    let row = Row::new("the leader's processor time for one renewal", "µs", used / renewals * 1e6);
    report.add(row.baseline("bare gRPC", measure_bare_server(bench).await?));
    Ok(())
}

/// The processor time per renewal of a server that only answers, in microseconds.
async fn measure_bare_server(bench: &BenchArgs) -> anyhow::Result<f64> {
    let server = BareServer::start(2500).await?;
    let mode = ConnectionMode::Shared(bench.agents_a_connection);
    let crowd = Crowd::start(&[server.address.to_string()], bench.agents, &mode)?;
    crowd.wait_until_live(0, Instant::now(), TIMEOUT).await?;
    tokio::time::sleep(SETTLE_TIME).await;
    let (used, renewed) = (server.processor_seconds(), crowd.renewals());
    tokio::time::sleep(bench.span.max(MIN_SPAN)).await;
    Ok((server.processor_seconds() - used) / (crowd.renewals() - renewed) as f64 * 1e6)
}

/// Kills the leader. Measures the time until all agents are live again, and until a run has succeeded.
async fn kill_leader(cluster: &mut LocalCluster, crowd: &Crowd, report: &mut Report) -> anyhow::Result<()> {
    let used = cluster.coordinators().into_iter().map(|(id, pid)| (id, processor_seconds(pid)));
    let used: BTreeMap<_, _> = used.collect();
    let (leader, back, run) = measure_takeover(cluster, crowd).await?;
    report.add(Row::new("kill -9 of the leader → all are live with the next", "ms", ms(back)));
    report.add(Row::new("kill -9 of the leader → a whole run of ten steps among them", "ms", ms(run)));
    let next = cluster.leader().await?;
    let used = processor_seconds(cluster.pid(next)?) - used.get(&next).copied().unwrap_or_default();
    let each = used * 1e6 / crowd.size as f64;
    report.add(Row::new("the next leader's processor time for each that comes", "µs", each));
    cluster.restart(leader).await
}

/// Kills the leader. Returns its id, the time until all agents are live again, and the time until a run of the plan
/// `chain` has ended.
///
/// # Errors
/// If agents do not connect, or the run does not succeed.
pub(crate) async fn measure_takeover(
    cluster: &LocalCluster,
    crowd: &Crowd,
) -> anyhow::Result<(u64, Duration, Duration)> {
    // With certificates, the client's handshake competes with those of thousands of agents.
    let attempt = Duration::from_millis(if cluster.certs().is_some() { 5000 } else { 300 });
    let (leader, client) = (cluster.leader().await?, cluster.client()?.with_attempt(attempt));
    let term = client.cluster_status().await?.term;
    let begin = Instant::now();
    cluster.signal(leader, Signal::KILL)?;
    let run = async {
        complete_run(&client, "chain").await.context("after the leader's death")?;
        anyhow::Ok(begin.elapsed())
    };
    let (back, run) = tokio::join!(crowd.wait_until_live(term + 1, begin, TIMEOUT), run);
    Ok((leader, back?, run?))
}

/// The time that one step adds to a run.
async fn step_ms(client: &Client) -> anyhow::Result<f64> {
    Ok(complete_runs(client, "chain", 1, Until::Count(RUNS)).await?.times.p50_ms() / STEPS as f64)
}

async fn status_ms(client: &Client) -> anyhow::Result<f64> {
    let mut times = Vec::new();
    for _ in 0..STATUS_REQUESTS {
        let begin = Instant::now();
        client.cluster_status().await?;
        times.push(begin.elapsed());
    }
    Ok(Times::of(times).p50_ms())
}

async fn last_log(client: &Client) -> anyhow::Result<u64> {
    let status = client.cluster_status().await?;
    Ok(status.members.iter().filter_map(|member| member.last_log).max().unwrap_or(0))
}
