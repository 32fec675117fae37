//! Guard rule 6: drills, and runs whose undo waits for a silent region, give way to a recovery. Its isolation does not wait for them.

use crate::access::name_matching;
use crate::locks::{Owner, lock_of_drill};
use crate::run::foresee;
use crate::run::state::{Heading, Run};
use crate::schedule::guard::protection::may_have_promoted;
use crate::schedule::transition::Transition;
use crate::state::State;

impl State {
    /// Whether a run ends early so that a real run can begin. Any other run than a drill must hold a lock of the real run,
    /// have promoted nothing, and wait for a silent region that the real run can isolate.
    pub(crate) fn gives_way(&self, holder: &Run, real: &Run) -> bool {
        if holder.drill {
            return true;
        }
        let is_needed = |lock: &String| {
            real.locks.iter().any(|own| name_matching::normalize(own) == name_matching::normalize(lock))
        };
        if !self.rules().guards_steps() || holder.queued || !holder.locks.iter().any(is_needed) {
            return false;
        }
        let mut silent = self.silent_regions_of_undos(holder);
        silent.any(|region| foresee::isolated_regions(real, &self.plans, self.rules()).contains(region))
            && !may_have_promoted(holder, &self.plans)
    }

    /// The silent regions for which a run waits while it is undone.
    pub(crate) fn silent_regions_of_undos<'a>(&'a self, run: &'a Run) -> impl Iterator<Item = &'a String> {
        let open = run.open.iter().take_while(|_| run.heading() == Heading::Unwinding);
        open.filter_map(|index| run.steps[*index].region.as_ref()).filter(|region| !self.answers(region))
    }
}

impl Transition<'_> {
    /// Whether a queued run may isolate a region already: the region is silent, and only runs that give way hold its locks.
    pub(crate) fn may_go_ahead(&self) -> bool {
        if !self.rules.guards_steps()
            || self.run.precedence.awaited().is_empty()
            || self.run.services.wait().is_some()
            || !self.run.is_due(self.at.stamp.wall_ms)
        {
            return false;
        }
        let gives_way = |holder: &Owner| self.run.precedence.awaited().contains(&lock_of_drill(&holder.run));
        self.locks.blocker(self.rules, &self.run.awaited_locks(), gives_way).is_none()
            && foresee::isolated_regions(self.run, self.plans, self.rules)
                .iter()
                .any(|region| !self.region_answers(region))
    }
}
