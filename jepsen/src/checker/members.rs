//! The laws about members.

use std::collections::BTreeMap;

use super::{Evidence, Verdict};
use crate::nemesis::NOTE_ALLOWED_LOSS;

/// Whenever `cluster status` says that a member may be lost, losing it stops no writes.
pub(super) fn check_quorum(evidence: &Evidence) -> Verdict {
    let stopped = evidence.ops(NOTE_ALLOWED_LOSS).filter_map(|op| {
        let (after, lost, error) = (op.text("after")?, op.text("lost")?, op.text("error")?);
        Some(format!(
            "after `cluster {after}`, the status allowed the loss of {lost}, which stopped writes: {error}"
        ))
    });
    let note = format!("{} losses that the status allowed", evidence.ops(NOTE_ALLOWED_LOSS).count());
    Verdict::from_findings(note, stopped.collect())
}

/// INV7: after everything was healed, all coordinators hold the same timelines.
pub(super) fn check(evidence: &Evidence) -> Verdict {
    let last = match evidence.last() {
        Ok(last) => last,
        Err(why) => return Verdict::unknown(why),
    };
    let mut by_run: BTreeMap<&str, BTreeMap<&str, Vec<&str>>> = BTreeMap::new();
    for (member, runs) in &last.members {
        for (run, digest) in runs {
            by_run.entry(run).or_default().entry(digest).or_default().push(member);
        }
    }
    let answered = last.members.values().filter(|runs| !runs.is_empty()).count();
    let wrong = by_run.iter().filter(|(_, digests)| digests.len() > 1);
    let findings =
        wrong.map(|(run, digests)| format!("the members do not agree about {run}: {digests:?}")).collect();
    let note = format!("{answered} of {} answered, about {} runs", last.members.len(), by_run.len());
    Verdict::from_findings(note, findings)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::Valid;
    use super::super::fixtures::{evidence, history, note, run};
    use super::*;

    #[test]
    fn an_allowed_loss_that_stops_writes_is_found() {
        let valid = |error: &str| {
            let fields = format!(":after \"promote 6\" :lost \"c2\" :error {error}");
            check_quorum(&history(&note(0, NOTE_ALLOWED_LOSS, &fields))).valid
        };
        assert_eq!(valid("nil"), Valid::True);
        assert_eq!(valid("\"no quorum\""), Valid::False);
    }

    #[test]
    fn members_that_do_not_agree_are_found() {
        let valid = |other: &str| {
            let mut last = run("running", json!([]));
            last["members"] = json!({"a": {"r": "12"}, "b": {"r": other}});
            check(&evidence("", last)).valid
        };
        assert_eq!(valid("12"), Valid::True);
        assert_eq!(valid("13"), Valid::False);
    }
}
