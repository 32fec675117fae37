//! Regions, locks and resources, which runs share.

use schemars::JsonSchema;
use serde::Serialize;

use super::Time;

/// The result of a change to a region, a resource or a service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ChangeResult {
    /// Its name.
    pub name: String,
    /// The log index of the change.
    pub revision: u64,
}

/// All regions, sorted by name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct RegionList {
    /// The regions.
    pub regions: Vec<Region>,
    /// The log index of this state.
    pub revision: u64,
}

/// A region with its members and agents.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Region {
    /// Its name.
    pub region: String,
    /// The coordinators there.
    pub members: Vec<u64>,
    /// Whether one of them is the leader.
    pub leads: bool,
    /// The number of live agents.
    pub agents_live: u32,
    /// The number of silent agents.
    pub agents_silent: u32,
    /// The number of attempts that are running there.
    pub running: u32,
    /// The number of attempts that its live agents can run at the same time.
    pub slots: u32,
    /// Set if an operator declared the region lost, or a step isolated it.
    pub lost: Option<LossDeclaration>,
    /// Its status; empty if an older coordinator answered.
    #[schemars(with = "super::RegionStatus")]
    pub status: String,
    /// Since when nobody there answers.
    pub silent_since: Option<Time>,
    /// Regions whose coordinators get no answer from there.
    pub unheard_by: Vec<String>,
    /// Regions whose coordinators hear it.
    pub heard_by: Vec<String>,
    /// It has no coordinator, and all its live agents are on one machine. Baton asks before its silence counts as a loss.
    pub single_machine: bool,
}

/// A declaration that a region is permanently gone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct LossDeclaration {
    /// When it was declared lost.
    pub since: Option<Time>,
    /// Who declared it.
    pub operator: String,
    /// Why.
    pub reason: String,
}

/// All locks that are held, sorted by name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct LockList {
    /// The locks.
    pub locks: Vec<Lock>,
    /// The log index of this state.
    pub revision: u64,
}

/// A lock that is held.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Lock {
    /// Its name.
    pub lock: String,
    /// The run that holds it.
    pub run: String,
    /// The step that holds it; `None` if the run itself does.
    pub step: Option<String>,
    /// Since when it is held.
    pub since: Option<Time>,
    /// How long it has been held, in cluster time.
    pub held_ms: u64,
    /// Who started the run.
    pub operator: String,
    /// Runs that wait for it.
    pub waiting: Vec<String>,
}

/// All resources, sorted by name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ResourceList {
    /// The resources.
    pub resources: Vec<Resource>,
    /// The log index of this state.
    pub revision: u64,
}

/// A named capacity that steps share.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Resource {
    /// Its name.
    pub resource: String,
    /// The number of units that can be used at the same time.
    pub capacity: u32,
    /// Whether an operator set the capacity. Otherwise it comes from the plans.
    pub set_by_operator: bool,
    /// The number of units in use.
    pub drawn: u32,
    /// The steps that use them.
    pub holders: Vec<Holder>,
    /// The plans whose newest version declares it.
    pub plans: Vec<String>,
}

/// A step that uses units of a resource.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Holder {
    /// The run.
    pub run: String,
    /// Its step.
    pub step: String,
    /// The number of units.
    pub units: u32,
}
