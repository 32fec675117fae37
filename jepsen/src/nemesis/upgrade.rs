//! Replaces a node's binary during runs: a released one by the current build, and back.

use super::repair::Repair;
use super::{Fault, Nemesis, Outcome, TestContext, Trigger};
use crate::cluster::tree::Stage;

const fn card(name: &'static str, when: Trigger) -> Fault {
    Fault { name, nemesis: Nemesis::Upgrade, when, hold_ms: (100, 600), rows: &[] }
}

pub(crate) const CARDS: &[Fault] = &[
    card("upgrade/leader", Trigger::Attempt(Stage::Executing)),
    card("upgrade/follower", Trigger::Now),
    card("upgrade/agent", Trigger::Attempt(Stage::Executing)),
];

pub(crate) async fn install(context: &mut TestContext, card: &Fault) -> anyhow::Result<Outcome> {
    let Some(released) = context.from.clone() else {
        return Ok(Outcome::Skipped("there is no other program: name one with --from".into()));
    };
    let name = context.targets(card.name).await?.remove(0);
    let node = context.cluster.node_mut(&name);
    let (next, word) = match node.binary == released {
        true => (context.binary.clone(), "today's"),
        false => (released, "the released one"),
    };
    node.stop();
    node.binary = next;
    context.repairs.push(Repair::Start(name.clone()));
    Ok(Outcome::Installed(format!("{name}, which gets {word}")))
}

/// Upgrades all nodes to the current build.
///
/// # Errors
/// If a process cannot be started.
pub(crate) fn complete(context: &mut TestContext) -> anyhow::Result<()> {
    for node in context.cluster.nodes.iter_mut().filter(|node| node.binary != context.binary) {
        node.stop();
        node.binary.clone_from(&context.binary);
        node.start()?;
    }
    Ok(())
}
