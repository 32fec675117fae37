//! Stops processes cleanly, and starts them again.

use super::repair::Repair;
use super::{Fault, Nemesis, Outcome, TestContext, Trigger};
use crate::cluster::tree::Stage;

const fn card(name: &'static str, when: Trigger) -> Fault {
    Fault { name, nemesis: Nemesis::Restart, when, hold_ms: (100, 600), rows: &[] }
}

pub(crate) const CARDS: &[Fault] = &[
    card("restart/leader", Trigger::Attempt(Stage::Executing)),
    card("restart/follower", Trigger::Now),
    card("restart/agent", Trigger::Attempt(Stage::Executing)),
    card("restart/all", Trigger::Attempt(Stage::Executing)),
];

pub(crate) async fn install(context: &mut TestContext, card: &Fault) -> anyhow::Result<Outcome> {
    let names = match card.name {
        "restart/agent" => vec![context.any_agent()?],
        other => context.targets(other).await?,
    };
    for name in &names {
        context.cluster.node_mut(name).stop();
        context.repairs.push(Repair::Start(name.clone()));
    }
    Ok(Outcome::Installed(names.join(" ")))
}
