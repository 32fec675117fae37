//! Decides what follows an attempt whose outcome is unknown, or that may not simply be repeated.
//!
//! [`decide`] is a pure function of what is known, and the other functions carry out its verdict. It covers lost
//! agents, timeouts, killed processes, and failures before a retry.

use baton_plan::plan::{StepIndex, Work};
use baton_plan::since::Rules;

use crate::legacy::Worded;
use crate::log::{AgentInstance, Direction, Event, Outcome, ProbeAnswer, Resolution};
use crate::run::reason::Reason;
use crate::run::step::{Attempt, Probing, Reversal, Status, StepState};
use crate::sabotage::{self, Bug};
use crate::schedule::guard::fence;
use crate::schedule::transition::Transition;
use crate::wording::Phrase;

/// What to do about a doubt.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// Ask the probe.
    Ask,
    /// Wait for the answer of the probe.
    Await,
    /// The attempt took effect.
    Happened,
    /// The attempt provably had no effect, or repeating it is harmless: attempt it again.
    Again(String),
    /// Leave it in doubt: only new facts or a person can settle it.
    Park(String),
}

/// Decides about a current attempt whose agent's lease expired, or that ended without success. See rule
/// R5 and the matrix's columns I, P and N.
pub(crate) fn decide(
    work: &Work,
    is_strict: bool,
    state: &StepState,
    attempt: &Attempt,
    rules: Rules,
) -> Verdict {
    let can_act_no_more = attempt.gone || work.fenced;
    let agent = &attempt.instance.agent;
    let said_failed = attempt.outcome == Some(Outcome::Failed);
    if work.idempotent {
        return if is_strict && !can_act_no_more {
            Verdict::Park(format!("{agent} {}", Phrase::StrictRepeat.text(rules)))
        } else {
            Verdict::Again(format!("{agent} did not finish it, and repeating it is harmless"))
        };
    }
    if work.probe.is_none() {
        return if said_failed || sabotage::planted(Bug::RetryUnknown) {
            Verdict::Again("its exit code says that nothing happened".into())
        } else {
            Verdict::Park(format!("{}, and there is no probe to ask", describe_evidence(attempt, rules)))
        };
    }
    match state.probing.as_deref() {
        None => Verdict::Ask,
        Some(Probing { answer: None, .. }) => Verdict::Await,
        Some(Probing { answer: Some(ProbeAnswer::Happened), .. }) => match attempt.reversal {
            Some(Reversal::Certain) if attempt.had_no_effect => {
                Verdict::Again("its effect was taken back".into())
            }
            Some(reversal) if reversal == Reversal::Certain || !attempt.gone => Verdict::Park(format!(
                "its probe says that it happened, but {agent} may have taken it back after the backup"
            )),
            _ => Verdict::Happened,
        },
        Some(Probing { answer: Some(ProbeAnswer::DidNotHappen), .. })
            if !attempt.had_no_effect
                && attempt.reason.as_ref().is_some_and(|reason| reason.is(&Reason::OtherIds)) =>
        {
            Verdict::Park(format!(
                "{}, and its probe may have looked for other ids",
                describe_evidence(attempt, rules)
            ))
        }
        Some(Probing { answer: Some(ProbeAnswer::DidNotHappen), asked_after_end, .. }) => {
            let counts = *asked_after_end
                || attempt.had_no_effect
                || work.fenced
                || sabotage::planted(Bug::ProbeBeforeQuiescence);
            match (counts, can_act_no_more) {
                (true, _) => Verdict::Again("its probe says that it did not happen".into()),
                (false, true) => Verdict::Ask,
                (false, false) => Verdict::Park(format!(
                    "its probe says that it did not happen, but {agent} is silent and could still act on it"
                )),
            }
        }
        Some(Probing { answer: Some(ProbeAnswer::Unknown), .. }) if attempt.had_no_effect => {
            Verdict::Again("its probe does not contradict that it did not happen".into())
        }
        Some(Probing { answer: Some(ProbeAnswer::Unknown), .. }) => {
            Verdict::Park(format!("{}, and its probe cannot tell", describe_evidence(attempt, rules)))
        }
    }
}

/// Whether the probe must be asked before the next attempt, because the newest one may have taken effect although it
/// failed. This applies to every retry (decision 2 of the engine's rules).
pub(crate) fn must_probe_first(work: &Work, state: &StepState) -> bool {
    work.probe.is_some() && may_repeat_effect(work, state)
}

/// Whether another attempt could repeat an effect that must happen only once.
pub(crate) fn may_repeat_effect(work: &Work, state: &StepState) -> bool {
    let says_nothing_happened =
        |attempt: &Attempt| attempt.exit_code.is_some_and(|code| work.no_effect.contains(&code));
    let may_have_acted = |attempt: &Attempt| {
        attempt.begun.is_some() && !attempt.had_no_effect && !says_nothing_happened(attempt)
    };
    !work.idempotent && state.current().is_some_and(may_have_acted)
}

/// What is known about an attempt without a result, for people.
fn describe_evidence(attempt: &Attempt, rules: Rules) -> String {
    let agent = &attempt.instance.agent;
    let it = match attempt.direction {
        Direction::Do => "it",
        Direction::Undo => "its undo",
    };
    if let (Some(Outcome::Failed), Some(code)) = (attempt.outcome, attempt.exit_code) {
        return format!("{agent} began {it}, which failed with exit code {code}");
    }
    let no_result = Phrase::NoResult.text(rules);
    match (attempt.lapsed, attempt.gone) {
        (true, false) => format!("{agent} began {it} and fell silent"),
        (_, true) => match &attempt.reason {
            Some(reason) => format!("{agent} began {it}, {no_result} ({reason})"),
            None => format!("{agent} began {it}, {no_result}"),
        },
        (false, false) => format!("{agent} began {it}"),
    }
}

impl Transition<'_> {
    /// Carries out what [`decide`] says about a step's current attempt.
    pub(crate) fn decide_doubt(&mut self, index: StepIndex) {
        let state = &self.run.steps[index];
        let Some(attempt) = state.current() else { return };
        let in_doubt = attempt.lapsed || attempt.outcome.is_some_and(|outcome| outcome != Outcome::Succeeded);
        if !in_doubt || state.idle || state.awaiting_success.is_some() || !state.status.is_open() {
            return;
        }
        if self.is_managed() {
            return self.give_up_verb(index);
        }
        let is_strict = fence::is_strict(self.run, self.plans, index, self.automations, self.rules);
        let verdict = decide(self.work(index), is_strict, state, attempt, self.rules);
        // The machines may be on again since the probe was asked.
        if verdict == Verdict::Happened && !self.proves_isolation(index) {
            return self.ask_again_later(index);
        }
        match verdict {
            Verdict::Ask if state.not_before_ms > self.now_ms() && self.isolates(index).is_some() => {
                self.alarm_at(state.not_before_ms);
            }
            Verdict::Ask => self.ask_probe(index),
            Verdict::Await => {}
            Verdict::Happened => {
                self.end_attempt(index, Outcome::Unknown, None);
                self.record_isolation(index);
                let said = match self.direction(index) {
                    Direction::Do => "its probe says that it happened",
                    Direction::Undo => Phrase::UndoConfirmed.text(self.rules),
                };
                match self.run.steps[index].attempt().filter(|attempt| attempt.lacks_outputs) {
                    Some(attempt) => {
                        let why = attempt.reason_text().unwrap_or_default();
                        self.handle_missing_outputs(index, &why);
                    }
                    None => self.succeed(index, Some(said.into())),
                }
            }
            // A person wants another attempt at once.
            Verdict::Again(reason) if attempt.had_no_effect => {
                self.apply_resolution(index, Resolution::Retry, reason.into())
            }
            Verdict::Again(reason) => {
                let answer = state.probing.as_ref().and_then(|asked| asked.answer);
                if answer == Some(ProbeAnswer::DidNotHappen)
                    && let Some(attempt) = self.attempt(index)
                {
                    attempt.had_no_effect = true;
                }
                self.retry(index, reason);
            }
            Verdict::Park(reason) => self.leave_in_doubt(index, reason),
        }
    }

    /// Reopens the newest attempt. The answer of its probe decides whether there is another one.
    pub(super) fn reopen_for_probe(&mut self, index: StepIndex) {
        self.state(index).idle = false;
        let status = self.open_status(index);
        let said = self.run.steps[index].reason_text().map(Reason::Text);
        self.set_status(index, status, said);
        self.decide_doubt(index);
    }

    /// Drops the question to the probe and any answer to it.
    pub(crate) fn drop_probing(&mut self, index: StepIndex) {
        if let Some(asked) = self.state(index).probing.take() {
            self.agents.release(&asked.instance, asked.token, self.at.index);
        }
    }

    /// Asks the probe, or leaves the step in doubt if no agent can ask it.
    pub(crate) fn ask_probe(&mut self, index: StepIndex) {
        if self.probe_agent(index).is_none() {
            let region = self.run.steps[index].region.clone().unwrap_or_default();
            let known = self.run.steps[index]
                .attempt()
                .map(|attempt| describe_evidence(attempt, self.rules))
                .unwrap_or_default();
            let nobody = Reason::NoAgent(Box::new(self.available().no_agent_for_step(index, &region)))
                .sentence(self.rules);
            self.leave_in_doubt(index, format!("{known}, and nobody can ask its probe: {nobody}"));
            return;
        }
        self.send_probe(index);
        let asking = match self.direction(index) {
            Direction::Do => "asking its probe whether it happened",
            Direction::Undo => "asking its probe whether it was undone",
        };
        self.set_status(index, Status::Probing, Some(asking.into()));
    }

    /// An agent that can ask the step's probe.
    pub(crate) fn probe_agent(&self, index: StepIndex) -> Option<AgentInstance> {
        let region = self.run.steps[index].region.as_deref().unwrap_or_default();
        Some(self.available().agent_for_step(index, region, 0)?.join.instance.clone())
    }

    /// Gives the probe to an agent, if one can ask it. The step's status stays.
    pub(crate) fn send_probe(&mut self, index: StepIndex) {
        let Some(instance) = self.probe_agent(index) else { return };
        let token = self.next_token();
        let asked_at = self.at.index;
        let state = &self.run.steps[index];
        let gone = state.attempt().is_some_and(|attempt| attempt.gone);
        let number = state.attempts.len() as u32;
        // An earlier question may still be open with another agent.
        self.drop_probing(index);
        let question =
            Probing { token, instance: instance.clone(), asked_after_end: gone, answer: None, asked_at };
        self.state(index).probing = Some(Box::new(question));
        self.agents.hold(&instance, token, &self.run.id, index, self.at.index);
        let step = self.name(index);
        let direction = self.direction(index);
        self.record(Event::ProbeAsked { step, attempt: number, token, agent: instance.agent, direction });
    }

    /// Leaves the step in doubt: only new facts or a person can settle it.
    pub(crate) fn leave_in_doubt(&mut self, index: StepIndex, reason: impl Into<Reason>) {
        let reason = reason.into();
        let state = &self.run.steps[index];
        if state.status == Status::InDoubt && state.has_reason(&reason) {
            return;
        }
        self.set_status(index, Status::InDoubt, Some(reason));
        let step = self.name(index);
        let attempt = self.run.steps[index].attempts.len() as u32;
        let direction = self.direction(index);
        self.record(Event::StepInDoubt { step, attempt, reason: self.reason_text(index), direction });
    }
}
