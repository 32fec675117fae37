//! The expressions that the leader must evaluate, and the facts that they can refer to.

use std::collections::BTreeMap;

use baton_plan::expression::{AnswerFacts, Expression, Facts, StepFacts};
use baton_plan::plan::{Action, StepIndex};
use baton_plan::since::Rules;
use baton_plan::{reserved, size};

use crate::command::Command;
use crate::effect::orders::Evaluation;
use crate::log::{RunStatus, Subject};
use crate::plans::versions::Plans;
use crate::run::foresee::leads_to_isolation;
use crate::run::isolating;
use crate::run::scope::{self, RunScope, mode, mode_word, step, version};
use crate::run::state::Run;
use crate::run::step::Status;
use crate::state::State;

/// The longest reason why an expression has no value. It can quote the values.
const MAX_REASON_BYTES: usize = 8 << 10;
/// The longest `success` with its facts that an agent gets. An older agent passes it to the process as a variable.
const MAX_SUCCESS_BYTES: usize = 64 << 10;

impl State {
    /// All expressions that must be evaluated. Each has its own copy of the facts.
    pub fn evaluations(&self) -> Vec<Evaluation> {
        self.pending_evaluations()
            .filter_map(|(run, index, subject)| self.evaluation(run, index, subject))
            .collect()
    }

    /// The run, the step and the purpose of all expressions that must be evaluated.
    pub fn pending_evaluations(&self) -> impl Iterator<Item = (&str, StepIndex, Subject)> {
        self.awaiting_evaluation.iter().flat_map(|id| {
            let pending = pending_expressions(&self.runs[id], &self.plans, self.rules());
            pending.map(|(index, subject, _)| (id.as_str(), index, subject))
        })
    }

    /// One of these expressions with its facts; `None` if it is no longer awaited.
    pub fn evaluation(&self, id: &str, index: StepIndex, subject: Subject) -> Option<Evaluation> {
        let run = self.runs.get(id)?;
        let plans = &self.plans;
        let state = run.steps.get(index)?;
        let pending = match subject {
            Subject::Success(_) => pending_success(run, plans, index),
            _ if state.status == Status::Waiting && state.unmet == 0 => {
                pending_when_or_gate(run, plans, index, self.rules())
            }
            _ => None,
        };
        let (_, _, expression) = pending.filter(|(_, awaited, _)| *awaited == subject)?;
        Some(self.with_facts(run, index, subject, expression))
    }

    /// The gates that ask a person, and that a measurement of this dataset may open. Only the value `true` counts.
    pub fn gates_on(&self, data: &str) -> Vec<Evaluation> {
        let runs = self.active_runs().filter(|_| self.rules().rejudges_gates());
        let gates =
            runs.flat_map(|run| waiting_gates(run, &self.plans).map(move |(index, gate)| (run, index, gate)));
        gates
            .filter(|(_, _, gate)| datasets_of(gate).any(|name| name == data))
            .map(|(run, index, gate)| self.with_facts(run, index, Subject::Gate, gate.clone()))
            .collect()
    }

    fn with_facts(
        &self,
        run: &Run,
        index: StepIndex,
        subject: Subject,
        expression: Expression,
    ) -> Evaluation {
        let plans = &self.plans;
        let step = scope::name(run, plans, index);
        let mut facts = facts(&RunScope { run, plans, index }, subject, self.rules());
        let read = self.service_names().filter(|name| expression.reads(&["services", name]) == Some(true));
        facts.services = read.filter_map(|name| Some((name.to_owned(), self.service_facts(name)?))).collect();
        Evaluation { run: run.id.clone(), step, subject, expression, facts, losses: Default::default() }
    }
}

impl Evaluation {
    /// Evaluates the expression, and returns the command with its value. Do not call it while a log entry is applied.
    pub fn answer(self, rules: Rules) -> Command {
        let Evaluation { run, step, subject, expression, facts, losses } = self;
        let of_agent =
            facts.answer.as_ref().and_then(|answer| answer.outputs.get(reserved::SUCCESS)?.parse().ok());
        let mut result = of_agent.map_or_else(|| expression.evaluate_with(&facts, &losses), Ok);
        if subject == Subject::Gate && result == Ok(false) && rules.explains_gates() {
            return Command::CloseGate { run, step, findings: expression.explain_with(&facts, &losses) };
        }
        if let Err(reason) = &mut result {
            size::cut(reason, MAX_REASON_BYTES);
        }
        Command::Evaluate { run, step, subject, result }
    }

    /// As [`Evaluation::answer`], for a real run. The guard must know whether a gate on data has judged a loss.
    pub fn answer_for_guard(self, rules: Rules) -> Command {
        let is_on_data =
            rules.guards_losses() && self.subject == Subject::Gate && !self.facts.data.is_empty();
        let without_losses = is_on_data.then(|| (self.expression.clone(), self.facts.clone()));
        let answer = self.answer(rules);
        let Some((gate, mut facts)) = without_losses else { return answer };
        for copy in facts.data.values_mut().flat_map(BTreeMap::values_mut) {
            (copy.loss_ms, copy.behind_ms) = (None, None);
        }
        match answer {
            Command::Evaluate { run, step, result: Ok(true), .. } if gate.evaluate(&facts) == Ok(true) => {
                Command::PassGate { run, step }
            }
            _ => answer,
        }
    }
}

/// A step's `success` and its facts as JSON, because only the agent sees the text before secrets are masked. It is empty
/// if only the leader can evaluate the condition.
pub(crate) fn success_for_agent(scope: &RunScope<'_>, token: u64, rules: Rules) -> Option<String> {
    let success = scope::work(scope.run, scope.plans, scope.index).success.as_ref()?;
    let reads = |path: &[&str]| success.reads(path) != Some(false);
    let mut facts = facts(scope, Subject::Success(token), rules);
    facts.steps.retain(|name, _| reads(&["steps", name]));
    facts.params.retain(|name, _| reads(&["params", name]));
    let json = serde_json::to_string(&(success, facts)).ok();
    Some(
        json.filter(|json| rules.reads_reserved_outputs() && json.len() <= MAX_SUCCESS_BYTES)
            .unwrap_or_default(),
    )
}

/// The gates of a run that do not hold, and ask a person. A paused run would pass one long after its verdict.
pub(crate) fn waiting_gates<'a>(
    run: &'a Run,
    plans: &'a Plans,
) -> impl Iterator<Item = (StepIndex, &'a Expression)> {
    let asks = |index: &&StepIndex| {
        run.status == RunStatus::Running && run.steps[**index].status == Status::AwaitingApproval
    };
    run.open.iter().filter(asks).filter_map(|index| match &scope::work(run, plans, *index).action {
        Action::Gate(gate) => Some((*index, &gate.expression)),
        _ => None,
    })
}

/// The datasets that a condition names. This may parse it, so do not call it while a log entry is applied.
pub(crate) fn datasets_of(expression: &Expression) -> impl Iterator<Item = String> + use<> {
    expression.paths().into_iter().filter_map(|path| match &path[..] {
        [root, name, ..] if root == "data" => Some(name.clone()),
        _ => None,
    })
}

/// Whether the run has an expression that must be evaluated.
pub(crate) fn needs_evaluation(run: &Run, plans: &Plans, rules: Rules) -> bool {
    !run.status.has_ended() && pending_expressions(run, plans, rules).next().is_some()
}

/// The expressions of a run that must be evaluated.
fn pending_expressions<'a>(
    run: &'a Run,
    plans: &'a Plans,
    rules: Rules,
) -> impl Iterator<Item = (StepIndex, Subject, Expression)> + 'a {
    let may_begin = move |index: &StepIndex| {
        !run.queued || rules.guards_steps() && leads_to_isolation(run, plans, *index)
    };
    let runnable = run
        .dirty_steps
        .without_value(&run.runnable)
        .filter(move |index| run.status == RunStatus::Running && may_begin(index));
    let before = runnable.filter_map(move |index| pending_when_or_gate(run, plans, index, rules));
    before.chain(run.dirty_steps.open(&run.open).filter_map(|index| pending_success(run, plans, index)))
}

/// The `success` of a step whose attempt has ended, if it has no value yet.
fn pending_success(run: &Run, plans: &Plans, index: StepIndex) -> Option<(StepIndex, Subject, Expression)> {
    let state = &run.steps[index];
    let _ = state.awaiting_success.as_ref()?;
    let attempt = state.attempt()?;
    let success = scope::work(run, plans, index).success.clone()?;
    Some((index, Subject::Success(attempt.token), success))
}

/// The `when` or the gate of a runnable step, if it has no value yet. It decides whether, or how, the step begins.
fn pending_when_or_gate(
    run: &Run,
    plans: &Plans,
    index: StepIndex,
    rules: Rules,
) -> Option<(StepIndex, Subject, Expression)> {
    let state = &run.steps[index];
    if state.when.is_none()
        && let Some(when) = scope::condition(run, plans, index, rules)
    {
        return Some((index, Subject::When, when.clone()));
    }
    match &scope::work(run, plans, index).action {
        Action::Gate(gate) if state.gate.is_none() && state.when != Some(false) => {
            Some((index, Subject::Gate, gate.expression.clone()))
        }
        _ => None,
    }
}

/// The facts that a step's expressions can refer to. `when` sees the surrounding plan, even in a step with a template.
fn facts(scope: &RunScope<'_>, subject: Subject, rules: Rules) -> Facts {
    let RunScope { run, plans, index } = *scope;
    let frame = run.steps[index].origin.frame;
    let plan = &version(run, plans, frame).plan;
    let step = step(run, plans, index);
    let outside = subject == Subject::When;
    let kind = |name: &str| {
        let bound = step.with.iter().find(|binding| binding.name == name && !outside);
        let declared = plan.params.iter().find(|param| param.name == name).map(|param| param.kind);
        bound.map(|binding| binding.kind).or(declared)
    };
    let known = if outside { run.frames[frame].params.clone() } else { scope.params() };
    let params = known.into_iter().filter_map(|(name, value)| Some((name.clone(), (kind(&name)?, value))));
    let first = run.frames[frame].first;
    let steps = plan.steps.iter().zip(&run.steps[first..]);
    let steps = steps.filter(|(_, state)| state.status.is_settled() || state.is_holding());
    let steps = steps.map(|(step, state)| {
        let status = if state.is_holding() { Status::Succeeded } else { state.status };
        let facts = StepFacts { status: status.word().to_owned(), outputs: BTreeMap::clone(&state.outputs) };
        (step.name.clone(), facts)
    });
    let text = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    let of_run = run.follows.iter().filter(|(name, _)| !name.starts_with("steps."));
    let known = of_run.map(|(name, value)| text(name, value));
    Facts {
        params: params.collect(),
        run: [
            text("id", &run.id),
            text("mode", mode_word(mode(run, index))),
            text("plan", run.started_plan()),
            text("operator", &run.operator),
            text("drill", if run.drill { "true" } else { "false" }),
            text(
                "silent",
                &Vec::from_iter(isolating::silent_for(run, index, rules).iter().map(String::as_str))
                    .join(","),
            ),
        ]
        .into_iter()
        .chain(known)
        .collect(),
        objectives: plan.objectives(),
        // Its own steps hide those of the run that it follows.
        steps: scope::ended_steps(run).into_iter().chain(steps).collect(),
        answer: run.steps[index].awaiting_success.as_ref().map(|ending| AnswerFacts {
            exit_code: ending.exit_code.unwrap_or_default(),
            stdout: ending.stdout.clone(),
            stderr: ending.stderr.clone(),
            outputs: ending.outputs.clone(),
        }),
        item: run.item(index).map(str::to_owned),
        // The leader measures copies before it evaluates a condition that reads them.
        data: BTreeMap::new(),
        services: BTreeMap::new(),
    }
}
