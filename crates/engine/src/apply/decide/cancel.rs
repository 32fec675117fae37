//! Applies `baton run cancel`: ends a run, and stops the attempts that can safely be stopped.

use baton_plan::plan::StepIndex;

use crate::log::{
    AgentInstance, Direction, Event, Moment, Rejection, Reply, Request, RunStatus, SYSTEM_OPERATOR, decided,
    reason_suffix,
};
use crate::run::state::Heading;
use crate::run::step::{Attempt, Status};
use crate::schedule::transition::Transition;
use crate::state::State;

impl State {
    /// Cancels a run. An attempt that has begun ends only when its agent proves it (rule R10).
    pub(super) fn cancel_run(
        &mut self,
        at: Moment,
        request: &Request,
        id: &str,
        undo: bool,
        reason: &str,
    ) -> Reply {
        let run = self.run(id)?;
        if run.status.has_ended() {
            let word = run.status.word();
            return Err(Rejection::Refused(format!("run `{id}` has ended already: {word}")));
        }
        match run.heading() {
            Heading::Canceling if !undo => return decided(id),
            Heading::Unwinding if undo => return decided(id),
            Heading::Unwinding => {
                return Err(Rejection::Refused(format!(
                    "run `{id}` is being undone, and an undo cannot be canceled: wait for its end with `baton run \
                     wait {id}`; an undo that is stuck can be left out with `baton run skip {id} STEP --reason \"…\"`"
                )));
            }
            _ => {}
        }
        self.transition_and_wake(at, id, |transition| transition.cancel(&request.operator, undo, reason));
        decided(id)
    }

    /// Cancels a run by Baton's own decision, unless it has ended or is being undone already.
    pub(crate) fn cancel_unasked(&mut self, at: Moment, id: &str, undo: bool, reason: &str) {
        let _ = self.cancel_run(at, &Request::new("", SYSTEM_OPERATOR), id, undo, reason);
    }
}

impl Transition<'_> {
    fn cancel(&mut self, operator: &str, undo: bool, reason: &str) {
        let why = format!("canceled by {operator}{}", reason_suffix(reason));
        self.record(Event::RunCanceling { operator: operator.to_owned(), reason: reason.to_owned() });
        self.end_restore_pause();
        self.run.paused_by = None;
        if undo {
            self.unwind_frame(0, why);
        } else {
            self.run.status = RunStatus::Running;
            self.set_heading(0, Heading::Canceling, why);
            self.cancel_pending(0);
        }
        self.stop_open_attempts();
    }

    /// Stops the attempts that can safely be ended half-way.
    pub(crate) fn stop_open_attempts(&mut self) {
        for index in self.run.open.clone() {
            // Nobody would know what it has done if it were ended half-way.
            let goes_on = self.rules.cancels_gracefully()
                && !self.work(index).idempotent
                && !self.may_end_verb(index)
                && self.run.steps[index].attempt().is_some_and(Attempt::is_under_way);
            if !goes_on {
                self.stop(index);
            }
        }
    }

    /// Ends a wait at once, or tells the agent to end the attempt. An undo continues to its end, and a step with
    /// `lasts` that is ready as long as others need it.
    pub(crate) fn stop(&mut self, index: StepIndex) {
        let state = &self.run.steps[index];
        if state.direction == Direction::Undo || self.is_group(index) || state.is_holding() {
            return;
        }
        self.ask_to_stop(index);
    }

    /// Tells the agent to end the attempt, unless it was told before. Cancels a step that has no attempt.
    pub(crate) fn ask_to_stop(&mut self, index: StepIndex) {
        let status = self.run.steps[index].status;
        let Some(attempt) = self.attempt(index) else { return self.cancel_step(index) };
        if status != Status::Running || !attempt.is_under_way() || attempt.stopping {
            return;
        }
        let (agent, attempt) = (attempt.instance.agent.clone(), attempt.number);
        self.stop_attempt(index);
        let step = self.name(index);
        let direction = self.direction(index);
        self.record(Event::StopAsked { step, attempt, agent, direction });
    }

    /// Tells the agent to end the attempt, even if the run has given it up.
    pub(crate) fn stop_attempt(&mut self, index: StepIndex) {
        let Some(attempt) = self.attempt(index) else { return };
        attempt.stopping = true;
        let instance = AgentInstance::clone(&attempt.instance);
        self.agents.touch(&instance, self.at.index);
    }
}
