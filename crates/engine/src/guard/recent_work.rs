//! What runs have done lately. The runs themselves leave the state when they end.
//!
//! Stored in the snapshot since cluster version 4: append only.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::log::Moment;

/// How many ended runs are remembered.
const MAX_RUNS: usize = 1000;

/// The digests of the values of parameters, by name.
pub(crate) type Params = BTreeMap<String, u64>;

/// What a run works on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RunWork {
    pub(crate) run: String,
    pub(crate) number: u64,
    pub(crate) trigger: Option<String>,
    /// Its own plan, and then those child plans that triggers start.
    pub(crate) plans: Vec<(String, Params)>,
    /// The names of all its child plans.
    pub(crate) children: BTreeSet<String>,
    pub(crate) locks: BTreeSet<String>,
    /// The regions that it can isolate.
    pub(crate) old_sides: BTreeSet<String>,
    pub(crate) ended: Moment,
    pub(crate) is_undone: bool,
}

impl RunWork {
    pub(crate) fn shares_lock(&self, other: &RunWork) -> bool {
        !self.locks.is_disjoint(&other.locks)
    }

    pub(crate) fn shares_old_side(&self, other: &RunWork) -> bool {
        !self.old_sides.is_disjoint(&other.old_sides)
    }

    /// Whether the other run has carried out this one's plan with the same values of the parameters that `count`.
    pub(crate) fn shares_plan(&self, other: &RunWork, counts: impl Fn(&str) -> bool) -> bool {
        let (plan, params) = &self.plans[0];
        let agrees = |theirs: &Params| {
            params.iter().all(|(name, value)| !counts(name) || theirs.get(name) == Some(value))
        };
        other.plans.iter().any(|(name, theirs)| name == plan && agrees(theirs))
    }

    /// Whether both work on the same thing. Their locks tell, or else their plans and the parameters that `count`.
    pub(crate) fn is_related(&self, other: &RunWork, counts: impl Fn(&str) -> bool) -> bool {
        if !self.locks.is_empty() && !other.locks.is_empty() {
            return self.shares_lock(other);
        }
        self.shares_plan(other, counts)
            || self.children.contains(&other.plans[0].0) && self.shares_old_side(other)
    }

    /// Whether the other run makes this one unnecessary: it leaves the same region, or a trigger did exactly the same.
    pub(crate) fn repeats(&self, other: &RunWork) -> bool {
        self.shares_old_side(other) || other.trigger.is_some() && self.shares_plan(other, |_| true)
    }
}

/// The runs that have ended last and have left an effect, as far as later runs could repeat them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RecentWork(VecDeque<Arc<RunWork>>);

impl RecentWork {
    /// The newest first.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &RunWork> {
        self.0.iter().rev().map(|work| &**work)
    }

    pub(crate) fn forget(&mut self, number: u64) {
        self.0.retain(|work| work.number != number);
    }

    pub(crate) fn keep(&mut self, work: RunWork) {
        self.0.push_back(Arc::new(work));
        if self.0.len() > MAX_RUNS {
            self.0.pop_front();
        }
    }
}
