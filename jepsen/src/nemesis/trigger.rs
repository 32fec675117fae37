//! Decides when a fault fires: at once, or in a given state. The states are read from the agents' folders, the targets
//! and the clients' pending requests, never from inside a coordinator.

use std::time::{Duration, Instant};

use super::{Fault, TestContext};
use crate::cluster::tree::{Stage, has_attempt, is_executing};
use crate::witness::acting::{self, Acting};

/// The condition that a fault waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trigger {
    /// No condition.
    Now,
    /// A client waits for the answer to its start.
    Starting,
    /// An agent has an attempt at this stage.
    Attempt(Stage),
    /// A step that must not be repeated has taken effect and is still running.
    Applied,
    /// A step with a probe has begun and not taken effect, and its region has another agent that could run the probe.
    Unapplied,
}

const CONDITION_TIMEOUT: Duration = Duration::from_millis(2500);
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// Waits for the condition of a card. Returns whether it occurred, and notes in the context at which agent.
pub(crate) async fn wait_for_trigger(context: &mut TestContext, card: &Fault) -> bool {
    let deadline = Instant::now() + CONDITION_TIMEOUT;
    loop {
        context.matched_agent = find_agent(context, card.when);
        let is_met = match card.when {
            Trigger::Now => true,
            Trigger::Starting => context.recorder.pending_starts() > 0,
            _ => context.matched_agent.is_some(),
        };
        if is_met || Instant::now() > deadline {
            return is_met;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Finds an agent that is in this state now.
fn find_agent(context: &TestContext, when: Trigger) -> Option<String> {
    match when {
        Trigger::Now | Trigger::Starting => None,
        Trigger::Attempt(stage) => {
            let mut agents = context.cluster.running_agents();
            agents.find(|node| has_attempt(&node.data_dir(), stage)).map(|node| node.name.clone())
        }
        Trigger::Applied => find_acting_agent(context, |step| step.applied && step.class == "N"),
        Trigger::Unapplied => find_acting_agent(context, |step| !step.applied && step.class == "P")
            .filter(|agent| context.cluster.count_other_agents_in_region(agent) > 0),
    }
}

/// Finds the agent of a running step that satisfies the predicate.
fn find_acting_agent(context: &TestContext, is_wanted: impl Fn(&Acting) -> bool) -> Option<String> {
    let steps = acting::now(&context.witness);
    let of = |step: &Acting| {
        let mut agents = context.cluster.running_agents();
        agents.find(|node| is_executing(&node.data_dir(), step.token)).map(|node| node.name.clone())
    };
    steps.iter().filter(|step| is_wanted(step)).find_map(of)
}
