//! Enables, disables and deletes automations, and switches all of them off or on.

use std::sync::Arc;

use baton_plan::automation::Kind;

use crate::automations::state::DisabledBy;
use crate::log::{Answer, AutomationChange, Moment, Rejection, Reply, Request};
use crate::plans::kind::PlanKind;
use crate::state::State;
use crate::triggers::held_starts::Condition;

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
        let place = (kind, name.to_owned());
        if kind == Kind::Trigger {
            self.end_watch(at, name);
        }
        if kind == Kind::Dataset && change == AutomationChange::Delete {
            self.automations.datasets.remove(name);
        }
        if kind == Kind::Drill && change == AutomationChange::Delete && self.rules().deletes_plans() {
            self.mark_deleted(at.stamp.time_ms, &PlanKind::Drill.plan(name));
        }
        if kind == Kind::Service {
            if change != AutomationChange::Delete {
                return Err(Rejection::Invalid(
                    "a service cannot be enabled or disabled; change its file, or delete it".into(),
                ));
            }
            self.delete_service(name)?;
        }
        let disabled_by = DisabledBy { operator: request.operator.clone(), reason: reason.to_owned(), at };
        match change {
            AutomationChange::Delete => drop(self.automations.by_name.remove(&place)),
            AutomationChange::Enable | AutomationChange::Disable => {
                if let Some(one) = self.automations.by_name.get_mut(&place).map(Arc::make_mut) {
                    let disables = change == AutomationChange::Disable;
                    one.disabled = disables.then_some(disabled_by);
                    if lasts && disables {
                        // The trigger asks about the dropped start when it is enabled again.
                        let held = self.automations.held_starts.remove(name, Condition::Silence);
                        one.has_fired &= held.is_none();
                        one.fired_sides.retain(|side, _| {
                            self.automations.held_starts.remove(name, Condition::Side(*side)).is_none()
                        });
                    }
                }
            }
        }
        if lasts && kind == Kind::Trigger && change == AutomationChange::Enable {
            self.ask_if_condition_holds(at, name);
        }
        self.review_automations(at);
        Ok(Answer::Done)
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
        self.automations.off = off.then_some(disabled_by);
        if !off {
            self.free_starts_for_automation(at);
        }
        Ok(Answer::Done)
    }
}
