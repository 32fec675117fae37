//! Decides whether an agent may begin an attempt.

use baton_plan::plan::StepIndex;

use crate::log::{AgentInstance, Answer, AttemptKey, AttemptResult, Event, Moment, Rejection, Reply};
use crate::run::step::Status;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;
use crate::state::State;

impl State {
    /// Lets an attempt begin. Its agent may act only on the committed answer (rule R2).
    pub(crate) fn begin(&mut self, at: Moment, instance: &AgentInstance, key: &AttemptKey) -> Reply {
        let index = self.locate(key)?;
        let state = &self.runs[&key.run].steps[index];
        let granted = state.attempt().filter(|attempt| attempt.token == key.token);
        let current = granted
            .filter(|attempt| *attempt.instance == *instance && attempt.is_under_way() && !attempt.lapsed);
        if current.is_some_and(|attempt| self.reconciliation.withholds(&self.runs[&key.run], attempt)) {
            return Err(Rejection::NotCurrent(self.reconciliation.reason().to_string()));
        }
        let Some(attempt) = current else {
            let foreign = granted.is_some_and(|attempt| *attempt.instance != *instance);
            let why = if foreign { "is not this agent's" } else { "was taken back" };
            if !foreign {
                self.end_verb(at, key, false);
            }
            return Err(Rejection::NotCurrent(format!(
                "attempt {} of step `{}` {why}; it must not begin",
                key.attempt, key.step
            )));
        };
        if attempt.reversal.is_some() {
            let ending = AttemptResult::default();
            self.transition_and_wake(at, &key.run, |transition| {
                transition.handle_attempt_end(index, &ending)
            });
            return Err(Rejection::NotCurrent(
                "its token may have been granted for the opposite action".into(),
            ));
        }
        // An attempt can count as begun before its agent has asked: an idempotent one, because older agents do not ask, and
        // any that is older than a restore. An agent that asks has not started it.
        let is_assumed = |begun: Moment| {
            attempt.idempotent && attempt.is_assumed_begun() || begun.index <= self.reconciliation.began.index
        };
        if attempt.begun.is_some_and(|begun| !(self.rules().guards_steps() && is_assumed(begun))) {
            return Ok(Answer::Begun);
        }
        if self.rules().guards_steps() {
            self.transition_and_wake(at, &key.run, |transition| transition.begin(index, key))
        } else {
            self.transition(at, &key.run, |transition| transition.begin(index, key))
        }
    }
}

impl Transition<'_> {
    /// Records the start of the newest attempt, or takes it back if the guard objects now.
    fn begin(&mut self, index: StepIndex, key: &AttemptKey) -> Reply {
        let is_allowed = !self.rules.guards_steps() || self.guard(index) == Verdict::Go;
        let at = self.at;
        let Some(attempt) = self.attempt(index) else { return Ok(Answer::Begun) };
        attempt.begun = is_allowed.then_some(at);
        let agent = attempt.instance.agent.clone();
        if !is_allowed {
            let why = "one of its conditions has changed since it was granted";
            self.withdraw(index, why);
            if self.run.steps[index].status == Status::Waiting && !self.is_going_forward(index) {
                self.cancel_step(index);
            }
            return Err(Rejection::NotCurrent(format!("step `{}` must not begin: {why}", key.step)));
        }
        self.note_verb_begun(index);
        let direction = self.direction(index);
        self.record(Event::StepBegun {
            step: key.step.clone(),
            attempt: key.attempt,
            token: key.token,
            agent,
            direction,
        });
        Ok(Answer::Begun)
    }
}
