//! Records an outage of all coordinators, and a person's answer to whether data was restored during it.

use crate::log::{Answer, Cause, Moment, Rejection, Reply};
use crate::restore::epoch;
use crate::restore::state::Unconfirmed;
use crate::run::step::Attempt;
use crate::sabotage::{self, Bug};
use crate::schedule::transition::Transition;
use crate::schedule::wake::WakeScope;
use crate::state::State;

impl State {
    /// Notes that nobody led for a while. Agents that do not return may have been stopped meanwhile, so their silence is no
    /// loss. If all machines may have been put back, steps that must not be repeated wait until a person has said so.
    pub(crate) fn note_outage(&mut self, at: Moment, may_be_old: Option<i64>) -> Reply {
        let live = self.agents.by_name.values().filter(|agent| agent.live);
        let live: Vec<_> = live.map(|agent| agent.join.instance.agent.clone()).collect();
        for name in live {
            self.agents.change(&name, |agent| agent.stopped_ms = Some(at.stamp.time_ms));
        }
        let asks = !self.active.is_empty() && !sabotage::planted(Bug::TrustedCopy);
        if asks && let Some(since_wall_ms) = may_be_old {
            let runs = self.started;
            let tokens = self.tokens;
            self.reconciliation.unconfirmed = Some(Unconfirmed { runs, tokens, since_wall_ms });
            self.continue_active_runs(at);
        }
        Ok(Answer::Done)
    }

    /// Applies a person's decision about whether any machine was put back to an older copy. If so, no journal is complete: a new epoch
    /// begins, and steps that may have been done since the copy are probed, or decided by people.
    pub(crate) fn confirm_data(&mut self, at: Moment, restored: bool) -> Reply {
        if self.reconciliation.unconfirmed.take().is_none() {
            return Err(Rejection::Refused(
                "nothing waits for this answer: no run was under way when all coordinators started together"
                    .into(),
            ));
        }
        if restored {
            let epoch = epoch::after(self.reconciliation.epoch, self.tokens, at.stamp.wall_ms);
            self.begin_epoch(at, epoch, Cause::Restored)?;
            let agents = self.agents.by_name.values().map(|agent| &agent.join);
            let blank = agents.map(|join| (join.region.clone(), join.instance.clone())).collect();
            self.reconciliation.blank = blank;
            self.transition_all(at, |transition| transition.doubt_attempts());
        }
        self.continue_active_runs(at);
        Ok(Answer::Done)
    }

    /// Settles every active run again, and marks every agent as changed.
    pub(crate) fn continue_active_runs(&mut self, at: Moment) {
        for agent in self.agents.by_name.values_mut() {
            agent.changed = at.index;
        }
        *self.agents.touched = self.agents.by_name.keys().cloned().collect();
        self.transition_all(at, |_| ());
        self.wake_waiting_runs(at, WakeScope::Anything);
    }
}

impl Transition<'_> {
    /// Ends attempts that must not be repeated without an answer: the journal of their agent may be from before them.
    fn doubt_attempts(&mut self) {
        for index in self.run.open.clone() {
            let is_under_way = self.run.steps[index].attempt().is_some_and(Attempt::is_under_way);
            if self.work(index).idempotent || !is_under_way || self.is_group(index) {
                continue;
            }
            self.end_unreported(index, "its machine may have been restored from an older copy".into());
            self.release_step(index);
            if let Some(attempt) = self.attempt(index) {
                attempt.gone = true;
            }
        }
    }
}
