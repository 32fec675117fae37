//! Questions to people: approvals, manual work, and gates that do not hold.

use baton_plan::plan::{Action, Approval, Gate, StepIndex, TimeoutAnswer};
use baton_plan::reference::Template;
use baton_plan::size;

use crate::access::name_matching::is_same_person;
use crate::legacy::Recorded;
use crate::log::{Event, Request};
use crate::plans::versions::Plans;
use crate::run::rare::MostlyEmpty;
use crate::run::reason::Reason;
use crate::run::scope::{self, RunScope};
use crate::run::state::Run;
use crate::run::step::{Signoff, Status};
use crate::schedule::blocker::Blocker;
use crate::schedule::guard::protection::depends_on;
use crate::schedule::transition::Transition;

/// A question has only the start of a longer description.
const MAX_DESCRIPTION_BYTES: usize = 1 << 10;

impl Run {
    /// What a gate asks that does not hold: its description, and what is false. `None` if that was not recorded.
    pub fn gate_question(&self, plans: &Plans, index: StepIndex) -> Option<String> {
        let state = &self.steps[index];
        if state.gate != Some(false) || state.findings.is_empty() {
            return None;
        }
        let findings = state.findings.join(", and ");
        let description = scope::step(self, plans, index).description.as_deref().unwrap_or_default();
        let mut description = Vec::from_iter(description.split_whitespace()).join(" ");
        if description.is_empty() {
            return Some(format!("the gate does not hold: {findings}"));
        }
        size::cut(&mut description, MAX_DESCRIPTION_BYTES);
        let stop = if description.ends_with(['.', '?', '!', '…']) { "" } else { "." };
        Some(format!("{description}{stop} The gate does not hold: {findings}"))
    }
}

impl Transition<'_> {
    /// Asks people. The question ends after the timeout, if there is one.
    pub(crate) fn ask_people(&mut self, index: StepIndex, message: &Template, timeout_ms: Option<u64>) {
        match self.render_question(index, message) {
            Ok(text) => self.await_people(index, text, timeout_ms),
            Err(reason) => self.fail(index, reason),
        }
    }

    /// An approval that a correction has asked for again, and that precedes this step. The steps between them may be done.
    pub(super) fn missing_approval(&self, index: StepIndex) -> Option<StepIndex> {
        self.run.guard.renewed_approvals().iter().copied().find(|approval| {
            !self.run.steps[*approval].done
                && !self.run.is_replaced(*approval)
                && depends_on(self.run, self.plans, index, *approval)
        })
    }

    pub(super) fn await_approval(&mut self, index: StepIndex, approval: StepIndex) -> Option<Blocker> {
        let name = self.name(approval);
        if self.run.steps[approval].status.is_settled() {
            self.fail(index, format!("{name} has not approved the correction"));
            return None;
        }
        Some(Blocker::Guard(format!("it waits until {name} has approved the correction").into()))
    }

    fn render_question(&mut self, index: StepIndex, message: &Template) -> Result<String, String> {
        self.check_step_size(index)?;
        let scope = RunScope { run: self.run, plans: self.plans, index };
        let text = message.render(&scope).map_err(|missing| missing.to_string())?;
        // Both the step and the timeline keep it.
        self.require_room(index, 2 * text.len())?;
        Ok(text)
    }

    pub(crate) fn await_people(
        &mut self,
        index: StepIndex,
        question: impl Into<Reason>,
        timeout_ms: Option<u64>,
    ) {
        let deadline_ms = timeout_ms.map(|timeout_ms| self.now_ms() + self.duration_ms(index, timeout_ms));
        let question = question.into();
        let state = self.state(index);
        state.deadline_ms = deadline_ms;
        // An answer to one objection of the guard must outlast the next one.
        if !matches!(question, Reason::ServiceLimit(_)) {
            state.approvals = MostlyEmpty::default();
        }
        if let Some(deadline_ms) = deadline_ms {
            self.alarm_at(deadline_ms);
        }
        self.set_status(index, Status::AwaitingApproval, Some(question));
        self.record(Event::PeopleAsked { step: self.name(index), question: self.reason_text(index) });
    }

    /// Passes a gate that holds. For one that does not, a person must override it.
    pub(super) fn pass_gate(&mut self, index: StepIndex, gate: &Gate) -> Result<(), Blocker> {
        match self.run.steps[index].gate {
            None => return Err(Blocker::Condition),
            Some(true) => self.succeed(index, None),
            Some(false) => {
                let question = self.run.gate_question(self.plans, index);
                let question = question
                    .unwrap_or_else(|| format!("the gate does not hold: {}", gate.expression.source()));
                self.await_people(index, question, gate.timeout_ms);
            }
        }
        Ok(())
    }

    /// Records one person's approval. Each person counts once.
    pub(crate) fn approve(&mut self, index: StepIndex, approval: &Approval, request: &Request, reason: &str) {
        let at = self.at;
        let rules = self.rules;
        let state = self.state(index);
        if state.approvals.iter().any(|signoff| is_same_person(rules, &signoff.operator, &request.operator)) {
            return;
        }
        let operator = request.operator.clone();
        state.approvals.push(Signoff {
            operator: operator.clone(),
            reason: Recorded::new(reason.into(), rules),
            at,
        });
        let given = state.approvals.len() as u32;
        let who: Vec<_> = state.approvals.iter().map(|signoff| signoff.operator.clone()).collect();
        let step = self.name(index);
        let roles = request.roles.clone();
        let needed = approval.approvers;
        self.record(Event::StepApproved { step, operator, roles, reason: reason.to_owned(), given, needed });
        if given >= needed {
            self.succeed(index, Some(format!("approved by {}", who.join(", ")).into()));
        }
    }

    /// Ends a question whose time is over. The plan says what silence means.
    pub(super) fn check_approval_deadline(&mut self, index: StepIndex) {
        let Some(deadline_ms) = self.run.steps[index].deadline_ms else { return };
        if deadline_ms > self.now_ms() {
            return self.alarm_at(deadline_ms);
        }
        let step = self.name(index);
        let given = self.run.steps[index].approvals.len() as u32;
        let (needed, silence) = match &self.work(index).action {
            Action::Approval(approval) => (approval.approvers, approval.on_timeout),
            _ => (1, TimeoutAnswer::Decline),
        };
        let reason = match given {
            0 => "nobody decided in time".to_owned(),
            given => format!("only {given} of {needed} approved in time"),
        };
        self.record(Event::PatienceEnded { step, given, needed });
        match silence {
            TimeoutAnswer::Approve => self.succeed(index, Some(format!("{reason}, which means yes").into())),
            TimeoutAnswer::Decline => self.fail(index, reason),
        }
    }
}
