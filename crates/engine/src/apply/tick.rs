//! Applies `Tick`: continues the runs and automations whose deadline has passed.

use crate::log::{Answer, Moment, Reply};
use crate::state::State;

impl State {
    /// Continues every run that has reached a deadline.
    pub(crate) fn tick(&mut self, at: Moment) -> Reply {
        let due = self.alarms.iter().take_while(|(time_ms, _)| *time_ms <= at.stamp.time_ms);
        let due: Vec<_> = due.map(|(_, id)| id.clone()).collect();
        if !self.rules().takes_turns() {
            due.iter().for_each(|id| self.transition_and_wake(at, id, |_| ()));
        } else {
            for id in &due {
                self.hold_repetition(at, id);
                self.clear_drills_for(at, id);
            }
            // All of them continue before any wakes others: see `apply`.
            self.wake_after(at, |state| due.iter().for_each(|id| state.transition(at, id, |_| ())));
        }
        if self.automations.alarm_ms().is_some_and(|alarm_ms| alarm_ms <= at.stamp.time_ms) {
            self.review_automations(at);
        }
        Ok(Answer::Done)
    }
}
