//! How much data a recovery lost, as its datasets say, or as its plan measures it: a condition compares what a step wrote with
//! `objectives.rpo`.

use baton_client::DecisionKind::{self, Approve, Override, Skip};
use baton_client::view::{Event, RunView};
use baton_plan::plan::{Action, Plan, Step};
use serde::Serialize;

/// The data loss of a run whose plan has a recovery point objective.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct DataLoss {
    pub(crate) objective_ms: u64,
    /// `None` if the run has not measured it.
    pub(crate) measured_ms: Option<u64>,
    /// Who let the run continue at a step that compares the loss with the objective.
    pub(crate) accepted_by: Vec<String>,
}

impl DataLoss {
    pub(crate) fn new(plan: &Plan, run: &RunView, events: &[Event]) -> Option<DataLoss> {
        let is_comparison = |name: &str| comparisons(plan).any(|(step, _)| step.name == name);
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

/// The conditions that use `objectives.rpo` or a dataset, with their steps. Gates come first.
fn comparisons(plan: &Plan) -> impl Iterator<Item = (&Step, &str)> {
    let gates = plan.steps.iter().filter_map(|step| match &step.work.action {
        Action::Gate(gate) => Some((step, gate.expression.source())),
        _ => None,
    });
    let conditions = plan.steps.iter().filter_map(|step| Some((step, step.when.as_ref()?.source())));
    gates.chain(conditions).filter(|(_, source)| {
        ["objectives.rpo", ".behind_ms", ".loss_ms"].iter().any(|name| source.contains(name))
    })
}

/// The step and the output with the measured loss in seconds, if a condition of the plan looks at it.
fn measure(plan: &Plan) -> Option<(&str, &str)> {
    comparisons(plan).find_map(|(_, source)| output(source))
}

/// The first `steps.NAME.outputs.KEY` in an expression.
fn output(expression: &str) -> Option<(&str, &str)> {
    let mut words = expression.split(|letter: char| !(letter.is_alphanumeric() || "._-".contains(letter)));
    words.find_map(|word| word.strip_prefix("steps.")?.split_once(".outputs."))
}

/// Whether runs of a plan measure their loss.
pub(crate) fn measures_loss(plan: &Plan) -> bool {
    !plan.data.0.is_empty() || measure(plan).is_some()
}

/// The largest loss that a run has measured, milliseconds.
pub(crate) fn loss_ms(plan: &Plan, run: &RunView) -> Option<u64> {
    if !run.promotions.is_empty() {
        let mut losses = run.promotions.iter().map(|promotion| promotion.loss_ms);
        return losses.try_fold(0, |worst_ms, loss_ms| Some(loss_ms?.max(worst_ms)));
    }
    let (step, key) = measure(plan)?;
    let seconds: f64 = run.step(step)?.outputs.get(key)?.trim().parse().ok()?;
    let loss = std::time::Duration::try_from_secs_f64(seconds).ok()?;
    u64::try_from(loss.as_millis()).ok()
}

#[cfg(test)]
mod tests {
    use super::output;

    #[test]
    fn the_measured_output_is_found_in_a_condition() {
        let found = output("double(steps.db-lag.outputs.seconds) <= objectives.rpo");
        assert_eq!(found, Some(("db-lag", "seconds")));
        assert_eq!(output("objectives.rpo > 5.0"), None);
    }
}
