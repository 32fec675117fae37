//! Applies the value that the leader computed for a step's `when`, gate or `success`.

use crate::effect::evaluation::waiting_gates;
use crate::log::{Answer, AttemptResult, Event, Moment, Outcome, Reply, Subject};
use crate::run::step::Status;
use crate::schedule::transition::Transition;
use crate::state::State;

/// What the leader has found about a gate, beside its value.
#[derive(Clone, Copy, Default)]
pub(crate) struct GateFacts<'a> {
    pub(crate) findings: &'a [String],
    pub(crate) ignores_losses: bool,
}

impl State {
    /// Takes the value of a step's expression. The leader evaluates it outside of apply, and only the result is
    /// replicated, so members with different evaluators cannot disagree.
    pub(crate) fn evaluate(
        &mut self,
        at: Moment,
        id: &str,
        step: &str,
        subject: Subject,
        result: &Result<bool, String>,
        GateFacts { findings, ignores_losses }: GateFacts<'_>,
    ) -> Reply {
        let run = self.run(id)?;
        let index = self.find_step(run, step)?;
        let state = &run.steps[index];
        let runnable = state.status == Status::Waiting && state.unmet == 0;
        let has_opened = self.rules().rejudges_gates()
            && (subject, result) == (Subject::Gate, &Ok(true))
            && waiting_gates(run, &self.plans).any(|(waiting, _)| waiting == index);
        let awaited = match subject {
            Subject::When => runnable && state.when.is_none(),
            Subject::Gate => runnable && state.gate.is_none() || has_opened,
            Subject::Success(token) => {
                state.awaiting_success.is_some()
                    && state.attempt().is_some_and(|attempt| attempt.token == token)
            }
        };
        if !awaited || run.status.has_ended() {
            return Ok(Answer::Done);
        }
        self.transition_and_wake(at, id, |transition| {
            if has_opened {
                transition.withdraw_question(index, "its gate holds now");
            }
            if let Ok(value) = result {
                let step = transition.name(index);
                transition.record(Event::Evaluated { step, subject, value: *value });
            }
            match (subject, result) {
                (Subject::Success(_), _) => transition.apply_success_value(index, result),
                (Subject::When, Ok(value)) => transition.state(index).when = Some(*value),
                (Subject::Gate, Ok(value)) => {
                    let state = transition.state(index);
                    (state.gate, state.findings) = (Some(*value), findings.to_vec().into());
                    state.ignores_losses = ignores_losses;
                }
                (_, Err(why)) => {
                    transition.fail(index, format!("its condition could not be evaluated: {why}"))
                }
            }
        });
        Ok(Answer::Done)
    }
}

impl Transition<'_> {
    /// Applies the value of `success` to an attempt that has ended. Without a value, the outcome of a step that is not
    /// idempotent is unknown.
    fn apply_success_value(&mut self, index: usize, result: &Result<bool, String>) {
        let Some(mut ending) = self.state(index).awaiting_success.take() else { return };
        if self.rules.reads_reserved_outputs() {
            ending.outputs.remove(baton_plan::reserved::SUCCESS);
        }
        let (outcome, reason) = match result {
            Ok(true) => (Outcome::Succeeded, None),
            Ok(false) => (Outcome::Failed, Some("its `success` is false".to_owned())),
            // As a lost attempt, it would be repeated whatever its `retry` says.
            Err(reason) if self.work(index).idempotent && self.rules.fails_unanswered_success() => {
                (Outcome::Failed, Some(format!("its `success` could not be evaluated: {reason}")))
            }
            Err(reason) => (Outcome::Unknown, Some(format!("its `success` has no answer: {reason}"))),
        };
        let recorded = reason.clone().map(|reason| self.recorded(reason));
        if let Some(attempt) = self.attempt(index) {
            attempt.outcome = Some(outcome);
            attempt.reason = recorded.or(attempt.reason.take());
        }
        let reason = reason.unwrap_or_default();
        self.take_outcome(index, outcome, &AttemptResult { reason, ..*ending });
    }
}
