//! Ends a drill that a real run waits for, once the drill cannot continue without a person or an absent region.

use std::collections::BTreeSet;

use baton_plan::plan::StepIndex;

use crate::log::{Event, Outcome, RunStatus};
use crate::run::state::Heading;
use crate::run::step::Status;
use crate::run::view::summary::listed;
use crate::schedule::transition::Transition;
use crate::wording::Phrase;

impl Transition<'_> {
    /// Ends the drill as failed if nothing of it moves or can still act, except in regions that the real run isolates. What
    /// is not undone by then is named, and stays for a person.
    pub(crate) fn end_drill_in_the_way(&mut self) {
        if !self.run.precedence.yields() || self.run.heading() != Heading::Unwinding {
            return;
        }
        let open: Vec<_> = self.run.open.iter().copied().collect();
        let undoing: Vec<_> = self.run.undoing.iter().copied().collect();
        let is_next = |index: &StepIndex| {
            self.is_group(*index) && !self.run.open.contains(index) && self.may_undo(*index)
        };
        if open.is_empty() && undoing.is_empty()
            || undoing.iter().any(is_next)
            // The undo of a child plan has just added its steps, and only the next pass begins theirs.
            || undoing.iter().any(|index| !self.pass.was_to_undo(*index))
            || open.iter().any(|index| self.holds_up(*index))
        {
            return;
        }
        let stays = |index: &&StepIndex| {
            let state = &self.run.steps[**index];
            let acted = matches!(state.status, Status::Succeeded | Status::UndoFailed | Status::Undoing);
            let is_doubtful =
                state.current().is_some_and(|attempt| attempt.begun.is_some() && !attempt.had_no_effect);
            let has_undo = self.undo_of(**index).is_some();
            !self.is_group(**index) && (acted && has_undo || is_doubtful || state.may_have_acted())
        };
        let left: BTreeSet<_> =
            open.iter().chain(&undoing).filter(stays).map(|index| self.name(*index)).collect();
        let mut why = self.run.frames[0].reason.clone().unwrap_or_default();
        if !self.run.drill {
            why += "; it gave its locks to a recovery";
        }
        if !left.is_empty() {
            why = format!("{why}; not undone: {}", listed(&Vec::from_iter(left), ", "));
        }
        self.run.status = RunStatus::Running;
        self.set_heading(0, Heading::Failing, why.clone());
        self.record(Event::RunFailing { reason: why });
        // What is inside a group comes after it.
        for index in open.into_iter().rev() {
            let is_unknown = self.run.steps[index].current().is_some();
            self.end_attempt(index, Outcome::Unknown, None);
            let but = if is_unknown { "; whether this happened is not known" } else { "" };
            let why = if self.run.drill {
                Phrase::StoppedForRealRun.text(self.rules)
            } else {
                "the run gave its locks to a recovery"
            };
            self.fail(index, format!("{why}{but}"));
        }
        undoing.into_iter().for_each(|index| self.end_undo(index));
    }

    /// Whether the real run must wait for this step of the drill: it moves, or it may still act.
    fn holds_up(&mut self, index: StepIndex) -> bool {
        if self.is_group(index) {
            return false;
        }
        let state = &self.run.steps[index];
        let is_asked = state.probing.as_ref().is_some_and(|asked| asked.answer.is_none());
        let may_act = state.current().is_some_and(|attempt| !attempt.gone && !attempt.had_no_effect);
        let is_known = state.current().is_some_and(|attempt| attempt.is_under_way() && !attempt.lapsed);
        let region = state.region.clone().unwrap_or_default();
        let is_next = state.status == Status::Undoing && state.idle;
        if is_next {
            return self.agents.has_live_in(&region);
        }
        is_known || is_asked || may_act && !self.is_given_up(&region)
    }

    /// Nothing in the region can act any more, or the region is silent and the real run isolates it.
    fn is_given_up(&mut self, region: &str) -> bool {
        let is_left = self.run.precedence.is_left(region);
        let is_isolated =
            || self.rules.guards_steps() && self.contacts.isolated().keys().any(|(other, _)| other == region);
        if self.lost.contains_key(region) || is_left && is_isolated() {
            return true;
        }
        let loss = (0..self.run.frames.len()).find_map(|frame| self.version(frame).plan.region_loss.0);
        let Some(from_ms) = loss.and_then(|loss| self.contacts.silent_from(region, loss)) else {
            return false;
        };
        if from_ms > self.now_ms() {
            self.alarm_at(from_ms);
            return false;
        }
        is_left && !self.agents.has_live_in(region)
    }
}
