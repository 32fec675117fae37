//! The agents that the cluster knows, and the attempts and probes that each one holds.

use std::collections::{BTreeMap, BTreeSet};

use baton_plan::plan::StepIndex;
use baton_plan::stored::{since_2, since_3, since_7};
use serde::{Deserialize, Serialize};

use crate::agents::free_slots::FreeSlots;
use crate::agents::interner::AgentInterner;
use crate::derived::Derived;
use crate::log::{AgentInstance, Join, Moment};

/// An agent. The log records only the expiry of its lease; the leader tracks the renewals in memory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agent {
    /// What the agent said about itself when it last joined.
    pub join: Join,
    /// It has joined, and its lease has not expired since.
    pub live: bool,
    /// The attempts and probes that it holds, by token.
    pub open: BTreeMap<u64, (String, StepIndex)>,
    /// Cluster time at which it last joined, or at which its lease expired.
    pub since_ms: u64,
    /// The most slots that it ever had. Attempts granted at that time can outlast a reduction.
    pub(crate) most_slots: u32,
    /// Log index of the last change to what it should be doing.
    pub changed: u64,
    /// The newest token that its journal must contain: that of an attempt whose end was reported from this journal. A
    /// journal without it was put back to an older copy.
    #[serde(with = "since_2")]
    pub reached: u64,
    /// The cluster time at which somebody stopped it, until it joins again. Its lease ends later.
    #[serde(with = "since_3")]
    pub(crate) stopped_ms: Option<u64>,
    /// A person drained it, and its process has not been started again since.
    #[serde(with = "since_3")]
    pub drained: bool,
}

/// An agent that tried to join and was refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedAgent {
    /// The region that it wanted to serve.
    pub region: String,
    /// The reason that it was given.
    pub reason: String,
    /// The cluster time at which that was last recorded.
    #[serde(with = "since_7")]
    pub(crate) at_ms: u64,
}

impl Agent {
    /// An agent that joins for the first time.
    pub(crate) fn new(join: Join, at: Moment) -> Agent {
        Agent {
            most_slots: join.slots,
            join,
            live: true,
            open: BTreeMap::new(),
            since_ms: at.stamp.time_ms,
            changed: at.index,
            reached: 0,
            stopped_ms: None,
            drained: false,
        }
    }

    /// The steps of which it holds an attempt or a probe, by run.
    pub(crate) fn steps_by_run(&self) -> BTreeMap<String, BTreeSet<StepIndex>> {
        let mut steps = BTreeMap::<_, BTreeSet<_>>::new();
        for (run, index) in self.open.values() {
            steps.entry(run.clone()).or_default().insert(*index);
        }
        steps
    }

    /// Whether it gets no more attempts: a person drained it, or it is being stopped.
    pub fn is_drained(&self) -> bool {
        self.drained || self.stopped_ms.is_some()
    }

    /// How many more attempts the agent can take.
    pub fn free_slots(&self) -> u32 {
        if self.is_drained() {
            return 0;
        }
        let open = u32::try_from(self.open.len()).unwrap_or(u32::MAX);
        self.join.slots.saturating_sub(open)
    }
}

/// All agents.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Written")]
pub struct Agents {
    /// By name. To change an agent's liveness, region, slots or open attempts, use [`Agents::change`].
    pub by_name: BTreeMap<String, Agent>,
    /// Counts how often a slot or an agent became free. Waiting runs are looked at again when it rises.
    pub(crate) freed: u64,
    /// Refused agents by name, until an agent of that name is admitted.
    #[serde(with = "since_2")]
    pub turned_away: BTreeMap<String, RefusedAgent>,
    /// Agents whose work or liveness the last entry changed.
    #[serde(skip)]
    pub touched: Derived<BTreeSet<String>>,
    #[serde(skip)]
    pub(crate) free_slots: FreeSlots,
    /// Lets attempts share the names of agents.
    #[serde(skip)]
    pub(crate) interner: Derived<AgentInterner>,
}

/// The stored part; the rest is derived.
#[derive(Deserialize)]
struct Written {
    by_name: BTreeMap<String, Agent>,
    freed: u64,
    #[serde(with = "since_2")]
    turned_away: BTreeMap<String, RefusedAgent>,
}

impl From<Written> for Agents {
    fn from(Written { by_name, freed, turned_away }: Written) -> Agents {
        let free_slots = index_free_slots(by_name.values());
        Agents { by_name, freed, turned_away, free_slots, ..Agents::default() }
    }
}

/// Builds the index of free slots. Only live agents are in it.
pub(crate) fn index_free_slots<'a>(agents: impl IntoIterator<Item = &'a Agent>) -> FreeSlots {
    let mut free_slots = FreeSlots::default();
    agents.into_iter().for_each(|agent| put(&mut free_slots, agent));
    free_slots
}

fn put(free_slots: &mut FreeSlots, agent: &Agent) {
    if agent.live {
        free_slots.put(&agent.join.region, &agent.join.instance.agent, agent.free_slots());
    }
}

impl Agents {
    /// The live agent with the most free slots in a matching region; the first by name if several have as many. With
    /// `slots_needed` of zero, a busy agent will do.
    pub fn choose(&self, is_right: impl Fn(&str) -> bool, slots_needed: u32) -> Option<&Agent> {
        let (free, name) = self.free_slots.first(is_right)?;
        self.by_name.get(name).filter(|_| free >= slots_needed)
    }

    /// Whether an agent of the region is live.
    pub fn has_live_in(&self, region: &str) -> bool {
        self.choose(|other| other == region, 0).is_some()
    }

    /// The agents of a region, live or not.
    pub(crate) fn in_region(&self, region: &str) -> impl Iterator<Item = &Agent> + Clone {
        self.by_name.values().filter(move |agent| agent.join.region == region)
    }

    /// Adds an agent with a new name.
    pub fn add(&mut self, agent: Agent) {
        put(&mut self.free_slots, &agent);
        self.by_name.insert(agent.join.instance.agent.clone(), agent);
    }

    /// Forgets an agent.
    pub(crate) fn remove(&mut self, name: &str) -> Option<Agent> {
        let agent = self.by_name.remove(name)?;
        self.free_slots.take(&agent.join.region, name, agent.free_slots());
        self.turned_away.remove(name);
        Some(agent)
    }

    /// Changes an agent and updates the index of free slots.
    pub fn change<T>(&mut self, name: &str, change: impl FnOnce(&mut Agent) -> T) -> Option<T> {
        let agent = self.by_name.get_mut(name)?;
        self.free_slots.take(&agent.join.region, name, agent.free_slots());
        let changed = change(agent);
        put(&mut self.free_slots, agent);
        Some(changed)
    }

    /// [`Agents::change`] for the attempts of an agent, which change twice for each step.
    fn change_attempts<T>(&mut self, name: &str, change: impl FnOnce(&mut Agent) -> T) -> Option<T> {
        let agent = self.by_name.get_mut(name)?;
        let (before, changed) = (agent.free_slots(), change(agent));
        self.free_slots.update(&agent.join.region, name, before, agent.free_slots());
        Some(changed)
    }

    /// The agent of that name, if it still has this journal.
    pub fn instance(&self, instance: &AgentInstance) -> Option<&Agent> {
        self.by_name.get(&instance.agent).filter(|agent| agent.join.instance == *instance)
    }

    /// Notes that what the agent should be doing has changed.
    pub fn touch(&mut self, instance: &AgentInstance, index: u64) {
        let agent = self.by_name.get_mut(&instance.agent).filter(|agent| agent.join.instance == *instance);
        if let Some(agent) = agent {
            agent.changed = index;
            self.touched.insert(instance.agent.clone());
        }
    }

    /// Notes that the agent's journal contains this attempt, and so every earlier one.
    pub(crate) fn note_reached_token(&mut self, instance: &AgentInstance, token: u64) {
        let agent = self.by_name.get_mut(&instance.agent).filter(|agent| agent.join.instance == *instance);
        if let Some(agent) = agent {
            agent.reached = agent.reached.max(token);
        }
    }

    /// An agent that was refused in this region, and the reason.
    pub(crate) fn refused_in(&self, region: &str) -> Option<(&str, &str)> {
        let away = self.turned_away.iter().find(|(_, away)| away.region == region);
        away.map(|(agent, away)| (agent.as_str(), away.reason.as_str()))
    }

    /// Notes that the agent holds this token.
    pub fn hold(&mut self, instance: &AgentInstance, token: u64, run: &str, step: StepIndex, index: u64) {
        if self.instance(instance).is_some() {
            self.change_attempts(&instance.agent, |agent| agent.open.insert(token, (run.to_owned(), step)));
            self.touch(instance, index);
        }
    }

    /// Notes that the agent has let go of this token.
    pub fn release(&mut self, instance: &AgentInstance, token: u64, index: u64) {
        if self.instance(instance).is_some_and(|agent| agent.open.contains_key(&token)) {
            self.change_attempts(&instance.agent, |agent| agent.open.remove(&token));
            self.touch(instance, index);
            self.freed += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn agent(name: &str, region: &str, slots: u32) -> Agent {
        let instance = AgentInstance { agent: name.into(), incarnation: "1".into() };
        let region = region.into();
        let host = String::new();
        let boot = String::new();
        Agent::new(Join { instance, region, host, boot, slots, labels: BTreeMap::new() }, Moment::default())
    }

    fn chosen(agents: &Agents, region: &str, slots: u32) -> Option<String> {
        let agent = agents.choose(|other| region.is_empty() || other == region, slots);
        agent.map(|agent| agent.join.instance.agent.clone())
    }

    #[test]
    fn the_most_free_slots_are_chosen_and_names_decide_a_tie() {
        let mut agents = Agents::default();
        for (name, region, slots) in [("c", "east", 2), ("b", "east", 2), ("a", "west", 1), ("d", "west", 0)]
        {
            agents.add(agent(name, region, slots));
        }
        let first = agents.by_name["b"].join.instance.clone();
        assert_eq!(chosen(&agents, "east", 1).as_deref(), Some("b"));
        agents.hold(&first, 7, "run-1", 0, 1);
        assert_eq!(chosen(&agents, "east", 1).as_deref(), Some("c"));
        agents.change("c", |agent| agent.live = false);
        assert_eq!(chosen(&agents, "", 1).as_deref(), Some("a"), "a tie of one free slot each");
        agents.hold(&first, 8, "run-1", 1, 2);
        assert_eq!((chosen(&agents, "east", 1), chosen(&agents, "east", 0).as_deref()), (None, Some("b")));
        agents.release(&first, 7, 3);
        agents.change("b", |agent| agent.join.region = "west".into());
        assert_eq!(chosen(&agents, "east", 0), None);
        agents.change("a", |agent| agent.drained = true);
        assert_eq!(chosen(&agents, "west", 1).as_deref(), Some("b"), "a drained agent has no free slot");
        agents.remove("b");
        assert_eq!((chosen(&agents, "west", 1), chosen(&agents, "west", 0).as_deref()), (None, Some("a")));
        assert_eq!(agents.free_slots, index_free_slots(agents.by_name.values()));
    }

    #[test]
    fn stored_agents_are_chosen_in_the_same_order() {
        let mut agents = Agents::default();
        agents.add(agent("a", "east", 2));
        let Agents { by_name, freed, turned_away, .. } = agents.clone();
        let read = Agents::from(Written { by_name, freed, turned_away });
        assert_eq!((&read, chosen(&read, "east", 1).as_deref()), (&agents, Some("a")));
    }
}
