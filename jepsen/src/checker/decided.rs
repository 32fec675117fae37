//! P7, INV6: in a healed cluster every run has ended, or is parked with a reason.

use super::{Evidence, Verdict};
use crate::last::{Run, Step};

pub(super) fn check(evidence: &Evidence) -> Verdict {
    if let Some(op) = evidence.ops("not-ready").next() {
        let why = op.text("why").unwrap_or_default();
        let finding = format!("everything was healed, and the cluster did not come back: {why}");
        return Verdict::from_findings("", vec![finding]);
    }
    let last = match evidence.last() {
        Ok(last) => last,
        Err(why) => return Verdict::unknown(why),
    };
    let ended = last.runs.iter().filter(|run| run.has_ended()).count();
    let wrong = last.runs.iter().filter(|run| !is_decided(run, &last.runs));
    let shown = |run: &Run| {
        let open = run.steps.iter().filter(|step| {
            !matches!(&*step.status, "succeeded" | "waiting" | "skipped" | "undone" | "canceled")
        });
        let format_step = |step: &Step| {
            format!("{} {} ({})", step.step, step.status, step.reason.as_deref().unwrap_or("no reason"))
        };
        let open: Vec<_> = open.map(format_step).collect();
        format!("{} is {} and moves no more: {}", run.run, run.status, open.join(", "))
    };
    let note = format!("{} runs: {ended} ended, {} parked", last.runs.len(), last.runs.len() - ended);
    Verdict::from_findings(note, wrong.map(shown).collect())
}

/// Whether the run has ended, is parked, or is queued behind a parked run.
pub(crate) fn is_decided(run: &Run, all: &[Run]) -> bool {
    let is_awaited = |other: &Run| run.waits_for_locks.iter().any(|lock| lock["run"] == *other.run);
    run.has_ended() || is_parked(run) || all.iter().any(|other| is_awaited(other) && is_parked(other))
}

/// Whether the run or one of its steps waits for a person and gives a reason.
fn is_parked(run: &Run) -> bool {
    let says = |text: &Option<String>| text.as_ref().is_some_and(|text| !text.is_empty());
    let asks = run.steps.iter().any(|step| step.status == "awaiting_approval");
    !run.has_ended()
        && run.needs_operator
        && (says(&run.reason) || asks || run.steps.iter().any(|step| says(&step.reason)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::Valid;
    use super::super::fixtures::{evidence, history, note, run};
    use super::*;

    #[test]
    fn a_queue_may_wait_only_for_a_parked_run() {
        let queued = Run { waits_for_locks: vec![json!({"run": "first"})], ..Run::default() };
        let parked =
            Run { run: "first".into(), needs_operator: true, reason: Some("stuck".into()), ..Run::default() };
        assert!(!is_decided(&queued, &[Run { needs_operator: false, ..parked.clone() }]));
        assert!(!is_decided(&queued, &[Run { ended_at: Some("then".into()), ..parked.clone() }]));
        assert!(!is_decided(&queued, &[Run { run: "other".into(), ..parked.clone() }]));
        assert!(is_decided(&queued, &[parked]));
    }

    #[test]
    fn a_run_that_hangs_is_found() {
        let valid = |status: &str, steps| check(&evidence("", run(status, steps))).valid;
        assert_eq!(valid("succeeded", json!([])), Valid::True);
        let in_doubt = json!([{"step": "a", "status": "in_doubt", "reason": "nobody knows"}]);
        assert_eq!(valid("running", in_doubt), Valid::True);
        assert_eq!(valid("running", json!([{"step": "a", "status": "running"}])), Valid::False);
        assert_eq!(check(&Evidence::default()).valid, Valid::Unknown);
        let dead = history(&note(0, "not-ready", ":why \"no leader\""));
        assert_eq!(check(&dead).valid, Valid::False);
    }
}
