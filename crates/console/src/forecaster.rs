//! Forecasts of plans. The program that starts the console provides them, because its commands use the same code.

use std::sync::Arc;

use futures::future::BoxFuture;

/// Simulates a plan under assumptions such as `step.restore=2x`. An error is a sentence for people.
pub type Forecaster =
    Arc<dyn Fn(String, Vec<String>) -> BoxFuture<'static, Result<PlanForecast, String>> + Send + Sync>;

/// The result of simulating a plan.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PlanForecast {
    /// The median duration, in milliseconds.
    pub p50_ms: u64,
    /// The 90th percentile.
    pub p90_ms: u64,
    /// The percentage of runs that meet the objective, if the plan has one.
    pub met: Option<u32>,
    /// The steps, starting with those that are most often on the critical path.
    pub steps: Vec<StepOutlook>,
}

/// One step of a [`PlanForecast`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StepOutlook {
    /// The name of the step.
    pub name: String,
    /// The median duration, in milliseconds.
    pub p50_ms: u64,
    /// The percentage of runs in which the step is on the critical path.
    pub decides: u32,
}
