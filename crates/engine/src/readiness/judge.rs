//! Turns a survey, the answers of agents and a forecast into a result.

use std::collections::BTreeMap;

use baton_plan::shell::quoted;
use baton_plan::{duration, reserved};

use crate::effect::query::{Query, QueryAnswer, Unanswered};
use crate::readiness::scenario::{StepCheck, Survey};
use crate::readiness_results::{CheckResult, Problem};
use crate::run::forecast::{DurationRange, kind};

/// Results are replicated, so their size is limited.
const MAX_PROBLEMS: usize = 50;
const MAX_COVERED: usize = 1000;

/// The forecast of a recovery that succeeds in the simulation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Outlook {
    /// How long it takes.
    pub takes: DurationRange,
    /// The median time without the waits for people, which are mostly guessed.
    pub work_ms: u64,
    /// It fails in at least half of the draws, because steps or people take longer than their timeouts.
    pub often_times_out: bool,
}

impl Survey {
    /// The result of the check. `answer` returns what an agent has answered to one of [`Survey::queries`].
    pub fn judge(
        &self,
        answer: impl Fn(&str, &Query) -> Result<QueryAnswer, Unanswered>,
        outlook: Option<Outlook>,
        wall_ms: i64,
    ) -> CheckResult {
        let mut problems = self.problems.clone();
        let mut warnings = self.warnings.clone();
        let mut unchecked = self.unchecked.clone();
        let mut coverage = self.coverage.clone();

        for check in &self.checks {
            let mut answers = check
                .agents
                .iter()
                .flat_map(|agent| check.queries.iter().flat_map(|query| answer(agent, query)));
            if let Some(is_deep) = coverage.get_mut(&*kind(&check.step)) {
                *is_deep &= answers
                    .all(|answer| answer.outputs.get(reserved::CHECKED).is_none_or(|how| how != "part"));
            }
            let (failed, unanswered) = self.judge_step(check, &answer);
            match check {
                // The played run has followed only the success of the step.
                StepCheck { is_read: true, .. } => {
                    unchecked.extend(failed.into_iter().map(|problem| Problem {
                        what: format!("{}, and later steps depend on its result", problem.what),
                        ..problem
                    }))
                }
                StepCheck { optional: true, .. } => warnings.extend(failed),
                StepCheck { is_guessed: true, .. } => {
                    unchecked.extend(failed.into_iter().map(Problem::if_reached))
                }
                _ => problems.extend(failed),
            }
            for problem in unanswered.into_iter().filter(|_| !check.optional) {
                if !unchecked.iter().any(|known| known.agent == problem.agent) {
                    unchecked.push(problem);
                }
            }
        }
        let shortages = self.memory.iter().filter_map(|need| need.shortage(&answer));
        warnings.extend(shortages.map(|what| Problem::new(what, self.simulate_command())));
        // A recovery that cannot work has no duration.
        let outlook = outlook.filter(|_| problems.is_empty());
        if outlook.is_some_and(|outlook| outlook.often_times_out) {
            let what = "with the usual times of its steps, it would often run into a timeout";
            warnings.push(Problem::new(what, self.simulate_command()));
        }
        if let (Some(outlook), Some(objective_ms)) = (outlook, self.version.plan.recovery.rto_ms()) {
            let objective = duration::describe(objective_ms);
            let next = self.simulate_command();
            if outlook.work_ms > objective_ms {
                let what = format!("it would take longer than its objective of {objective}");
                problems.push(Problem::new(what, next));
            } else if outlook.takes.p90_ms > objective_ms {
                let what = format!("it may take longer than its objective of {objective}");
                warnings.push(Problem::new(what, next));
            }
        }
        let ready = if problems.is_empty() { unchecked.is_empty().then_some(true) } else { Some(false) };
        problems.extend(unchecked);
        CheckResult {
            version: self.version.version,
            if_lost: self.if_lost.clone(),
            ready,
            takes: outlook.map(|outlook| outlook.takes),
            problems: self.truncate(problems),
            warnings: self.truncate(warnings),
            children_with_data: self.children_with_data.clone(),
            wall_ms,
            flags: self.scenario.flags(),
            services: self.services.clone(),
            checked_in_depth: covered(&coverage, true),
            checked_in_part: covered(&coverage, false),
            waits: self.truncate(self.waits.clone()),
        }
    }

    /// The first failure on each agent, and the agents without an answer.
    fn judge_step(
        &self,
        check: &StepCheck,
        answer: impl Fn(&str, &Query) -> Result<QueryAnswer, Unanswered>,
    ) -> (Vec<Problem>, Vec<Problem>) {
        let mut failed = Vec::new();
        let mut unanswered = Vec::new();
        for agent in check.agents.iter() {
            let problem = |what: String, next: String| Problem {
                step: Some(check.step.clone()),
                region: Some(check.region.clone()),
                agent: Some(agent.clone()),
                what,
                next,
            };
            let answers: Vec<_> = check.queries.iter().map(|query| answer(agent, query)).collect();
            if let Some(failure) = answers.iter().flatten().find(|answer| !answer.succeeded) {
                failed.push(problem(format!("{} on {agent}", failure.message), self.scenario.command()));
            } else if let Some(Err(cause)) = answers.iter().find(|answer| answer.is_err()) {
                let next = match cause {
                    Unanswered::OldAgent | Unanswered::NotConnected => "baton agent list".to_owned(),
                    Unanswered::Busy(_) | Unanswered::Silent => self.scenario.command(),
                };
                unanswered.push(problem(format!("agent {agent} {cause}"), next));
            }
        }
        // If another agent has passed, the plan works as soon as the step cannot go to this one.
        if failed.len() + unanswered.len() < check.agents.len() {
            for Problem { agent, next, .. } in &mut failed {
                let agent = quoted(agent.as_deref().unwrap_or_default());
                *next = format!("baton agent drain {agent} --reason readiness");
            }
        }
        (failed, unanswered)
    }

    fn simulate_command(&self) -> String {
        let lost: String =
            self.assumed_lost().map(|region| format!(" --what-if region.{region}=lost")).collect();
        format!("baton plan simulate {}{}{lost}", self.scenario.plan, self.flags)
    }

    /// The command that practises the plan with the same parameters.
    pub fn drill_command(&self) -> String {
        format!("baton drill run {}{}", self.scenario.plan, self.flags)
    }

    fn truncate(&self, mut problems: Vec<Problem>) -> Vec<Problem> {
        if problems.len() > MAX_PROBLEMS {
            let more = problems.drain(MAX_PROBLEMS - 1..).count();
            problems.push(Problem::new(format!("and {more} more"), self.scenario.command()));
        }
        problems
    }
}

fn covered(coverage: &BTreeMap<String, bool>, in_depth: bool) -> Vec<String> {
    let steps = coverage.iter().filter(|(_, is_deep)| **is_deep == in_depth);
    steps.take(MAX_COVERED).map(|(step, _)| step.clone()).collect()
}
