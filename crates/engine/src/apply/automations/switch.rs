//! Enables, disables and deletes automations, and switches all of them off or on.

use baton_plan::automation::Kind;

use crate::automations::state::DisabledBy;
use crate::log::{Answer, AutomationChange, Moment, Rejection, Reply, Request};
use crate::plans::document::DocumentKind;
use crate::plans::kind::PlanKind;
use crate::state::State;

impl State {
    /// Enables, disables or deletes a trigger or a notification.
    pub(crate) fn change_automation(
        &mut self,
        at: Moment,
        request: &Request,
        (kind, name): (Kind, &str),
        change: AutomationChange,
        reason: &str,
    ) -> Reply {
        self.registered(kind, name)?;
        let lasts = self.rules().has_lasting_conditions();
        if kind == Kind::Trigger && change != AutomationChange::Delete {
            self.end_watch(at, name);
        }
        if kind == Kind::Service && change != AutomationChange::Delete {
            return Err(Rejection::Invalid(
                "a service cannot be enabled or disabled; change its file, or delete it".into(),
            ));
        }
        let disabled_by = DisabledBy { operator: request.operator.clone(), reason: reason.to_owned(), at };
        match change {
            AutomationChange::Delete => self.delete_automation(at, kind, name)?,
            AutomationChange::Enable => self.automations.switch(kind, name, None),
            AutomationChange::Disable => {
                self.automations.switch(kind, name, Some(disabled_by));
                if lasts && let Some(state) = self.automations.state_mut(kind, name) {
                    state.drop_held_starts(name, &mut self.held_starts);
                }
            }
        }
        if lasts && kind == Kind::Trigger && change == AutomationChange::Enable {
            self.ask_if_condition_holds(at, name);
        }
        self.review_automations(at);
        Ok(Answer::Done)
    }

    pub(crate) fn delete_automation(&mut self, at: Moment, kind: Kind, name: &str) -> Result<(), Rejection> {
        match kind {
            Kind::Trigger => self.end_watch(at, name),
            Kind::Dataset => self.datasets.delete(name),
            Kind::Service if self.services.is_managed(name) => return self.release_managed(at, name, None),
            Kind::Service => self.delete_service(name)?,
            Kind::Drill if self.rules().deletes_plans() => {
                self.mark_deleted(at.stamp.time_ms, &PlanKind::Drill.plan(name));
            }
            Kind::Drill | Kind::Notification => {}
        }
        self.forget_automation(kind, name);
        Ok(())
    }

    pub(crate) fn forget_automation(&mut self, kind: Kind, name: &str) {
        self.automations.delete(kind, name);
        self.sets.remove(&DocumentKind::from(kind).id(name));
    }

    /// Turns everything that starts by itself off, or on again.
    pub(crate) fn switch_automation(
        &mut self,
        at: Moment,
        request: &Request,
        off: bool,
        reason: &str,
    ) -> Reply {
        if off && reason.trim().is_empty() {
            return Err(Rejection::Invalid("others must know why; give the reason with `--reason`".into()));
        }
        let disabled_by = DisabledBy { operator: request.operator.clone(), reason: reason.to_owned(), at };
        self.automations.switch_all(off.then_some(disabled_by));
        if !off {
            self.free_starts_for_automation(at);
        }
        Ok(Answer::Done)
    }
}
