//! Checks and stores triggers, notifications, drills and datasets.

use std::collections::VecDeque;
use std::sync::Arc;

use baton_plan::automation::{Kind, Trigger, When};
use baton_plan::stored::Since;
use baton_plan::{Automation, Plan, since};

use crate::log::{Answer, Moment, Rejection, Reply, Request};
use crate::state::automations::{DRILL_PREFIX, NOTIFICATION_PREFIX, Registered, WATCH_PREFIX};
use crate::state::{PlanVersion, State};

/// The number of automations is limited, because many commands check each of them.
const MAX_AUTOMATIONS: usize = 1000;

impl State {
    /// Keeps a checked trigger or notification, in place of an earlier one of its name.
    pub(in crate::apply) fn register_automation(
        &mut self,
        at: Moment,
        request: &Request,
        automation: &Automation,
        source: &str,
    ) -> Reply {
        let name = automation.about().name.clone();
        let place = (automation.kind(), name.clone());
        let known = self.automations.0.by_name.get(&place).cloned();
        if known.is_none() && self.automations.0.by_name.len() >= MAX_AUTOMATIONS {
            return Err(Rejection::Refused(format!(
                "there are {MAX_AUTOMATIONS} triggers, notifications and drills, which is the most; delete one that is not needed"
            )));
        }
        // The plan that carries it out gets a name that no other plan can have.
        let internal_plan = match automation {
            Automation::Trigger(trigger) => {
                self.check_trigger(trigger)?;
                self.end_watch(at, &name);
                match &trigger.when {
                    When::Probe { plan, .. } => Some((WATCH_PREFIX, Plan::clone(plan))),
                    _ => None,
                }
            }
            Automation::Notification(notification) => {
                Some((NOTIFICATION_PREFIX, Plan::clone(&notification.plan)))
            }
            Automation::Dataset(dataset) => {
                self.register_dataset(at, dataset);
                None
            }
            Automation::Drill(drill) => {
                self.check_drill(drill)?;
                Some((DRILL_PREFIX, Plan::clone(&drill.plan)))
            }
        };
        if let Some((prefix, plan)) = internal_plan {
            // A plan under a free name is never refused.
            let _ =
                self.register_plan(at, request, &Plan { name: format!("{prefix}{name}"), ..plan }, source);
        }
        let unchanged =
            known.as_ref().is_some_and(|known| known.source == source && known.automation == *automation);
        if !unchanged {
            let known = known.map(|known| (known.has_fired, known.firings.clone(), known.disabled.clone()));
            // A region that returned before the trigger was registered does not fire it.
            let awaited = automation.awaited_return();
            let is_over = awaited.is_some_and(|region| self.contacts.0.returned.0.contains_key(region));
            let (has_fired, firings, disabled) = known.unwrap_or((is_over, VecDeque::new(), None));
            let (automation, source) = (automation.clone(), source.to_owned());
            let operator = request.operator.clone();
            let due_wall_ms = match &automation {
                Automation::Drill(drill) => drill.next_start_ms(at.stamp.wall_ms).unwrap_or(0),
                _ => 0,
            };
            let salt = request.id.clone();
            let one = Registered {
                automation,
                source,
                operator,
                at,
                disabled,
                has_fired,
                due_wall_ms,
                firings,
                salt,
                held_reports: Since::default(),
                heard_again_ms: Since::default(),
            };
            self.automations.0.by_name.insert(place, Arc::new(one));
        }
        if self.version.0 >= since::LASTING_CONDITIONS && automation.kind() == Kind::Trigger {
            self.ask_if_condition_holds(at, &name);
        }
        self.watch_silence(at);
        Ok(Answer::Registered { name, version: 1, unchanged })
    }

    /// The newest version of the plan that a trigger or a drill names.
    pub(super) fn require_plan(&self, plan: &str) -> Result<&Arc<PlanVersion>, Rejection> {
        let why = || format!("there is no plan `{plan}`; register it first, with `baton plan register FILE`");
        self.newest_version(plan).ok_or_else(|| Rejection::NotFound(why()))
    }

    /// Refuses a trigger that could never start its plan.
    fn check_trigger(&self, trigger: &Trigger) -> Result<(), Rejection> {
        let then = &trigger.then;
        let version = self.require_plan(&then.plan)?;
        // Labels are known only when a signal comes, so those parameters are checked then.
        let fixed = then.params.iter().filter(|(_, value)| !value.asks());
        let given = fixed.map(|(name, value)| (name.clone(), value.to_string())).collect();
        let Err(problems) = version.plan.resolve_params(&given, self.version.0) else { return Ok(()) };
        let open = |problem: &String| {
            let mut later = then.params.iter().filter(|(_, value)| value.asks());
            later.any(|(name, _)| problem.starts_with(&format!("parameter `{name}` has no default")))
        };
        let problems: Vec<_> = problems.into_iter().filter(|problem| !open(problem)).collect();
        let unknown =
            then.params.keys().find(|name| !version.plan.params.iter().any(|param| param.name == **name));
        match (problems.is_empty(), unknown) {
            (true, None) => Ok(()),
            (false, _) => Err(Rejection::Invalid(problems.join("\n"))),
            (true, Some(name)) => {
                Err(Rejection::Invalid(format!("plan `{}` has no parameter `{name}`", then.plan)))
            }
        }
    }

    /// Finds an automation by kind and name.
    pub(in crate::apply) fn registered(&self, kind: Kind, name: &str) -> Result<&Arc<Registered>, Rejection> {
        let (word, command) = (kind.word(), kind.command());
        self.automations.0.get(kind, name).ok_or_else(|| {
            Rejection::NotFound(format!("there is no {word} `{name}`; `baton {command} list` shows them"))
        })
    }
}
