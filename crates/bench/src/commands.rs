//! Committed commands, each sent as a separate request, compared with etcd's puts. A command is the smallest write to
//! the log.

use crate::etcd::{Etcd, EtcdClient};
use crate::local_cluster::LocalCluster;
use crate::plans::long_chain;
use crate::report::{Report, Row, Target, format_count};
use crate::requests::origin;
use crate::{BenchArgs, disk, load};

/// Bytes in each command.
const VALUE_BYTES: usize = 256;

/// Numbers of concurrent clients.
const CLIENTS: [usize; 4] = [1, 16, 64, 256];

/// Measures Baton and etcd with each number of clients.
pub(crate) async fn measure(bench: &BenchArgs, report: &mut Report) -> anyhow::Result<()> {
    let raw = disk::measure(&bench.dir, bench.span)?;
    report.add(Row::new("raw append + fdatasync", "1/s", raw.rate).note("256 bytes each"));
    report.add(Row::new("raw append + fdatasync, p50", "ms", raw.times.p50_ms()));
    for clients in CLIENTS {
        let theirs = match Etcd::start(&bench.dir).await? {
            Some(etcd) => Some(measure_puts(&etcd, clients, bench).await?),
            None => None,
        };
        let cluster = LocalCluster::start(bench).await?;
        let ours = measure_commands(&cluster, clients, bench).await?;
        drop(cluster);
        let client_count = format_count(clients, "client");
        let what = |what: &str| format!("{what}, {client_count}");
        let beside = |of: fn(&load::LoadResult) -> f64| theirs.as_ref().map(|theirs| ("etcd", of(theirs)));
        let rate = Row::new(what("committed commands"), "1/s", ours.rate)
            .baselines(beside(|measured| measured.rate))
            .baseline("raw sync", raw.rate);
        report.add(match clients {
            1 => rate.target(Target::AtLeast(1.0, "etcd")),
            64.. => rate.target(Target::AtLeast(1.5, "etcd")),
            _ => rate,
        });
        let median = Row::new(what("command p50"), "ms", ours.times.p50_ms());
        report.add(median.baselines(beside(|measured| measured.times.p50_ms())));
        let tail =
            Row::new(what("command p99"), "ms", ours.times.p99_ms()).baselines(beside(|m| m.times.p99_ms()));
        report.add(if clients >= 64 { tail.target(Target::AtMost(1.0, "etcd")) } else { tail });
    }
    Ok(())
}

/// Measures the commands of this many clients on the cluster.
pub(crate) async fn measure_commands(
    cluster: &LocalCluster,
    clients: usize,
    bench: &BenchArgs,
) -> anyhow::Result<load::LoadResult> {
    cluster.register(&resource_plan()).await?;
    let (client, reason) = (cluster.client()?, "x".repeat(VALUE_BYTES));
    load::run(clients, bench.span, move |_| {
        let (client, reason) = (client.clone(), reason.clone());
        async move {
            client.set_capacity("bench", Some(1), &reason, &origin()).await?;
            Ok(())
        }
    })
    .await
}

/// A plan that declares the resource whose capacity is set again and again.
fn resource_plan() -> String {
    let plan = long_chain("declares", 1);
    plan.replace("spec:", "spec:\n  resources: {bench: 1}")
}

async fn measure_puts(etcd: &Etcd, clients: usize, bench: &BenchArgs) -> anyhow::Result<load::LoadResult> {
    // Connect to the leader, as Baton's client does.
    let put = EtcdClient::connect_lazy(&etcd.addresses(etcd.leader().await?)[0])?;
    load::run(clients, bench.span, move |number| {
        let put = put.clone();
        async move { put.put(&format!("bench-{number}"), &[b'x'; VALUE_BYTES]).await }
    })
    .await
}
