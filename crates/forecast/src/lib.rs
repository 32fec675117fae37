//! Forecasts how long a plan will take. The real engine runs it on a clock that jumps from one event to the next, with
//! its limits, locks, slots, retries, undos and people. The same seed gives the same answer.
//!
//! | question | where it is answered |
//! |---|---|
//! | What happens in one simulated run? | `play` |
//! | How long does a step take in it? | `duration`, from the `history` or the estimate |
//! | Which earlier times count, and which were spent waiting for a person? | `history` |
//! | Which steps decided how long a run took? | `path`, for simulated and real runs |
//! | What do many simulated runs mean: percentiles, classes, savings? | `summary` |
//! | How long will a real run take, and how much time is left? | `running` |
//! | Why does a run get no forecast? | `running`; the budget of log entries in `play` |
//! | What is assumed about conditions, outputs, probes and people? | `play` |
//! | Would a recovery succeed with a region lost, and how fast? | `readiness` |
//! | How many steps, resources and bytes does a region need at once? | `peaks` |
//! | How much work may a forecast cost? | `effort` |

mod duration;
mod effort;
mod history;
mod path;
mod peaks;
mod play;
mod readiness;
mod running;
mod summary;
mod workload;

use std::collections::{BTreeMap, BTreeSet};

use baton_engine::command::Mode;
use baton_plan::plan::Plan;
use baton_plan::service::ServiceDefaults;

pub use baton_engine::forecast::{DurationRange, kind};
pub use effort::Effort;
pub use history::{History, PastRun};
pub use path::critical_steps;
pub use peaks::{Peak, StepMemory, peaks};
pub use readiness::{Rehearsal, past_run, rehearse};
pub use running::{can_forecast, forecast_one_of, forecast_run, remaining};
pub use summary::{BarrierCost, Failing, Forecast, StepForecast, SweepPoint, Tasks, forecast};
pub use workload::Workload;

/// How long people take to answer, if the plan has no estimate, milliseconds.
pub const PEOPLE_MS: u64 = 5 * 60_000;

/// The plan to simulate, and the conditions of the simulation.
#[derive(Debug, Clone)]
pub struct Setup {
    /// The plan.
    pub plan: Plan,
    /// The plans that it carries out as steps.
    pub children: Vec<Plan>,
    /// The values of its parameters that are given.
    pub params: BTreeMap<String, String>,
    /// Whether both sides answer.
    pub mode: Mode,
    /// Whether it is a drill.
    pub drill: bool,
    /// How many steps the agents of each region do at once.
    pub slots: u32,
    /// The durations of earlier runs.
    pub history: History,
    /// What is assumed to be different.
    pub changes: Changes,
}

impl Setup {
    /// The values of all parameters. Empty if one is missing or invalid.
    pub fn all_params(&self) -> BTreeMap<String, String> {
        self.plan.resolve_params(&self.params, baton_plan::stored::NEWEST).unwrap_or_default()
    }

    /// Replaces the defaults that services supply with these values, in the plan and its child plans.
    pub fn fill_service_defaults(&mut self, values: &ServiceDefaults) {
        for param in self.children.iter_mut().chain([&mut self.plan]).flat_map(|plan| &mut plan.params) {
            let value =
                param.service_default().and_then(|default| values.get(default.service)?.get(default.side));
            if let Some(value) = value {
                param.default = Some(value.clone());
            }
        }
    }
}

/// What is assumed to be different from the plan and its history.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Changes {
    /// Factors for the durations of steps, by step name.
    pub factors: BTreeMap<String, f64>,
    /// Steps that fail, each time.
    pub fails: BTreeSet<String>,
    /// Regions that are gone.
    pub lost: BTreeSet<String>,
    /// Barriers that wait for nobody.
    pub open: BTreeSet<String>,
    /// How many steps may run at once.
    pub parallel: Option<u32>,
}
