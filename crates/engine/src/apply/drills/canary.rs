//! Keeps the requests of a drill's canary in its run.

use baton_plan::automation::Drill;

use crate::clients::Trace;
use crate::drills::canary::DrillCanary;
use crate::log::{Answer, Moment, Rejection, Reply};
use crate::run::scope;
use crate::run::state::{Heading, Run};
use crate::run::step::Status;
use crate::state::State;

impl State {
    /// The runs whose canary is sent now.
    pub fn drill_canaries(&self) -> impl Iterator<Item = (&str, &DrillCanary)> {
        self.active_runs().filter_map(|run| Some((run.id.as_str(), self.sent_canary(run)?)))
    }

    /// A canary is sent from the beginning of `canary-before` until the end of `canary-after`.
    fn sent_canary<'a>(&self, run: &'a Run) -> Option<&'a DrillCanary> {
        let canary = run.drill_checks.as_ref()?.canary()?;
        let status = |name: &str| Some(run.steps[scope::version(run, &self.plans, 0).step(name)?].status);
        let is_sent = matches!(status(Drill::CANARY_BEFORE_STEP)?, Status::Running | Status::Succeeded)
            && matches!(status(Drill::CANARY_AFTER_STEP)?, Status::Waiting | Status::Running);
        (is_sent && run.ended.is_none() && run.heading() == Heading::Through).then_some(canary)
    }

    pub(crate) fn record_trace(&mut self, at: Moment, id: &str, sender: &str, trace: &Trace) -> Reply {
        if self.runs.get(id).and_then(|run| self.sent_canary(run)).is_none() {
            return Err(Rejection::NotCurrent(format!("the canary of {id} has ended")));
        }
        self.transition_and_wake(at, id, |transition| {
            transition.run.drill_checks.iter_mut().for_each(|checks| checks.note_trace(sender, trace));
        });
        Ok(Answer::Done)
    }
}
