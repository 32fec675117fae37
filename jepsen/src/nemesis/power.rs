//! Power failures: all processes of a machine die at once, and its disk keeps only what was synced.

use std::time::{Duration, Instant};

use super::repair::Repair;
use super::{Fault, Nemesis, Outcome, TestContext, Trigger};
use crate::cluster::Role;
use crate::cluster::disk::FaultySyncs;
use crate::cluster::tree::Stage;
use crate::sandbox::find_program;

/// The strace injection that delays syncs by 600 ms.
const SLOW_SYNC_INJECTION: &str = "delay_enter=600000";
/// How long strace takes to attach to all threads of all coordinators.
const ATTACH_DELAY: Duration = Duration::from_millis(400);
const ACKNOWLEDGEMENT_TIMEOUT: Duration = Duration::from_secs(4);

const fn card(name: &'static str, when: Trigger, rows: &'static [&'static str]) -> Fault {
    Fault { name, nemesis: Nemesis::Power, when, hold_ms: (300, 1200), rows }
}

pub(crate) const CARDS: &[Fault] = &[
    card("power/leader", Trigger::Starting, &["M01", "M02"]),
    card("power/follower", Trigger::Now, &[]),
    card("power/majority", Trigger::Starting, &["G04"]),
    card("power/coordinators", Trigger::Starting, &["C03"]),
    card("power/agent/granted", Trigger::Attempt(Stage::Granted), &["A02"]),
    card("power/coordinators/slow-sync", Trigger::Now, &["C03"]),
    card("power/agent/applied", Trigger::Applied, &["A05"]),
    card("power/agent/executing", Trigger::Attempt(Stage::Executing), &["A05"]),
    card("power/agent/finished", Trigger::Attempt(Stage::Finished), &["A06"]),
    card("power/all", Trigger::Attempt(Stage::Executing), &["C03", "A05"]),
];

pub(crate) async fn install(context: &mut TestContext, card: &Fault) -> anyhow::Result<Outcome> {
    if context.cluster.nodes.iter().any(|node| node.disk.is_none()) {
        return Ok(Outcome::Skipped("the disks are the machine's own: it needs namespaces".into()));
    }
    let mut faulty_syncs = Vec::new();
    if card.name == "power/coordinators/slow-sync" {
        if find_program("strace").is_none() {
            return Ok(Outcome::Skipped("strace is not installed".into()));
        }
        faulty_syncs = slow_syncs(context).await?;
    }
    let names = context.targets(card.name).await?;
    // Stop all nodes before killing the first, so that the power fails for all of them at once.
    for name in &names {
        context.cluster.node(name).freeze();
    }
    drop(faulty_syncs);
    for name in &names {
        let node = context.cluster.node_mut(name);
        match node.role {
            Role::Agent | Role::Keeper => drop(node.kill_host()),
            Role::Member(_) => node.kill(),
        }
        if let Some(disk) = &node.disk {
            disk.cut_power()?;
        }
        context.repairs.push(Repair::Power(name.clone()));
    }
    Ok(Outcome::Installed(names.join(" ")))
}

/// Syncs are slow on all coordinators, and a client has just got an acknowledgement. If it was sent before the sync,
/// the data is on no disk yet.
async fn slow_syncs(context: &TestContext) -> anyhow::Result<Vec<FaultySyncs>> {
    let mut faulty_syncs = Vec::new();
    for node in context.cluster.members() {
        let log = context.logs.join(format!("strace-{}.log", node.name));
        if let Some(pid) = node.pid() {
            faulty_syncs.push(FaultySyncs::of(pid, SLOW_SYNC_INJECTION, &log)?);
        }
    }
    tokio::time::sleep(ATTACH_DELAY).await;
    let (before, deadline) =
        (context.recorder.acknowledged_count(), Instant::now() + ACKNOWLEDGEMENT_TIMEOUT);
    while context.recorder.acknowledged_count() == before && Instant::now() < deadline {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    Ok(faulty_syncs)
}
