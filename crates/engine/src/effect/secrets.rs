//! Finds the agent's variables that a step uses as secrets. The agent hides those of other steps from it.

use std::collections::BTreeSet;

use crate::run::scope::{self, RunScope};

/// Their names, separated by spaces: all that the step names in any variant, its probes or its undo. A probe can rely
/// on a variable that only the action names, and without it would wrongly say that nothing happened.
pub(crate) fn variables(scope: &RunScope<'_>) -> String {
    let step = scope::step(scope.run, scope.plans, scope.index);
    let places = step.secret_sources().into_iter().filter_map(|place| place.render(scope).ok());
    let names: BTreeSet<_> =
        places.filter_map(|place| place.strip_prefix("env:").map(str::to_owned)).collect();
    names.into_iter().collect::<Vec<_>>().join(" ")
}
