//! What is checked, and what a check has found before agents answer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::service::ServiceDefaults;
use baton_plan::shell::quoted;

use crate::effect::query::Query;
use crate::log::RunStatus;
use crate::plans::versions::PlanVersion;
use crate::readiness::state::{ChildWithData, Problem, ServiceRevision};
use crate::run::step::Status;
use crate::state::State;

/// What is to be checked. Without parameters and a region, it is the plan's regular check.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Scenario {
    /// The name of the plan.
    pub plan: String,
    /// Values that replace those of `spec.ready.params`.
    pub params: BTreeMap<String, String>,
    /// A region that replaces the one that the plan assumes to be lost.
    pub if_lost: Option<String>,
}

impl Scenario {
    /// The regular check of a plan.
    pub fn regular(plan: &str) -> Scenario {
        Scenario { plan: plan.to_owned(), ..Scenario::default() }
    }

    /// Whether it is the plan's regular check.
    pub fn is_regular(&self) -> bool {
        self.params.is_empty() && self.if_lost.is_none()
    }

    /// The command that checks it.
    pub fn command(&self) -> String {
        format!("baton ready {}", self.key())
    }

    /// The name under which its result is recorded.
    pub fn key(&self) -> String {
        self.plan.clone() + &self.flags()
    }

    pub(super) fn flags(&self) -> String {
        let region = self.if_lost.iter().map(|region| format!(" --if-lost {}", quoted(region)));
        param_flags(&self.params) + &region.collect::<String>()
    }
}

pub(crate) fn param_flags(params: &BTreeMap<String, String>) -> String {
    params.iter().map(|(name, value)| format!(" --param {}", quoted(&format!("{name}={value}")))).collect()
}

/// What the state shows about a scenario, and what agents must be asked.
#[derive(Debug, Clone)]
pub struct Survey {
    /// What is checked.
    pub scenario: Scenario,
    /// The newest version of the plan.
    pub version: Arc<PlanVersion>,
    /// The newest versions of its child plans, by name.
    pub children: BTreeMap<String, Arc<PlanVersion>>,
    /// The values of all parameters. `None` if one is missing.
    pub params: Option<BTreeMap<String, String>>,
    /// The region that is assumed to be lost.
    pub if_lost: Option<String>,
    /// That region, and those that were declared lost.
    pub lost: BTreeSet<String>,
    /// The slots of the available agents in each region of a step.
    pub slots: BTreeMap<String, u32>,
    /// The defaults that services supply to the plan and its child plans.
    pub service_defaults: ServiceDefaults,
    pub(super) services: BTreeMap<String, ServiceRevision>,
    /// The values that differ from the defaults, as flags of a command.
    pub(super) flags: String,
    pub(super) children_with_data: Vec<ChildWithData>,
    pub(super) checks: Vec<StepCheck>,
    pub(super) problems: Vec<Problem>,
    /// Steps that need a lost region. They are problems unless the run can do without them.
    pub(super) stranded: Vec<Problem>,
    pub(super) unchecked: Vec<Problem>,
    pub(super) warnings: Vec<Problem>,
}

/// The queries of one step, for each agent that could get it.
#[derive(Debug, Clone)]
pub(super) struct StepCheck {
    pub(super) step: String,
    pub(super) region: String,
    pub(super) optional: bool,
    pub(super) agents: Arc<[String]>,
    pub(super) queries: Vec<Query>,
}

impl Survey {
    /// Why the plan cannot be checked at all.
    pub fn obstacle(&self) -> Option<&Problem> {
        self.problems.first().or(self.unchecked.first())
    }

    /// Each agent with a query for it. A pair occurs once for each step that needs it.
    pub fn queries(&self) -> impl Iterator<Item = (&str, &Query)> {
        self.checks.iter().flat_map(|check| {
            check.agents.iter().flat_map(|agent| check.queries.iter().map(|query| (agent.as_str(), query)))
        })
    }
}

impl State {
    /// A run during which no plan is checked: checks must not compete with a recovery or a drill.
    pub fn run_that_pauses_checks(&self) -> Option<&str> {
        let runs = self.active.iter().filter_map(|id| self.runs.get(id));
        let mut recoveries = runs.filter(|run| !run.kind().is_internal() && !run.queued);
        let moving = recoveries.find(|run| {
            let open = run.open.iter().map(|index| &run.steps[*index]);
            let mut working = open.filter(|step| step.members.is_empty() && !step.is_holding()).peekable();
            // A person may take hours, and the other plans must not stay unchecked for so long.
            let awaits_people = working.peek().is_some()
                && working.all(|step| matches!(step.status, Status::AwaitingApproval | Status::InDoubt));
            matches!(run.status, RunStatus::Running | RunStatus::Unwinding) && !awaits_people
        });
        moving.map(|run| run.id.as_str())
    }

    /// A run during which this plan is not checked. Its own paused run counts too, because that has done a part of it.
    pub fn run_that_pauses_check_of(&self, plan: &str) -> Option<&str> {
        let mut runs = self.active.iter().filter_map(|id| self.runs.get(id));
        let own = || runs.find(|run| run.plan == plan && !run.queued).map(|run| run.id.as_str());
        self.run_that_pauses_checks().or_else(own)
    }

    /// A copy of the parts that a survey reads, so that it does not hold up the log.
    pub fn copy_for_survey(&self) -> State {
        State {
            version: self.version,
            stamp: self.stamp,
            plans: self.plans.clone(),
            templates: self.templates.clone(),
            agents: self.agents.clone(),
            locks: self.locks.clone(),
            resources: self.resources.clone(),
            lost: self.lost.clone(),
            automations: self.automations.clone(),
            services: self.services.clone(),
            contacts: self.contacts.clone(),
            reconciliation: self.reconciliation.clone(),
            ..State::default()
        }
    }
}
