//! Finds missing information that readers, the critical path or the person on call need.

use std::collections::BTreeSet;

use super::codes::{ESTIMATE, OWNER, TIMEOUT, UNDO};
use super::safety::is_read_only;
use super::{Reviewer, format_names};
use crate::plan::LeaseChange;
use crate::plan::work::DEFAULT_TIMEOUT_MS;
use crate::plan::{Action, Role, Step, StepPart};

pub(super) fn review(reviewer: &mut Reviewer<'_>) {
    for (index, step) in reviewer.steps() {
        review_estimate(index, step, reviewer);
        review_undo(index, step, reviewer);
    }
    review_owners(reviewer);
}

pub(super) fn review_timeouts(reviewer: &mut Reviewer<'_>) {
    for (index, step) in reviewer.steps() {
        let mut reported = BTreeSet::new();
        for part in step.parts() {
            // A mode that changes something else has the step's own timeout.
            let is_inherited = matches!(part.role, Role::InMode(_)) && part.work.action == step.work.action;
            if let Some((message, help)) = missing_timeout(index, &part, reviewer).filter(|_| !is_inherited)
                && reported.insert(message.clone())
            {
                reviewer.add_finding(TIMEOUT, Some(index), message, help);
            }
        }
    }
}

/// The message and the help for a part without a chosen timeout.
fn missing_timeout(
    index: usize,
    part: &StepPart<'_>,
    reviewer: &Reviewer<'_>,
) -> Option<(String, &'static str)> {
    let name = part.name();
    Some(match &part.work.action {
        action if action.is_by_agent() => {
            let is_chosen = match reviewer.written {
                Some(written) => written[index].sets_timeout_of(part.role),
                // Without the file, a default that was written out looks like one that was not.
                None => false,
            };
            if is_chosen || part.work.timeout_ms != DEFAULT_TIMEOUT_MS {
                return None;
            }
            (
                format!("{name} has no timeout of its own, so the default of 5m applies"),
                "add `timeout: 2m`, or `spec.defaults.timeout` for all steps",
            )
        }
        Action::Approval(approval) if approval.timeout_ms.is_none() => (
            format!("{name} waits for an answer without a timeout"),
            "add `timeout: 15m` to the approval, and choose the result with `onTimeout`",
        ),
        Action::Manual(manual)
            if manual.timeout_ms.is_none() && part.step.lease_change(LeaseChange::Revoke).is_none() =>
        {
            (format!("{name} waits for a person without a timeout"), "add `timeout: 1h`; then the step fails")
        }
        Action::Gate(gate) if gate.timeout_ms.is_none() => (
            format!("{name} waits for an override without a timeout if its condition is false"),
            "add `timeout: 15m`; then the step fails",
        ),
        Action::Barrier(barrier)
            if barrier.timeout_ms.is_none()
                && !reviewer.plan.is_always_all(barrier.at_least, part.step.needs.len()) =>
        {
            let at_least = reviewer.plan.written_number(barrier.at_least);
            (
                format!("{name} waits for {at_least} of its steps without a timeout"),
                "add `timeout: 10m` to the barrier, and choose the result with `onTimeout`",
            )
        }
        _ => return None,
    })
}

fn review_estimate(index: usize, step: &Step, reviewer: &mut Reviewer<'_>) {
    let takes_time =
        |action: &Action| action.is_by_agent() || matches!(action, Action::Manual(_) | Action::Child(_));
    if step.forward_works().any(|work| takes_time(&work.action)) && step.estimate_ms.is_none() {
        let message = format!("`{}` has no estimate, so it counts as 1s on the critical path", step.name);
        let help = "add `estimate: 30s`, as long as it took in the last drill";
        reviewer.add_finding(ESTIMATE, Some(index), message, help);
    }
}

fn review_undo(index: usize, step: &Step, reviewer: &mut Reviewer<'_>) {
    let changes_something =
        step.forward_works().any(|work| work.action.is_performed()) && !is_read_only(step);
    if changes_something && step.undo.is_none() && step.lasts_ms.0.is_none() {
        reviewer.add_finding(
            UNDO,
            Some(index),
            format!("`{}` has no `undo`, so its effect remains when the run is undone", step.name),
            match step.uses {
                Some(_) => "its step template has none; if that is right here, write `# accept B204: why` above the step",
                None => "add `undo: {command: …, idempotent: true}`, or `undo: {noop: {}}` if there is nothing to revert",
            },
        );
    }
}

fn review_owners(reviewer: &mut Reviewer<'_>) {
    if reviewer.plan.owner.is_some() {
        return;
    }
    let nobodys = reviewer.steps().filter(|(_, step)| step.owner.is_none());
    let nobodys: Vec<_> = nobodys.map(|(index, _)| index).collect();
    let [first, ..] = nobodys[..] else { return };
    let message = format!("no owner is named for {}", format_names(reviewer.plan, &nobodys, 3));
    let help = "add `metadata.owner` with the team that is called at night, or an `owner` to each step";
    let place = (nobodys.len() < reviewer.plan.steps.len()).then_some(first);
    reviewer.add_finding(OWNER, place, message, help);
}
