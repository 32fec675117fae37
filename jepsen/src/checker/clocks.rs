//! The matrix's T01: a wall clock that jumps moves no deadline. If the only faults are clock jumps, no attempt is lost:
//! every step needs one attempt in each direction.

use std::collections::BTreeMap;

use super::{Evidence, Verdict};
use crate::last::{Run, Step};

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let fired: Vec<_> = evidence.faults().filter(|fault| fault.is_installed()).collect();
    let others = fired.iter().filter(|fault| !fault.card.starts_with("clock/")).count();
    let note = format!("{} faults bent clocks, {others} did something else", fired.len() - others);
    if others > 0 || fired.is_empty() {
        return Verdict::from_findings(note, Vec::new());
    }
    let repeated = evidence.steps().filter_map(|(run, step)| find_repeated_attempt(run, step));
    Verdict::from_findings(note, repeated.collect())
}

fn find_repeated_attempt(run: &Run, step: &Step) -> Option<String> {
    let mut attempts: BTreeMap<&str, usize> = BTreeMap::new();
    for attempt in &step.attempts {
        *attempts.entry(&attempt.direction).or_default() += 1;
    }
    let most = attempts.into_values().max().filter(|most| *most > 1)?;
    Some(format!("{}/{} took {most} attempts, though only wall clocks were bent", run.run, step.step))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::Valid;
    use super::super::fixtures::{evidence, fault, run};
    use super::*;

    #[test]
    fn a_clock_ends_no_attempt() {
        let valid = |card: &str, attempts: serde_json::Value| {
            let last = run("succeeded", json!([{"step": "a", "attempts": attempts}]));
            check(&Evidence { history: fault(card, "").history, ..evidence("", last) }).valid
        };
        let (once, twice) = (json!([{"direction": "do"}]), json!([{"direction": "do"}, {"direction": "do"}]));
        let undone = json!([{"direction": "do"}, {"direction": "undo"}]);
        assert_eq!(valid("clock/agent/ahead", once), Valid::True);
        assert_eq!(valid("clock/agent/ahead", undone), Valid::True);
        assert_eq!(valid("clock/agent/ahead", twice.clone()), Valid::False);
        assert_eq!(valid("kill/agent/executing", twice), Valid::True);
    }
}
