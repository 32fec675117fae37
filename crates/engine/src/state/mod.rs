//! The replicated state: what every coordinator holds after it has applied the same log.

pub mod access;
pub mod agents;
pub mod alerts;
pub mod archivable;
pub mod audit;
pub mod automations;
pub(crate) mod bypass;
pub mod contacts;
pub mod datasets;
pub mod doubt;
pub mod drill_checks;
pub mod epoch;
pub mod forecast;
mod forecast_copy;
pub mod held_starts;
pub mod locks;
pub mod name_matching;
pub mod plans;
pub mod rare;
pub mod readiness;
pub mod reconciliation;
pub mod regions;
pub mod requests;
pub mod resources;
pub mod retention;
pub mod run;
mod run_clock;
pub mod scope;
pub mod size;
pub mod step;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::plan::StepIndex;
use baton_plan::stored::{FormatVersion, Since};
use serde::{Deserialize, Serialize};

pub(crate) use self::agents::Agent;
pub(crate) use self::locks::Owner;
pub(crate) use self::plans::{PlanVersion, Plans};
pub(crate) use self::run::{Frame, Heading, Run};
pub(crate) use self::scope::{OuterScope, RunScope};
pub(crate) use self::step::{Attempt, Origin, Status, StepState};
use crate::index::slot_waiters::SlotWaiters;
use crate::index::touched::Touched;
use crate::log::{Rejection, Stamp};
use crate::state::access::Access;
use crate::state::agents::Agents;
use crate::state::audit::Audit;
use crate::state::automations::Automations;
use crate::state::contacts::Contacts;
use crate::state::locks::Locks;
use crate::state::plans::TemplateVersion;
use crate::state::readiness::Readiness;
use crate::state::reconciliation::Reconciliation;
use crate::state::regions::LostRegions;
use crate::state::requests::Requests;
use crate::state::resources::Resources;
use crate::state::retention::Retention;

/// The leader, as recorded in the log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaderRecord {
    /// The coordinator.
    pub node: u64,
    /// Its Raft term.
    pub term: u64,
}

/// The whole replicated state. A clone is cheap: runs and plans are shared until they change.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct State {
    /// The cluster version. Corrections that came with a later version take effect only when an operator has raised it,
    /// so all members apply an entry in the same way.
    pub version: FormatVersion,
    /// The newest stamp applied. Its time never goes back.
    pub stamp: Stamp,
    /// The current leader.
    pub leader: LeaderRecord,
    /// The last fencing token granted.
    pub tokens: u64,
    /// How many runs were ever started.
    pub started: u64,
    /// Plans by name.
    pub plans: Plans,
    /// Step templates by name, with all versions; version n is at index n - 1.
    pub templates: BTreeMap<String, Vec<Arc<TemplateVersion>>>,
    /// Runs by id.
    pub runs: BTreeMap<String, Arc<Run>>,
    /// Run ids by start number.
    pub by_start: BTreeMap<u64, String>,
    /// Runs that have not ended.
    pub active: BTreeSet<String>,
    /// Active runs that wait for something that others hold: a slot, a lock, units of a resource.
    pub blocked: BTreeSet<String>,
    /// When active runs must be looked at again, in cluster time.
    pub alarms: BTreeSet<(u64, String)>,
    /// Active runs with an expression that the leader must evaluate.
    pub awaiting_evaluation: BTreeSet<String>,
    /// All agents.
    pub agents: Agents,
    /// Locks that are held.
    pub locks: Locks,
    /// Resources with a set capacity or drawn units.
    pub resources: Resources,
    /// Regions that were declared lost.
    pub lost: LostRegions,
    /// Answers by request id, for repeated requests.
    pub requests: Requests,
    /// What agents must still report after a restore.
    pub reconciliation: Reconciliation,
    /// Ids of removed coordinators. They can never join again.
    pub retired: BTreeSet<u64>,
    /// The region in which an operator wants the leader to be.
    pub preferred_region: Option<String>,
    /// Ids of the clusters that this one was copied from. Their agents may join it.
    pub ancestors: Since<2, BTreeSet<String>>,
    /// Which regions the coordinators hear.
    pub contacts: Since<2, Contacts>,
    /// Triggers, notifications, drills and datasets.
    pub automations: Since<2, Automations>,
    /// Who may do what.
    pub access: Since<2, Access>,
    /// What people and programs have asked for.
    pub audit: Since<2, Audit>,
    /// When the cluster was backed up, and its plans practised.
    pub readiness: Since<2, Readiness>,
    /// For how long ended runs are kept.
    pub retention: Since<3, Retention>,
    /// Runs that the last entry changed.
    #[serde(skip)]
    pub touched: Touched,
    /// Runs that a free slot could help.
    #[serde(skip)]
    pub slot_waiters: SlotWaiters,
}

impl State {
    /// The empty state of a new cluster with this version.
    pub fn new(version: u32) -> State {
        State { version: FormatVersion(version), ..State::default() }
    }

    /// Finds a run by its id.
    pub fn run(&self, id: &str) -> Result<&Arc<Run>, Rejection> {
        self.runs.get(id).ok_or_else(|| State::no_run(id))
    }

    /// The rejection for an unknown run id.
    pub fn no_run(id: &str) -> Rejection {
        Rejection::NotFound(format!("there is no run `{id}`; `baton run list` shows them"))
    }

    /// The runs that have not ended, in the order of their ids.
    pub(crate) fn active_runs(&self) -> impl Iterator<Item = &Arc<Run>> {
        self.active.iter().map(|id| &self.runs[id])
    }

    /// The ids of the active runs that fulfil a condition.
    pub(crate) fn active_ids(&self, condition: impl Fn(&Run) -> bool) -> Vec<String> {
        self.active_runs().filter(|run| condition(run)).map(|run| run.id.clone()).collect()
    }

    /// Finds a step by its name in the run.
    pub(crate) fn find_step(&self, run: &Run, step: &str) -> Result<StepIndex, Rejection> {
        let missing = || Rejection::NotFound(format!("run `{}` has no step `{step}`", run.id));
        scope::find(run, &self.plans, step).ok_or_else(missing)
    }

    /// The newest version of a plan.
    pub(crate) fn newest_version(&self, plan: &str) -> Option<&Arc<PlanVersion>> {
        self.plans.get(plan)?.version(None)
    }

    /// The plan version that a run was started with.
    pub fn version_of(&self, run: &Run) -> Arc<PlanVersion> {
        let history = &self.plans[&run.plan];
        Arc::clone(&history.versions[run.version as usize - 1])
    }

    /// Drops the derived indexes of active runs, so that every step is looked at again, as after reading the state from
    /// disk. The outcome is the same.
    pub fn rebuild_indexes(&mut self) {
        self.slot_waiters.forget();
        for id in &self.active {
            if let Some(run) = self.runs.get_mut(id) {
                Arc::make_mut(run).dirty_steps.forget();
            }
        }
    }

    /// Lets attempts share the names of agents, after the state was read from disk.
    pub fn intern_agents(&mut self) {
        for run in self.runs.values_mut() {
            let attempts = Arc::make_mut(run).steps.iter_mut().flat_map(|step| &mut step.attempts);
            for attempt in attempts {
                (attempt.instance, attempt.host) =
                    self.agents.interner.intern(&attempt.instance, &attempt.host);
            }
        }
    }

    /// The cluster time at which the next `Tick` is due; `None` without a deadline.
    pub fn next_deadline_ms(&self) -> Option<u64> {
        let of_runs = self.alarms.first().map(|(time_ms, _)| *time_ms);
        of_runs.into_iter().chain(self.automations.0.alarm_ms).min()
    }
}
