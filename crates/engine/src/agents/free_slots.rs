//! Live agents by region, those with the most free slots first. A step finds an agent without searching thousands.
//!
//! Derived: neither stored nor compared.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// Live agents by region, in the order in which they are chosen.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct FreeSlots(BTreeMap<String, BTreeSet<Entry>>);

/// The number of free slots and the agent's name. Among equals, the first name is chosen.
type Entry = (Reverse<u32>, String);

impl FreeSlots {
    /// Adds a live agent.
    pub(crate) fn put(&mut self, region: &str, agent: &str, free: u32) {
        let agents = self.0.entry(region.to_owned()).or_default();
        agents.insert((Reverse(free), agent.to_owned()));
    }

    /// Removes an agent, with the region and the slots that it was added with.
    pub(crate) fn take(&mut self, region: &str, agent: &str, free: u32) {
        let Some(agents) = self.0.get_mut(region) else { return };
        agents.remove(&(Reverse(free), agent.to_owned()));
        if agents.is_empty() {
            self.0.remove(region);
        }
    }

    /// Gives an agent another number of free slots, if it is live.
    pub(crate) fn update(&mut self, region: &str, agent: &str, before: u32, free: u32) {
        if let Some(agents) = self.0.get_mut(region)
            && let Some((_, name)) = agents.take(&(Reverse(before), agent.to_owned()))
        {
            agents.insert((Reverse(free), name));
        }
    }

    /// The agent with the most free slots in the regions that `is_right` accepts, and how many it has.
    pub(crate) fn first(&self, is_right: impl Fn(&str) -> bool) -> Option<(u32, &str)> {
        let regions = self.0.iter().filter(|(region, _)| is_right(region));
        let (Reverse(free), name) = regions.filter_map(|(_, agents)| agents.first()).min()?;
        Some((*free, name))
    }
}
