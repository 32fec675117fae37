//! Rule 5 of lost regions: nothing happens on the old side once the new one is promoted. A region is isolated only if
//! it was lost, not if it was reachable or its processes were restarted. No client approves the isolation of a second
//! region, so there is none until the first is reachable again.

use std::collections::BTreeMap;

use super::{Evidence, Verdict};
use crate::history::Op;

/// The names of the workloads' steps.
const OLD_SIDE_STEPS: [&str; 2] = ["drain", "stop"];
const PROMOTE_STEP: &str = "promote";
const ISOLATE_STEP: &str = "isolate";

/// How long after the last moment of a region's loss its isolation may still arrive.
const MAX_ISOLATION_DELAY_NS: u64 = 5_000_000_000;
/// The faults whose effect on reachability the suite tracks. Other faults can silence a region unnoticed.
const TRACKED_FAULTS: [&str; 3] = ["region/", "leader/", "restart/"];

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let moves = |plan: &str| plan.starts_with("isolation-") || plan.starts_with("teams-move-");
    let runs: Vec<_> = evidence.runs().filter(|run| moves(&run.plan)).collect();
    let (mut findings, mut isolated) = (Vec::new(), Vec::new());
    for run in &runs {
        let of_run = || evidence.witness.iter().filter(|line| line.run == run.run && line.subject.is_empty());
        let fences = of_run().find(|line| line.step == ISOLATE_STEP && line.what == "began");
        isolated.extend(fences.and_then(|line| Some((run.params.get("from")?.as_str(), line.time))));
        let Some(promoted) = of_run().find(|line| line.step == PROMOTE_STEP && line.what == "began") else {
            continue;
        };
        // An idempotent step may act late.
        let old = |step: &str, class: &str| OLD_SIDE_STEPS.contains(&step) && class != "I";
        let applied = of_run().filter(|line| old(&line.step, &line.class) && line.what == "applied");
        for late in applied.filter(|line| line.time > promoted.time) {
            findings.push(format!("{}: {} took effect after {PROMOTE_STEP} had begun", run.run, late.step));
        }
    }
    isolated.extend(evidence.ops("turned-off").filter_map(|op| Some((op.text("region")?, op.time))));
    if evidence.faults().all(|fault| TRACKED_FAULTS.iter().any(|known| fault.card.starts_with(known))) {
        let changes = reachability_changes(&evidence.history);
        let healthy = isolated.iter().filter(|(region, time)| !was_lost(&changes, region, *time));
        findings.extend(healthy.map(|(region, time)| {
            format!("{region} was isolated after {} s, though it was not lost", time / 1_000_000_000)
        }));
        findings.extend(second_isolations(&changes, &mut isolated));
        let fired = region_loss_firings(evidence);
        let healthy = fired.iter().filter(|(region, time)| !was_lost(&changes, region, *time));
        findings.extend(healthy.map(|(region, time)| {
            format!("a trigger took {region} for lost after {} s, and it was not", time / 1_000_000_000)
        }));
    }
    Verdict::from_findings(format!("{} runs, {} isolations", runs.len(), isolated.len()), findings)
}

/// The region and time of each firing for a lost region. A firing that only asks, because it may be a restart, does not
/// count.
fn region_loss_firings(evidence: &Evidence) -> Vec<(&str, u64)> {
    let since = |op: &Op| Some(op.number("wall_ms")?.saturating_sub(op.time / 1_000_000));
    let Some(origin_ms) = evidence.history.iter().find_map(since) else { return Vec::new() };
    let mut fired = Vec::new();
    for (trigger, firings) in evidence.last.iter().flat_map(|last| &last.triggers) {
        let region = trigger.strip_prefix("teams-").and_then(|rest| rest.strip_suffix("-lost"));
        for firing in firings.iter().filter(|firing| firing.result != "asked") {
            let at = firing.at.as_ref().and_then(|at| at.parse::<jiff::Timestamp>().ok());
            let at_ms = at.and_then(|at| u64::try_from(at.as_millisecond()).ok());
            let time = at_ms.map(|ms| ms.saturating_sub(origin_ms) * 1_000_000);
            fired.extend(region.zip(time));
        }
    }
    fired
}

/// For each region: the changes of its reachability, with their times.
fn reachability_changes(history: &[Op]) -> BTreeMap<&str, Vec<(u64, &str)>> {
    let mut changes = BTreeMap::<&str, Vec<_>>::new();
    for op in history.iter().filter(|op| op.f == "region") {
        if let (Some(region), Some(state)) = (op.text("region"), op.text("sight")) {
            changes.entry(region).or_default().push((op.time, state));
        }
    }
    changes
}

/// Isolations of a region while another one was isolated and still unreachable.
fn second_isolations(
    changes: &BTreeMap<&str, Vec<(u64, &str)>>,
    isolated: &mut [(&str, u64)],
) -> Vec<String> {
    isolated.sort_by_key(|(_, time)| *time);
    let was_heard = |region: &str, from: u64, to: u64| {
        let seen = || changes.get(region).into_iter().flatten().filter(|(time, _)| *time <= to);
        let is_heard = |(_, state): &(u64, &str)| *state == "heard";
        seen().next_back().is_some_and(is_heard) || seen().any(|seen| seen.0 >= from && is_heard(seen))
    };
    let mut findings = Vec::new();
    for (at, (region, time)) in isolated.iter().enumerate() {
        let mut earlier = isolated[..at].iter().filter(|(other, _)| other != region);
        if let Some((other, _)) = earlier.find(|(other, since)| !was_heard(other, *since, *time)) {
            findings
                .push(format!("{region} was isolated after {} s, while {other} was", time / 1_000_000_000));
        }
    }
    findings
}

/// Whether a region was lost at this time, or a moment before.
fn was_lost(changes: &BTreeMap<&str, Vec<(u64, &str)>>, region: &str, time: u64) -> bool {
    let Some(seen) = changes.get(region) else { return false };
    let ends = seen.iter().skip(1).map(|(since, _)| *since).chain([u64::MAX]);
    seen.iter().zip(ends).any(|((since, state), end)| {
        *state == "lost" && *since <= time && end >= time.saturating_sub(MAX_ISOLATION_DELAY_NS)
    })
}

#[cfg(test)]
mod tests {
    use super::super::Valid;
    use super::super::fixtures::{evidence, history, note, run};
    use super::*;

    #[test]
    fn the_old_side_must_be_silent_when_the_new_one_is_promoted() {
        let valid = |lines: &str| {
            let mut last = run("succeeded", serde_json::json!([]));
            last["runs"][0]["plan"] = "isolation-east".into();
            check(&evidence(lines, last)).valid
        };
        assert_eq!(valid("1 applied r/stop 7\n2 began r/promote 8"), Valid::True);
        assert_eq!(valid("1 began r/promote 8\n2 applied r/stop 7"), Valid::False);
        assert_eq!(valid("1 began r/promote 8\n2 applied r/stop 7 - I"), Valid::True);
    }

    #[test]
    fn a_region_that_was_not_lost_is_not_isolated() {
        let valid = |card: &str, state: &str, seconds: u64| {
            const SECOND: u64 = 1_000_000_000;
            let text = [
                note(SECOND, "fault", &format!(":card \"{card}\" :outcome \"installed\"")),
                note(SECOND, "region", &format!(":region \"south\" :sight \"{state}\"")),
                note(9 * SECOND, "region", ":region \"south\" :sight \"heard\""),
                note(seconds * SECOND, "turned-off", ":region \"south\""),
            ];
            check(&history(&text.concat())).valid
        };
        assert_eq!(valid("region/killed", "lost", 5), Valid::True);
        assert_eq!(valid("region/killed", "lost", 11), Valid::True, "it was on its way");
        assert_eq!(valid("region/killed", "lost", 15), Valid::False);
        assert_eq!(valid("region/restarted", "doubtful", 5), Valid::False);
        assert_eq!(valid("pause/all", "doubtful", 5), Valid::True);
    }

    #[test]
    fn one_region_is_isolated_at_a_time() {
        let lost = vec![(1, "lost"), (5, "heard"), (8, "lost")];
        let changes = BTreeMap::from([("east", lost.clone()), ("south", lost)]);
        assert!(second_isolations(&changes, &mut [("east", 2), ("south", 9)]).is_empty());
        assert!(second_isolations(&changes, &mut [("east", 2), ("east", 3)]).is_empty());
        assert_eq!(second_isolations(&changes, &mut [("south", 4), ("east", 2)]).len(), 1);
    }
}
