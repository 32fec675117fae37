//! Derives from the state what an agent should be doing.

use std::collections::BTreeMap;

use baton_plan::plan::StepIndex;
use baton_plan::size;

use crate::effect::environment::environment;
use crate::effect::evaluation::success_for_agent;
use crate::effect::orders::{AgentAction, Assignment, Effect};
use crate::effect::render;
use crate::log::AttemptKey;
use crate::plans::size_limits::MAX_BYTES_BEFORE_LIMITS;
use crate::plans::versions::Plans;
use crate::run::isolating::isolating_steps;
use crate::run::scope::{self, RunScope, deadline_ms};
use crate::run::state::Run;
use crate::run::step::{Attempt, Status};
use crate::state::State;

impl State {
    /// The effects that an agent has not been told yet. `was_told` gets the token, and whether the effect is a stop. A
    /// new leader has told the agent nothing, so it gets the same effects again.
    pub fn effects_for(&self, agent: &str, was_told: impl Fn(u64, bool) -> bool) -> Vec<Effect> {
        self.sized_effects(agent, was_told).map(|(effect, _)| effect).collect()
    }

    /// The same effects with their rough sizes in bytes. Each is built only when it is taken.
    pub(crate) fn sized_effects(
        &self,
        agent: &str,
        was_told: impl Fn(u64, bool) -> bool,
    ) -> impl Iterator<Item = (Effect, usize)> {
        let agent = self.agents.by_name.get(agent).filter(|agent| agent.live);
        agent.into_iter().flat_map(|agent| &agent.open).filter_map(move |(token, (run, index))| {
            let effect = self.effect(*token, run, *index, &was_told)?;
            let bytes = match &effect {
                Effect::Assign(assignment) => {
                    let scope = RunScope { run: &self.runs[run], plans: &self.plans, index: *index };
                    let work = scope::work(scope.run, scope.plans, scope.index);
                    scope.size() + size::of(&(work, &assignment.environment))
                }
                Effect::Stop { reason, .. } => reason.len(),
            };
            Some((effect, bytes))
        })
    }

    fn effect(
        &self,
        token: u64,
        run: &str,
        index: StepIndex,
        was_told: impl Fn(u64, bool) -> bool,
    ) -> Option<Effect> {
        let run = self.runs.get(run)?;
        let state = &run.steps[index];
        let attempt = state.attempt().filter(|attempt| attempt.token == token);
        // An agent can hold thousands of attempts. Skip those that it knows before anything is rendered.
        if was_told(token, attempt.is_some_and(|attempt| attempt.stopping)) {
            return None;
        }
        let scope = RunScope { run, plans: &self.plans, index };
        if state.probing.as_ref().is_some_and(|asked| asked.token == token) {
            return probe_assignment(&scope).map(Effect::Assign);
        }
        let attempt = attempt?;
        if self.reconciliation.withholds(run, attempt) {
            return None;
        }
        let work = scope::work(run, &self.plans, index);
        let step = scope::name(run, &self.plans, index);
        let key = AttemptKey { run: run.id.clone(), step, attempt: attempt.number, token };
        if attempt.stopping {
            let own = state.reason_text().filter(|_| scope::lasts_ms(run, &self.plans, index).is_some());
            let reason = own.or_else(|| run.reason.clone()).unwrap_or_else(|| "the run was escalated".into());
            return Some(Effect::Stop { key, reason });
        }
        // An older program can have granted a step of any size.
        if scope.size() > MAX_BYTES_BEFORE_LIMITS {
            return None;
        }
        let action = render::agent_action(&work.action, |template| template.render(&scope))?.ok()?;
        let action = scope.with_times(action);
        // Only processes have an environment.
        let mut environment =
            if action == AgentAction::Noop { BTreeMap::new() } else { environment(&scope, attempt) };
        if let Some(success) = success_for_agent(&scope, token, self.rules()) {
            environment.insert("BATON_SUCCESS".into(), success);
        }
        if let Some(ms) = self.longest_without_contact_ms(&scope) {
            environment.insert("BATON_ENDS_WITHOUT_CONTACT_MS".into(), ms.to_string());
        }
        if self.rules().pauses_restored_runs() && scope::step(run, &self.plans, index).undo.is_some() {
            environment.insert("BATON_JOURNALS_DIRECTION".into(), attempt.direction.word().into());
        }
        environment.extend(self.verb_variables(run, &key.step));
        if work.idempotent
            && action != AgentAction::Noop
            && self.rules().guards_steps()
            && (can_verdict_change(run, &self.plans, index)
                || self.contacts.inherited().contains_key(&run.id)
                || self.reconciliation.paused.contains(&run.id))
        {
            environment.insert("BATON_ASKS_TO_BEGIN".into(), "true".into());
        }
        Some(Effect::Assign(Assignment {
            key,
            probe: false,
            idempotent: work.idempotent,
            action,
            environment,
            timeout_ms: scope.timeout_ms(attempt),
            // From cluster version 2, agents journal that they ask to begin. Under version 1, a journal without the
            // attempt proves nothing.
            begun: self.rules().detects_old_journals() && !work.idempotent && attempt.begun.is_some(),
        }))
    }
}

impl RunScope<'_> {
    /// How long an attempt may take: its timeout, but never beyond the deadline of the step.
    fn timeout_ms(&self, attempt: &Attempt) -> u64 {
        let RunScope { run, plans, index } = *self;
        let timeout_ms = scope::duration_ms(run, plans, index, scope::work(run, plans, index).timeout_ms);
        match deadline_ms(run, plans, index) {
            Some(until_ms) => timeout_ms.min(until_ms.saturating_sub(attempt.granted.stamp.time_ms).max(1)),
            None => timeout_ms,
        }
    }

    /// The same action, with the times of a wait or of `lasts` filled in.
    fn with_times(&self, action: AgentAction) -> AgentAction {
        let ms = |stored| scope::duration_ms(self.run, self.plans, self.index, stored);
        match action {
            AgentAction::WaitUntil { question, interval_ms, stable_ms } => {
                AgentAction::WaitUntil { question, interval_ms: ms(interval_ms), stable_ms: ms(stable_ms) }
            }
            AgentAction::Call(call) => match scope::lasts_ms(self.run, self.plans, self.index) {
                Some(lasts_ms) => AgentAction::Lasting { call, lasts_ms },
                None => AgentAction::Call(call),
            },
            other => other,
        }
    }
}

/// The assignment that asks the probe about a step's attempt; `None` if no question is open.
fn probe_assignment(scope: &RunScope<'_>) -> Option<Assignment> {
    let RunScope { run, plans, index } = *scope;
    let state = &run.steps[index];
    let work = scope::work(run, plans, index);
    let question = state.probing.as_ref()?;
    let probe = work.probe.as_ref()?;
    // The guard can ask the probe before the first attempt.
    let none = Attempt { token: question.token, ..Attempt::default() };
    let attempt = state.attempt().unwrap_or(&none);
    let call = render::call(&probe.command, |template| template.render(scope)).ok()?;
    let step = scope::name(run, plans, index);
    Some(Assignment {
        key: AttemptKey { run: run.id.clone(), step, attempt: attempt.number, token: question.token },
        probe: true,
        idempotent: true,
        action: AgentAction::Call(call),
        environment: environment(scope, attempt),
        timeout_ms: scope::duration_ms(run, plans, index, probe.timeout_ms),
        begun: false,
    })
}

/// Whether the verdict about an attempt can change between its grant and its start. Its agent then asks to begin, even if
/// the step is idempotent.
fn can_verdict_change(run: &Run, plans: &Plans, index: StepIndex) -> bool {
    let is_relied_on = |other: StepIndex| other == index || run.steps[other].status == Status::Succeeded;
    scope::needed_processes(run, plans, index).next().is_some()
        || !scope::step(run, plans, index).service_changes.0.is_empty()
        || !run.drill && isolating_steps(run, plans).into_iter().any(is_relied_on)
}
