//! The effects that remain when a run is undone: those of steps without an undo.

use baton_client::view::{Direction, RunStatus, RunView, StepStatus, StepView};
use owo_colors::Style;

use super::{StatusStyle, printable};

/// The number of steps that are named.
const MAX_NAMES: usize = 20;

/// Whether any effect of the run was, is being, or will be undone.
pub(crate) fn has_undone_effects(run: &RunView) -> bool {
    let never_was = |step: &StepView| {
        matches!(
            step.status(),
            StepStatus::Waiting | StepStatus::Skipped | StepStatus::Canceled | StepStatus::Failed
        )
    };
    run.steps.iter().any(|step| step.direction() == Direction::Undo || step.undoable && !never_was(step))
}

/// A list such as `copy, check`, limited to [`MAX_NAMES`] names.
pub(crate) fn join_names(steps: &[&str]) -> String {
    let names: Vec<_> = steps.iter().take(MAX_NAMES).map(|name| printable(name)).collect();
    match steps.len().saturating_sub(MAX_NAMES) {
        0 => names.join(", "),
        more => format!("{} and {more} more", names.join(", ")),
    }
}

/// The remaining effects of a run that is undone or being undone, if there are any.
pub(crate) fn remaining_effects(run: &RunView) -> Option<String> {
    let is_undone = matches!(run.status(), RunStatus::Undone | RunStatus::Unwinding);
    let stay = if is_undone { run.steps_without_undo() } else { Vec::new() };
    (!stay.is_empty()).then(|| format!("the effects of {}: these steps have no `undo`", join_names(&stay)))
}

/// The glyph and colour of a run. An undone run with remaining effects does not look successful.
pub(crate) fn run_badge(run: &RunView) -> (&'static str, Style) {
    let has_remains = run.status() == RunStatus::Undone && !run.steps_without_undo().is_empty();
    if has_remains { RunStatus::Canceled.glyph_and_colour() } else { run.status().glyph_and_colour() }
}
