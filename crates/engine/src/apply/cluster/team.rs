//! Finds the team to which a request belongs, so that teams cannot take each other's request ids.

use std::borrow::Cow;

use baton_plan::Automation;
use baton_plan::managed::Job;

use crate::cluster::requests::ALL_PLANS;
use crate::command::Command;
use crate::command::properties::TeamOf;
use crate::state::State;

impl State {
    /// The plans of the narrowest role that covers the plan of a command.
    pub(crate) fn team_of(&self, command: &Command) -> Cow<'static, str> {
        if !self.rules().separates_requests() || self.access.grants.is_empty() {
            return ALL_PLANS.into();
        }
        let Some(plan) = self.plan_of_command(command) else { return ALL_PLANS.into() };
        let teams =
            self.access.grants.iter().filter(|grant| grant.covers(Some(&plan))).map(|grant| &grant.plans);
        let narrowest = teams.max_by_key(|plans| (!plans.ends_with('*'), plans.len()));
        narrowest.map_or(ALL_PLANS.into(), |plans| plans.clone().into())
    }

    /// A plan for which the sender of a command needs a role.
    fn plan_of_command(&self, command: &Command) -> Option<String> {
        match command.properties().team {
            TeamOf::All => None,
            TeamOf::Plan(plan) => Some(plan.to_owned()),
            TeamOf::PlanBehind(plan) => self.automations.plan_behind(plan),
            TeamOf::Run(run) => self.automations.plan_behind(&self.runs.get(run)?.plan),
            TeamOf::File(automation) => self.plans_of_automation(automation).pop(),
            TeamOf::Registered(kind, name) => {
                self.plans_of_automation(&self.automations.get(kind, name)?.automation).pop()
            }
        }
    }

    /// The plans whose roles apply to an automation. Empty if it concerns all plans. A dataset or a service without plans
    /// counts as a plan of its name.
    pub fn plans_of_automation(&self, automation: &Automation) -> Vec<String> {
        let name = &automation.about().name;
        let or_name = |plans: Vec<String>| if plans.is_empty() { vec![name.clone()] } else { plans };
        match automation {
            Automation::Trigger(trigger) => vec![trigger.then.plan.clone()],
            Automation::Drill(drill) => vec![drill.target.clone()],
            Automation::Notification(notification) => notification.plans.clone(),
            Automation::Dataset(_) => or_name(self.plans_recovering(name)),
            Automation::Service(service) if service.is_watched() => vec![Job::Move.plan(name)],
            Automation::Service(service) if service.managed.is_some() => {
                Vec::from_iter(service.plans().cloned())
            }
            Automation::Service(_) => or_name(self.plans_changing(name)),
        }
    }
}
