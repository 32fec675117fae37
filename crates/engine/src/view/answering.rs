//! The regions that a run isolates although they answer.

use std::collections::BTreeSet;

use crate::log::Mode;
use crate::state::{Run, State, scope};

impl State {
    /// The regions that an ungraceful run isolates and that answer now. A person who starts such a run usually means another
    /// mode, or another region.
    pub fn answering(&self, run: &Run) -> BTreeSet<String> {
        if run.drill || run.mode == Mode::Graceful {
            return BTreeSet::new();
        }
        let steps = scope::isolating_steps(run, &self.plans).into_iter();
        let steps = steps.filter(|index| scope::is_in_mode(run, &self.plans, *index, self.version.0));
        let regions = steps.filter_map(|index| scope::isolates(run, &self.plans, index));
        regions.filter(|region| self.answers(region)).collect()
    }

    /// Whether all live agents of the region are on one machine.
    pub fn is_on_single_machine(&self, region: &str) -> bool {
        let there = self.agents.in_region(region).filter(|agent| agent.live);
        there.map(|agent| &agent.join.boot).collect::<BTreeSet<_>>().len() == 1
    }

    /// Whether somebody in the region is heard.
    pub(crate) fn answers(&self, region: &str) -> bool {
        let contact = self.contacts.0.by_region.get(region);
        contact.is_some_and(|contact| !contact.heard_by.is_empty()) || self.agents.has_live_in(region)
    }
}
