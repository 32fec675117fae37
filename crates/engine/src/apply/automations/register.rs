//! Checks and stores triggers, notifications, drills and datasets.

use std::sync::Arc;

use baton_plan::automation::{Kind, When};
use baton_plan::{Automation, Plan};

use crate::automations::state::Registered;
use crate::log::{Answer, Moment, Rejection, Reply, Request};
use crate::plans::kind::PlanKind;
use crate::plans::versions::PlanVersion;
use crate::state::State;
use crate::triggers::state::TriggerState;

/// The number of automations is limited, because many commands check each of them.
const MAX_AUTOMATIONS: usize = 10_000;
const MAX_AUTOMATIONS_BEFORE_MOVES: usize = 1000;

impl State {
    /// Keeps a checked trigger or notification, in place of an earlier one of its name.
    pub(crate) fn register_automation(
        &mut self,
        at: Moment,
        request: &Request,
        automation: &Automation,
        source: &str,
    ) -> Reply {
        if let Automation::Service(service) = automation {
            self.records().check_order(service)?;
        }
        let unchanged = self.store_automation(at, request, automation, source)?;
        let name = automation.about().name.clone();
        if self.rules().has_lasting_conditions() && automation.kind() == Kind::Trigger {
            self.ask_if_condition_holds(at, &name);
        }
        self.review_automations(at);
        Ok(Answer::Registered { name, version: 1, unchanged })
    }

    /// Stores it without letting it act. Returns whether it was there already.
    pub(crate) fn store_automation(
        &mut self,
        at: Moment,
        request: &Request,
        automation: &Automation,
        source: &str,
    ) -> Result<bool, Rejection> {
        let name = automation.about().name.clone();
        let place = (automation.kind(), name.clone());
        let known = self.automations.by_name().get(&place).cloned();
        let most = if self.rules().moves_services() { MAX_AUTOMATIONS } else { MAX_AUTOMATIONS_BEFORE_MOVES };
        if known.is_none() && self.automations.by_name().len() >= most {
            return Err(Rejection::Refused(format!(
                "there are {most} triggers, notifications and drills, which is the most; delete one that is not needed"
            )));
        }
        // The plan that carries it out gets a name that no other plan can have.
        let internal_plan = match automation {
            Automation::Trigger(trigger) => {
                self.check_trigger(trigger)?;
                self.end_watch(at, &name);
                match &trigger.when {
                    When::Probe { plan, .. } => Some((PlanKind::Watch, Plan::clone(plan))),
                    _ => None,
                }
            }
            Automation::Notification(notification) => {
                Some((PlanKind::Notification, Plan::clone(&notification.plan)))
            }
            Automation::Dataset(dataset) => {
                self.datasets.register(at, self.automations.dataset(&name), dataset);
                None
            }
            Automation::Service(service) if self.must_release_for(service) => {
                return self.go_down(at, request, service, source).map(|()| false);
            }
            Automation::Service(service) => {
                self.register_service(at, request, service, source)?;
                None
            }
            Automation::Drill(drill) => {
                self.check_drill(drill)?;
                Some((PlanKind::Drill, Plan::clone(&drill.plan)))
            }
        };
        if let Some((kind, plan)) = internal_plan {
            // A plan under a free name is never refused.
            let _ = self.register_plan(at, request, &Plan { name: kind.plan(&name), ..plan }, source);
        }
        let unchanged =
            known.as_ref().is_some_and(|known| known.source == source && known.automation == *automation);
        if !unchanged {
            let kept_due = known.as_ref().and_then(|known| self.unchanged_start(known, automation));
            // A region that returned before the trigger was registered does not fire it.
            let awaited = automation.awaited_return();
            let is_over = awaited.is_some_and(|region| self.contacts.returned().contains_key(region));
            let automation = automation.clone();
            let source = source.to_owned();
            let operator = request.operator.clone();
            let due_wall_ms = match &automation {
                Automation::Drill(drill) => {
                    kept_due.or_else(|| drill.next_start_ms(at.stamp.wall_ms)).unwrap_or(0)
                }
                _ => 0,
            };
            let state = TriggerState::new(
                known.as_ref().map(|known| &known.state),
                is_over,
                due_wall_ms,
                request.id.clone(),
            );
            let disabled = known.and_then(|known| known.disabled.clone());
            let disabled = disabled.or_else(|| self.automations.take_disabled(automation.kind(), &name));
            self.automations.add(Arc::new(Registered { automation, source, operator, at, disabled, state }));
        }
        Ok(unchanged)
    }

    /// The newest version of the plan that a trigger or a drill names.
    pub(crate) fn require_plan(&self, plan: &str) -> Result<&Arc<PlanVersion>, Rejection> {
        let why = || format!("there is no plan `{plan}`; register it first, with `baton plan register FILE`");
        self.newest_version(plan).ok_or_else(|| Rejection::NotFound(why()))
    }

    /// Finds an automation by kind and name.
    pub(crate) fn registered(&self, kind: Kind, name: &str) -> Result<&Arc<Registered>, Rejection> {
        let word = kind.word();
        let command = kind.command();
        self.automations.get(kind, name).ok_or_else(|| {
            Rejection::NotFound(format!("there is no {word} `{name}`; `baton {command} list` shows them"))
        })
    }
}
