//! Cluster versions 2 and 3 had no guard. They judged only the isolations of runs with the flag `unattended`.

use crate::log::Moment;
use crate::run::step::Status;
use crate::schedule::transition::Transition;
use crate::state::State;

impl State {
    /// Makes unattended runs check again whether they may isolate a region.
    pub(crate) fn review_isolations(&mut self, at: Moment) {
        if !self.rules().scopes_isolations() {
            return;
        }
        for id in self.active_ids(|run| run.unattended) {
            self.transition_and_wake(at, &id, |_| ());
        }
    }

    /// Turns the flag into the confirmation that the guard reads.
    pub(crate) fn adopt_confirmations(&mut self) {
        for id in &self.active {
            if let Some(run) = self.runs.get_mut(id).map(std::sync::Arc::make_mut) {
                let is_confirmed =
                    !std::mem::take(&mut run.unattended) && !self.reconciliation.predates_epoch(run);
                run.guard.confirm(is_confirmed.then_some(run.started.index));
            }
        }
    }
}

impl Transition<'_> {
    /// Updates the open questions about isolations: each names the current objection, and is withdrawn if there is none.
    pub(crate) fn review_isolations(&mut self) {
        if !self.rules.scopes_isolations() || !self.run.unattended {
            return;
        }
        for index in self.isolating_steps() {
            if self.run.steps[index].status == Status::AwaitingApproval
                && let Some(region) = self.isolates(index)
            {
                let is_lost = self.lost.contains_key(&region);
                let question = if is_lost { None } else { self.isolation_question(index, &region) };
                self.update_question(index, question);
            }
        }
    }
}
