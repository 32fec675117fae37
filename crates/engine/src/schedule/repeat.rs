//! Repeats a branch or a child plan from its first step. What must not happen twice is undone first, in reverse order of
//! the graph; only then does the first step begin again.

use std::collections::BTreeSet;
use std::ops::Range;

use baton_plan::plan::StepIndex;
use baton_plan::since::Rules;

use crate::log::{Direction, Event};
use crate::plans::versions::Plans;
use crate::run::scope;
use crate::run::state::{Heading, Run};
use crate::run::step::{Status, StepState};
use crate::schedule::doubt::may_repeat_effect;
use crate::schedule::transition::Transition;

impl StepState {
    /// Notes that no effect of earlier attempts counts any more: they were undone, or a person knows that they happen
    /// twice. After a failure, a probe is asked all the same.
    fn forget_effects(&mut self) {
        if matches!(self.status, Status::Undone | Status::Succeeded) {
            for attempt in &mut self.attempts {
                attempt.had_no_effect |= !attempt.idempotent;
            }
        }
    }
}

impl Run {
    /// Whether the step belonged to a group that has been repeated since: others have taken its place.
    pub fn is_replaced(&self, index: StepIndex) -> bool {
        let is_dropped =
            |index| self.holder(index).is_some_and(|holder| !self.steps[holder].members.contains(&index));
        self.chain(index).any(is_dropped)
    }

    /// Whether the run went on after the step, or after a group around it.
    pub(crate) fn went_past(&self, index: StepIndex) -> bool {
        self.chain(index).any(|index| self.steps[index].done)
    }

    /// Whether another attempt could repeat the effect of the last one, without a probe before it.
    pub(crate) fn may_repeat_unprobed(&self, plans: &Plans, index: StepIndex) -> bool {
        let work = scope::work(self, plans, index);
        work.probe.is_none() && may_repeat_effect(work, &self.steps[index])
    }

    /// Steps within these that may have taken effect, must not do so twice, and cannot be undone.
    pub(crate) fn irreversible(
        &self,
        plans: &Plans,
        rules: Rules,
        steps: &BTreeSet<StepIndex>,
    ) -> BTreeSet<StepIndex> {
        let mut open = Vec::from_iter(steps.iter().copied());
        let mut found = BTreeSet::new();
        while let Some(index) = open.pop() {
            let state = &self.steps[index];
            let acted = state.status == Status::Succeeded || state.may_have_acted();
            let mut doings = state.attempts.iter().filter(|attempt| attempt.direction == Direction::Do);
            let once = doings.any(|attempt| !attempt.idempotent);
            let stays = if acted {
                once && scope::undo(self, plans, index, rules).is_none()
            } else {
                // A step that has reported a failure is never undone.
                rules.repeats_undone_work()
                    && state.direction == Direction::Do
                    && self.went_past(index)
                    && self.may_repeat_unprobed(plans, index)
            };
            if state.members.is_empty() && stays {
                found.insert(index);
            }
            open.extend(state.members.clone());
        }
        found
    }

    /// The steps that a retry of these members does again: those that were undone, and those that were done after them.
    pub(crate) fn undone_work(&self, plans: &Plans, members: Range<StepIndex>) -> BTreeSet<StepIndex> {
        let (mut found, mut open) = (BTreeSet::new(), Vec::new());
        for index in members.filter(|index| !self.steps[*index].repeat_after_undo) {
            let state = &self.steps[index];
            match state.status {
                Status::Undone => open.push(index),
                Status::Failed | Status::Canceled if !state.done => {
                    found.extend(self.undone_work(plans, state.members.clone()));
                }
                _ => {}
            }
        }
        while let Some(index) = open.pop() {
            if !self.steps[index].repeat_after_undo && found.insert(index) {
                let later = scope::dependents(self, plans, index);
                open.extend(later.filter(|later| self.steps[*later].done && self.steps[*later].unwind));
            }
        }
        found
    }

    /// Whether a step that this one needs, or a part of it, was undone.
    pub(crate) fn branch_was_undone(&self, plans: &Plans, rules: Rules, index: StepIndex) -> bool {
        let state = &self.steps[index];
        let is_undone = |index: StepIndex| self.steps[index].status == Status::Undone;
        state.unwind
            || self.frame_of(index).is_some_and(|frame| self.frames[frame].heading == Heading::Unwinding)
            || scope::needs(self, plans, index).chain(state.members.clone()).any(is_undone)
            || rules.repeats_undone_work() && !self.undone_work(plans, state.members.clone()).is_empty()
    }
}

impl Transition<'_> {
    /// The step, and what was done for it alone.
    pub(crate) fn branch(&self, index: StepIndex) -> Vec<StepIndex> {
        let origin = &self.run.steps[index].origin;
        if origin.item.is_some() {
            return vec![index];
        }
        let first = self.run.frames[origin.frame].first;
        let branch = self.version(origin.frame).graph.branch_of(origin.definition);
        branch.into_iter().map(|definition| first + definition).collect()
    }

    /// Lets these steps be undone where they must not happen twice, and then done again.
    pub(crate) fn repeat(&mut self, steps: &[StepIndex]) {
        for index in steps {
            self.state(*index).repeat_after_undo = true;
            self.mark_for_undo(*index);
        }
        self.run.repeats = true;
    }

    /// Whether the effect of the step may stay while its branch is repeated, because doing it twice is harmless. It does
    /// not stay on top of something that will be undone.
    pub(super) fn stays_for_repetition(&self, index: StepIndex) -> bool {
        let state = &self.run.steps[index];
        let around = self.run.chain(index).any(|index| self.run.steps[index].repeat_after_undo);
        around
            && state.members.is_empty()
            && state.attempts.iter().all(|attempt| attempt.idempotent)
            && !self.undoes_more()
    }

    /// Whether an effect that must not happen twice is still to be undone.
    fn undoes_more(&self) -> bool {
        let mut open: Vec<_> = self.run.undoing.iter().copied().collect();
        while let Some(index) = open.pop() {
            let state = &self.run.steps[index];
            let once = state.attempts.iter().any(|attempt| !attempt.idempotent);
            if state.status != Status::Undone && once && self.undo_of(index).is_some() {
                return true;
            }
            open.extend(state.members.clone());
        }
        false
    }

    /// Begins the repetition once nothing of it is left to undo.
    pub(super) fn begin_repetition(&mut self) {
        if !self.run.repeats {
            return;
        }
        let again: Vec<_> =
            (0..self.run.steps.len()).filter(|index| self.run.steps[*index].repeat_after_undo).collect();
        let goes_back = |index: &StepIndex| self.run.undoing.contains(index) || self.run.open.contains(index);
        if again.iter().any(goes_back) {
            return;
        }
        self.run.repeats = false;
        // Meanwhile the run, or a plan in it, may have turned to another end.
        let goes_on = |index: &StepIndex| {
            self.run.chain(*index).all(|index| self.run.frame(index).heading == Heading::Through)
        };
        let (again, left): (Vec<_>, Vec<_>) = again.into_iter().partition(goes_on);
        left.into_iter().for_each(|index| self.state(index).repeat_after_undo = false);
        if again.is_empty() {
            return;
        }
        // A person left an undo out: its effect stays, and the step is not repeated.
        let stays = |index: &StepIndex| self.run.steps[*index].status == Status::UndoFailed;
        let steps = again.iter().filter(|index| !stays(index)).map(|index| self.name(*index)).collect();
        self.record(Event::RepetitionBegan { steps });
        for index in again.into_iter().rev() {
            self.state(index).repeat_after_undo = false;
            if self.run.steps[index].status != Status::UndoFailed {
                self.reset_to_waiting(index);
            }
        }
    }

    /// Gives a member of a repeated group the attempts of the one whose place it takes.
    pub(crate) fn inherit(&mut self, index: StepIndex, before: StepIndex) {
        self.state(before).forget_effects();
        self.state(index).attempts = std::mem::take(&mut self.state(before).attempts);
    }

    /// Lets a step that is done or undone begin again.
    pub(crate) fn reset_to_waiting(&mut self, index: StepIndex) {
        self.mark_left_to_do(index);
        let state = self.state(index);
        state.forget_effects();
        (state.direction, state.members, state.when) = (Direction::Do, 0..0, None);
        state.outputs = Default::default();
        self.start_over(index);
    }
}
