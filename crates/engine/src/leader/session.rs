//! What the leader proposes when an agent connects, and what it sends during the agent's session.

use std::collections::BTreeSet;

use crate::command::Command;
use crate::effect::orders::Effect;
use crate::log::{AgentInstance, AttemptKey, Join};
use crate::state::State;

/// How many tokens of ended attempts a session keeps before it removes them.
const MAX_ENDED_TOKENS: usize = 1024;
/// How many bytes of effects are built before they must be sent. Every step has its own copy of parameters and outputs.
const MAX_BYTES_AT_ONCE: usize = 1 << 20;

/// The command that lets an agent join. An agent that returns unchanged after a takeover needs none. A join would give
/// steps to an agent that is being stopped, so one that is still `leaving` counts as unchanged.
pub fn join_command(state: &State, join: Join, leaving: bool) -> Option<Command> {
    let known = state.agents.by_name.get(&join.instance.agent);
    let is_unchanged = known
        .is_some_and(|known| known.live && known.join == join && (leaving || known.stopped_ms.is_none()));
    (!is_unchanged).then_some(Command::JoinAgent(join))
}

/// Stops the attempts that an agent's journal still holds and the cluster has given up.
pub fn stop_abandoned(state: &State, agent: &str, held: impl Iterator<Item = AttemptKey>) -> Vec<Effect> {
    let agent = state.agents.by_name.get(agent);
    let is_open = |token| agent.is_some_and(|agent| agent.open.contains_key(&token));
    // What the old cluster granted before a restore is reconciled separately.
    let abandoned = held.filter(|key| !is_open(key.token) && !state.reconciliation.may_be_lost(key.token));
    let reason = "the run goes on without this attempt";
    abandoned.map(|key| Effect::Stop { key, reason: reason.to_owned() }).collect()
}

/// Chooses the effects for one session, so that each is sent once.
#[derive(Debug)]
pub struct Dispatcher {
    /// The cluster version when the session was opened.
    version: u32,
    /// Tokens that were sent, and whether as a stop.
    sent: BTreeSet<(u64, bool)>,
    /// The agent's last change that was sent.
    changed: u64,
    busy: bool,
    full: bool,
}

impl Dispatcher {
    /// Starts a session under this cluster version.
    pub fn new(version: u32) -> Dispatcher {
        Dispatcher { version, sent: BTreeSet::new(), changed: 0, busy: false, full: false }
    }

    /// Whether the agent had attempts at the last call of [`Dispatcher::next_effects`].
    pub fn is_busy(&self) -> bool {
        self.busy
    }

    /// Whether the last call of [`Dispatcher::next_effects`] stopped at its limit of bytes. Call it again once those
    /// effects are sent.
    pub fn is_full(&self) -> bool {
        self.full
    }

    /// The next effects that were not sent yet. `None` if the agent must connect again: its lease has expired, a new cluster
    /// version changes what its journal may contain, or a new epoch needs the content of its journal.
    pub fn next_effects(&mut self, state: &State, instance: &AgentInstance) -> Option<Vec<Effect>> {
        let agent = state.agents.by_name.get(&instance.agent)?;
        let is_current = agent.live && agent.join.instance == *instance;
        if !is_current || state.version.0 != self.version || state.reconciliation.wants(instance) {
            return None;
        }
        if agent.changed <= self.changed && !self.full {
            return Some(Vec::new());
        }
        (self.changed, self.busy) = (agent.changed, !agent.open.is_empty());
        let mut effects = Vec::new();
        let mut total = 0;
        for (effect, bytes) in
            state.sized_effects(&instance.agent, |token, stop| self.sent.contains(&(token, stop)))
        {
            effects.push(effect);
            total += bytes;
            if total >= MAX_BYTES_AT_ONCE {
                break;
            }
        }
        self.full = total >= MAX_BYTES_AT_ONCE;
        if self.sent.len() > 2 * agent.open.len() + MAX_ENDED_TOKENS {
            self.sent.retain(|(token, _)| agent.open.contains_key(token));
        }
        self.sent
            .extend(effects.iter().map(|effect| (effect.key().token, matches!(effect, Effect::Stop { .. }))));
        Some(effects)
    }
}
