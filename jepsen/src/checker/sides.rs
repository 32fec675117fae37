//! A service accepts writes in one region at a time: a run opens the new side only after the old one was closed or its
//! region isolated. This is checked at the targets, across all runs that move the service.

use std::collections::{BTreeMap, BTreeSet};

use super::{Evidence, Verdict};

const MOVES: &str = "teams-move-";

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let moves = evidence.runs().filter_map(|run| {
        let (from, to) = (run.params.get("from")?.as_str(), run.params.get("to")?.as_str());
        Some((&*run.run, (run.plan.strip_prefix(MOVES)?, from, to)))
    });
    let moves: BTreeMap<_, _> = moves.collect();
    let mut effects: Vec<_> = evidence.witness.iter().filter(|line| line.what == "applied").collect();
    effects.sort_by_key(|line| line.time);
    let mut open = BTreeMap::<&str, BTreeSet<&str>>::new();
    let (mut findings, mut opened) = (Vec::new(), 0);
    for line in effects {
        let Some((service, from, to)) = moves.get(&*line.run) else { continue };
        // Each service is named after its home, where it is at first.
        let sides = open.entry(service).or_insert_with(|| BTreeSet::from([*service]));
        match &*line.step {
            "stop" | "isolate" => drop(sides.remove(from)),
            "promote" => {
                opened += 1;
                sides.insert(to);
                if sides.len() > 1 {
                    findings
                        .push(format!("{} opened {to} for {service}, and it is open in {sides:?}", line.run));
                }
            }
            _ => {}
        }
    }
    Verdict::from_findings(format!("{} services, opened {opened} times", open.len()), findings)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::Valid;
    use super::super::fixtures::{evidence, run};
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
    }
}
