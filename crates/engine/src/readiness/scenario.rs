//! What is checked, and what a check has found before agents answer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::params::site_regions;
use baton_plan::plan::Action;
use baton_plan::service::lock_of_service;
use baton_plan::shell::quoted;

use crate::command::Command;
use crate::effect::orders::Evaluation;
use crate::effect::query::Query;
use crate::log::Stamp;
use crate::plans::param_flags::param_flags;
use crate::plans::versions::PlanVersion;
use crate::readiness::memory::MemoryNeed;
use crate::readiness_results::{ChildWithData, Problem, ServiceRevision};
use crate::run::scope;
use crate::run::state::Run;
use crate::run::step::Status;
use crate::state::State;

/// What is to be checked. Without parameters and a region, it is the plan's regular check.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Scenario {
    /// The name of the plan.
    pub plan: String,
    /// Values that replace those of `spec.ready.params`.
    pub params: BTreeMap<String, String>,
    /// A region, or several with commas, in place of the one that the plan assumes to be lost.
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

/// What the state shows about a scenario, and what agents must be asked.
#[derive(Debug, Clone)]
pub struct Survey {
    /// What is checked.
    pub scenario: Scenario,
    /// The newest version of the plan.
    pub version: Arc<PlanVersion>,

    /// The values of all parameters. `None` if one is missing.
    pub params: Option<BTreeMap<String, String>>,
    /// The region that is assumed to be lost.
    pub if_lost: Option<String>,
    /// That region, and those that were declared lost.
    pub lost: BTreeSet<String>,
    /// How long the coordinators may need to replace a silent leader.
    pub takeover_ms: u64,

    /// The plans that the run can meet, each with its newest version and its number of runs.
    pub(super) plans: BTreeMap<String, (u32, u64)>,
    pub(super) services: BTreeMap<String, ServiceRevision>,
    /// The values that differ from the defaults, as flags of a command.
    pub(super) flags: String,
    pub(super) children_with_data: Vec<ChildWithData>,
    pub(super) checks: Vec<StepCheck>,
    pub(super) memory: Vec<MemoryNeed>,
    pub(super) problems: Vec<Problem>,
    pub(super) waits: Vec<Problem>,
    /// Whether each step, with all of its items, is checked in depth.
    pub(super) coverage: BTreeMap<String, bool>,
    /// The steps whose `when` has no value before a real run. The played run does them.
    pub(super) guessed: BTreeSet<String>,
    /// The steps at which the played run has stopped.
    pub(super) stopped: BTreeSet<String>,
    /// The conditions that have read measurements of datasets, with their answers.
    pub(super) measured: Vec<(Evaluation, Command)>,
    /// A trigger was held back, which time alone can end.
    pub(super) is_passing: bool,
    pub(super) unchecked: Vec<Problem>,
    pub(super) warnings: Vec<Problem>,
}

/// The queries of one step, for each agent that could get it.
#[derive(Debug, Clone)]
pub(super) struct StepCheck {
    pub(super) step: String,
    pub(super) region: String,
    pub(super) optional: bool,
    /// The real run may leave the step out.
    pub(super) is_guessed: bool,
    /// It is optional, but a condition reads its result, or a step needs its outputs.
    pub(super) is_read: bool,
    pub(super) agents: Arc<[String]>,
    pub(super) queries: Vec<Query>,
}

impl Survey {
    /// The regions that are assumed to be lost.
    pub(super) fn assumed_lost(&self) -> impl Iterator<Item = &str> + Clone {
        self.if_lost.iter().flat_map(|site| site_regions(site))
    }

    pub(super) fn assumes_lost(&self, region: &str) -> bool {
        self.assumed_lost().any(|lost| lost == region)
    }

    /// Why the plan cannot be checked at all.
    pub fn obstacle(&self) -> Option<&Problem> {
        self.problems.first().or(self.unchecked.first())
    }

    /// Each agent with a query for it. A pair occurs once for each step that needs it.
    pub fn queries(&self) -> impl Iterator<Item = (&str, &Query)> {
        let of_steps = self.checks.iter().flat_map(|check| {
            check.agents.iter().flat_map(|agent| check.queries.iter().map(|query| (agent.as_str(), query)))
        });
        of_steps.chain(self.memory.iter().flat_map(MemoryNeed::queries))
    }

    /// Adds the check that the agents of a region have so much memory.
    pub fn require_memory(&mut self, state: &State, region: &str, bytes: u64) {
        self.memory.extend((bytes > 0).then(|| MemoryNeed::new(state, region, bytes as usize)));
    }
}

impl State {
    /// A run that executes a command.
    #[doc(hidden)]
    #[deprecated(note = "use `run_that_pauses_check`")]
    pub fn run_that_pauses_checks(&self) -> Option<&str> {
        self.active_runs().find(|run| self.executes_command(run)).map(|run| run.id.as_str())
    }

    /// A run during which a plan is not checked, because its commands are changing the plan's targets: it is a run of that plan, or
    /// shares a lock with it. A run that waits does not count.
    pub fn run_that_pauses_check(&self, name: &str) -> Option<&str> {
        let plans = self.plan_and_children(&self.newest_version(name)?.plan);
        let locks = plans.iter().flat_map(|plan| {
            let named = plan.locks.iter().filter_map(|lock| lock.as_literal().map(str::to_owned));
            named.chain(plan.changed_services().into_iter().map(lock_of_service))
        });
        let holders = BTreeSet::from_iter(
            locks.filter_map(|lock| Some(&self.locks.holder(self.rules(), &lock)?.owner.run)),
        );
        self.active_runs()
            .filter(|run| holders.contains(&run.id) || run.frames.iter().any(|frame| frame.plan == name))
            .find(|run| self.executes_command(run))
            .map(|run| run.id.as_str())
    }

    fn executes_command(&self, run: &Run) -> bool {
        !run.kind().is_internal()
            && run.open.iter().any(|index| {
                let step = &run.steps[*index];
                matches!(step.status, Status::Running | Status::Undoing)
                    && !step.is_holding()
                    && step.current().is_some_and(|attempt| attempt.is_under_way() && !attempt.lapsed)
                    && matches!(scope::work(run, &self.plans, *index).action, Action::Command(_))
            })
    }

    /// A copy of the parts that a survey reads, at this time, so that it does not hold up the log.
    pub fn copy_for_survey(&self, now: Stamp) -> State {
        State {
            version: self.version,
            stamp: Stamp { time_ms: now.time_ms.max(self.stamp.time_ms), ..now },
            leader: self.leader,
            tokens: self.tokens,
            started: self.started,
            plans: self.plans.clone(),
            templates: self.templates.clone(),
            runs: self.active_runs().map(|run| (run.id.clone(), Arc::clone(run))).collect(),
            active: self.active.clone(),
            blocked: self.blocked.clone(),
            awaiting_evaluation: self.awaiting_evaluation.clone(),
            agents: self.agents.clone(),
            locks: self.locks.clone(),
            resources: self.resources.clone(),
            lost: self.lost.clone(),
            automations: self.automations.clone(),
            alerts: self.alerts.clone(),
            held_starts: self.held_starts.clone(),
            datasets: self.datasets.clone(),
            services: self.services.clone(),
            contacts: self.contacts.clone(),
            reconciliation: self.reconciliation.clone(),
            recent_work: self.recent_work.clone(),
            access: self.access.clone(),
            ..State::default()
        }
    }

    /// Whether runs would be played alike in two such copies, apart from plans, the time and the measurements of datasets. Probes
    /// of triggers and notifications come and go all the time, and do not count.
    pub fn plays_like(&self, other: &State) -> bool {
        fn inputs(state: &State) -> impl PartialEq + '_ {
            let State { version, agents, locks, resources, lost, automations, services, contacts, .. } =
                state;
            let runs =
                state.active_runs().filter(|run| !run.kind().is_unlisted()).map(|run| (&run.id, run.changed));
            let agents = agents
                .by_name
                .values()
                .map(|agent| (&agent.join, agent.live, agent.drained, agent.stopped_ms));
            let files = automations.by_name().values().map(Arc::as_ptr);
            (
                (Vec::from_iter(runs), Vec::from_iter(agents), Vec::from_iter(files)),
                (version, &locks.by_name, &resources.by_name, lost, automations.off(), services, contacts),
                (&state.reconciliation, &state.recent_work, &state.access),
            )
        }
        inputs(self) == inputs(other)
    }
}
