//! Applies an agent's report of how an attempt ended.

use baton_plan::plan::StepIndex;
use baton_plan::reserved;
use baton_plan::since::Rules;

use crate::legacy::Recorded;
use crate::log::{
    AgentInstance, Answer, AttemptKey, AttemptResult, Direction, Event, Moment, Outcome, Reply,
};
use crate::run::reason::Reason;
use crate::run::step::{Attempt, Status};
use crate::schedule::transition::Transition;
use crate::state::State;

impl State {
    /// Takes the report of how an attempt ended. Reports are never dropped (rule R7): one about the current
    /// attempt decides it, and one about an earlier attempt is kept as evidence.
    pub(crate) fn report(
        &mut self,
        at: Moment,
        instance: &AgentInstance,
        key: &AttemptKey,
        ending: &AttemptResult,
    ) -> Reply {
        self.end_verb(at, key, ending.outcome == Some(Outcome::Succeeded));
        if self.store_lost_time_report(at, key, ending) {
            return Ok(Answer::Recorded);
        }
        let index = self.locate(key)?;
        let state = &self.runs[&key.run].steps[index];
        // An exit record can outlive its agent's journal, and still settle an attempt that is in doubt.
        let is_known = ending.outcome.is_some_and(|reported| reported != Outcome::Unknown);
        let tells = |attempt: &Attempt| {
            attempt.is_under_way() || attempt.outcome == Some(Outcome::Unknown) && is_known
        };
        let of_agent = |attempt: &Attempt| {
            attempt.token == key.token && attempt.instance.agent == instance.agent && tells(attempt)
        };
        let current = state.current().is_some_and(of_agent);
        let status = state.status;
        let awaited = matches!(status, Status::Running | Status::Undoing | Status::Probing | Status::InDoubt);
        if current && awaited {
            self.transition_and_share(at, &key.run, |transition| {
                transition.handle_attempt_end(index, ending)
            });
        } else if state.attempts.iter().any(|attempt| attempt.token == key.token) {
            self.services.end_late_stops(|token, _| token == key.token);
            self.transition_and_wake(at, &key.run, |transition| {
                transition.record_late_report(index, instance, key, ending)
            });
        }
        Ok(Answer::Recorded)
    }
}

impl Transition<'_> {
    pub(crate) fn handle_attempt_end(&mut self, index: StepIndex, ending: &AttemptResult) {
        if self.run.steps[index].attempt().is_some_and(|attempt| attempt.reversal.is_some()) {
            let reason = "it ran after the backup, and its result may be that of the opposite action".into();
            self.record_end(index, Outcome::Unknown, &AttemptResult { reason, ..AttemptResult::default() });
            return self.drop_probing(index);
        }
        let Some(outcome) = ending.outcome else {
            return self.withdraw_never_started(index, &ending.reason);
        };
        let stopping = self.run.steps[index].attempt().is_some_and(|attempt| attempt.stopping);
        self.record_end(index, outcome, ending);
        if self.is_lasting(index) && self.handle_lasting_end(index, outcome, ending) {
            return;
        }
        let exited = outcome != Outcome::Unknown && ending.exit_code.is_some();
        if stopping && outcome == Outcome::Failed && self.work(index).idempotent {
            self.handle_stopped_attempt(index);
        } else if self.work(index).success.is_some() && exited {
            // The exit code may be misleading, so the plan's `success` is evaluated first.
            self.state(index).awaiting_success = Some(Box::new(ending.clone()));
            self.set_reason(index, Reason::EvaluatingSuccess);
        } else {
            self.take_outcome(index, outcome, ending);
        }
    }

    /// Applies an outcome, as the action reported it or as `success` judged it.
    pub(super) fn take_outcome(&mut self, index: StepIndex, outcome: Outcome, ending: &AttemptResult) {
        match outcome {
            Outcome::Succeeded => {
                if self.direction(index) == Direction::Do {
                    self.state(index).outputs = ending.outputs.clone().into();
                }
                match self.missing_outputs(index, ending) {
                    Some(why) => self.handle_missing_outputs(index, &why),
                    None if self.awaits_confirmation(index) => self.confirm_isolation(index),
                    None if self.repeat_steady_check(index) => {}
                    None => self.succeed(index, None),
                }
            }
            Outcome::Failed => self.handle_attempt_failure(index, ending),
            // The run decides what follows when it settles.
            Outcome::Unknown => self.drop_probing(index),
        }
    }

    /// Handles an attempt that its agent was told to end. After an escalation, the step starts over in its new variant.
    fn handle_stopped_attempt(&mut self, index: StepIndex) {
        if self.is_going_forward(index) {
            self.release_step(index);
            return self.set_status(index, Status::Waiting, Some("the run was escalated".into()));
        }
        self.retry(index, "it was stopped".into());
    }

    /// Takes back an attempt that provably never acted and never will.
    fn withdraw_never_started(&mut self, index: StepIndex, reason: &str) {
        self.state(index).losses += 1;
        let pause_ms = 250u64 << self.run.steps[index].losses.min(7);
        let not_before_ms = self.now_ms() + pause_ms;
        self.withdraw(index, reason);
        let pause = self.rules.describe_duration(pause_ms);
        self.state(index).not_before_ms = not_before_ms;
        self.set_reason(index, format!("it never started: {reason}; attempted again after {pause}"));
        if self.run.steps[index].status == Status::Waiting && !self.is_going_forward(index) {
            self.cancel_step(index);
        }
    }

    fn record_end(&mut self, index: StepIndex, outcome: Outcome, ending: &AttemptResult) {
        let at = self.at;
        let lacks = self.missing_outputs(index, ending).is_some();
        let reason = (!ending.reason.is_empty()).then(|| ending.reason.clone());
        let cause = reason
            .clone()
            .map(|text| self.recorded(if ending.timed_out { Reason::TimedOut(text) } else { text.into() }));
        let footprint = ending.footprint.clone().filter(|_| self.rules.keeps_footprints());
        let keeps_printed_text = self.keeps_printed_text();
        let Some(attempt) = self.attempt(index) else { return };
        attempt.footprint = footprint;
        // Its agent knows how it ended, so an expired lease does not matter.
        (attempt.lapsed, attempt.gone) = (false, true);
        (attempt.outcome, attempt.ended) = (Some(outcome), Some(at));
        (attempt.exit_code, attempt.reason) = (ending.exit_code, cause);
        attempt.cut_short = outcome == Outcome::Failed && ending.exit_code.is_none();
        attempt.lacks_outputs = lacks;
        if keeps_printed_text {
            (attempt.stdout, attempt.stderr) = (ending.stdout.clone(), ending.stderr.clone());
        }
        let number = attempt.number;
        let exit_code = attempt.exit_code;
        let instance = AgentInstance::clone(&attempt.instance);
        let token = attempt.token;
        if self.rules.detects_old_journals() && outcome != Outcome::Unknown && !self.work(index).idempotent {
            self.agents.note_reached_token(&instance, token);
        }
        self.agents.release(&instance, token, at.index);
        let step = self.name(index);
        let direction = self.direction(index);
        self.record(Event::AttemptEnded { step, attempt: number, outcome, exit_code, reason, direction });
    }

    /// Handles an action that said that it failed. It is repeated while attempts are left. A step that is not
    /// idempotent is repeated only if a probe or the exit code can show that nothing happened (decision 2 of the
    /// engine's rules).
    fn handle_attempt_failure(&mut self, index: StepIndex, ending: &AttemptResult) {
        let work = self.work(index);
        let no_effect = ending.exit_code.is_some_and(|code| work.no_effect.contains(&code));
        let is_final = self.rules.reads_reserved_outputs() && ending.outputs.contains_key(reserved::FAILURE);
        let may_repeat = !is_final && (work.idempotent || no_effect || work.probe.is_some());
        let attempts_allowed = self.retries(index).attempts;
        let state = self.state(index);
        state.failures += 1;
        let reason = why_failed(ending);
        if state.failures >= attempts_allowed || !may_repeat {
            return self.fail(index, reason);
        }
        self.drop_probing(index);
        self.set_reason(index, reason.clone());
        let pause_ms = self.requested_pause_ms(ending);
        if no_effect {
            self.retry_after(index, format!("{reason}, which says that nothing happened"), pause_ms);
        } else if work.idempotent {
            self.retry_after(index, reason, pause_ms);
        }
    }

    /// Records a report about an attempt that is not awaited. It is evidence and decides nothing.
    fn record_late_report(
        &mut self,
        index: StepIndex,
        instance: &AgentInstance,
        key: &AttemptKey,
        ending: &AttemptResult,
    ) {
        let mut attempts = self.run.steps[index].attempts.iter_mut();
        let Some(attempt) = attempts.find(|attempt| attempt.token == key.token) else { return };
        if is_repeated(attempt, ending)
            || self.rules.detects_old_journals() && is_less_certain(attempt, ending)
        {
            return;
        }
        // Another agent's report does not end an attempt that is still under way.
        if !attempt.is_under_way() {
            attempt.keep_as_evidence(ending, self.rules);
        }
        let number = attempt.number;
        let direction = attempt.direction;
        self.state(index).changed = self.at.index;
        let step = self.name(index);
        let agent = instance.agent.clone();
        let AttemptResult { outcome, exit_code, .. } = *ending;
        self.record(Event::LateReport { step, attempt: number, agent, outcome, exit_code, direction });
    }
}

impl Attempt {
    fn keep_as_evidence(&mut self, ending: &AttemptResult, rules: Rules) {
        self.exit_code = self.exit_code.or(ending.exit_code);
        self.reason = Some(Recorded::new(Reason::ReportedLate(ending.outcome), rules));
        (self.stdout, self.stderr) = (ending.stdout.clone(), ending.stderr.clone());
        // An attempt that never started provably had no effect.
        let known = ending.outcome.unwrap_or(Outcome::Failed);
        self.outcome = self.outcome.filter(|outcome| *outcome != Outcome::Unknown).or(Some(known));
    }
}

/// Whether the same report came again because its acknowledgement was lost (the matrix's M07).
fn is_repeated(attempt: &Attempt, ending: &AttemptResult) -> bool {
    let never_started = ending.outcome.is_none() && attempt.outcome == Some(Outcome::Failed);
    never_started
        || (attempt.outcome == ending.outcome && attempt.exit_code == ending.exit_code && attempt.gone)
        || matches!(attempt.cause().as_deref(), Some(Reason::ReportedLate(_)))
}

/// Whether the report says less than an earlier one. This happens if the agent's journal was put back to an older copy.
fn is_less_certain(attempt: &Attempt, ending: &AttemptResult) -> bool {
    let known = attempt.outcome.is_some_and(|outcome| outcome != Outcome::Unknown);
    known && ending.outcome == Some(Outcome::Unknown)
}

fn why_failed(ending: &AttemptResult) -> String {
    match (ending.exit_code, ending.reason.is_empty()) {
        (_, false) => ending.reason.clone(),
        (Some(code), true) => format!("exit code {code}"),
        (None, true) => "the action said that it failed".into(),
    }
}
