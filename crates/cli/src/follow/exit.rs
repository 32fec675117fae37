//! Decides when to stop following a run, and the exit code.

use baton_client::view::{RunStatus, RunView};

use crate::failure::{Exit, Failure};
use crate::render::{advice, reason_suffix, remaining_effects, status_verb};

/// The exit code, if the run has ended or needs a person.
pub(crate) fn exit_for(run: &RunView, stay: bool) -> Option<Exit> {
    match run.status() {
        RunStatus::Succeeded => Some(Exit::Done),
        RunStatus::Failed => Some(Exit::RunFailed),
        RunStatus::Undone | RunStatus::Canceled => Some(Exit::RunUndone),
        _ if run.needs_operator && !stay => Some(Exit::NeedsOperator),
        _ => None,
    }
}

/// Converts an exit code other than success into an error message.
pub(crate) fn require_success(run: &RunView, exit: Exit) -> Result<Exit, Failure> {
    let reason = reason_suffix(run.reason.as_deref());
    let stays =
        remaining_effects(run).map(|remains| format!("; still in place: {remains}")).unwrap_or_default();
    let message = format!("run {} {} {}{reason}{stays}", run.run, status_verb(&run.status), run.status);
    match exit {
        Exit::Done => Ok(Exit::Done),
        Exit::NeedsOperator => {
            let advice = advice(run);
            let hint =
                if advice.is_empty() { format!("baton run show {}", run.run) } else { advice.join("\n") };
            let message = format!("run {} needs a person (it is {}{reason})", run.run, run.status);
            Err(Failure::new(exit, message).hint(hint))
        }
        exit => Err(Failure::new(exit, message).hint(format!("baton run show {}", run.run))),
    }
}
