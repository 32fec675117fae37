//! Applies `baton run pause`: stops starting new steps.

use crate::log::{Moment, Rejection, Reply, Request, RunStatus, decided, reason_suffix};
use crate::state::State;

impl State {
    /// Pauses a run: nothing new starts, and steps under way continue.
    pub(super) fn pause_run(&mut self, at: Moment, request: &Request, id: &str, reason: &str) -> Reply {
        let run = self.run(id)?;
        if run.status == RunStatus::Paused {
            return decided(id);
        }
        if !run.is_on_course() {
            return Err(Rejection::Refused(format!(
                "the status of run `{id}` is {}; only a running one can be paused",
                run.status_text()
            )));
        }
        let text = format!("by {}{}", request.operator, reason_suffix(reason));
        self.transition_and_wake(at, id, |transition| transition.pause(text));
        decided(id)
    }
}
