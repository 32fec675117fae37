//! Carries out the guard's verdicts, keeps its questions up to date, and takes the answers of people.

use baton_plan::plan::{Action, StepIndex};

use crate::log::{Choice, Direction, Event, Rejection};
use crate::run::reason::Reason;
use crate::run::step::{Signoff, Status};
use crate::run::step_decision::StepDecision;
use crate::run::view::calls::Call;
use crate::schedule::blocker::Blocker;
use crate::schedule::guard::destination::awaits_own_probe;
use crate::schedule::guard::fence::awaits_fence;
use crate::schedule::guard::verdict::Verdict;
use crate::schedule::transition::Transition;
use crate::wording::Phrase;

impl Transition<'_> {
    /// Carries out a verdict. True if the step begins, and false if it has ended or needs a person now.
    pub(crate) fn obey(&mut self, index: StepIndex, verdict: Verdict) -> Result<bool, Blocker> {
        match verdict {
            Verdict::Go => return Ok(true),
            Verdict::Wait(blocker) => return Err(blocker),
            Verdict::WaitUntil(until_ms, reason) => {
                self.alarm_at(until_ms);
                return Err(Blocker::Guard(reason));
            }
            Verdict::Skip(reason) => self.skip(index, reason),
            Verdict::Confirmed => {
                self.succeed(index, Some(Reason::AlreadyActive));
                self.follow_services();
            }
            Verdict::Done(reason) => {
                self.succeed(index, Some(reason));
                self.note_verb_done(index);
            }
            Verdict::Refuse(reason) => self.fail(index, reason),
            Verdict::Probe(asked) => {
                self.send_probe(asked);
                return Err(if asked == index { awaits_own_probe() } else { self.awaits_isolation(asked) });
            }
            Verdict::RepeatFence(fence, stop) => {
                self.repeat_fence(fence, &stop);
                return Err(awaits_fence());
            }
            Verdict::ChangeLease(service, lease) => {
                self.services.set_lease(self.at, &service, *lease);
                return self.obey(index, self.guard(index));
            }
            Verdict::Restart(process) => {
                let reason =
                    self.restart_process(process).err().map(|blocker| Blocker::Guard(blocker.reason()));
                return Err(reason.unwrap_or_else(|| self.awaits_process(process)));
            }
            // An undo that is stuck is the question that runs have while they are undone.
            Verdict::Ask { question, .. } if self.direction(index) == Direction::Undo => {
                self.fail(index, question)
            }
            Verdict::Ask { question, about } => {
                let asks_same =
                    |other: &&StepIndex| about != index && self.run.steps[**other].has_reason(&question);
                if let Some(other) = self.run.open.iter().find(asks_same) {
                    return Err(Blocker::Guard(
                        format!("it waits for the answer to {}", self.name(*other)).into(),
                    ));
                }
                // An earlier attempt must not count as under way while the step asks.
                if self.rules.guards_steps() && self.run.steps[index].current().is_some() {
                    self.state(index).idle = true;
                }
                self.await_people(index, question, None);
            }
        }
        Ok(false)
    }

    /// Whether the step awaits the answer to a question of the guard, and not to one of its plan.
    pub(crate) fn is_asked_by_guard(&self, index: StepIndex) -> bool {
        let state = &self.run.steps[index];
        let is_warning = || state.reason.as_ref().is_some_and(|reason| reason.cause().is_warning());
        state.status == Status::AwaitingApproval && (self.isolates(index).is_some() || is_warning())
    }

    /// Judges a step again that awaits an answer to the guard.
    pub(crate) fn review_question(&mut self, index: StepIndex) {
        let is_of_plan =
            matches!(self.work(index).action, Action::Approval(_) | Action::Manual(_) | Action::Gate(_));
        if !self.rules.guards_steps()
            || !self.is_asked_by_guard(index)
            || is_of_plan && self.isolates(index).is_some()
        {
            return;
        }
        match self.guard(index) {
            Verdict::Ask { question, .. } => self.update_question(index, Some(question)),
            Verdict::Go => self.update_question(index, None),
            _ => self.withdraw_question(index, "its condition is checked again"),
        }
    }

    /// Replaces the step's question, or withdraws it.
    pub(crate) fn update_question(&mut self, index: StepIndex, question: Option<Reason>) {
        match question {
            None => self.withdraw_question(index, Phrase::ObjectionGone.text(self.rules)),
            Some(question) if !self.run.steps[index].has_reason(&question) => {
                self.await_people(index, question, None)
            }
            Some(_) => {}
        }
    }

    pub(crate) fn withdraw_question(&mut self, index: StepIndex, reason: &str) {
        self.set_status(index, Status::Waiting, None);
        self.record(Event::QuestionWithdrawn { step: self.name(index), reason: reason.to_owned() });
    }

    /// Takes a person's answer to the guard. It counts for what was asked: another objection is another question.
    pub(crate) fn answer_guard(
        &mut self,
        index: StepIndex,
        decision: &StepDecision<'_>,
    ) -> Result<(), Rejection> {
        let awaits_override = self.run.steps[index].awaits_override();
        match decision.choice {
            Choice::Decline => self.decline(index, decision),
            choice if awaits_override && choice != Choice::Override => {
                return Err(decision.refused(
                    "it would break a limit of a service; override that with a reason, or decline it",
                ));
            }
            choice if awaits_override || choice == Choice::Approve => {
                self.record_decision(index, decision);
                self.accept_warning(index, decision);
                self.set_status(index, Status::Waiting, None);
            }
            _ if self.isolates(index).is_some() => {
                return Err(decision.refused("it asks whether to isolate a region; approve or decline that"));
            }
            _ => {
                return Err(decision
                    .refused("it asks whether to begin in spite of a warning; approve or decline that"));
            }
        }
        Ok(())
    }

    /// Notes that a person lets the step begin in spite of the warning that is its reason.
    pub(crate) fn accept_warning(&mut self, index: StepIndex, decision: &StepDecision<'_>) {
        let reason = self.run.steps[index].reason.clone().unwrap_or_else(|| self.recorded(""));
        if self.rules.guards_losses()
            && let Reason::ServiceLimit(warning) = reason.cause().into_owned()
        {
            self.run.guard.note_override(self.at, *warning);
            // Another objection at this step is news.
            self.run.notified.remove(&Call::Objection(index));
        }
        let about = match self.guard(index) {
            Verdict::Ask { question, about } if reason.is(&question) => about,
            _ => index,
        };
        let signoff = Signoff { operator: decision.request.operator.clone(), reason, at: self.at };
        self.state(about).approvals.push(signoff);
    }

    /// Notes a person's word that an isolating step has succeeded. It lapses like the answer of its probe.
    pub(crate) fn accept_isolation(&mut self, index: StepIndex, decision: &StepDecision<'_>) {
        if self.rules.guards_steps()
            && let Some(region) = self.isolates(index)
        {
            let reason = self.recorded(Reason::NotIsolated(Box::new((region, self.name(index), false))));
            let signoff = Signoff { operator: decision.request.operator.clone(), reason, at: self.at };
            self.state(index).approvals.push(signoff);
        }
    }

    /// Tries to restore the condition that a warning is about: probes the isolation, or starts the process again.
    pub(crate) fn retry_condition(
        &mut self,
        index: StepIndex,
        decision: &StepDecision<'_>,
    ) -> Result<(), Rejection> {
        match self.guard(index) {
            Verdict::Ask { question: Reason::ProcessEnded(_), about } => {
                self.record_decision(about, decision);
                self.set_status(index, Status::Waiting, None);
                let _ = self.restart_process(about);
            }
            Verdict::Ask { question: Reason::NotIsolated(_), about }
                if self.run.steps[about].status == Status::Succeeded =>
            {
                self.record_decision(index, decision);
                self.send_probe(about);
            }
            _ if self.run.steps[index].awaits_override() => return self.answer_guard(index, decision),
            _ => return Err(decision.refused("it asks a question; approve or decline that")),
        }
        Ok(())
    }
}
