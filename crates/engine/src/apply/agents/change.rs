//! Drains, resumes and removes agents.

use baton_plan::shell::quoted;

use crate::agents::state::Agent;
use crate::log::{AgentChange, AgentInstance, Answer, Join, Moment, Rejection, Reply};
use crate::run::scope;
use crate::schedule::transition::Transition;
use crate::schedule::wake::WakeScope;
use crate::state::State;

const AGENT_REMOVED_REASON: &str = "its agent was removed";

/// How many steps a refusal names.
const MAX_NAMED_STEPS: usize = 3;

impl State {
    /// Drains an agent, lets it take steps again, or removes it for good.
    pub(crate) fn change_agent(
        &mut self,
        at: Moment,
        name: &str,
        change: AgentChange,
        reason: &str,
    ) -> Reply {
        let Some(agent) = self.agents.by_name.get(name) else {
            return Err(Rejection::NotFound(format!(
                "the cluster has no agent named `{name}`; `baton agent list` shows all"
            )));
        };
        match change {
            AgentChange::Drain if !agent.live => Err(Rejection::Refused(format!(
                "agent `{name}` is silent, and gets no steps anyway; `baton agent remove {}` forgets it",
                quoted(name)
            ))),
            AgentChange::Drain => {
                self.agents.change(name, |agent| agent.drained = true);
                Ok(Answer::Done)
            }
            AgentChange::Resume => {
                self.agents.change(name, |agent| agent.drained = false);
                self.agents.freed += 1;
                self.wake_waiting_runs(at, WakeScope::Anything);
                Ok(Answer::Done)
            }
            AgentChange::Remove => self.remove_agent(at, name, reason),
        }
    }

    /// Forgets a silent agent. If it still has attempts, a person must say that they can no longer act (rule R5).
    fn remove_agent(&mut self, at: Moment, name: &str, reason: &str) -> Reply {
        let agent = &self.agents.by_name[name];
        // A stopped agent keeps its lease for a moment.
        let has_ended = agent.stopped_ms.is_some() && agent.open.is_empty();
        if agent.live && !has_ended {
            return Err(Rejection::Refused(format!(
                "agent `{name}` is live, and would join again: stop it first; `baton agent drain {} --wait` lets its steps end",
                quoted(name)
            )));
        }
        let held = self.steps_in_doubt(agent);
        if !held.is_empty() && reason.trim().is_empty() {
            return Err(Rejection::Refused(format!(
                "agent `{name}` may still be running {}: if its host is gone for good, so that nothing there can act any more, \
                 say so with `--reason`; else start it again",
                held.join(", ")
            )));
        }
        self.forget_agent(at, name);
        Ok(Answer::Done)
    }

    pub(crate) fn forget_agent(&mut self, at: Moment, name: &str) {
        self.note_host(at, name);
        let Some(agent) = self.agents.remove(name) else { return };
        let Join { instance, region, .. } = &agent.join;
        self.stop_awaiting_journals(name, region);
        for (run, steps) in agent.steps_by_run() {
            self.transition(at, &run, |transition| {
                steps.into_iter().for_each(|index| transition.handle_agent_removed(index, instance));
            });
        }
        if self.agents.in_region(region).next().is_none() {
            // If coordinators are there, the leader notes at once what they say.
            self.contacts.forget_region(region);
        }
        self.judge_silence(region);
        self.finish_reconciliation(at);
        self.wake_waiting_runs(at, WakeScope::Anything);
        self.review_isolations(at);
    }

    /// Steps whose attempts the agent may still be carrying out; at most a few of them.
    fn steps_in_doubt(&self, agent: &Agent) -> Vec<String> {
        let steps = agent.open.values().filter_map(|(id, index)| {
            let run = self.runs.get(id)?;
            let attempt = run.steps[*index].attempt()?;
            let may_act = attempt.is_under_way() && *attempt.instance == agent.join.instance;
            may_act.then(|| format!("{id}/{}", scope::name(run, &self.plans, *index)))
        });
        steps.take(MAX_NAMED_STEPS).collect()
    }
}

impl Transition<'_> {
    /// Ends the attempt and the probe that a removed agent held for a step.
    fn handle_agent_removed(&mut self, index: usize, instance: &AgentInstance) {
        let state = self.state(index);
        state.probing.take_if(|asked| asked.instance == *instance && asked.answer.is_none());
        let attempt = self.run.steps[index].attempt();
        if attempt.is_some_and(|attempt| *attempt.instance == *instance && attempt.is_under_way()) {
            self.end_lost_attempt(index, AGENT_REMOVED_REASON, AGENT_REMOVED_REASON.to_owned());
        }
    }
}
