//! P8, INV8, as far as a client can see: a timeline has no gap, its log indexes never fall, no two of its lines have the same
//! digest, and every attempt that a run shows was granted in it, or adopted after a restore.

use std::collections::BTreeSet;

use super::{Evidence, Verdict};
use crate::last::{Event, Run};

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let lines: usize = evidence.runs().map(|run| run.events.len()).sum();
    Verdict::from_findings(format!("{lines} lines"), evidence.runs().flat_map(find_violations).collect())
}

fn find_violations(run: &Run) -> Vec<String> {
    let Run { run: name, events, .. } = run;
    let mut findings = Vec::new();
    let gap = events.iter().zip(1..).find(|(event, expected)| event.sequence != *expected);
    if let Some((event, expected)) = gap {
        findings.push(format!("{name} has line {} where {expected} should be", event.sequence));
    }
    let fall = events.array_windows().find(|[before, after]| after.revision < before.revision);
    if let Some([_, Event { sequence, .. }]) = fall {
        findings.push(format!("line {sequence} of {name} has a smaller log index than the one before"));
    }
    let digests: BTreeSet<_> = events.iter().map(|event| &event.digest).collect();
    if digests.len() < events.len() {
        findings.push(format!("two lines of {name} have the same digest"));
    }
    let is_grant = |event: &&Event| matches!(&*event.kind, "step_granted" | "attempt_adopted");
    for step in run.steps.iter().filter(|step| step.kind == "command") {
        let grants = events.iter().filter(is_grant).filter(|event| event.step.as_ref() == Some(&step.step));
        let (granted, shown) = (grants.count(), step.attempts.len());
        if granted != shown {
            findings.push(format!("{name}/{} shows {shown} attempts, and its timeline {granted}", step.step));
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::Valid;
    use super::super::fixtures::{evidence, run};
    use super::*;

    fn valid(lines: &[(u64, u64, &str)]) -> Valid {
        let mut last = run("running", json!([]));
        let line = |(sequence, revision, digest): &(u64, u64, &str)| json!({"sequence": sequence, "revision": revision, "digest": digest});
        last["runs"][0]["events"] = lines.iter().map(line).collect();
        check(&evidence("", last)).valid
    }

    #[test]
    fn a_line_that_was_taken_out_or_moved_is_missed() {
        assert_eq!(valid(&[(1, 5, "a"), (2, 5, "b"), (3, 7, "c")]), Valid::True);
        assert_eq!(valid(&[(1, 5, "a"), (3, 7, "c")]), Valid::False);
        assert_eq!(valid(&[(1, 5, "a"), (2, 4, "b")]), Valid::False);
        assert_eq!(valid(&[(1, 5, "a"), (2, 6, "a")]), Valid::False);
    }

    #[test]
    fn every_attempt_was_granted() {
        let mut last =
            run("running", json!([{"step": "a", "kind": "command", "attempts": [{"attempt": 1}]}]));
        assert_eq!(check(&evidence("", last.clone())).valid, Valid::False);
        last["runs"][0]["events"] = json!([{"sequence": 1, "kind": "step_granted", "step": "a"}]);
        assert_eq!(check(&evidence("", last)).valid, Valid::True);
    }
}
