//! A service accepts writes in one region at a time: a run opens the new side only after the old one was closed or its
//! region isolated, or while that region is turned off. This is checked at the targets, across all runs that move the service.

use std::collections::{BTreeMap, BTreeSet};

use super::{Evidence, Verdict};
use crate::workload::services::{SERVICE, SIDES};

const MOVES: &str = "teams-move-";

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let moves = evidence.runs().filter_map(|run| {
        let (from, to) = (run.params.get("from")?.as_str(), run.params.get("to")?.as_str());
        let home = if run.plan == SERVICE { SIDES[0] } else { run.plan.strip_prefix(MOVES)? };
        Some((&*run.run, (&*run.plan, home, from, to)))
    });
    let moves: BTreeMap<_, _> = moves.collect();
    let mut effects: Vec<_> = evidence.witness.iter().filter(|line| line.what == "applied").collect();
    effects.sort_by_key(|line| line.time);
    let mut open = BTreeMap::<&str, BTreeSet<&str>>::new();
    let (mut findings, mut opened) = (Vec::new(), 0);
    for line in effects {
        let Some((service, home, from, to)) = moves.get(&*line.run) else { continue };
        let sides = open.entry(service).or_insert_with(|| BTreeSet::from([*home]));
        let (side, opens) = match &*line.step {
            "stop" | "isolate" => (from, false),
            "promote" => (to, true),
            _ => continue,
        };
        if opens == (line.direction == "undo") {
            sides.remove(side);
            continue;
        }
        opened += 1;
        sides.insert(side);
        if sides.iter().any(|other| other != side && !is_off(evidence, other, line.time)) {
            findings.push(format!("{} opened {side} for {service}, and it is open in {sides:?}", line.run));
        }
    }
    Verdict::from_findings(format!("{} services, opened {opened} times", open.len()), findings)
}

/// Whether any run has turned the region off, and it has not been heard since.
fn is_off(evidence: &Evidence, region: &str, time: u64) -> bool {
    let earlier = evidence.history.iter().filter(|op| op.time <= time && op.text("region") == Some(region));
    let last = earlier
        .filter(|op| op.f == "turned-off" || op.text("sight") == Some("heard"))
        .max_by_key(|op| op.time);
    last.is_some_and(|op| op.f == "turned-off")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::Valid;
    use super::super::fixtures::{evidence, history, note, run};
    use super::*;

    #[test]
    fn the_old_side_is_closed_first() {
        let valid = |lines: &str| {
            let mut last = run("succeeded", json!([]));
            last["runs"][0]["plan"] = "teams-move-east".into();
            last["runs"][0]["params"] = json!({"from": "east", "to": "west"});
            check(&evidence(lines, last)).valid
        };
        assert_eq!(valid("1 applied r/stop 7\n2 applied r/promote 8"), Valid::True);
        assert_eq!(valid("1 applied r/isolate 7\n2 applied r/promote 8"), Valid::True);
        assert_eq!(valid("1 applied r/promote 8\n2 applied r/isolate 7"), Valid::False);
        assert_eq!(valid("1 applied r/promote 8"), Valid::False);
        assert_eq!(valid("1 applied r/stop 7\n2 applied r/promote 8\n3 applied r/undo:stop 9"), Valid::False);
    }

    #[test]
    fn a_region_that_another_run_has_turned_off_is_closed_until_it_returns() {
        let valid = |promoted: u64| {
            let mut last = run("succeeded", json!([]));
            last["runs"][0]["plan"] = SERVICE.into();
            last["runs"][0]["params"] = json!({"from": "north", "to": "west"});
            let mut seen = evidence(&format!("{promoted} applied r/promote 8"), last);
            let off = note(3, "turned-off", ":region \"east\"");
            seen.history = history(&(off + &note(6, "region", ":region \"east\" :sight \"heard\""))).history;
            check(&seen).valid
        };
        assert_eq!([2, 4, 7].map(valid), [Valid::False, Valid::True, Valid::False]);
    }
}
