//! A registered plan, with all that a program needs to start it.

use std::collections::BTreeMap;

use baton_client::Error;
use baton_client::view::{Plan, PlanSummary};
use baton_plan::plan::{Param, ParamKind};
use schemars::JsonSchema;
use serde::Serialize;

/// A plan with its text and its parameters.
#[derive(Serialize, JsonSchema)]
pub(crate) struct PlanDetails {
    #[serde(flatten)]
    summary: PlanSummary,
    /// The text exactly as it was registered.
    source: String,
    /// Its parameters, in the order of the file.
    params: Vec<PlanParam>,
    /// The values of parameters that each profile sets.
    profiles: BTreeMap<String, BTreeMap<String, String>>,
    /// The log index of this state.
    revision: u64,
}

/// A parameter of a plan. Its value is always sent as text.
#[derive(Serialize, JsonSchema)]
struct PlanParam {
    name: String,
    #[serde(with = "ParamType")]
    r#type: ParamKind,
    /// As written, such as `${services.shop.active}`. Without a default, a value is required.
    default: Option<String>,
    description: Option<String>,
    /// The allowed values; empty means any.
    choices: Vec<String>,
    /// A regular expression that must match the whole value, or each item of a list.
    pattern: Option<String>,
    /// The minimum of an integer, or of a duration in milliseconds.
    min: Option<i64>,
    /// The maximum of an integer, or of a duration in milliseconds.
    max: Option<i64>,
}

/// The type of a parameter. A list has commas between its items.
#[derive(Serialize, JsonSchema)]
#[serde(remote = "ParamKind", rename_all = "lowercase")]
enum ParamType {
    String,
    Region,
    Integer,
    Boolean,
    Duration,
    List,
}

impl PlanDetails {
    pub(crate) fn new(registered: Plan) -> Result<PlanDetails, Error> {
        let plan = baton_report::parse_plan(&registered)?;
        let describe = |param| {
            let Param { name, kind, default, description, choices, pattern, min, max } = param;
            PlanParam { name, r#type: kind, default, description, choices, pattern, min, max }
        };
        let Plan { summary, source, revision, .. } = registered;
        let params = plan.params.into_iter().map(describe).collect();
        Ok(PlanDetails { summary, source, params, profiles: plan.profiles.0, revision })
    }
}
