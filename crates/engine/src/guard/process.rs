//! Guard rule 2: a step that needs a process with `lasts` begins, or is undone, only while that process runs.

use baton_plan::plan::{Action, StepIndex};

use crate::guard::verdict::Verdict;
use crate::log::{Direction, Event};
use crate::run::reason::Reason;
use crate::run::schedule::blocker::Blocker;
use crate::run::schedule::transition::Transition;
use crate::run::scope;
use crate::run::step::{Signoff, Status};

impl Transition<'_> {
    /// Objects if a process that the step needs does not run.
    pub(super) fn judge_processes(&self, index: StepIndex) -> Option<Verdict> {
        if self.work(index).action == Action::Noop {
            return None;
        }
        scope::needed_processes(self.run, self.plans, index).find_map(|process| self.judge_process(process))
    }

    fn judge_process(&self, process: StepIndex) -> Option<Verdict> {
        let state = &self.run.steps[process];
        let newest = state.attempt()?;
        let is_given_up = state.status == Status::Skipped || state.status == Status::Failed && state.done;
        let accepts = |said: &Signoff| said.at.index > newest.granted.index;
        if state.running_process().is_some() || is_given_up || state.approvals.iter().any(accepts) {
            return None;
        }
        if state.status.is_open() {
            return Some(Verdict::Wait(self.awaits_process(process)));
        }
        // A process that was started again in vain would be started without end.
        let is_unused =
            || self.run.steps.iter().flat_map(|step| step.attempt()).all(|other| other.token <= newest.token);
        let may_restart = self.work(process).idempotent && !(state.attempts.len() > 1 && is_unused());
        Some(if may_restart || state.status == Status::Waiting {
            Verdict::Restart(process)
        } else {
            Verdict::Ask { question: Reason::ProcessEnded(self.name(process)), about: process }
        })
    }

    pub(super) fn awaits_process(&self, process: StepIndex) -> Blocker {
        Blocker::Guard(format!("it waits for the process of {}", self.name(process)).into())
    }

    /// Starts a process again.
    pub(super) fn restart_process(&mut self, process: StepIndex) -> Result<(), Blocker> {
        if self.run.steps[process].status != Status::Waiting {
            self.mark_left_to_do(process);
            let state = self.state(process);
            (state.failures, state.losses, state.first_ms) = (0, 0, None);
            let reason = "its process has ended, and is needed again";
            self.set_status(process, Status::Waiting, Some(reason.into()));
            let attempt = self.run.steps[process].attempts.len() as u32;
            self.record(Event::StepRetrying {
                step: self.name(process),
                attempt,
                after_ms: 0,
                reason: reason.into(),
                direction: Direction::Do,
            });
        }
        // Nothing else grants a step in a plan that is being undone.
        if self.is_going_forward(process) { Ok(()) } else { self.grant_to_agent(process) }
    }
}
