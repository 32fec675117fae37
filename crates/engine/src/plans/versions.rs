//! Registered plans and step templates, with all of their versions.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use baton_plan::StepTemplate;
use baton_plan::graph::Graph;
use baton_plan::plan::{Plan, Step, StepIndex};
use baton_plan::stored::{since_3, since_4};
use serde::{Deserialize, Serialize};

use crate::derived::Derived;
use crate::log::Moment;

/// One version of a plan, with its graph.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(from = "Stored", into = "Stored")]
pub struct PlanVersion {
    /// Counted from 1.
    pub version: u32,
    /// The checked plan.
    pub plan: Plan,
    /// The text as written.
    pub source: String,
    /// When it was registered.
    pub registered: Moment,
    /// Who registered it.
    pub operator: String,
    /// The dependency graph, derived from the plan.
    pub graph: Graph,
    by_name: BTreeMap<String, StepIndex>,
    /// Steps that isolate a region.
    pub(crate) isolating: Vec<StepIndex>,
    /// Steps that change a service.
    pub(crate) changing: Vec<StepIndex>,
    /// The plans that it runs, also in `finally`.
    pub(crate) children: Vec<String>,
}

/// The stored part; the rest is derived.
#[derive(Clone, Serialize, Deserialize)]
struct Stored {
    version: u32,
    plan: Plan,
    source: String,
    registered: Moment,
    operator: String,
}

impl PlanVersion {
    /// Creates a version and derives its graph.
    pub fn new(version: u32, plan: Plan, source: String, registered: Moment, operator: String) -> Self {
        let graph = Graph::of(&plan);
        let names = plan.steps.iter().enumerate();
        let by_name = names.map(|(index, step)| (step.name.clone(), index)).collect();
        let having =
            |has: fn(&Step) -> bool| (0..plan.steps.len()).filter(|index| has(&plan.steps[*index])).collect();
        let isolating = having(|step| step.isolates.0.is_some());
        let changing = having(|step| !step.service_changes.0.is_empty());
        let children = plan.child_plans().cloned().collect();
        PlanVersion {
            version,
            plan,
            source,
            registered,
            operator,
            graph,
            by_name,
            isolating,
            changing,
            children,
        }
    }

    /// The same version without what only its runs need.
    fn without_content(&self) -> PlanVersion {
        let mut plan = self.plan.clone();
        plan.steps.clear();
        plan.params.clear();
        (plan.finally.0, plan.description) = (None, None);
        plan.outputs.0.clear();
        plan.rules.0.clear();
        plan.profiles.0.clear();
        PlanVersion::new(self.version, plan, String::new(), self.registered, self.operator.clone())
    }

    /// Whether its content was deleted, because no run of it is kept.
    pub fn is_deleted(&self) -> bool {
        self.source.is_empty() && self.plan.steps.is_empty()
    }

    /// Whether it runs another plan, or may change a service. The plans of managed services do neither.
    fn is_linked(&self) -> bool {
        !self.children.is_empty() || !self.changing.is_empty() || self.plan.finally.0.is_some()
    }

    /// Finds a step by its name.
    pub fn step(&self, name: &str) -> Option<StepIndex> {
        self.by_name.get(name).copied()
    }
}

impl PartialEq for PlanVersion {
    fn eq(&self, other: &Self) -> bool {
        self.version == other.version && self.source == other.source && self.plan == other.plan
    }
}

impl From<Stored> for PlanVersion {
    fn from(stored: Stored) -> Self {
        let Stored { version, plan, source, registered, operator } = stored;
        PlanVersion::new(version, plan, source, registered, operator)
    }
}

impl From<PlanVersion> for Stored {
    fn from(kept: PlanVersion) -> Self {
        let PlanVersion { version, plan, source, registered, operator, .. } = kept;
        Stored { version, plan, source, registered, operator }
    }
}

/// All plans by name.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Plans {
    by_name: BTreeMap<String, PlanHistory>,
    /// The plans with a linked version. They are few beside those of managed services.
    #[serde(skip)]
    linked: Derived<OnceLock<BTreeSet<String>>>,
}

impl Deref for Plans {
    type Target = BTreeMap<String, PlanHistory>;

    fn deref(&self) -> &Self::Target {
        &self.by_name
    }
}

impl FromIterator<(String, PlanHistory)> for Plans {
    fn from_iter<All: IntoIterator<Item = (String, PlanHistory)>>(all: All) -> Self {
        Plans { by_name: all.into_iter().collect(), ..Plans::default() }
    }
}

impl Plans {
    pub(crate) fn get_mut(&mut self, name: &str) -> Option<&mut PlanHistory> {
        self.by_name.get_mut(name)
    }

    /// Makes it the newest version of its plan.
    pub(crate) fn add(&mut self, version: PlanVersion) {
        let name = version.plan.name.clone();
        if let Some(linked) = self.linked.get_mut().filter(|_| version.is_linked()) {
            linked.insert(name.clone());
        }
        let history = self.by_name.entry(name).or_default();
        history.versions.push(Arc::new(version));
        history.deleted_ms = None;
    }

    /// Newest versions by name, among them all that run another plan or change a service.
    pub(crate) fn linked(&self) -> impl Iterator<Item = &Arc<PlanVersion>> {
        let names = self.linked.get_or_init(|| {
            let linked =
                self.iter().filter(|(_, history)| history.versions.iter().any(|one| one.is_linked()));
            linked.map(|(name, _)| name.clone()).collect()
        });
        names.iter().filter_map(|name| self.get(name)?.version(None))
    }
}

/// One version of a step template.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TemplateVersion {
    /// Counted from 1.
    pub version: u32,
    /// The checked template.
    pub template: StepTemplate,
    /// The text as written.
    pub source: String,
    /// When it was registered.
    pub registered: Moment,
    /// Who registered it.
    pub operator: String,
}

/// All versions of one plan.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct PlanHistory {
    /// Oldest first; version n is at index n - 1.
    pub versions: Vec<Arc<PlanVersion>>,
    /// How many of its runs have got a number. From cluster version 3 on, runs of `finally` get none.
    pub runs: u64,
    /// By version: the cluster time at which the last run ended that had used it.
    #[serde(with = "since_3")]
    pub used_ms: BTreeMap<u32, u64>,
    /// By version: its last success.
    #[serde(with = "since_4")]
    pub(crate) proofs: BTreeMap<u32, Proof>,
    /// The cluster time at which the plan was deleted, until it is registered again. Its versions stay for its runs.
    #[serde(with = "since_4")]
    pub(crate) deleted_ms: Option<u64>,
    /// The last drill that has succeeded without a step that is not idempotent, and its version.
    #[serde(with = "baton_plan::stored::since_6")]
    pub(crate) rehearsal: Option<(u32, Proof)>,
}

/// A run or a drill in which a version of a plan has succeeded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proof {
    /// The run; `None` if it ended before cluster version 4.
    pub run: Option<String>,
    /// When it ended, Unix milliseconds.
    pub wall_ms: i64,
    /// The versions of the child plans that it used.
    pub(crate) children: BTreeMap<String, u32>,
}

/// The assumed longest run. A version without a recorded last use counts as used for this long after it was replaced.
const MAX_RUN_MS: u64 = 90 * 24 * 3_600_000;

impl PlanHistory {
    /// The given version, or the newest. A deleted plan has no newest version.
    pub fn version(&self, version: Option<u32>) -> Option<&Arc<PlanVersion>> {
        match version {
            None => self.versions.last().filter(|_| self.deleted_ms.is_none()),
            Some(number) => self.versions.get((number as usize).checked_sub(1)?),
        }
    }

    /// Deletes the content of versions whose last run ended before this cluster time. The newest one stays, unless
    /// the plan is deleted.
    pub(crate) fn delete_old(&mut self, until_ms: u64, is_in_use: impl Fn(u32) -> bool) {
        let later: Vec<_> = self.versions.iter().skip(1).map(|next| next.registered.stamp.time_ms).collect();
        for (version, replaced_ms) in self.versions.iter_mut().zip(later.into_iter().chain(self.deleted_ms)) {
            let used_ms = self.used_ms.get(&version.version).copied();
            let used_ms = used_ms.unwrap_or(replaced_ms.saturating_add(MAX_RUN_MS));
            if used_ms.max(replaced_ms) < until_ms && !version.is_deleted() && !is_in_use(version.version) {
                *version = Arc::new(version.without_content());
                self.used_ms.remove(&version.version);
                self.proofs.remove(&version.version);
            }
        }
    }
}
