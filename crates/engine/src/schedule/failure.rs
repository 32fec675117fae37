//! Applies a plan's policy for failures.

use baton_plan::plan::{OnFailure, StepIndex};
use baton_plan::size;

use crate::legacy::Worded;
use crate::log::{Direction, Event, RunStatus};
use crate::run::reason::Reason;
use crate::run::scope;
use crate::run::state::Heading;
use crate::run::step::Status;
use crate::schedule::transition::Transition;

/// The longest reason of a failure. Every plan around the step repeats it.
const MAX_REASON_BYTES: usize = 32 << 10;

impl Transition<'_> {
    /// Ends a step, or its undo, as failed for good. The plan says what that means for the run.
    pub(crate) fn fail(&mut self, index: StepIndex, reason: impl Into<Reason>) {
        let mut reason = reason.into();
        let mut text = reason.sentence(self.rules);
        if self.rules.limits_sizes() && text.len() > MAX_REASON_BYTES {
            size::cut(&mut text, MAX_REASON_BYTES);
            reason = text.clone().into();
        }
        self.release_step(index);
        if self.direction(index) == Direction::Undo {
            return self.fail_undo(index, reason);
        }
        self.set_status(index, Status::Failed, Some(reason));
        let is_item = self.run.steps[index].origin.item.is_some();
        let step = self.name(index);
        let optional = scope::is_optional(self.run, self.plans, index);
        let goes_on = optional && !is_item;
        self.record(Event::StepFailed { step: step.clone(), reason: text.clone(), optional: goes_on });
        // The failure of an item is judged when its whole fan-out ends.
        if let Some(fan_out) = self.run.steps[index].origin.parent.filter(|_| is_item) {
            return self.halt_items(fan_out);
        }
        if optional {
            self.run.exceptions += 1;
            return self.mark_done(index);
        }
        let frame = self.run.steps[index].origin.frame;
        if self.run.frames[frame].heading == Heading::Through {
            let why = format!("step {step} failed: {text}");
            let policy = self.step(index).on_failure;
            self.apply_policy(frame, policy, Some(index), why);
            self.stop_after_failed_check(index);
        }
    }

    /// Carries out what the plan says about a failure.
    pub(super) fn apply_policy(
        &mut self,
        frame: usize,
        policy: OnFailure,
        step: Option<StepIndex>,
        why: String,
    ) {
        match policy {
            OnFailure::Continue => {}
            OnFailure::Pause => {
                let pauses = self.run.status == RunStatus::Running;
                self.pause(why);
                if pauses {
                    self.run.paused_by = step;
                }
            }
            OnFailure::Undo => self.unwind_frame(frame, why),
            OnFailure::UndoBranch => match step {
                // Other steps may have used a process that was ready, so its branch was not done for it alone.
                Some(index) if self.run.steps[index].attempts.iter().any(|attempt| attempt.is_ready()) => {}
                Some(index) => self.unwind_branch(index),
                None => self.unwind_frame(frame, why),
            },
            OnFailure::Stop => {
                self.set_heading(frame, Heading::Failing, why.clone());
                self.record(Event::RunFailing { reason: why });
                self.cancel_pending(frame);
            }
        }
    }

    /// Changes which end a frame, and the child plans inside it, are heading for.
    pub(crate) fn set_heading(&mut self, frame: usize, heading: Heading, why: String) {
        self.run.frames[frame].heading = heading;
        self.run.dirty_steps.mark_frame(frame);
        self.run.frames[frame].reason = Some(why.clone());
        if frame == 0 {
            self.run.reason = Some(why);
        }
        self.set_inner_headings(frame, heading);
    }

    /// Gives the child plans inside a frame the same heading.
    pub(super) fn set_inner_headings(&mut self, frame: usize, heading: Heading) {
        // An undo cannot be canceled.
        let keeps_undos =
            self.run.frames[frame].heading == Heading::Canceling && self.rules.keeps_child_undos();
        for inner in frame + 1..self.run.frames.len() {
            let Some(parent) = self.run.frames[inner].parent else { continue };
            if keeps_undos && self.run.frames[inner].heading == Heading::Unwinding {
                continue;
            }
            if !self.run.frames[inner].ended && self.run.is_within(parent, frame) {
                self.run.frames[inner].heading = heading;
                self.run.dirty_steps.mark_frame(inner);
            }
        }
    }
}
