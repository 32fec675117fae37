//! Decides whether an agent may begin an attempt.

use crate::log::{AgentInstance, Answer, AttemptKey, Event, Moment, Rejection, Reply};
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
            return Err(Rejection::NotCurrent(format!(
                "attempt {} of step `{}` {why}; it must not begin",
                key.attempt, key.step
            )));
        };
        if attempt.begun.is_none() {
            let step = key.step.clone();
            let agent = instance.agent.clone();
            let direction = state.direction;
            let event = Event::StepBegun { step, attempt: key.attempt, token: key.token, agent, direction };
            self.transition(at, &key.run, |transition| {
                if let Some(attempt) = transition.attempt(index) {
                    attempt.begun = Some(at);
                }
                transition.record(event);
            });
        }
        Ok(Answer::Begun)
    }
}
