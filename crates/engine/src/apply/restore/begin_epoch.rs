//! Begins a new epoch after a restore or a forced new cluster.

use crate::log::{Answer, Cause, Event, Moment, Rejection, Reply};
use crate::restore::epoch;
use crate::restore::state::Reconciliation;
use crate::schedule::transition::Transition;
use crate::state::State;

impl State {
    /// Begins an epoch after a restore or a forced new cluster. What happened after the state was written is unknown.
    pub(crate) fn begin_epoch(&mut self, at: Moment, epoch: u64, cause: Cause) -> Reply {
        if epoch::base(epoch) <= self.tokens {
            return Err(Rejection::Refused(format!(
                "epoch {epoch} is not newer than the tokens that were granted already"
            )));
        }
        let earlier = std::mem::take(&mut self.reconciliation);
        let agents = self.agents.by_name.values().map(|agent| agent.join.instance.clone());
        let unreported = agents.map(|instance| (instance.agent, instance.incarnation)).collect();
        // Agents that an earlier epoch still waited for must also report its lost time.
        let before = if earlier.unreported.is_empty() { self.tokens } else { earlier.before };
        // A restore raises the version of older data in the same entry.
        let named_from =
            earlier.finally_named_from.filter(|index| *index == at.index || !earlier.unreported.is_empty());
        let runs = self.started;
        let evidence = earlier.evidence;
        let blank = earlier.blank;
        self.reconciliation =
            Reconciliation { epoch, before, runs, unreported, evidence, blank, ..Reconciliation::default() };
        self.reconciliation.finally_named_from = named_from;
        if self.rules().guards_steps() {
            self.reconciliation.began = at;
            self.reconciliation.unconfirmed = earlier.unconfirmed;
            self.contacts.forget_silences();
            self.services.doubt_all(at, epoch::base(epoch));
        }
        self.tokens = epoch::base(epoch);
        let waits_for: Vec<_> = self.reconciliation.unreported.keys().cloned().collect();
        self.transition_all(at, |transition| {
            transition.record(Event::EpochBegan { epoch, cause, waits_for: waits_for.clone() });
            transition.mark_attempts_begun();
            transition.pause_after_restore();
        });
        Ok(Answer::Done)
    }
}

impl Transition<'_> {
    /// A Begin may have been committed in the lost time, so any open attempt can have started.
    fn mark_attempts_begun(&mut self) {
        let at = self.at;
        let open = self.run.open.clone();
        for index in open {
            if let Some(attempt) = self.attempt(index).filter(|attempt| attempt.is_under_way()) {
                attempt.begun = attempt.begun.or(Some(at));
            }
        }
    }
}
