//! Guard rule 7 for triggers: one that cannot act calls a person.

use baton_plan::automation::{Kind, NotificationEvent, When};
use baton_plan::shell::quoted;

use crate::automations::state::Registered;
use crate::log::Moment;
use crate::schedule::guard::stall::PATIENCE_MS;
use crate::state::State;
use crate::triggers::firing::Cause;
use crate::triggers::held_starts::Condition;
use crate::triggers::message::NotificationMessage;
use crate::triggers::state::HeldPage;

impl State {
    /// Makes sure that a person is called if a start is still held back after a while.
    pub(crate) fn expect_start(&mut self, at: Moment, trigger: &str, condition: Condition, reason: &str) {
        let due_ms = at.stamp.time_ms + PATIENCE_MS;
        if self.rules().guards_steps()
            && let Some(one) = self.automations.state_mut(Kind::Trigger, trigger)
        {
            one.plan_page(HeldPage { condition, reason: reason.to_owned(), due_ms });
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
        let (Some(page), Some(trigger)) = (one.state.held_page(), one.trigger()) else { return };
        if page.due_ms > at.stamp.time_ms {
            return self.automations.alarm_at(Some(page.due_ms));
        }
        if let Some(one) = self.automations.state_mut(Kind::Trigger, name) {
            one.drop_page(page.condition);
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
        let since_ms = self.contacts.by_region().get(region).and_then(|contact| contact.silent_since(1));
        let due_ms = since_ms
            .filter(|_| !self.answers(region) && !one.state.has_fired())
            .map(|since_ms| since_ms + loss.after_ms + PATIENCE_MS);
        let is_due = due_ms.is_some_and(|due_ms| due_ms <= at.stamp.time_ms);
        self.automations.alarm_at(due_ms.filter(|_| !is_due));
        let is_reported = is_due || one.state.is_silence_reported() && !self.answers(region);
        if is_reported != one.state.is_silence_reported()
            && let Some(one) = self.automations.state_mut(Kind::Trigger, name)
        {
            one.set_silence_reported(is_reported);
        }
        if is_due && !one.state.is_silence_reported() {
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
