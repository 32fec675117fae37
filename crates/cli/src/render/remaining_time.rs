//! When a run will probably be over, and whether it meets its objective.

use baton_client::view::{ObjectiveStatus, RunView};
use baton_plan::duration::describe;

use super::percentiles;

/// What was expected when the run began.
pub(crate) fn forecast(run: &RunView) -> Option<String> {
    let forecast = run.forecast?;
    let met = forecast.chance_met.map(|chance| (chance.0 + 5) / 10);
    let met = met.map(|percent| format!("; {percent} % chance of meeting the objective")).unwrap_or_default();
    let from = match forecast.runs {
        0 => "based on the plan's estimates".to_owned(),
        1 => "based on one earlier run".to_owned(),
        runs => format!("based on {runs} earlier runs"),
    };
    Some(format!("{} for the whole recovery, {from}{met}", percentiles(forecast.p50_ms, forecast.p90_ms)))
}

/// How long it will take from now on, and what that means for the objective.
pub(crate) fn remaining_time(run: &RunView) -> Option<String> {
    if run.has_ended() {
        return None;
    }
    let left = run.remaining.map(|left| percentiles(left.p50_ms, left.p90_ms));
    let parts: Vec<_> = left.into_iter().chain(objective_warning(run)).collect();
    (!parts.is_empty()).then(|| parts.join("; "))
}

/// A warning if the objective is at risk or missed.
pub(crate) fn objective_warning(run: &RunView) -> Option<String> {
    let objective = describe(run.objectives.rto_ms?);
    match run.objective_status()? {
        ObjectiveStatus::Safe => None,
        ObjectiveStatus::AtRisk => Some(format!("the objective of {objective} is at risk")),
        ObjectiveStatus::Unlikely => Some(format!("the objective of {objective} will probably be missed")),
        ObjectiveStatus::Missed => Some(format!("the objective of {objective} is missed")),
    }
}

#[cfg(test)]
mod tests {
    use baton_client::view::{DurationRange, Objectives};

    use super::*;
    use crate::render::samples::running;

    #[test]
    fn the_objective_is_in_danger_before_it_is_missed() {
        let at = |p50_ms, p90_ms, rto_ms| {
            let objectives = Objectives { rto_ms: Some(rto_ms), rpo_ms: None };
            let run = RunView { remaining: Some(DurationRange { p50_ms, p90_ms }), objectives, ..running() };
            objective_warning(&run).unwrap_or_default()
        };
        assert_eq!(at(10_000, 20_000, 60_000), "");
        assert_eq!(at(10_000, 70_000, 60_000), "the objective of 1 min is at risk");
        assert_eq!(at(65_000, 70_000, 60_000), "the objective of 1 min will probably be missed");
        assert_eq!(at(65_000, 70_000, 2_000), "the objective of 2 s is missed");
    }
}
