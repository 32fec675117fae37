//! Ends faults when the cluster has real trouble, or when people forbid them.

use baton_plan::native::FAULT_RESOURCE;
use baton_plan::plan::StepIndex;

use crate::log::Moment;
use crate::run::reason::Reason;
use crate::run::scope;
use crate::run::state::Run;
use crate::run::step::{Attempt, Status};
use crate::schedule::transition::Transition;
use crate::state::State;

impl State {
    /// Ends all faults while they are forbidden. This includes those that the entry has just granted, of which no agent
    /// has been told.
    pub(crate) fn end_forbidden_faults(&mut self, at: Moment) {
        while let Some((run, index)) = self.next_active_fault()
            && let Some(ban) = self.fault_ban(at)
        {
            self.transition_and_wake(at, &run, |transition| transition.end_fault(index, ban));
        }
    }

    /// A fault that is granted and has not been told to end.
    fn next_active_fault(&self) -> Option<(String, StepIndex)> {
        let is_active = |(run, index): &&(String, StepIndex)| {
            let run = &self.runs[run];
            let is_open = |attempt: &Attempt| attempt.is_under_way() && !attempt.stopping;
            scope::work(run, &self.plans, *index).is_fault()
                && run.steps[*index].status == Status::Running
                && run.steps[*index].current().is_some_and(is_open)
        };
        self.resources.by_name.get(FAULT_RESOURCE)?.drawn.keys().find(is_active).cloned()
    }

    /// Why no fault may run now.
    fn fault_ban(&self, at: Moment) -> Option<Reason> {
        let reason = if let Some(reason) = self.automations.off_reason() {
            reason
        } else if self.resources.by_name.get(FAULT_RESOURCE).is_some_and(|resource| resource.set == Some(0)) {
            format!("the capacity of `{FAULT_RESOURCE}` was set to 0")
        } else if let Some((region, _)) = self.contacts.by_region().iter().find(|(_, one)| one.is_silent) {
            format!("region {region} is silent")
        } else {
            return Some(Reason::RealRun(self.real_run(at)?.id.clone()));
        };
        Some(reason.into())
    }

    /// A real run that is under way, or that began and ended in this entry.
    fn real_run(&self, at: Moment) -> Option<&Run> {
        let is_real = |run: &&Run| {
            let is_recent = !run.status.has_ended() || run.started.index == at.index;
            !run.drill && !run.kind().is_unlisted() && run.is_due(at.stamp.wall_ms) && is_recent
        };
        self.active.iter().chain(&*self.touched).filter_map(|id| Some(&**self.runs.get(id)?)).find(is_real)
    }
}

impl Transition<'_> {
    fn end_fault(&mut self, index: StepIndex, reason: Reason) {
        let Some(attempt) = self.attempt(index) else { return };
        if attempt.begun.is_none() {
            self.withdraw(index, &reason.to_string());
            return self.fail(index, format!("no fault may begin now: {reason}"));
        }
        // A drill may expect that its fault starts a recovery. After any other ban, the fault has proven nothing.
        attempt.is_aborted = !(matches!(reason, Reason::RealRun(_)) && attempt.is_ready());
        self.release_lasting(index, reason);
    }
}
