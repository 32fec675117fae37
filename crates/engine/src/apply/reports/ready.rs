//! Records that the process of a step with `lasts` is ready.

use std::collections::BTreeMap;

use crate::log::{AgentInstance, Answer, AttemptKey, Moment, Reply};
use crate::run::scope;
use crate::run::step::{Attempt, Status};
use crate::state::State;

impl State {
    /// Whether the attempt is not yet known to be ready. An agent repeats that message as long as the process runs.
    pub fn awaits_ready(&self, instance: &AgentInstance, key: &AttemptKey) -> bool {
        let Ok(index) = self.locate(key) else { return false };
        let run = &self.runs[&key.run];
        let is_starting = |attempt: &Attempt| {
            attempt.token == key.token
                && *attempt.instance == *instance
                && attempt.begun.is_some()
                && attempt.is_under_way()
                && !attempt.stopping
                && !attempt.is_ready()
        };
        run.steps[index].status == Status::Running
            && run.steps[index].current().is_some_and(is_starting)
            && scope::lasts_ms(run, &self.plans, index).is_some()
    }

    /// Lets the steps begin that need a step with `lasts`.
    pub(crate) fn note_ready(
        &mut self,
        at: Moment,
        instance: &AgentInstance,
        key: &AttemptKey,
        outputs: &BTreeMap<String, String>,
    ) -> Reply {
        let index = self.locate(key)?;
        if self.awaits_ready(instance, key) {
            self.transition_and_wake(at, &key.run, |transition| transition.become_ready(index, outputs));
        }
        Ok(Answer::Recorded)
    }
}
