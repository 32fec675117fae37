//! Whether plans would work now.

use schemars::JsonSchema;
use serde::Serialize;

use super::Time;

/// The readiness of plans.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ReadinessList {
    /// Worst first.
    pub plans: Vec<PlanReadiness>,
    /// What is wrong with the cluster, but would not stop a recovery.
    pub warnings: Vec<ReadinessProblem>,
    /// Each service with each region in which it is active, worst first. Empty if a plan or parameters were given.
    pub services: Vec<ServiceReadiness>,
}

/// Whether a service would survive the loss of one region.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct ServiceReadiness {
    /// Its name.
    pub service: String,
    /// Its recovery. `plan` is empty if no plan would move the service.
    #[serde(flatten)]
    pub recovery: PlanReadiness,
    /// The time of writes that is lost at most if only the server fails, and its host lives. It has no value if Baton would rescue nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub server_loss_ms: Option<u64>,
}

/// Whether a plan would work now.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct PlanReadiness {
    /// Its name.
    pub plan: String,
    /// The region that is assumed to be lost.
    pub if_lost: Option<String>,
    /// Whether it would work. It has no value if something could not be checked.
    pub ready: Option<bool>,
    /// Half of the recoveries would be faster.
    pub p50_ms: Option<u64>,
    /// Nine of ten recoveries would be faster.
    pub p90_ms: Option<u64>,
    /// How long the recovery may take.
    pub objective_ms: Option<u64>,
    /// The data that would be lost.
    pub loss: Vec<DataLoss>,
    /// What is in the way, followed by what could not be checked.
    pub problems: Vec<ReadinessProblem>,
    /// What is wrong, but would not stop the recovery.
    pub warnings: Vec<ReadinessProblem>,
    /// When it was checked.
    pub checked_at: Option<Time>,
    /// The steps whose action was checked against its target.
    pub checked_in_depth: Vec<String>,
    /// The steps of which only a part was checked, such as the presence of their program.
    pub checked_in_part: Vec<String>,
    /// Where the plan intends to wait for people.
    pub waits: Vec<ReadinessProblem>,
}

/// Something that a check has found.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ReadinessProblem {
    /// The step, unless it concerns the whole plan.
    pub step: Option<String>,
    /// The region of the step.
    pub region: Option<String>,
    /// The agent that it concerns.
    pub agent: Option<String>,
    /// What is wrong.
    pub what: String,
    /// The command that helps.
    pub next: String,
}

/// How much of a dataset would be lost.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct DataLoss {
    /// The dataset.
    pub data: String,
    /// The copy that would take over.
    pub copy: String,
    /// The time whose writes would be lost. It has no value if that is not known.
    pub ms: Option<u64>,
    /// How much may be lost.
    pub objective_ms: Option<u64>,
}

impl ReadinessProblem {
    /// The step and what is wrong with it, in one line.
    pub fn summary(&self) -> String {
        self.step.as_ref().map_or_else(|| self.what.clone(), |step| format!("{step}: {}", self.what))
    }
}
