//! The reasons why a runnable step does not begin.

use baton_plan::plan::StepIndex;

use crate::agents::missing::{NoAgent, NoAgentCause};
use crate::run::index::queue::Lack;
use crate::run::reason::Reason;

/// Why a runnable step was not granted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Blocker {
    /// One of its expressions is being evaluated.
    Condition,
    /// Its next attempt must wait until this cluster time.
    Until(u64),
    /// The limit of a plan is reached, in the step's region or in all.
    Limit {
        /// The frame that carries out the plan.
        frame: usize,
        /// The limit is that of each region.
        in_region: bool,
    },
    /// The limit of its fan-out is reached.
    Room(StepIndex),
    /// Every live agent of the region is busy.
    Busy(String),
    /// Every live agent of the region is drained or being stopped.
    Drained(String),
    /// No available agent can do it.
    NoAgent(NoAgent),
    /// A lock or the units of a resource that it needs are held.
    Held {
        /// The holder, for people.
        who: String,
        /// The run itself is in the way: the step could not begin even if all other runs released theirs.
        by_itself: bool,
        /// The lock or the units.
        lacks: Lack,
    },
    /// After a restore, an agent that may have done it has not reported yet, or a person must confirm the data.
    Reconciling(Reason),
    /// A condition of the guard does not hold yet.
    Guard(Reason),
    /// Another step of a shuffled drill comes first.
    Shuffle,
    /// The permit of a service is about to end, or to reach its new holder.
    Lease,
}

impl Blocker {
    /// The reason of a step that it blocks.
    pub(crate) fn reason(&self) -> Reason {
        match self {
            Blocker::Condition => "its condition is being evaluated".into(),
            Blocker::Shuffle => "a shuffled drill executes one step at a time".into(),
            Blocker::Lease => "it waits for the keepers of its service, or for the end of the lease".into(),
            Blocker::Until(_) => "it pauses before the next attempt".into(),
            Blocker::Limit { .. } => "the plan's limits are reached".into(),
            Blocker::Room(_) => "as many items are under way as `parallel` allows".into(),
            Blocker::Busy(region) => format!("every agent in {region} is busy").into(),
            Blocker::Drained(region) => format!("every agent in {region} is drained or being stopped").into(),
            Blocker::NoAgent(missing) => Reason::NoAgent(Box::new(missing.clone())),
            Blocker::Held { who, .. } => format!("it waits: {who}").into(),
            Blocker::Reconciling(reason) | Blocker::Guard(reason) => reason.clone(),
        }
    }

    /// Whether no available agent could do it.
    pub(super) fn is_absence(&self) -> bool {
        matches!(self, Blocker::NoAgent(_))
    }

    /// Whether the run waits only for something that it holds itself.
    pub(super) fn is_caused_by_own_run(&self) -> bool {
        match self {
            Blocker::Limit { .. } | Blocker::Room(_) => true,
            Blocker::Held { by_itself, .. } => *by_itself,
            _ => false,
        }
    }

    /// Whether the step lacks something that steps share. It begins when its turn comes.
    pub(super) fn is_contention(&self) -> bool {
        matches!(
            self,
            Blocker::Limit { .. }
                | Blocker::Room(_)
                | Blocker::Busy(_)
                | Blocker::Drained(_)
                | Blocker::Held { .. }
        )
    }

    /// What the step lacks; `None` if that may change without notice.
    pub(crate) fn lacks(&self) -> Option<Lack> {
        Some(match self {
            Blocker::Until(_) => Lack::Time,
            Blocker::Condition => Lack::Value,
            Blocker::Limit { frame, in_region } => Lack::Limit { frame: *frame, in_region: *in_region },
            Blocker::Room(fan_out) => Lack::Room(*fan_out),
            Blocker::Busy(_) | Blocker::Drained(_) => Lack::Slot,
            Blocker::Held { lacks, .. } => lacks.clone(),
            Blocker::NoAgent(NoAgent { cause: NoAgentCause::NoneFits { .. }, .. })
            | Blocker::Reconciling(_)
            | Blocker::Shuffle
            | Blocker::Lease
            | Blocker::Guard(_) => return None,
            Blocker::NoAgent(missing) => Lack::Agent(missing.clone()),
        })
    }

    /// Whether it would help if others released something.
    pub(super) fn is_scarcity(&self) -> bool {
        matches!(
            self,
            Blocker::Busy(_)
                | Blocker::Drained(_)
                | Blocker::Held { .. }
                | Blocker::Reconciling(_)
                | Blocker::Guard(_)
        ) || self.is_absence()
    }
}
