//! Records that an agent's lease has expired, or that the agent is being stopped.

use baton_plan::since;

use crate::log::{AgentInstance, Answer, Event, Moment, Reply};
use crate::schedule::transition::Transition;
use crate::schedule::wake::WakeScope;
use crate::state::{State, doubt};

impl State {
    /// Records that an agent's lease has expired. This proves nothing about attempts that have begun (rule R5).
    /// Others are taken back and can be granted elsewhere at once (R2).
    pub(super) fn expire_agent(&mut self, at: Moment, instance: &AgentInstance) -> Reply {
        let Some(agent) = self.agents.instance(instance).filter(|agent| agent.live) else {
            return Ok(Answer::Done);
        };
        let (held, region) = (agent.steps_by_run(), agent.join.region.clone());
        self.agents.change(&instance.agent, |agent| (agent.live, agent.since_ms) = (false, at.stamp.time_ms));
        self.agents.touched.0.insert(instance.agent.clone());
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
    pub(super) fn stop_agent(&mut self, at: Moment, instance: &AgentInstance) -> Reply {
        if let Some(agent) = self.agents.instance(instance) {
            let region = agent.join.region.clone();
            self.agents.change(&instance.agent, |agent| agent.stopped_ms.0 = Some(at.stamp.time_ms));
            self.judge_silence(&region);
        }
        Ok(Answer::Done)
    }

    /// Decides whether a silent region might not be lost. That matters once no agent there is live.
    pub(super) fn judge_silence(&mut self, region: &str) {
        if self.version.0 < since::DOUBTED_SILENCE || self.agents.has_live_in(region) {
            return;
        }
        if !self.answers(region)
            && let Some(known) = self.contacts.0.returned.0.get_mut(region)
        {
            known.since_ms = None;
        }
        if let Some(contact) = self.contacts.0.by_region.get_mut(region) {
            let agents = self.agents.in_region(region);
            // A person's declaration, or a confirmed isolation, leaves no doubt.
            let is_lost = self.lost.contains_key(region);
            contact.machines.0 = doubt::count_machines(agents.clone(), contact.coordinators.0);
            let doubt = doubt::judge(agents, contact.coordinators.0);
            contact.doubt.0 = doubt.filter(|_| !is_lost);
        }
    }
}

impl Transition<'_> {
    fn handle_agent_lost(&mut self, index: usize, instance: &AgentInstance) {
        let state = self.state(index);
        if let Some(asked) =
            state.question.take_if(|asked| asked.instance == *instance && asked.answer.is_none())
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
        let (number, agent) = (attempt.number, instance.agent.clone());
        let (step, direction) = (self.name(index), self.direction(index));
        self.record(Event::AttemptLapsed { step, attempt: number, agent, direction });
        self.end_attempt_if_region_lost(index, instance);
    }
}
