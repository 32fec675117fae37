//! Guard rule 2: a step that needs a process with `lasts` begins, or is undone, only while that process runs.

use baton_plan::plan::{Action, StepIndex};

use crate::log::{Direction, Event};
use crate::run::reason::Reason;
use crate::run::scope;
use crate::run::step::{Signoff, Status};
use crate::schedule::blocker::Blocker;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;

/// A process that ends before any step has used it would otherwise be started without end.
const MAX_UNUSED_STARTS: usize = 2;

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
        let accepts = |said: &Signoff| said.at.index > newest.granted.index;
        if state.running_process().is_some() || state.is_passed_over() || state.approvals.iter().any(accepts)
        {
            return None;
        }
        if state.status.is_open() {
            return Some(Verdict::Wait(self.awaits_process(process)));
        }
        let may_restart = self.work(process).idempotent
            && self.leaves_room(process)
            && self.unused_starts(process) < MAX_UNUSED_STARTS;
        Some(if may_restart || state.status == Status::Waiting {
            Verdict::Restart(process)
        } else {
            Verdict::Ask { question: Reason::ProcessEnded(self.name(process)), about: process }
        })
    }

    /// Whether the limits of its plans let any other step run beside a process.
    fn leaves_room(&self, process: StepIndex) -> bool {
        let mut frames = self.run.frames_around(self.run.steps[process].origin.frame);
        frames.all(|frame| scope::limits(self.run, self.plans, frame).parallel != Some(1))
    }

    /// How often a process was started since a step that needs it last began.
    fn unused_starts(&self, process: StepIndex) -> usize {
        let needs_it = |index: &StepIndex| {
            scope::needed_processes(self.run, self.plans, *index).any(|need| need == process)
        };
        let attempts =
            (0..self.run.steps.len()).filter(needs_it).flat_map(|index| &self.run.steps[index].attempts);
        let used = attempts.filter(|attempt| attempt.begun.is_some()).map(|attempt| attempt.token).max();
        self.run.steps[process].attempts.iter().filter(|attempt| Some(attempt.token) > used).count()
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
