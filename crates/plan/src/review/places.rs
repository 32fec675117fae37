//! Finds commands that agents of another region may run although nobody has said whether that makes sense there.

use std::collections::BTreeMap;

use super::codes::PLACE;
use super::{Reviewer, format_names};
use crate::plan::{Step, StepIndex};
use crate::reach::{Reach, reach};

/// How many steps a finding names.
const MAX_NAMES: usize = 10;

pub(super) fn review(reviewer: &mut Reviewer<'_>) {
    let mut open: BTreeMap<String, Vec<StepIndex>> = BTreeMap::new();
    for (index, step) in reviewer.steps().filter(|(_, step)| may_move_unasked(step)) {
        let Some(region) = step.region.as_ref().filter(|region| region.as_literal().is_none()) else {
            continue;
        };
        if reach(step, &reviewer.plan.params) == Reach::Unknown {
            open.entry(region.to_string()).or_default().push(index);
        }
    }
    for (region, steps) in open {
        let names = format_names(reviewer.plan, &steps, MAX_NAMES);
        let message = format!(
            "once `{region}` is lost, agents of other regions run the commands of {names}, but the plan does not say that they may"
        );
        let help = "add `elsewhere: false` to each that acts on the region's own machines, and `elsewhere: true` to each that any \
                    agent can do";
        reviewer.add_finding(PLACE, None, message, help);
    }
}

/// Whether the step may move by default. One that isolates a region acts on that region from outside.
fn may_move_unasked(step: &Step) -> bool {
    step.elsewhere && !step.moves_on_silence.0 && step.isolates.0.is_none()
}
