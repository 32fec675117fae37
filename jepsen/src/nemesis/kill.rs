//! Kills everything but the leader alone: followers, agents without their supervisors, hosts, regions, majorities, or
//! all nodes.

use rustix::process::Signal;

use super::repair::Repair;
use super::{Fault, Nemesis, Outcome, TestContext, Trigger};
use crate::cluster::stranger::Stranger;
use crate::cluster::tree::Stage;

const fn card(name: &'static str, when: Trigger, rows: &'static [&'static str]) -> Fault {
    Fault { name, nemesis: Nemesis::Kill, when, hold_ms: (400, 1200), rows }
}

pub(crate) const CARDS: &[Fault] = &[
    card("kill/follower", Trigger::Now, &[]),
    card("kill/agent/granted", Trigger::Attempt(Stage::Granted), &["A01", "A02"]),
    card("kill/agent/executing", Trigger::Attempt(Stage::Executing), &["A03", "A04"]),
    card("kill/agent/finished", Trigger::Attempt(Stage::Finished), &["A06", "A07"]),
    card("kill/supervisor/executing", Trigger::Attempt(Stage::Executing), &["A05"]),
    card("kill/host/granted", Trigger::Attempt(Stage::Granted), &["A02", "A03"]),
    card("kill/host/executing", Trigger::Attempt(Stage::Executing), &["A05"]),
    card("kill/host/finished", Trigger::Attempt(Stage::Finished), &["A06", "A07"]),
    card("kill/host/pids-reused", Trigger::Attempt(Stage::Executing), &["A05", "A10"]),
    card("kill/leaders-region", Trigger::Attempt(Stage::Executing), &["G03"]),
    card("kill/majority", Trigger::Now, &["G04"]),
    card("kill/coordinators", Trigger::Starting, &["G04"]),
    card("kill/all", Trigger::Attempt(Stage::Executing), &["A04", "G04"]),
];

pub(crate) async fn install(context: &mut TestContext, card: &Fault) -> anyhow::Result<Outcome> {
    let names = context.targets(card.name).await?;
    if card.name == "kill/host/pids-reused" {
        return reuse_pids(context, names).await;
    }
    for name in &names {
        let node = context.cluster.node_mut(name);
        match card.name {
            "kill/host/granted" | "kill/host/executing" | "kill/host/finished" => drop(node.kill_host()),
            "kill/supervisor/executing" => node.signal_attempts(Signal::KILL),
            _ => node.kill(),
        }
        context.repairs.push(Repair::Start(name.clone()));
    }
    Ok(Outcome::Installed(names.join(" ")))
}

/// Kills a host, and gives the pids of its supervisors and steps to unrelated processes before its agent is back.
async fn reuse_pids(context: &mut TestContext, names: Vec<String>) -> anyhow::Result<Outcome> {
    let mut numbers = Vec::new();
    for name in &names {
        numbers.extend(context.cluster.node_mut(name).kill_host());
        context.repairs.push(Repair::Start(name.clone()));
    }
    let mut placed = Vec::new();
    for number in numbers {
        match Stranger::start_with_pid(number).await {
            Ok(stranger) => placed.push(stranger),
            Err(error) if error.kind() == std::io::ErrorKind::PermissionDenied => {
                return Ok(Outcome::Skipped(format!("a process cannot be given a number: {error}")));
            }
            // Another process took the pid first, which serves the test equally well.
            Err(_) => {}
        }
    }
    if placed.is_empty() {
        return Ok(Outcome::Indeterminate(format!("{}: nobody to take the place of", names.join(" "))));
    }
    let detail = format!("{}, and {} strangers", names.join(" "), placed.len());
    context.strangers.extend(placed);
    Ok(Outcome::Installed(detail))
}
