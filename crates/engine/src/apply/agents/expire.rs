//! Records that an agent's lease has expired, or that the agent is being stopped.

use crate::log::{AgentInstance, Answer, Event, Moment, Reply};
use crate::schedule::transition::Transition;
use crate::schedule::wake::WakeScope;
use crate::state::State;

impl State {
    /// Records that an agent's lease has expired. This proves nothing about attempts that have begun (rule R5).
    /// Others are taken back and can be granted elsewhere at once (R2).
    pub(crate) fn expire_agent(&mut self, at: Moment, instance: &AgentInstance) -> Reply {
        let Some(agent) = self.agents.instance(instance).filter(|agent| agent.live) else {
            return Ok(Answer::Done);
        };
        let held = agent.steps_by_run();
        let region = agent.join.region.clone();
        self.agents.change(&instance.agent, |agent| (agent.live, agent.since_ms) = (false, at.stamp.time_ms));
        self.agents.touched.insert(instance.agent.clone());
        self.note_lost_member(at, &instance.agent, &region);
        // Take back everything that a run had with the agent before granting any of it elsewhere.
        for (run, steps) in held {
            self.transition(at, &run, |transition| {
                steps.iter().for_each(|index| transition.handle_agent_lost(*index, instance))
            });
        }
        self.judge_silence(&region);
        self.wake_waiting_runs(at, WakeScope::Anything);
        self.recheck_silence(at, &region);
        self.review_isolations(at);
        Ok(Answer::Done)
    }

    /// Notes that somebody stops an agent, so that its silence is not taken for a loss.
    pub(crate) fn stop_agent(&mut self, at: Moment, instance: &AgentInstance) -> Reply {
        if let Some(agent) = self.agents.instance(instance) {
            let region = agent.join.region.clone();
            self.agents.change(&instance.agent, |agent| agent.stopped_ms = Some(at.stamp.time_ms));
            self.judge_silence(&region);
        }
        Ok(Answer::Done)
    }
}

impl Transition<'_> {
    fn handle_agent_lost(&mut self, index: usize, instance: &AgentInstance) {
        let state = self.state(index);
        if let Some(asked) =
            state.probing.take_if(|asked| asked.instance == *instance && asked.answer.is_none())
        {
            self.agents.release(instance, asked.token, self.at.index);
        }
        let Some(attempt) = self.attempt(index) else { return };
        if *attempt.instance != *instance || !attempt.is_under_way() {
            return;
        }
        if attempt.begun.is_none() {
            return self.withdraw(index, "its agent fell silent before it began");
        }
        attempt.lapsed = true;
        let number = attempt.number;
        let agent = instance.agent.clone();
        let step = self.name(index);
        let direction = self.direction(index);
        self.record(Event::AttemptLapsed { step, attempt: number, agent, direction });
        self.end_attempt_if_region_lost(index, instance);
    }
}
