//! Lets a run continue as far as it can. This happens after every command.

use crate::run::index::dirty_steps::DirtySteps;
use crate::run::state::Run;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Lets the run continue as far as it can. True if it waits for something that other runs can release.
    pub(crate) fn settle(&mut self) -> bool {
        let mut is_blocked = false;
        self.refresh_dirty_steps();
        // Each pass can only end open steps or begin runnable ones, so the loop ends at the latest with the graph.
        loop {
            self.run.alarm_ms = None;
            if self.run.status.has_ended() {
                return false;
            }
            let before = self.progress();
            self.follow_services();
            self.follow_silence();
            is_blocked |= self.take_queued_locks();
            is_blocked |= self.check_open_steps();
            self.check_objective();
            self.check_plan_timeouts();
            self.check_barriers();
            self.follow_steady_check();
            self.follow_services();
            is_blocked |= self.grant_runnable_steps();
            self.keep_paused();
            is_blocked |= self.continue_undos();
            self.begin_repetition();
            self.note_own_blocker();
            self.update_stuck();
            self.end_drill_in_the_way();
            self.conclude();
            self.note_stall();
            if before == self.progress() {
                return is_blocked && !self.run.status.has_ended();
            }
        }
    }

    /// Keeps track of what must be checked. After a restore, that is everything each time.
    fn refresh_dirty_steps(&mut self) {
        if !self.run.dirty_steps.is_known() || !self.reconciliation.is_irrelevant_to(self.run) {
            let Run { steps, open, runnable, undoing, frames, .. } = &*self.run;
            *self.run.dirty_steps = DirtySteps::new(steps, open, runnable, undoing, frames.len());
        }
    }

    /// Counts that change whenever the run makes progress.
    fn progress(&self) -> (usize, usize, usize) {
        (self.run.timeline.len(), self.run.undoing.len(), self.run.open.len())
    }
}
