//! A run that counts as undone has undone everything that it did and that can be undone, unless a person has skipped that undo.

use super::{Evidence, Verdict};
use crate::witness::by_effect;

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let applied = by_effect(&evidence.witness, "applied");
    let mut findings = Vec::new();
    let mut undone = 0;
    for run in evidence.runs().filter(|run| run.status == "undone") {
        undone += 1;
        for step in run.steps.iter().filter(|step| step.undoable) {
            let there = |direction: &str| {
                applied.contains_key(&(run.run.clone(), step.step.clone(), direction.to_owned()))
            };
            let skip = [Some("skip"), Some(&*run.run), Some(&*step.step)];
            let is_skipped = step.status == "undo_failed"
                && evidence
                    .ops("decide")
                    .any(|op| ["decision", "run", "step"].map(|key| op.text(key)) == skip);
            if there("do") && !there("undo") && !is_skipped {
                findings.push(format!("{} counts as undone, and {} was never undone", run.run, step.step));
            }
        }
    }
    Verdict::from_findings(format!("{undone} runs"), findings)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::Valid;
    use super::super::fixtures::{evidence, history, note, run};
    use super::*;

    #[test]
    fn only_a_skip_excuses_a_failed_undo() {
        let steps = json!([{"step": "a", "undoable": true, "status": "undo_failed"}]);
        let mut seen = evidence("1 applied r/a 1", run("undone", steps));
        assert_eq!(check(&seen).valid, Valid::False);
        seen.history = history(&note(0, "decide", r#":decision "skip", :run "r", :step "a""#)).history;
        assert_eq!(check(&seen).valid, Valid::True);
    }

    #[test]
    fn what_was_done_is_undone() {
        let valid = |lines: &str| {
            check(&evidence(lines, run("undone", json!([{"step": "a", "undoable": true}])))).valid
        };
        assert_eq!(valid("1 applied r/a 1\n2 applied r/undo:a 2"), Valid::True);
        assert_eq!(valid(""), Valid::True);
        assert_eq!(valid("1 applied r/a 1"), Valid::False);
    }
}
