//! Guard rule 7: nobody waits in silence. A recovery that cannot continue needs a person, and so does a trigger that cannot act.

use baton_plan::automation::{Kind, NotificationEvent, When};
use baton_plan::plan::StepIndex;
use baton_plan::shell::quoted;

use crate::automations::state::{HeldPage, Registered};
use crate::effect::evaluation::needs_evaluation;
use crate::log::{Mode, Moment, RunStatus};
use crate::plans::kind::PlanKind;
use crate::regions::isolating;
use crate::restore::state::is_withheld;
use crate::run::schedule::transition::Transition;
use crate::run::step::Absence;
use crate::state::State;
use crate::triggers::fire::Cause;
use crate::triggers::held_starts::Condition;
use crate::triggers::notify::NotificationMessage;

/// How long a recovery or a trigger may be unable to act before it needs a person.
pub(crate) const PATIENCE_MS: u64 = 30_000;

impl Transition<'_> {
    /// Notes since when a recovery has been unable to start a step, and whether that is too long.
    pub(crate) fn note_stall(&mut self) {
        let stall = (self.rules.guards_steps() && self.is_stalled()).then(|| {
            let since_ms = self.run.stall.map_or(self.now_ms(), |stall| stall.since_ms);
            Absence { since_ms, is_overdue: since_ms + PATIENCE_MS <= self.now_ms() }
        });
        if let Some(Absence { since_ms, is_overdue: false }) = stall {
            self.alarm_at(since_ms + PATIENCE_MS);
        }
        if self.run.stall != stall {
            // A question that follows the wait is news.
            self.run.people_notified &= !self.run.stall.is_some_and(|stall| stall.is_overdue);
            (self.run.stall, self.run.changed) = (stall, self.at.index);
        }
    }

    fn is_stalled(&self) -> bool {
        let run = &*self.run;
        let is_recovery = || {
            run.confirmed_at.is_none()
                || run.kind() == PlanKind::Finally
                || run.mode == Mode::Ungraceful && isolating::can_isolate(run, self.plans)
        };
        let pauses = |index: &StepIndex| run.steps[*index].not_before_ms > self.now_ms();
        !run.drill
            && is_recovery()
            && matches!(run.kind(), PlanKind::Registered | PlanKind::Finally)
            && matches!(run.status, RunStatus::Running | RunStatus::Unwinding)
            && run.is_due(self.at.stamp.wall_ms)
            && !run.expects_isolation
            && !self.is_progressing()
            && !run.runnable.iter().map(|(_, index)| index).chain(&run.open).any(pauses)
    }

    /// Whether a step is at work. A process with `lasts` only waits for others, and no person can hasten an evaluation.
    fn is_progressing(&self) -> bool {
        if !self.rules.notifies_each_question() {
            return self.run.is_working_apart_from(is_withheld);
        }
        self.run.is_working_apart_from(|state| is_withheld(state) || state.is_holding())
            || needs_evaluation(self.run, self.plans, self.rules)
    }
}

impl State {
    /// Makes sure that a person is called if a start is still held back after a while.
    pub(crate) fn expect_start(&mut self, at: Moment, trigger: &str, condition: Condition, reason: &str) {
        let due_ms = at.stamp.time_ms + PATIENCE_MS;
        if self.rules().guards_steps()
            && let Some(one) = self.automations.get_mut(Kind::Trigger, trigger)
        {
            one.held_page.get_or_insert_with(|| HeldPage { condition, reason: reason.to_owned(), due_ms });
            self.automations.alarm_at(Some(due_ms));
        }
    }

    /// Calls a person for each trigger that has been unable to act for too long.
    pub(crate) fn report_stalled_triggers(&mut self, at: Moment) {
        let triggers = self.automations.enabled(Kind::Trigger);
        for (name, one) in Vec::from_iter(triggers.map(|(name, one)| (name.clone(), one.clone()))) {
            self.report_held_start(at, &name, &one);
            self.report_uncounted_silence(at, &name, &one);
        }
    }

    fn report_held_start(&mut self, at: Moment, name: &str, one: &Registered) {
        let (Some(page), Some(trigger)) = (&one.held_page, one.trigger()) else { return };
        if page.due_ms > at.stamp.time_ms {
            return self.automations.alarm_at(Some(page.due_ms));
        }
        if let Some(one) = self.automations.get_mut(Kind::Trigger, name) {
            one.held_page = None;
        }
        let is_needed = |cause: &Cause| {
            self.draft_for(at, trigger, cause).is_none_or(|run| self.explain_needless(&run).is_none())
        };
        if let Some(cause) = self.lasting_cause(at, one, &trigger.when, page.condition).filter(is_needed) {
            self.call_person(
                at,
                one,
                format!("{}, and trigger {name} cannot act: {}", cause.text, page.reason),
            );
        }
    }

    /// Reports a region that nobody hears, but that does not count as silent for its trigger.
    fn report_uncounted_silence(&mut self, at: Moment, name: &str, one: &Registered) {
        let Some(when @ When::Region { region, .. }) = one.trigger().map(|trigger| &trigger.when) else {
            return;
        };
        let Some(loss) = when.region_loss() else { return };
        let since_ms = self.contacts.by_region.get(region).and_then(|contact| contact.silent_since(1));
        let due_ms = since_ms
            .filter(|_| !self.answers(region) && !one.has_fired)
            .map(|since_ms| since_ms + loss.after_ms + PATIENCE_MS);
        let is_due = due_ms.is_some_and(|due_ms| due_ms <= at.stamp.time_ms);
        self.automations.alarm_at(due_ms.filter(|_| !is_due));
        let is_reported = is_due || one.is_silence_reported && !self.answers(region);
        if is_reported != one.is_silence_reported
            && let Some(one) = self.automations.get_mut(Kind::Trigger, name)
        {
            one.is_silence_reported = is_reported;
        }
        if is_due && !one.is_silence_reported {
            let caveat =
                self.contacts.caveat(region, loss.witnesses.0).map(|caveat| caveat.reason.to_string());
            let why = caveat.unwrap_or_else(|| {
                format!("coordinators in fewer than {} other regions report it", loss.agree)
            });
            self.call_person(
                at,
                one,
                format!("region {region} does not answer, and trigger {name} does not count that yet: {why}"),
            );
        }
    }

    fn call_person(&mut self, at: Moment, one: &Registered, reason: String) {
        let Some(trigger) = one.trigger() else { return };
        let name = &trigger.about.name;
        let message =
            NotificationMessage::of(NotificationEvent::NeedsPerson, &format!("{name}-{}", at.index));
        let next = format!("baton trigger show {}", quoted(name));
        self.notify(at, &NotificationMessage { plan: trigger.then.plan.clone(), reason, next, ..message });
    }
}
