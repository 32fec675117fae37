//! Groups: steps whose work is done by their members, which are the items of a fan-out or the steps of a child plan.

use baton_plan::plan::{Action, StepIndex};

use crate::run::state::{Frame, Heading};
use crate::run::step::{Origin, Status, StepState};
use crate::schedule::transition::Transition;

/// The most steps of a run, so that a long list in an output cannot fill a coordinator's memory.
pub(crate) const MAX_NODES: usize = 50_000;
/// How deeply child plans can be nested.
pub(crate) const MAX_DEPTH: usize = 8;

impl Transition<'_> {
    /// Adds a step that waits for `unmet` others. With none, it is runnable at once.
    pub(super) fn add_node(&mut self, origin: Origin, unmet: usize) {
        let index = self.run.steps.len();
        let mut state = StepState::new(origin, unmet, self.at.index);
        state.runnable_ms = (unmet == 0).then(|| self.now_ms());
        self.run.steps.push(state);
        self.run.dirty_steps.mark_regions();
        if index >= self.version(0).plan.steps.len() {
            let name = self.name(index);
            if let Some(before) = self.run.named.insert(name, index) {
                self.inherit(index, before);
            }
        }
        if matches!(self.step(index).work.action, Action::Barrier(_)) {
            self.run.barriers.insert(index);
        }
        if unmet == 0 {
            self.mark_runnable(self.rank(index));
        }
    }

    /// Adds a frame with the steps of its plan.
    pub(crate) fn add_frame(&mut self, frame: Frame) {
        let number = self.run.frames.len();
        let first = frame.first;
        let parent = frame.parent;
        self.run.frames.push(frame);
        self.owe_finally(number);
        self.run.dirty_steps.mark_frame(number);
        self.run.dirty_steps.set_timeout(0, number);
        let needs: Vec<_> = self.version(number).plan.steps.iter().map(|step| step.needs.len()).collect();
        self.run.steps.reserve_exact(needs.len());
        for (definition, needs) in needs.iter().enumerate() {
            self.add_node(Origin { frame: number, definition, parent: None, item: None }, *needs);
        }
        if let Some(parent) = parent {
            self.state(parent).members = first..first + needs.len();
        }
    }

    /// Whether the step is a group. It makes no attempts of its own, even if it has no members yet.
    pub(crate) fn is_group(&self, index: StepIndex) -> bool {
        self.fans_out(index) || matches!(self.work(index).action, Action::Child(_))
    }

    /// Whether the step is a fan-out as a whole, not one of its items.
    pub(crate) fn fans_out(&self, index: StepIndex) -> bool {
        self.step(index).for_each.is_some() && self.run.steps[index].origin.item.is_none()
    }

    /// Reopens a failed group. Members that are done stay so; failed and canceled ones start over.
    pub(crate) fn reopen_group(&mut self, index: StepIndex) {
        self.set_status(index, Status::Running, None);
        if let Some(frame) = self.run.frame_of(index) {
            self.reopen_frame(frame);
        }
        self.reopen_members(self.run.steps[index].members.clone());
    }

    /// Lets a frame that has failed continue. Its time starts again.
    pub(crate) fn reopen_frame(&mut self, number: usize) {
        let now_ms = self.now_ms();
        let frame = &mut self.run.frames[number];
        (frame.heading, frame.ended, frame.timed_out, frame.reason) = (Heading::Through, false, false, None);
        frame.started_ms = now_ms;
        self.owe_finally(number);
        self.run.dirty_steps.mark_frame(number);
        self.run.dirty_steps.set_timeout(0, number);
    }

    /// Lets the failed and canceled steps among these start over.
    pub(crate) fn reopen_members(&mut self, members: std::ops::Range<StepIndex>) {
        for member in members.clone() {
            let state = &self.run.steps[member];
            // What is repeated with its branch begins when nothing of it is left to undo.
            if !matches!(state.status, Status::Failed | Status::Canceled)
                || state.done
                || state.repeat_after_undo
            {
                continue;
            }
            if !state.members.is_empty() { self.reopen_group(member) } else { self.start_over(member) }
        }
        // An escalation begins nothing in a plan that is failing, so it takes effect now.
        for member in members {
            if self.rules.escalates_retries() && self.was_skipped_by_mode(member) {
                self.reopen_skipped(member);
            }
        }
    }

    /// Lets a failed or canceled step be attempted again, with its counters reset.
    pub(crate) fn start_over(&mut self, index: StepIndex) {
        let barrier = matches!(self.step(index).work.action, Action::Barrier(_));
        let state = self.state(index);
        (state.failures, state.losses, state.not_before_ms) = (0, 0, 0);
        (state.gate, state.probing, state.deadline_ms) = (None, None, None);
        state.unwind = false;
        (state.first_ms, state.span) = (None, None);
        self.end_undo(index);
        self.set_status(index, Status::Waiting, None);
        if barrier {
            self.run.barriers.insert(index);
        }
    }
}
