//! How much data a recovery lost, as its datasets say, or as its plan measures it: a condition compares what a step wrote with
//! `objectives.rpo`.

use baton_client::DecisionKind::{self, Approve, Override, Skip};
use baton_client::view::{Event, RunView};
use baton_plan::expression::Expression;
use baton_plan::plan::{Action, Plan, Step};
use schemars::JsonSchema;
use serde::Serialize;

/// The data loss of a run whose plan has a recovery point objective.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "ReportedLoss")]
#[non_exhaustive]
pub struct DataLoss {
    /// The objective.
    pub objective_ms: u64,
    /// `None` if the run has not measured it.
    pub measured_ms: Option<u64>,
    /// Who let the run continue at a step that compares the loss with the objective.
    pub accepted_by: Vec<String>,
}

impl DataLoss {
    pub(crate) fn new(plan: &Plan, run: &RunView, events: &[Event]) -> Option<DataLoss> {
        let is_comparison =
            |name: &str| comparisons(plan.steps.iter().filter(|step| step.name == name)).next().is_some();
        let accepts = |event: &&Event| {
            let choice =
                event.fields.get("choice").map_or(Some(Approve), |name| DecisionKind::from_name(name));
            matches!(choice, Some(Approve | Override | Skip))
                && event.step.as_deref().is_some_and(is_comparison)
        };
        let operators =
            events.iter().filter(accepts).filter_map(|event| event.fields.get("operator").cloned());
        let mut accepted_by: Vec<_> = operators.collect();
        accepted_by.dedup();
        let objective_ms = run.promotions.iter().filter_map(|promotion| promotion.objective_ms).min();
        let objective_ms = objective_ms.or(plan.rpo_ms)?;
        Some(DataLoss { objective_ms, measured_ms: loss_ms(plan, run), accepted_by })
    }
}

/// The conditions that use `objectives.rpo` or the lag of a copy. Gates come first.
fn comparisons<'a>(steps: impl Iterator<Item = &'a Step> + Clone) -> impl Iterator<Item = &'a Expression> {
    const LOSS: [&[&str]; 3] =
        [&["objectives", "rpo"], &["data", "*", "*", "behind_ms"], &["data", "*", "*", "loss_ms"]];
    let gates = steps.clone().filter_map(|step| match &step.work.action {
        Action::Gate(gate) => Some(&gate.expression),
        _ => None,
    });
    let conditions = steps.filter_map(|step| step.when.as_ref());
    gates.chain(conditions).filter(|condition| LOSS.iter().any(|path| condition.may_read(path)))
}

/// The step and the output with the measured loss in seconds, if a condition of the plan looks at it.
fn measure(plan: &Plan) -> Option<(String, String)> {
    if plan.rpo_ms.is_none() && plan.data.0.is_empty() {
        return None;
    }
    comparisons(plan.steps.iter()).find_map(output)
}

/// The first `steps.NAME.outputs.KEY` in a condition.
fn output(condition: &Expression) -> Option<(String, String)> {
    condition.paths().into_iter().find_map(|path| match &path[..] {
        [root, step, field, key] if root == "steps" && field == "outputs" => {
            Some((step.clone(), key.clone()))
        }
        _ => None,
    })
}

/// Whether runs of a plan measure their loss.
pub fn measures_loss(plan: &Plan) -> bool {
    !plan.data.0.is_empty() || measure(plan).is_some()
}

/// The largest loss that a run has measured, milliseconds.
pub fn loss_ms(plan: &Plan, run: &RunView) -> Option<u64> {
    if !run.promotions.is_empty() {
        let mut losses = run.promotions.iter().map(|promotion| promotion.loss_ms);
        return losses.try_fold(0, |worst_ms, loss_ms| Some(loss_ms?.max(worst_ms)));
    }
    let (step, key) = measure(plan)?;
    let seconds: f64 = run.step(&step)?.outputs.get(&key)?.trim().parse().ok()?;
    let loss = std::time::Duration::try_from_secs_f64(seconds).ok()?;
    u64::try_from(loss.as_millis()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_measured_output_is_found_in_a_condition() {
        let output = |source: &str| output(&Expression::parse(source).unwrap());
        let found = output("double(steps['db-lag'].outputs.seconds) <= objectives.rpo");
        assert_eq!(found, Some(("db-lag".into(), "seconds".into())));
        assert_eq!(output("objectives.rpo > 5.0"), None);
    }
}
