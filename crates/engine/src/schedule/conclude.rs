//! Ends plans, child plans and runs.

use baton_plan::plan::StepIndex;

use crate::log::{Event, RunStatus};
use crate::run::forecast::Objective;
use crate::run::reason::Reason;
use crate::run::state::Heading;
use crate::run::step::Status;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Ends every frame that has nothing open and nothing left to begin, the innermost first.
    pub(crate) fn conclude(&mut self) {
        let mut end = self.run.frames.len();
        let mut paused = Vec::new();
        while let Some(frame) = self.run.dirty_steps.take_frame(end) {
            end = frame;
            if !self.run.frames[frame].ended {
                self.conclude_frame(frame);
                paused.extend((self.run.status == RunStatus::Paused).then_some(frame));
            }
        }
        // They may end once the run is resumed.
        paused.into_iter().for_each(|frame| self.run.dirty_steps.mark_frame(frame));
    }

    fn conclude_frame(&mut self, frame: usize) {
        let first = self.run.frames[frame].first;
        let nodes = first..first + self.version(frame).plan.steps.len();
        // A person can let a step be undone whose own plan has ended already. The run waits for that.
        let within = match frame {
            0 if self.rules.completes_undos() => 0..self.run.steps.len(),
            _ => nodes.clone(),
        };
        let busy = self.run.open.range(within.clone()).next().is_some()
            || self.run.undoing.range(within).next().is_some();
        if busy {
            return;
        }
        let waiting = |index: &StepIndex| self.run.steps[*index].status == Status::Waiting;
        let waiting: Vec<_> = nodes.clone().filter(waiting).collect();
        let failed = self.failed_step(nodes);
        let status = match self.run.frames[frame].heading {
            Heading::Canceling => RunStatus::Canceled,
            Heading::Failing => RunStatus::Failed,
            Heading::Unwinding if frame == 0 => self.end_restoring(),
            Heading::Unwinding => RunStatus::Undone,
            Heading::Through
                if self.run.status == RunStatus::Paused && !(waiting.is_empty() && failed.is_none()) =>
            {
                return;
            }
            Heading::Through => match failed {
                None if waiting.is_empty() => RunStatus::Succeeded,
                None => return,
                Some(_) if waiting.iter().any(|index| self.can_still_move(*index)) => return,
                Some(failed) => {
                    let why = format!("step {} failed", self.name(failed));
                    self.set_heading(frame, Heading::Failing, why);
                    self.cancel_pending(frame);
                    RunStatus::Failed
                }
            },
        };
        if !(frame == 0 && status == RunStatus::Succeeded && self.begin_restoring()) {
            self.end_frame(frame, status);
        }
    }

    /// Whether a waiting step can still begin. A failure before it can make that impossible.
    fn can_still_move(&self, index: StepIndex) -> bool {
        self.run.steps[index].unmet == 0 || self.run.barriers.contains(&index) && self.has_moving_need(index)
    }

    fn has_moving_need(&self, index: StepIndex) -> bool {
        self.needs(index)
            .any(|need| !self.run.steps[need].status.is_settled() && self.run.steps[need].unmet == 0)
    }

    /// The first of these steps that failed and is not optional. It still counts as failed if its branch was undone.
    fn failed_step(&self, mut nodes: std::ops::Range<StepIndex>) -> Option<StepIndex> {
        nodes.find(|index| {
            let state = &self.run.steps[*index];
            !state.done && matches!(state.status, Status::Failed | Status::Undone | Status::UndoFailed)
        })
    }

    fn end_frame(&mut self, frame: usize, status: RunStatus) {
        self.run.frames[frame].ended = true;
        let Some(parent) = self.run.frames[frame].parent else { return self.end(status) };
        if self.run.steps[parent].status != Status::Running {
            return;
        }
        let why = self.run.frames[frame].reason.clone().unwrap_or_default();
        match status {
            RunStatus::Succeeded => match self.outputs_of(parent, frame) {
                Ok(outputs) => {
                    self.state(parent).outputs = outputs.into();
                    self.succeed(parent, None);
                }
                Err(reason) => self.fail(parent, reason),
            },
            RunStatus::Canceled => self.cancel_step(parent),
            RunStatus::Undone => self.fail(parent, Reason::ChildUndone(why)),
            _ => self.fail(parent, why),
        }
    }

    fn end(&mut self, status: RunStatus) {
        debug_assert!(self.run.status.may_become(status));
        self.end_restore_pause();
        if status != RunStatus::Failed {
            self.contacts.forget_inherited(&self.run.id);
        }
        self.end_moves(status);
        let task = self.task();
        let maintains = task.as_ref().is_some_and(|(_, task)| task.is_for_restart);
        self.end_task(status);
        self.note_in_outages(task);
        self.run.status = status;
        self.run.ended = Some(self.at);
        if status == RunStatus::Succeeded {
            // Otherwise the time of a later undo would count against the objective.
            if self.rules.credits_drills() && self.run.objective.is_open() {
                self.run.objective = Objective::Kept;
            }
            let reason = match maintains && self.rules.names_failed_maintenance() {
                true => "with exceptions: `maintain` has failed, or its host has rebooted",
                false => "with exceptions",
            };
            self.run.reason = (self.run.exceptions > 0).then(|| reason.to_owned());
        } else if status == RunStatus::Undone {
            self.name_remaining_effects();
        }
        let reason = self.run.reason.clone();
        self.record(Event::RunEnded { status, reason });
        if self.rules.guards_steps() {
            for index in self.isolating_steps() {
                if self.run.steps[index].probing.as_ref().is_some_and(|asked| asked.answer.is_none()) {
                    self.drop_probing(index);
                }
            }
            self.run.queued = false;
            self.record_work();
        }
        let owner = self.owner(None);
        self.locks.release(&self.run.locks, &owner);
    }

    /// Names the undos that failed and were skipped, in the reason of an undone run.
    fn name_remaining_effects(&mut self) {
        let names: Vec<_> = self.run.steps_in(Status::UndoFailed).map(|index| self.name(index)).collect();
        if !names.is_empty() {
            let why = self.run.reason.take().unwrap_or_default();
            self.run.reason = Some(format!("with exceptions, not undone: {}; {why}", names.join(", ")));
        }
    }
}
