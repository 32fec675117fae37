//! The decisions in forms: their labels, and how a submitted one is read.

use baton_client::DecisionKind::{self, *};
use baton_client::view::StepStatus;

/// The choice that confirms a fence and overrides the gate on its loss.
pub(crate) const ACCEPT_LOSS: &str = "accept_loss";

/// The label of a decision. `status` is that of the step that it is about, if any.
pub(crate) fn label(decision: DecisionKind, status: Option<StepStatus>) -> &'static str {
    match decision {
        Approve => "Approve",
        Decline => "Decline",
        Finish => "Mark as done",
        Override => "Override",
        Skip => "Skip the step",
        Retry if status == Some(StepStatus::InDoubt) => "Run the probe again",
        Retry => "Retry",
        ResolveSucceeded => "It happened",
        ResolveFailed => "It did not happen: fail",
        ResolveRetry => "It did not happen: retry",
        Repeat => "Repeat its branch",
        RepeatDespiteEffects => "Repeat its branch despite effects",
        Escalate => "Switch to ungraceful",
        Pause => "Pause",
        Resume => "Resume",
        Cancel => "Cancel the run",
        CancelUndo => "Cancel and undo",
        Undo => "Undo the run",
        _ => "Submit",
    }
}

/// The decision in the fields `choice` and `step`, and its step unless it is about the whole run.
pub(crate) fn parse<'a>(choice: &str, step: &'a str) -> Option<(DecisionKind, Option<&'a str>)> {
    // A page that was opened before an upgrade can send these names, and others with `-`.
    let decision = match choice {
        "done" => Finish,
        "succeeded" => ResolveSucceeded,
        "failed" => ResolveFailed,
        "not-happened" => ResolveRetry,
        "retry-run" => Retry,
        ACCEPT_LOSS => Finish,
        name => DecisionKind::from_name(&name.replace('-', "_"))?,
    };
    // The question of a failed step also offers to end the run.
    Some((decision, Some(step).filter(|step| !step.is_empty() && !decision.is_about_run())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_sends_the_decision_that_it_names() {
        for (choice, expected) in [
            ("approve", Some((Approve, Some("s")))),
            ("resolve_succeeded", Some((ResolveSucceeded, Some("s")))),
            ("not-happened", Some((ResolveRetry, Some("s")))),
            ("cancel-undo", Some((CancelUndo, None))),
            ("", None),
        ] {
            assert_eq!(parse(choice, "s"), expected, "{choice}");
        }
    }
}
