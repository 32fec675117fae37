//! Applies a person's answer to an approval, manual work, a gate or an isolation, and checks who may give it.

use baton_plan::plan::{Action, Approval, Manual, StepIndex};
use baton_plan::shell::quoted;

use crate::access::name_matching::{is_among, is_same_person};
use crate::apply::decide::bypass::bypassed_approvals;
use crate::apply::decide::decision::name_earlier_decision;
use crate::log::{Choice, Event, Rejection};
use crate::run::step::Status;
use crate::run::step_decision::StepDecision;
use crate::schedule::transition::Transition;

impl Transition<'_> {
    /// Takes a person's answer to an approval, to manual work, or to a gate that does not hold.
    pub(crate) fn answer(&mut self, index: StepIndex, decision: &StepDecision<'_>) -> Result<(), Rejection> {
        if self.is_asked_by_guard(index) {
            return self.answer_guard(index, decision);
        }
        if self.run.steps[index].awaits_override() && decision.choice == Choice::Override {
            self.require_open_undo(index, decision)?;
            self.record_decision(index, decision);
            self.accept_warning(index, decision);
            self.attempt_again(index, decision.recorded_reason());
            return Ok(());
        }
        let action = &self.work(index).action;
        let kind = match action {
            Action::Approval(_) => "an approval",
            Action::Manual(_) => "manual work",
            Action::Gate(_) => "a gate",
            _ => return Err(decision.refused("it asks nobody; only approvals, manual work and gates do")),
        };
        let status = self.run.steps[index].status;
        let failed_gate = status == Status::Failed && decision.choice == Choice::Override;
        if failed_gate && self.was_declined(index) {
            let run = decision.run;
            let step = quoted(decision.step);
            let refusal =
                decision.refused(&format!("it was declined; to ask anew, `baton run retry {run} {step}`"));
            return Err(name_earlier_decision(self.run, decision.step, refusal));
        }
        if status != Status::AwaitingApproval && !failed_gate {
            return Err(decision.refused(&self.why_not_awaited(index)));
        }
        match (action, decision.choice) {
            (Action::Approval(approval), Choice::Approve) => {
                self.require_role(decision, &approval.roles, "it")?;
                self.require_second_person(decision, approval, "it")?;
                self.approve(index, approval, decision.request, decision.reason);
            }
            (Action::Manual(manual), Choice::Finish | Choice::Approve) => {
                self.require_role(decision, &manual.roles, "it")?;
                self.record_decision(index, decision);
                self.succeed(index, Some(decision.recorded_reason()));
            }
            (
                Action::Approval(Approval { roles, .. }) | Action::Manual(Manual { roles, .. }),
                Choice::Decline,
            ) => {
                self.require_role(decision, roles, "it")?;
                self.decline(index, decision);
            }
            (Action::Gate(_), Choice::Override) => {
                self.record_decision(index, decision);
                self.succeed(index, Some(format!("overridden by {}", decision.operator_and_reason()).into()));
            }
            (Action::Gate(_), Choice::Decline) => self.decline(index, decision),
            _ => {
                let refusal = decision.refused(&format!("it is {kind}"));
                return Err(name_earlier_decision(self.run, decision.step, refusal));
            }
        }
        Ok(())
    }

    pub(crate) fn decline(&mut self, index: StepIndex, decision: &StepDecision<'_>) {
        self.record_decision(index, decision);
        self.fail(index, format!("declined by {}", decision.operator_and_reason()));
    }

    /// Whether the newest decision about the step was "no". Another person's "yes" must not silently override it.
    pub(crate) fn was_declined(&self, index: StepIndex) -> bool {
        let name = self.name(index);
        let mut decisions = self.run.timeline.iter().rev().filter_map(|record| match &record.event {
            Event::StepDecided { step, choice, .. } if *step == name => Some(*choice),
            _ => None,
        });
        decisions.next() == Some(Choice::Decline)
    }

    /// Explains why the step awaits no answer, for example because another person was faster.
    fn why_not_awaited(&self, index: StepIndex) -> String {
        let state = &self.run.steps[index];
        let reason = state.reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
        match state.status {
            Status::Waiting => "it is not asked yet".into(),
            Status::Failed | Status::Succeeded => format!("it has {} already{reason}", state.status.word()),
            status => format!("it is {} already{reason}", status.word()),
        }
    }

    /// Refuses to let the run go on without an approval, unless a person decides so who could give it. An administrator
    /// needs none of its roles.
    pub(super) fn check_bypass(
        &self,
        index: StepIndex,
        decision: &StepDecision<'_>,
    ) -> Result<(), Rejection> {
        let request = decision.request;
        let subject = "the run would go on without an approval that";
        // With certificates, whoever decides has a role. Without them, names prove nothing, and scripts claim no role.
        if request.roles.is_empty() {
            return Ok(());
        }
        for approval in bypassed_approvals(self.run, self.plans, index, self.rules) {
            decision.refuse_if(
                request.operator.starts_with("program/"),
                "only a person can let the run go on without an approval",
            )?;
            self.require_second_person(decision, approval, subject)?;
            if !request.roles.iter().any(|role| role == "admin") {
                self.require_role(decision, &approval.roles, subject)?;
            }
        }
        Ok(())
    }

    fn require_second_person(
        &self,
        decision: &StepDecision<'_>,
        approval: &Approval,
        subject: &str,
    ) -> Result<(), Rejection> {
        let you = &decision.request.operator;
        let starter = &self.run.operator;
        let takes_two = approval.two_person || self.run.guard.corrections.needs_second_person();
        if takes_two && is_same_person(self.rules, you, starter) {
            let mut why = format!("{subject} takes two people, and you started the run");
            if you != starter {
                why +=
                    &format!(" as {starter}; if that was somebody else, say who you are with `--operator`");
            }
            return Err(decision.refused(&why));
        }
        if takes_two && self.run.initiators(self.rules).any(|name| is_same_person(self.rules, you, name)) {
            let has_corrected =
                self.run.timeline.iter().any(
                    |entry| matches!(&entry.event, Event::RunCorrected { operator, .. } if operator == you),
                );
            let role =
                if has_corrected { "corrected the run" } else { "sent the signal for the run or resumed it" };
            return Err(decision.refused(&format!("{subject} takes two people, and you {role}")));
        }
        Ok(())
    }

    fn require_role(
        &self,
        decision: &StepDecision<'_>,
        roles: &[String],
        subject: &str,
    ) -> Result<(), Rejection> {
        let has = |role: &String| is_among(self.rules, role, &decision.request.roles);
        if roles.is_empty() || roles.iter().any(has) {
            return Ok(());
        }
        let next = "say yours with `--role`, or in a cluster with certificates have it granted by `baton access grant --person NAME --role ROLE`";
        Err(decision.refused(&format!("{subject} takes one of the roles {}; {next}", roles.join(", "))))
    }
}
