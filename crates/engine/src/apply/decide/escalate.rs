//! Applies `baton run escalate`: switches a run or a step to the ungraceful mode.

use baton_plan::plan::{Setting, StepIndex};

use crate::log::{Direction, Event, Mode, Moment, Rejection, Reply, Request, decided};
use crate::run::legacy::reads_mode;
use crate::run::reason::Reason;
use crate::run::scope;
use crate::run::state::Run;
use crate::run::step::Status;
use crate::sabotage::{self, Bug};
use crate::schedule::transition::Transition;
use crate::state::State;

impl State {
    /// Treats the old side as gone from now on, in the whole run or in one step and everything inside it.
    pub(crate) fn escalate(
        &mut self,
        at: Moment,
        request: &Request,
        id: &str,
        step: Option<&str>,
        reason: &str,
    ) -> Reply {
        let run = self.run(id)?;
        if run.status.has_ended() {
            let word = run.status.word();
            return Err(Rejection::Refused(format!("run `{id}` has ended already: {word}")));
        }
        let index = step.map(|step| self.find_step(run, step)).transpose()?;
        if run.mode == Mode::Ungraceful
            || index.is_some_and(|index| scope::mode(run, index) == Mode::Ungraceful)
        {
            return decided(id);
        }
        if let Some(index) = index.filter(|index| run.steps[*index].status.is_settled()) {
            let step = step.unwrap_or_default();
            let word = run.steps[index].status.word();
            return Err(Rejection::Refused(format!("step `{step}` of run `{id}` has ended already: {word}")));
        }
        if let Some((index, other)) = index.and_then(|index| Some((index, self.replacement(run, index)?))) {
            let [step, other] = [index, other].map(|index| scope::name(run, &self.plans, index));
            return Err(Rejection::Refused(format!(
                "escalating only step `{step}` would leave it out without doing `{other}`, which an ungraceful run does \
                 instead; escalate the whole run with `baton run escalate {id}`"
            )));
        }
        self.transition_and_wake(at, id, |transition| {
            if index.is_none() && transition.rules.guards_steps() {
                transition.run.guard.confirm(Some(at.index));
            }
            transition.escalate(index, &request.operator, reason.to_owned())
        });
        decided(id)
    }

    /// If only graceful runs do this step: a step outside of it that only ungraceful runs do, such as a fence.
    fn replacement(&self, run: &Run, index: StepIndex) -> Option<StepIndex> {
        let is_only_in = |index: StepIndex, mode: Setting, other: Setting| {
            let modes = &scope::step(run, &self.plans, index).modes;
            modes.contains(&mode) && !modes.contains(&other)
        };
        if !self.rules().follows_mode() || !is_only_in(index, Setting::Graceful, Setting::Ungraceful) {
            return None;
        }
        (0..run.steps.len()).find(|other| {
            is_only_in(*other, Setting::Ungraceful, Setting::Graceful)
                && scope::mode(run, *other) == Mode::Graceful
                && !run.chain(*other).any(|outer| outer == index)
        })
    }
}

impl Transition<'_> {
    /// Treats the old side as gone from now on, within a step or in the whole run.
    pub(crate) fn escalate(&mut self, within: Option<StepIndex>, operator: &str, reason: String) {
        self.record(Event::Escalated {
            step: within.map(|index| self.name(index)),
            operator: operator.to_owned(),
            reason,
        });
        match within {
            Some(index) => self.state(index).escalated = true,
            None => self.run.mode = Mode::Ungraceful,
        }
        self.follow_escalation(within);
    }

    /// Applies an escalation to steps under way that would be done differently in the new mode. Waits, questions and
    /// attempts that have not begun start over. Idempotent attempts are stopped; others continue to their end.
    fn follow_escalation(&mut self, within: Option<StepIndex>) {
        for index in 0..self.run.steps.len() {
            let concerned = within.is_none_or(|within| self.run.chain(index).any(|one| one == within));
            let state = &self.run.steps[index];
            if !concerned || state.direction == Direction::Undo {
                continue;
            }
            if self.was_skipped_by_mode(index) {
                self.reopen_skipped(index);
                continue;
            }
            match state.status {
                Status::Waiting => self.state(index).not_before_ms = 0,
                Status::Running | Status::AwaitingApproval if self.differs_by_mode(index) => {
                    self.restart_in_new_mode(index);
                }
                _ => {}
            }
        }
    }

    /// Whether only the earlier mode left the step out. What a person skipped stays so.
    pub(crate) fn was_skipped_by_mode(&self, index: StepIndex) -> bool {
        let state = &self.run.steps[index];
        let step = self.step(index);
        let by_condition =
            state.when == Some(false) && step.when.as_ref().is_some_and(|when| reads_mode(when, self.rules));
        self.rules.follows_mode()
            && !sabotage::planted(Bug::LeftOutForGood)
            && state.status == Status::Skipped
            && state.origin.item.is_none()
            && state.attempts.is_empty()
            && !self.run.frames[state.origin.frame].ended
            && self.is_going_forward(index)
            && scope::is_in_mode(self.run, self.plans, index, self.rules)
            && (by_condition || state.has_reason(&Reason::NotInMode))
    }

    /// Does a step that the earlier mode left out. If something that needs it has begun, the step would come too late.
    pub(crate) fn reopen_skipped(&mut self, index: StepIndex) {
        let has_begun = |index: StepIndex| {
            let state = &self.run.steps[index];
            !matches!(state.status, Status::Waiting | Status::Skipped | Status::Canceled)
                || state.attempts.iter().any(|attempt| attempt.begun.is_some())
        };
        if let Some(begun) = self.dependents(index).find(|index| has_begun(*index)) {
            let begun = self.name(begun);
            let why =
                format!("it was left out before the run was escalated, and {begun} has begun without it");
            self.set_reason(index, why);
            return;
        }
        self.take_back_skip(index);
    }

    fn differs_by_mode(&self, index: StepIndex) -> bool {
        let unwanted = !scope::is_in_mode(self.run, self.plans, index, self.rules);
        unwanted || scope::variant(self.run, self.plans, index) != self.run.steps[index].variant
    }

    fn restart_in_new_mode(&mut self, index: StepIndex) {
        if self.is_group(index) {
            return;
        }
        let idempotent = self.work(index).idempotent;
        match self.run.steps[index].current() {
            None => {
                self.state(index).deadline_ms = None;
                self.state(index).not_before_ms = 0;
                self.set_status(index, Status::Waiting, None);
            }
            Some(attempt) if attempt.is_under_way() && attempt.begun.is_none() => {
                self.withdraw(index, "the run was escalated");
            }
            Some(_) if idempotent => self.stop(index),
            Some(_) => {}
        }
    }
}
