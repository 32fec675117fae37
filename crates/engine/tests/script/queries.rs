//! Answers the words that only read the state.

use baton_engine::audit::AuditRecord;
use baton_engine::command::AttemptKey;
use baton_engine::effect::{AgentAction, Assignment, Call};
use baton_engine::step::StepState;
use baton_engine::{Effect, scope};
use baton_plan::automation::Kind;

use super::{Script, place};

impl Script {
    /// What a trigger has done.
    pub(super) fn trigger(&self, name: &str) -> Vec<String> {
        let one = &self.state.automations.by_name()[&(Kind::Trigger, name.to_owned())];
        one.state.firings().iter().map(|firing| format!("{}: {:?}", firing.cause, firing.result)).collect()
    }

    pub(super) fn disabled(&self) -> Vec<String> {
        let disabled = self.state.automations.by_name().iter().filter_map(|((kind, name), one)| {
            Some(format!("{} {name}: {}", kind.word(), one.disabled.as_ref()?.reason))
        });
        disabled.collect()
    }

    /// The regions of a service in one line, and then its problems.
    pub(super) fn service(&self, name: &str) -> Vec<String> {
        let status = self.state.service_status(name).expect("a service");
        let regions =
            Vec::from_iter(status.regions.iter().map(|one| format!("{} {}", one.region, one.state)));
        std::iter::once(regions.join(", ")).chain(status.problems.into_iter().map(|one| one.what)).collect()
    }

    /// The reasons of all notifications so far.
    pub(super) fn pages(&self) -> Vec<String> {
        let runs = self.state.by_start.values().map(|id| &self.state.runs[id]);
        let pages = runs.filter(|run| run.plan.starts_with("notification:"));
        pages.map(|run| run.frames[0].params["reason"].clone()).collect()
    }

    pub(super) fn locks(&self) -> Vec<String> {
        let locks = self.state.locks.by_name.iter();
        let lines: Vec<_> =
            locks.map(|(name, lock)| lock.text_with_age(self.state.rules(), name, self.time_ms)).collect();
        if lines.is_empty() { vec!["(no lock is held)".into()] } else { lines }
    }

    /// What a person is told about a step that waits for one.
    pub(super) fn why(&self, at: &str) -> Vec<String> {
        let (run, step) = place(at);
        let run = &self.state.runs[run];
        let index = scope::find(run, &self.state.plans, step.expect("RUN/STEP")).expect("a step");
        let Some(doubt) = self.state.prompt(run, index, self.time_ms) else {
            return vec!["(nobody is asked)".into()];
        };
        let choices = doubt.choices.into_iter().map(|one| format!("- {}: {}", one.command, one.effect));
        std::iter::once(doubt.known).chain(choices).collect()
    }

    pub(super) fn audit(&self) -> Vec<String> {
        let told = |record: &AuditRecord| {
            let AuditRecord { who, what, about, reason, .. } = record;
            format!("{who}: {what} {about}; {reason}").trim_end_matches("; ").to_owned()
        };
        self.state.audit.records.iter().map(|record| told(record)).collect()
    }

    pub(super) fn effects(&self, agent: &str) -> Vec<String> {
        let effects = self.state.effects_for(agent, |_, _| false);
        if effects.is_empty() {
            return vec!["(nothing)".into()];
        }
        let lines = effects.into_iter().map(|effect| match effect {
            Effect::Assign(one) => {
                let what = if one.probe { "ask" } else { "do" };
                let AttemptKey { run, step, attempt, token } = one.key;
                format!("{what} {run}/{step}#{attempt} token {token}: {}", performed(&one.action))
            }
            Effect::Stop { key, .. } => format!("stop {}/{}#{}", key.run, key.step, key.attempt),
        });
        lines.collect()
    }

    /// What an agent must not begin unless its journal proves that it only asked.
    pub(super) fn sent_as_begun(&self, agent: &str) -> Vec<String> {
        let begun = self.assignments(agent).filter(|one| one.begun);
        begun.map(|one| format!("{}#{}", one.key.step, one.key.attempt)).collect()
    }

    /// What an agent's attempts find in a variable.
    pub(super) fn variable(&self, name: &str, agent: &str) -> Vec<String> {
        let line = |one: Assignment| {
            let value = one.environment.get(name).map_or("(not set)", String::as_str);
            format!("{}#{}: {value}", one.key.step, one.key.attempt)
        };
        self.assignments(agent).map(line).collect()
    }

    fn assignments(&self, agent: &str) -> impl Iterator<Item = Assignment> {
        let effects = self.state.effects_for(agent, |_, _| false).into_iter();
        effects.filter_map(|effect| if let Effect::Assign(one) = effect { Some(one) } else { None })
    }

    pub(super) fn recovery(&self, id: &str) -> String {
        let run = &self.state.runs[id];
        let recovery = run.recovery(&self.state.plans, self.time_ms);
        let counts = if recovery.is_over { "over" } else { "counting" };
        format!("{}ms, {counts}", recovery.elapsed_ms)
    }

    /// What a drill has shown.
    pub(super) fn evidence(&self, id: &str) -> Vec<String> {
        let run = &self.state.runs[id];
        let coverage = run.coverage(&self.state.plans);
        let executed =
            format!("{} of {} executed, {} stand-ins", coverage.executed, coverage.steps, coverage.stand_ins);
        let flaw = self.state.flaw(run).map(|flaw| {
            format!("{}: {}", if flaw.is_stopped { "stopped" } else { "inconclusive" }, flaw.reason)
        });
        [executed]
            .into_iter()
            .chain(flaw)
            .chain(run.leader_drill.iter().map(|drill| format!("{drill:?}")))
            .collect()
    }

    /// Whether the newest version of a plan is proven, which one was, and whether a drill counts as a success.
    pub(super) fn proven(&self, plan: &str) -> String {
        let proof = self.state.proof(plan, u32::MAX);
        let proof = proof.map(|(version, proof)| {
            format!("; version {version} by {}", proof.run.as_deref().unwrap_or("an old run"))
        });
        let is_drilled =
            self.state.readiness.plans.get(plan).is_some_and(|successes| successes.drill.is_some());
        let answer = if self.state.is_proven(plan) { "yes" } else { "no" };
        format!("{answer}{}{}", proof.unwrap_or_default(), if is_drilled { "; a drill counts" } else { "" })
    }

    /// How long each step took, from its beginning to its end.
    pub(super) fn took(&self, id: &str) -> Vec<String> {
        let run = &self.state.runs[id];
        let steps = run.steps.iter().enumerate();
        let took = |(index, state): (usize, &StepState)| {
            let (began, ended) = state.times();
            let ms = ended.map_or(self.time_ms, |ended| ended.time_ms) - began?.time_ms;
            let still = if ended.is_none() { " so far" } else { "" };
            Some(format!("{} {ms}ms{still}", scope::name(run, &self.state.plans, index)))
        };
        steps.filter_map(took).collect()
    }

    pub(super) fn show(&self, id: &str) -> Vec<String> {
        let run = &self.state.runs[id];
        let needs = if run.needs_operator() { " (needs an operator)" } else { "" };
        let mut lines =
            vec![format!("{} {}{needs}", run.status.word(), self.state.why(run).unwrap_or_default())];
        for (index, state) in run.steps.iter().enumerate().filter(|(index, _)| !run.is_replaced(*index)) {
            let reason = self.state.reason(run, index);
            let reason = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
            let (name, status) = (scope::name(run, &self.state.plans, index), state.status.word());
            lines.push(format!("{name:<12} {status:<10} attempts {}{reason}", state.attempts.len()));
        }
        lines
    }
}

/// An action in a script's words: a plain process is its arguments.
fn performed(action: &AgentAction) -> String {
    match action {
        AgentAction::Call(Call::Process { argv, secrets }) if secrets.is_empty() => {
            format!("Command({argv:?})")
        }
        other => format!("{other:?}"),
    }
}
