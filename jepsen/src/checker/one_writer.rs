//! P11: from a promotion until it follows, the old side of a service with a lease answers no client.

use std::collections::BTreeMap;

use super::{Evidence, Verdict};
use crate::workload::lease::{MOVE, REJOIN};

pub(super) fn check(evidence: &Evidence) -> Verdict {
    // A move closes `from`, and a rejoin opens `to`.
    let changes = evidence.runs().filter_map(|run| match &*run.plan {
        MOVE => Some((&run.run, (run.params.get("from")?, true))),
        REJOIN => Some((&run.run, (run.params.get("to")?, false))),
        _ => None,
    });
    let changes = BTreeMap::from_iter(changes);
    let applied = evidence.witness.iter().filter(|line| line.what == "applied");
    let mut effects = Vec::from_iter(applied.filter_map(|line| Some((line, *changes.get(&line.run)?))));
    effects.sort_by_key(|(line, _)| line.time);
    let findings = evidence.ops("answered").filter_map(|op| {
        let (region, sent) = (op.text("region")?, op.number("sent")?);
        let (last, (_, closes)) =
            effects.iter().rfind(|(line, (side, _))| *side == region && line.time <= op.time)?;
        (*closes && last.time < sent).then(|| {
            format!(
                "{region} answered a client {} ms after {} had promoted the other side",
                (sent - last.time) / 1_000_000,
                last.run
            )
        })
    });
    let moves = effects.iter().filter(|(_, (_, closes))| *closes).count();
    Verdict::from_findings(
        format!("{moves} moves, {} answers", evidence.ops("answered").count()),
        findings.collect(),
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::Valid;
    use super::super::fixtures::{evidence, history, note, run};
    use super::*;

    #[test]
    fn the_old_side_answers_only_before_the_promotion() {
        let valid = |region: &str, sent: u64| {
            let mut last = run("succeeded", json!([]));
            last["runs"][0]["plan"] = MOVE.into();
            last["runs"][0]["params"] = json!({"from": "east", "to": "west"});
            let history =
                history(&note(9, "answered", &format!(":region \"{region}\" :sent {sent}"))).history;
            check(&Evidence { history, ..evidence("5 applied r/promote 8", last) }).valid
        };
        assert_eq!(
            [valid("east", 4), valid("west", 6), valid("east", 6)],
            [Valid::True, Valid::True, Valid::False]
        );
    }
}
