//! Summaries of plans and step templates, without their source text.

use baton_api as api;
use baton_engine::State;
use baton_engine::plans::{PlanHistory, PlanVersion};
use baton_engine::readiness::Success;

use crate::grpc::catalogue::CatalogueEntry;

/// One version of a plan, and when it was last practised.
pub(crate) fn plan(state: &State, history: &PlanHistory, version: &PlanVersion) -> api::PlanSummary {
    let plan = &version.plan;
    let practice = state.readiness.plans.get(&plan.name);
    let proof = state.proof(&plan.name, version.version).map(|(version, proof)| api::ProofView {
        version,
        run: proof.run.unwrap_or_default(),
        at_ms: proof.wall_ms,
    });
    let success =
        |success: Success| api::Practice { ended_at_ms: success.wall_ms, recovery_ms: success.recovery_ms };
    api::PlanSummary {
        name: plan.name.clone(),
        version: version.version,
        owner: plan.owner.clone().unwrap_or_default(),
        description: plan.description.clone().unwrap_or_default(),
        steps: plan.steps.len() as u32,
        registered_at_ms: version.registered.stamp.wall_ms,
        runs: history.runs as u32,
        rto_ms: plan.recovery.rto_ms().unwrap_or(0),
        last_run: practice.and_then(|practice| practice.run).map(success),
        last_drill: practice.and_then(|practice| practice.drill).map(success),
        proven: Some(proof.unwrap_or_default()),
    }
}

/// One version of a step template.
pub(crate) fn template(found: &CatalogueEntry) -> api::TemplateSummary {
    let template = found.template();
    let (operator, registered_at_ms) = match found {
        CatalogueEntry::Registered(version) => (version.operator.clone(), version.registered.stamp.wall_ms),
        CatalogueEntry::BuiltIn(_) => Default::default(),
    };
    api::TemplateSummary {
        name: template.name.clone(),
        version: found.version(),
        owner: template.owner.clone().unwrap_or_default(),
        description: template.description.clone().unwrap_or_default(),
        params: template.params.iter().map(|param| param.name.clone()).collect(),
        registered_at_ms,
        operator,
    }
}
