//! The replicated state: what every coordinator holds after it has applied the same log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::plan::StepIndex;
use baton_plan::since::Rules;
use baton_plan::stored::{FormatVersion, since_2, since_3, since_4, since_5};
use serde::{Deserialize, Serialize};

use crate::access::audit::Audit;
use crate::access::state::Access;
use crate::agents::state::Agents;
use crate::automations::state::Automations;
use crate::cluster::requests::Requests;
use crate::data::datasets::Datasets;
use crate::derived::Derived;
use crate::guard::recent_work::RecentWork;
use crate::locks::Locks;
use crate::log::{AttemptKey, Rejection, Stamp};
use crate::plans::document::DocumentId;
use crate::plans::retention::Retention;
use crate::plans::versions::{PlanVersion, Plans, TemplateVersion};
use crate::readiness_results::Readiness;
use crate::regions::state::{Contacts, LostRegions};
use crate::restore::state::Reconciliation;
use crate::run::index::slot_waiters::SlotWaiters;
use crate::run::resources::Resources;
use crate::run::scope;
use crate::run::state::Run;
use crate::services::state::Services;
use crate::triggers::alerts::Alerts;
use crate::triggers::held_starts::HeldStarts;
use crate::triggers::shared_questions::SharedQuestions;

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
    pub(crate) blocked: BTreeSet<String>,
    /// When active runs must be looked at again, in cluster time.
    pub(crate) alarms: BTreeSet<(u64, String)>,
    /// Active runs with an expression that the leader must evaluate.
    pub(crate) awaiting_evaluation: BTreeSet<String>,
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
    #[serde(with = "since_2")]
    pub ancestors: BTreeSet<String>,
    /// Which regions the coordinators hear.
    #[serde(with = "since_2")]
    pub contacts: Contacts,
    /// Triggers, notifications, drills and datasets.
    #[serde(with = "since_2")]
    pub automations: Automations,
    /// The alerts that fire.
    #[serde(with = "since_3")]
    pub(crate) alerts: Alerts,
    /// Starts that were held back, and that are tried again.
    #[serde(with = "since_3")]
    pub(crate) held_starts: HeldStarts,
    /// The home of each dataset, and what is known of its copies.
    #[serde(with = "since_3")]
    pub datasets: Datasets,
    /// Who may do what.
    #[serde(with = "since_2")]
    pub access: Access,
    /// What people and programs have asked for.
    #[serde(with = "since_2")]
    pub audit: Audit,
    /// When the cluster was backed up, and its plans practised.
    #[serde(with = "since_2")]
    pub readiness: Readiness,
    /// For how long ended runs are kept.
    #[serde(with = "since_3")]
    pub retention: Retention,
    /// What runs have done lately.
    #[serde(with = "since_4")]
    pub(crate) recent_work: RecentWork,
    /// Where each service is active.
    #[serde(with = "since_4")]
    pub services: Services,
    /// The questions of moves that people were notified of.
    #[serde(with = "since_5")]
    pub(crate) shared_questions: SharedQuestions,
    /// The set of each document that has one.
    #[serde(with = "since_5")]
    pub sets: BTreeMap<DocumentId, String>,
    /// Runs that the last entry changed.
    #[serde(skip)]
    pub touched: Derived<BTreeSet<String>>,
    /// Runs that a free slot could help.
    #[serde(skip)]
    pub(crate) slot_waiters: Derived<SlotWaiters>,
}

impl State {
    /// The empty state of a new cluster with this version.
    pub fn new(version: u32) -> State {
        State { version: FormatVersion(version), ..State::default() }
    }

    /// The changes that apply in the cluster's version.
    pub fn rules(&self) -> Rules {
        Rules::of(self.version.0)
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
        // Ended runs soon leave the state, so this is cheaper than looking each one up.
        self.runs.values().filter(|run| !run.status.has_ended()).take(self.active.len())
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

    /// The index of the step that a key names.
    pub(crate) fn locate(&self, key: &AttemptKey) -> Result<usize, Rejection> {
        self.find_step(self.run(&key.run)?, &key.step)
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
        self.services.compare_all_again();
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
        of_runs.into_iter().chain(self.automations.alarm_ms()).min()
    }
}
