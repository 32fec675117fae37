//! The decisions that a run waits for, with the commands for them.

use baton_client::view::{RunStatus, RunView, StepStatus, StepView};

use super::printable;

/// The number of steps that are described in full.
const MAX_STEPS: usize = 8;

/// For each step that needs a decision: what is known, the possible commands, and what each would do.
pub(crate) fn advice(run: &RunView) -> Vec<String> {
    let doubtful: Vec<_> = run.steps.iter().filter(|step| step.doubt.is_some()).collect();
    let mut lines: Vec<_> = doubtful.iter().take(MAX_STEPS).flat_map(|step| describe_choices(step)).collect();
    if doubtful.len() > MAX_STEPS {
        lines.push(format!("… and {} more steps that need a decision", doubtful.len() - MAX_STEPS));
    }
    // If a failed step paused the run, the choices for that step are enough.
    if run.status() == RunStatus::Paused && !doubtful.iter().any(|step| step.status() == StepStatus::Failed) {
        let id = &run.run;
        lines.push("The run is paused: nothing new starts until a person decides.".into());
        lines.push(format!("  baton run resume {id}"));
        lines.push("      continues the run".into());
        lines.push(format!("  baton run cancel {id}"));
        lines.push("      ends the run".into());
        lines.push(format!("  baton run cancel {id} --undo"));
        lines.push("      ends the run, and undoes its steps".into());
    }
    lines
}

fn describe_choices(step: &StepView) -> Vec<String> {
    let Some(doubt) = &step.doubt else { return Vec::new() };
    let mut lines = vec![format!("{} needs a decision: {}", printable(&step.step), printable(&doubt.known))];
    for choice in &doubt.choices {
        lines.push(format!("  {}", printable(&choice.command)));
        lines.push(format!("      {}", printable(&choice.what)));
    }
    lines
}
