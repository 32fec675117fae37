//! Records the answer of a probe.

use crate::log::{AgentInstance, Answer, AttemptKey, Event, Moment, ProbeAnswer, Reply};
use crate::state::State;

impl State {
    /// Records the answer of a probe. Only the answer to the current question counts.
    pub(crate) fn answer_probe(
        &mut self,
        at: Moment,
        instance: &AgentInstance,
        key: &AttemptKey,
        answer: ProbeAnswer,
        reason: &str,
    ) -> Reply {
        let index = self.locate(key)?;
        let question = self.runs[&key.run].steps[index].probing.as_ref();
        let awaited = question.is_some_and(|asked| {
            asked.token == key.token && asked.instance == *instance && asked.answer.is_none()
        });
        if !awaited {
            return Ok(Answer::Recorded);
        }
        self.transition_and_wake(at, &key.run, |transition| {
            if let Some(question) = transition.state(index).probing.as_mut() {
                question.answer = Some(answer);
            }
            transition.agents.release(instance, key.token, at.index);
            let step = transition.name(index);
            let direction = transition.direction(index);
            let attempt = key.attempt;
            let reason = reason.to_owned();
            transition.record(Event::ProbeAnswered { step, attempt, answer, reason, direction });
            transition.renew_isolation(index);
        });
        Ok(Answer::Recorded)
    }
}
