//! Freezes processes for longer than every lease and election timeout, and then resumes them.

use rustix::process::Signal;

use super::repair::Repair;
use super::{Fault, Nemesis, Outcome, TestContext, Trigger};
use crate::cluster::tree::Stage;

const fn card(name: &'static str, when: Trigger, rows: &'static [&'static str]) -> Fault {
    // The lease is 1.5 s, the longest election timeout 0.4 s.
    Fault { name, nemesis: Nemesis::Pause, when, hold_ms: (1900, 2800), rows }
}

pub(crate) const CARDS: &[Fault] = &[
    card("pause/leader", Trigger::Starting, &["Z05"]),
    card("pause/leader/granted", Trigger::Attempt(Stage::Granted), &["Z05"]),
    card("pause/follower", Trigger::Now, &[]),
    card("pause/majority", Trigger::Starting, &["G04"]),
    card("pause/agent/granted", Trigger::Attempt(Stage::Granted), &["Z01"]),
    card("pause/agent/executing", Trigger::Attempt(Stage::Executing), &["Z03"]),
    card("pause/supervisor/executing", Trigger::Attempt(Stage::Executing), &["Z02"]),
    card("pause/host/granted", Trigger::Attempt(Stage::Granted), &["Z02"]),
    card("pause/host/executing", Trigger::Attempt(Stage::Executing), &["Z04"]),
    Fault { hold_ms: (3600, 4600), ..card("pause/host/unapplied", Trigger::Unapplied, &["Z04"]) },
    card("pause/all", Trigger::Attempt(Stage::Executing), &["Z04", "Z05"]),
];

pub(crate) async fn install(context: &mut TestContext, card: &Fault) -> anyhow::Result<Outcome> {
    let names = context.targets(card.name).await?;
    for name in &names {
        let node = context.cluster.node(name);
        match card.name {
            "pause/agent/granted" | "pause/agent/executing" => node.signal(Signal::STOP),
            "pause/supervisor/executing" => node.signal_attempts(Signal::STOP),
            _ => node.freeze(),
        }
        context.repairs.push(Repair::Thaw(name.clone()));
    }
    Ok(Outcome::Installed(names.join(" ")))
}
