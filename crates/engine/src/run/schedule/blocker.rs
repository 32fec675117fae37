//! The reasons why a runnable step does not begin.

use baton_plan::plan::StepIndex;

use crate::run::index::queue::Lack;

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
    /// No agent of the region is live.
    NoLiveAgent(String),
    /// No agent of the region is live, and one that tried to join was refused.
    AgentRefused {
        /// The region.
        region: String,
        /// The name of the refused agent.
        agent: String,
        /// The reason that it was given.
        reason: String,
    },
    /// Agents of the region are live, but none that the step wants.
    NoMatchingAgent {
        /// The region.
        region: String,
        /// Which agents it wants, for people.
        wanted: String,
    },
    /// The region was declared lost, and no agent of another region is live.
    NoAgentElsewhere(String),
    /// A lock or the units of a resource that it needs are held.
    Held {
        /// The holder, for people.
        who: String,
        /// The run itself is in the way: the step could not begin even if all other runs released theirs.
        by_itself: bool,
        /// The lock or the units.
        lacks: Lack,
    },
    /// After a restore, an agent that may have done it has not reported yet. The text names it.
    Reconciling(String),
}

impl Blocker {
    /// The text for the step's `reason`.
    pub(crate) fn text(&self) -> String {
        match self {
            Blocker::Condition => "its condition is being evaluated".into(),
            Blocker::Until(_) => "it pauses before the next attempt".into(),
            Blocker::Limit { .. } => "the plan's limits are reached".into(),
            Blocker::Room(_) => "as many items are under way as `parallel` allows".into(),
            Blocker::Busy(region) => format!("every agent in {region} is busy"),
            Blocker::Drained(region) => format!("every agent in {region} is drained or being stopped"),
            Blocker::NoLiveAgent(region) => format!("no agent in {region} is live"),
            Blocker::AgentRefused { region, agent, reason } => {
                format!("no agent in {region} is live; {agent} came and was turned away: {reason}")
            }
            Blocker::NoMatchingAgent { region, wanted } => format!("no live agent in {region} {wanted}"),
            Blocker::NoAgentElsewhere(region) => {
                format!("region {region} was declared lost, and no agent of another region is live")
            }
            Blocker::Held { who, .. } => format!("it waits: {who}"),
            Blocker::Reconciling(who) => who.clone(),
        }
    }

    /// The region in which no available agent could do it.
    pub(crate) fn absent_from(&self) -> Option<&str> {
        match self {
            Blocker::NoLiveAgent(region)
            | Blocker::AgentRefused { region, .. }
            | Blocker::NoMatchingAgent { region, .. }
            | Blocker::NoAgentElsewhere(region) => Some(region),
            _ => None,
        }
    }

    /// Whether no available agent could do it.
    pub(crate) fn is_absence(&self) -> bool {
        self.absent_from().is_some()
    }

    /// Whether the run waits only for something that it holds itself.
    pub(crate) fn is_caused_by_own_run(&self) -> bool {
        match self {
            Blocker::Limit { .. } | Blocker::Room(_) => true,
            Blocker::Held { by_itself, .. } => *by_itself,
            _ => false,
        }
    }

    /// Whether the step lacks something that steps share. It begins when its turn comes.
    pub(crate) fn is_contention(&self) -> bool {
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
            Blocker::NoLiveAgent(_) | Blocker::AgentRefused { .. } | Blocker::NoAgentElsewhere(_) => {
                Lack::Agent(self.text())
            }
            Blocker::NoMatchingAgent { .. } | Blocker::Reconciling(_) => return None,
        })
    }

    /// Whether it would help if others released something.
    pub(crate) fn is_scarcity(&self) -> bool {
        matches!(
            self,
            Blocker::Busy(_) | Blocker::Drained(_) | Blocker::Held { .. } | Blocker::Reconciling(_)
        ) || self.is_absence()
    }
}
