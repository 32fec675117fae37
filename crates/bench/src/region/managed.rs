//! Many managed services with data: their set-up, their cost at rest, and the loss of their region together with the leader.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::ensure;
use baton_client::{ApplyOptions, Client};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::json;
use tokio::time::sleep;

use super::hosts::{SharedFleet, agent_of, port_of};
use super::services::{check_activations, document, need_of};
use super::{TIMEOUT, wait_until};
use crate::BenchArgs;
use crate::machine::{processor_seconds, resident_bytes};
use crate::plans::REGIONS;
use crate::process::{BatonProcess, free_addresses};
use crate::report::{Report, Row, Target};
use crate::requests::origin;

/// The services and the seconds between two calls of `status` for which the targets are set.
const REFERENCE: (usize, u64) = (1000, 10);
/// The most that Baton takes.
const SERVICES_PER_APPLY: usize = 250;
/// Baton asks `status` more often for this long after a change.
const SETTLE_TIME: Duration = Duration::from_secs(10);
const REST_TIME: Duration = Duration::from_secs(20);

pub(crate) async fn measure(bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
    let limit = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, ..limit })?;
    for every_s in &bench.every {
        for count in &bench.managed_services {
            play(bench, (*count, *every_s), report).await?;
        }
    }
    Ok(())
}

async fn play(
    bench: &BenchArgs,
    round @ (count, every_s): (usize, u64),
    report: &mut Report,
) -> anyhow::Result<()> {
    let (dir, servers) = (tempfile::tempdir_in(&bench.dir)?, free_addresses(REGIONS.len())?);
    let peers =
        Vec::from_iter(servers.iter().zip(1..).map(|(address, id)| format!("{id}={address}"))).join(",");
    let mut coordinators = Vec::new();
    for ((region, address), id) in REGIONS.into_iter().zip(&servers).zip(1..) {
        let flags =
            ["--id", &format!("{id}"), "--listen", address, "--peers", &peers, "--distance", "regional"];
        coordinators.push(BatonProcess::start(bench, dir.path(), ("server", region), region, &flags)?);
    }
    let (client, fleet) = (Client::connect(&servers)?.with_deadline(TIMEOUT), SharedFleet::new(count));
    client.prefer_leader(Some(REGIONS[0]), &origin()).await?;
    let start = |region: usize| fleet.start(region, bench.services_per_host, &servers);
    let (east, _west) = (start(0)?, start(1)?);

    let mut add = |what: &str, unit: &'static str, (value, limit): (f64, f64), note: String| {
        let row =
            Row::new(format!("{count} managed services, every {every_s} s: {what}"), unit, value).note(note);
        report.add(if round == REFERENCE { row.target(Target::Within(limit)) } else { row });
    };
    let (seconds, note) = measure_setup(&client, bench, round, &fleet).await?;
    add("set-up", "s", (seconds, 60.0), note);
    sleep(SETTLE_TIME).await;
    let (percent, note) = measure_rest(&client, &coordinators, &fleet).await?;
    add("coordinators at rest, of one core", "%", (percent, 100.0 / 3.0), note);

    ensure!(fleet.lock().promoted.is_empty(), "a service has failed over without a fault");
    let began = Instant::now();
    drop((east, coordinators.remove(0)));
    wait_until(|| fleet.lock().promoted.len() >= count).await?;
    let seconds = began.elapsed().as_secs_f64();
    check_activations(&fleet.lock().promoted, count)?;
    let memory = coordinators.iter().map(|one| resident_bytes(one.process.0.id())).max().unwrap_or(0);
    add("all leave a lost region", "s", (seconds, 30.0), format!("{} MiB", memory >> 20));
    Ok(())
}

/// The seconds from the first `apply` until all services have their leases. The earlier services must keep theirs meanwhile.
async fn measure_setup(
    client: &Client,
    bench: &BenchArgs,
    (count, every_s): (usize, u64),
    fleet: &SharedFleet,
) -> anyhow::Result<(f64, String)> {
    wait_until_protected(client).await?;
    let (term, began, mut parts) = (client.cluster_status().await?.term, Instant::now(), Vec::new());
    for first in (0..count).step_by(SERVICES_PER_APPLY) {
        let numbers = first..count.min(first + SERVICES_PER_APPLY);
        let files = BTreeMap::from_iter(
            numbers.map(|number| (format!("s{number}.yaml"), file(bench, number, every_s))),
        );
        let sent = Instant::now();
        client.apply(&files, &ApplyOptions::default(), &origin()).await?;
        parts.push(format!("{:.1}", sent.elapsed().as_secs_f64()));
    }
    wait_until_protected(client).await?;
    let (seconds, elections) = (began.elapsed().as_secs_f64(), client.cluster_status().await?.term - term);
    let (parts, unrenewed_ms) = (parts.join(" + "), fleet.lock().unrenewed_ms);
    Ok((
        seconds,
        format!("`apply` took {parts} s; {elections} elections; renewals at most {unrenewed_ms} ms apart"),
    ))
}

/// The percent of one core that the coordinators take, and what they do meanwhile.
async fn measure_rest(
    client: &Client,
    coordinators: &[BatonProcess],
    fleet: &SharedFleet,
) -> anyhow::Result<(f64, String)> {
    let used = || coordinators.iter().map(|one| processor_seconds(one.process.0.id())).sum::<f64>();
    let (term, answers) = (client.cluster_status().await?.term, fleet.lock().answers);
    eprintln!("  at rest");
    fleet.lock().unrenewed_ms = 0;
    let (began, before) = (Instant::now(), used());
    sleep(REST_TIME).await;
    let (seconds, span) = (used() - before, began.elapsed().as_secs_f64());
    let elections = client.cluster_status().await?.term - term;
    let fleet = fleet.lock();
    let rate = (fleet.answers - answers) as f64 / span;
    let note = format!(
        "{rate:.0} answers a second; {elections} elections; renewals at most {} ms apart",
        fleet.unrenewed_ms
    );
    Ok((seconds / span * 100.0, note))
}

fn file(bench: &BenchArgs, number: usize, every_s: u64) -> String {
    let side = |region: usize| {
        let agent = agent_of(region, number - number % bench.services_per_host);
        json!({"region": REGIONS[region], "agent": agent, "host": format!("10.{region}.0.1")})
    };
    let spec = json!({
        "failover": "automatic", "every": format!("{every_s}s"), "sides": [side(0), side(1)], "with": {"port": port_of(number)},
        "needs": Vec::from_iter(need_of(number).map(|need| format!("s{need}"))),
        "commands": {"status": "status", "promote": "promote", "start": "start", "stop": "stop", "follow": "follow"},
    });
    document("Service", &format!("s{number}"), &spec)
}

/// East must lead, and all leases must be able to run out.
async fn wait_until_protected(client: &Client) -> anyhow::Result<()> {
    let began = Instant::now();
    loop {
        let services = client.list_services(false).await?.services;
        let late =
            services.into_iter().find(|one| one.lease.as_ref().is_none_or(|lease| lease.lasts_ms.is_none()));
        if late.is_none() && client.cluster_status().await?.leader == Some(1) {
            return Ok(());
        }
        ensure!(began.elapsed() < TIMEOUT, "the services do not settle: {:?}", late.map(|one| one.problems));
        sleep(SETTLE_TIME / 10).await;
    }
}
