//! Explains a step's status in one line.

use baton_client::view::{Approval, Lock, RunView, StepStatus};
use baton_plan::duration::describe;

use super::printable;
use super::tree::Branch;

/// All details that belong beside a step's status.
pub(crate) fn status_details(run: &RunView, branch: &Branch<'_>) -> String {
    let step = branch.step;
    let mut words: Vec<String> = branch.progress().into_iter().collect();
    if step.waits_for_locks.is_empty() {
        words.extend(reason(branch).map(printable));
    } else {
        words.extend(step.waits_for_locks.iter().map(|lock| format!("waits for {}", describe_lock(lock))));
    }
    if step.status() == StepStatus::AwaitingApproval {
        words.extend(step.approval.as_ref().and_then(approval_progress));
    }
    if let Some(ms) = step.not_before_ms_left {
        let word = if step.attempts.is_empty() { "for another" } else { "again in" };
        words.push(format!("{word} {}", describe(ms)));
    }
    if !step.mode.is_empty() && step.mode != run.mode {
        words.push(step.mode.clone());
    }
    words.join("; ")
}

/// The reason that the cluster gives, or else that of the last attempt.
fn reason<'a>(branch: &Branch<'a>) -> Option<&'a str> {
    let attempt = || branch.step.last_attempt().and_then(|attempt| attempt.reason.as_deref());
    branch.step.reason.as_deref().or_else(attempt)
}

/// How many people have agreed, and the time left. None if one person is enough, nobody has agreed yet, and there is no
/// deadline.
pub(crate) fn approval_progress(approval: &Approval) -> Option<String> {
    let mut words = Vec::new();
    if approval.approvers > 1 || !approval.approved_by.is_empty() {
        words.push(approval_count(approval));
    }
    if let Some(ms) = approval.deadline_ms_left {
        words.push(format!("{} left", describe(ms)));
    }
    (!words.is_empty()).then(|| words.join(", "))
}

/// The number of approvals, as in `1 of 2 approvals (ada@example)`.
pub(crate) fn approval_count(approval: &Approval) -> String {
    let names: Vec<_> = approval.approved_by.iter().map(|name| printable(name)).collect();
    let names = if names.is_empty() { String::new() } else { format!(" ({})", names.join(", ")) };
    format!("{} of {} approvals{names}", approval.approved_by.len(), approval.approvers)
}

/// Describes a lock, its holder, and how long it has been held.
pub(crate) fn describe_lock(lock: &Lock) -> String {
    let step = lock.step.as_ref().map(|step| format!(", step {step},")).unwrap_or_default();
    printable(&format!("lock {}, held by {}{step} for {}", lock.lock, lock.run, describe(lock.held_ms)))
}
