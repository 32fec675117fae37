//! Makes wall clocks jump by an hour. The monotonic clock is unchanged, as when a person sets the time.

use super::repair::Repair;
use super::{Fault, Nemesis, Outcome, TestContext, Trigger};
use crate::cluster::tree::Stage;

const fn card(name: &'static str) -> Fault {
    let when = Trigger::Attempt(Stage::Executing);
    Fault { name, nemesis: Nemesis::Clock, when, hold_ms: (800, 1600), rows: &["T01"] }
}

pub(crate) const CARDS: &[Fault] = &[
    card("clock/leader/ahead"),
    card("clock/leader/back"),
    card("clock/agent/ahead"),
    card("clock/agent/back"),
    card("clock/all/ahead"),
];

pub(crate) async fn install(context: &mut TestContext, card: &Fault) -> anyhow::Result<Outcome> {
    let offset = if card.name.ends_with("ahead") { "+3600" } else { "-3600" };
    let names = match card.name.split('/').nth(1) {
        Some("leader") => vec![context.leader().await?],
        Some("agent") => vec![context.any_agent()?],
        _ => context.cluster.names(),
    };
    for name in &names {
        if !context.cluster.node(name).set_clock(offset)? {
            return Ok(Outcome::Skipped("libfaketime is not installed".into()));
        }
        context.repairs.push(Repair::Clock(name.clone()));
    }
    Ok(Outcome::Installed(format!("{} {offset}", names.join(" "))))
}
