//! Drops answers: requests arrive and connections stay open, but nothing comes back.

use std::time::{Duration, Instant};

use super::repair::Repair;
use super::{Fault, Nemesis, Outcome, Span, TestContext, Trigger};
use crate::cluster::tree::Stage;

/// The note for an agent that receives nothing and is still considered live.
pub(crate) const NOTE_DEAF_AGENT_LIVE: &str = "hears nothing and counts as alive";

const fn card(name: &'static str, when: Trigger, hold_ms: Span, rows: &'static [&'static str]) -> Fault {
    Fault { name, nemesis: Nemesis::Replies, when, hold_ms, rows }
}

const SHORT: Span = (500, 1500);
/// Longer than a lease.
const LONG: Span = (2200, 2800);

pub(crate) const CARDS: &[Fault] = &[
    card("replies/leader-to-clients", Trigger::Starting, SHORT, &["M01"]),
    card("replies/leader-to-agent/granted", Trigger::Attempt(Stage::Granted), LONG, &["M05", "P01"]),
    card("replies/leader-to-agent/finished", Trigger::Attempt(Stage::Finished), LONG, &["M07"]),
    card("replies/followers-to-leader", Trigger::Starting, SHORT, &["P05"]),
    card("replies/agent-unheard", Trigger::Attempt(Stage::Executing), (0, 500), &["P01"]),
];

/// Twice the time that an agent's last lease may last, on a busy machine.
const GIVE_UP_TIMEOUT: Duration = Duration::from_secs(9);

pub(crate) async fn install(context: &mut TestContext, card: &Fault) -> anyhow::Result<Outcome> {
    if context.cluster.network.is_none() {
        return Ok(Outcome::Skipped("the network is the machine's own: it needs namespaces".into()));
    }
    let leader = context.leader().await?;
    let members = context.members();
    let (from, to) = match card.name {
        "replies/leader-to-clients" => (vec![leader], Vec::new()),
        "replies/followers-to-leader" => {
            (members.into_iter().filter(|name| *name != leader).collect(), vec![leader])
        }
        "replies/agent-unheard" => (members, vec![context.agent()?]),
        _ => (vec![leader], vec![context.agent()?]),
    };
    let network = context.cluster.network.as_ref().expect("it was there a moment ago");
    context.repairs.push(Repair::Connect);
    if to.is_empty() {
        network.mute_to_clients(&from)?;
        return Ok(Outcome::Installed(format!("{}>clients", from.join(" "))));
    }
    let pairs = super::partition::one_way(&from, &to);
    network.mute(&pairs)?;
    if card.name == "replies/agent-unheard" {
        return wait_until_given_up(context, &to[0]).await;
    }
    Ok(Outcome::Installed(format!("{}>{}", from.join(" "), to.join(" "))))
}

/// Waits until the leader gives up an agent that sends but receives nothing.
async fn wait_until_given_up(context: &TestContext, agent: &str) -> anyhow::Result<Outcome> {
    let began = Instant::now();
    let mut asked = 0;
    while began.elapsed() < GIVE_UP_TIMEOUT {
        if let Ok(status) = context.client.cluster_status().await {
            asked += 1;
            let seen = status.agents.iter().find(|one| one.name == agent);
            if seen.is_none_or(|one| one.status != "live") {
                let ms = began.elapsed().as_millis();
                return Ok(Outcome::Installed(format!("{agent} was given up after {ms} ms")));
            }
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    Ok(match asked {
        0 => Outcome::Indeterminate("the cluster could not be asked".into()),
        _ => Outcome::Installed(format!("{agent} {NOTE_DEAF_AGENT_LIVE}")),
    })
}
