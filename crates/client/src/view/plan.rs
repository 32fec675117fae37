//! Registered plans and step templates.

use schemars::JsonSchema;
use serde::Serialize;

use super::Time;

/// The result of registering a plan or a step template.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Registration {
    /// `Plan` or `StepTemplate`.
    pub kind: String,
    /// Its name.
    pub plan: String,
    /// The version with this text.
    pub plan_version: u32,
    /// Whether the newest version already had this text.
    pub unchanged: bool,
    /// The log index of the registration.
    pub revision: u64,
}

impl Registration {
    /// Whether a step template was registered, and not a plan.
    pub fn is_template(&self) -> bool {
        self.kind == "StepTemplate"
    }
}

/// All plans, sorted by name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
pub struct PlanList {
    /// The newest version of each.
    pub plans: Vec<PlanSummary>,
    /// When the cluster was last backed up.
    pub last_backup_at: Option<Time>,
    /// The log index of this state.
    pub revision: u64,
}

/// A summary of a plan.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct PlanSummary {
    /// Its name.
    pub plan: String,
    /// Its version.
    pub plan_version: u32,
    /// Who is responsible for it.
    pub owner: Option<String>,
    /// What it is for.
    pub description: Option<String>,
    /// The number of its steps.
    pub steps: u32,
    /// The number of its runs.
    pub runs: u32,
    /// When this version was registered.
    pub registered_at: Option<Time>,
    /// How long the recovery may take.
    pub objective_ms: Option<u64>,
    /// The last real run that succeeded.
    pub last_run: Option<LastSuccess>,
    /// The last drill that succeeded.
    pub last_drill: Option<LastSuccess>,
    /// The newest version up to this one that has succeeded, with the child plans as they are now.
    pub proven: Option<Proof>,
}

impl PlanSummary {
    /// Whether this version has succeeded, in a real run or in a drill.
    pub fn is_proven(&self) -> bool {
        self.proven.as_ref().is_some_and(|proof| proof.version == self.plan_version)
    }
}

/// The last success of a version of a plan.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[non_exhaustive]
pub struct Proof {
    /// The version.
    pub version: u32,
    /// The run or the drill; `None` if it ended before cluster version 4.
    pub run: Option<String>,
    /// When it ended.
    pub at: Option<Time>,
}

/// A run that has succeeded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
pub struct LastSuccess {
    /// When it ended.
    pub ended_at: Time,
    /// How long the recovery took.
    pub recovery_ms: u64,
}

/// A plan with its text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Plan {
    /// Its summary.
    #[serde(flatten)]
    pub summary: PlanSummary,
    /// The text exactly as it was registered.
    pub source: String,
    /// The log index of this state.
    pub revision: u64,
    /// The plan as JSON, with all defaults and templates filled in, as a run executes it.
    #[serde(skip)]
    pub checked: String,
}

/// All step templates, sorted by name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct TemplateList {
    /// The newest version of each.
    pub templates: Vec<TemplateSummary>,
    /// The log index of this state.
    pub revision: u64,
}

/// A summary of a step template.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct TemplateSummary {
    /// Its name.
    pub template: String,
    /// Its version; 0 for a built-in one.
    pub template_version: u32,
    /// Who is responsible for it.
    pub owner: Option<String>,
    /// What it is for.
    pub description: Option<String>,
    /// The parameters that `with` can set, in their order in the template.
    pub params: Vec<String>,
    /// Who registered it.
    pub operator: Option<String>,
    /// When this version was registered.
    pub registered_at: Option<Time>,
}

/// A step template with its text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Template {
    /// Its summary.
    #[serde(flatten)]
    pub summary: TemplateSummary,
    /// The text exactly as it was registered.
    pub source: String,
    /// The log index of this state.
    pub revision: u64,
}
