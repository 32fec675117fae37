//! Adjusts the evidence for restores: whatever was acknowledged between a backup and its restore may be lost.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::Evidence;
use crate::history::{Kind, Op, pairs};

/// The evidence, with the answers from a period that a restore lost turned into unknown outcomes.
pub(super) fn discount_lost_answers(evidence: &Evidence) -> Cow<'_, Evidence> {
    let lost = lost_times(&evidence.history);
    if lost.is_empty() {
        return Cow::Borrowed(evidence);
    }
    let pairs = pairs(&evidence.history);
    let answered = pairs.iter().filter_map(|pair| Some((pair.invoke.time, pair.ok()?)));
    let in_doubt = |(asked, op): &(u64, &Op)| lost.iter().any(|(from, to)| op.time >= *from && asked <= to);
    let doubtful: BTreeSet<u64> = answered.filter(in_doubt).map(|(_, op)| op.index).collect();
    let mut evidence = evidence.clone();
    for op in evidence.history.iter_mut().filter(|op| doubtful.contains(&op.index)) {
        op.kind = Kind::Info;
    }
    Cow::Owned(evidence)
}

/// The periods from the start of each backup to its restore.
fn lost_times(history: &[Op]) -> Vec<(u64, u64)> {
    let mut times = Vec::new();
    let mut backup = None;
    for op in history {
        match &*op.f {
            "backup" => backup = Some(op.time),
            "restored" => times.extend(backup.take().map(|from| (from, op.time))),
            _ => {}
        }
    }
    // The test ended before this backup was restored.
    times.extend(backup.map(|from| (from, u64::MAX)));
    times
}

#[cfg(test)]
mod tests {
    use super::super::fixtures::{call, history, note};
    use super::*;

    #[test]
    fn answers_between_a_backup_and_the_return_are_in_doubt() {
        let ask = |process, from, to| call(process, "start", (from, "nil"), (to, "nil"));
        let lines =
            [ask(1, 1, 2), note(3, "backup", ""), ask(2, 4, 5), note(6, "restored", ""), ask(3, 7, 8)];
        let evidence = history(&lines.concat());
        let known = discount_lost_answers(&evidence);
        let kinds: Vec<_> = known.ops("start").map(|op| op.kind).collect();
        use Kind::{Info, Invoke, Ok};
        assert_eq!(kinds, [Invoke, Ok, Invoke, Info, Invoke, Ok]);
        let without = history(&ask(1, 1, 2));
        assert!(matches!(super::discount_lost_answers(&without), Cow::Borrowed(_)));
    }
}
