//! M01: one request id creates one run, however often it is sent and to whichever coordinator.

use std::collections::{BTreeMap, BTreeSet};

use super::{Evidence, Verdict};
use crate::history::pairs;
use crate::last::Run;

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let mut runs: BTreeMap<&str, &str> = BTreeMap::new();
    let mut findings = Vec::new();
    let (mut asked, mut unknown) = (0, BTreeMap::<&str, u64>::new());
    for pair in pairs(&evidence.history).iter().filter(|pair| pair.invoke.f == "start") {
        let Some(request) = pair.invoke.text("request") else { continue };
        asked += 1;
        if let Some(run) = pair.ok().and_then(|op| op.text("run")) {
            let other = runs.insert(request, run).filter(|other| *other != run);
            findings.extend(other.map(|other| format!("request {request} became {other} and {run}")));
        } else if !pair.failed() {
            *unknown.entry(pair.invoke.text("plan").unwrap_or_default()).or_default() += 1;
        }
    }
    findings.extend(find_unrequested_runs(evidence, &runs, &unknown));
    Verdict::from_findings(format!("{asked} starts, {} runs", runs.len()), findings)
}

/// Runs that no client requested. A start with an unknown outcome accounts for at most one run.
fn find_unrequested_runs(
    evidence: &Evidence,
    runs: &BTreeMap<&str, &str>,
    unknown: &BTreeMap<&str, u64>,
) -> Vec<String> {
    let known: BTreeSet<_> = runs.values().copied().collect();
    let mut strangers: BTreeMap<&str, u64> = BTreeMap::new();
    let asked_by_people = |run: &&Run| !run.operator.starts_with("trigger ") && !known.contains(&*run.run);
    for run in evidence.runs().filter(asked_by_people) {
        *strangers.entry(&run.plan).or_default() += 1;
    }
    let find = |(plan, count): (&str, u64)| {
        let allowed = unknown.get(plan).copied().unwrap_or(0);
        (count > allowed).then(|| {
            format!("{count} runs of {plan} that nobody was told of, and {allowed} starts without an answer")
        })
    };
    strangers.into_iter().filter_map(find).collect()
}

#[cfg(test)]
mod tests {
    use super::super::Valid;
    use super::super::fixtures::{call, history};
    use super::*;
    use crate::last::FinalState;

    #[test]
    fn one_request_is_one_run() {
        let start = |process: u8, run: &str| {
            let answer = format!("{{:request \"q\" :run \"{run}\"}}");
            call(process, "start", (0, "{:request \"q\" :plan \"p\"}"), (1, &answer))
        };
        assert_eq!(check(&history(&(start(1, "a") + &start(2, "a")))).valid, Valid::True);
        assert_eq!(check(&history(&(start(1, "a") + &start(2, "b")))).valid, Valid::False);
    }

    #[test]
    fn a_run_that_nobody_asked_for_is_found() {
        let mut evidence = history(
            "{:type :invoke :process 1 :f :start :value {:request \"q\" :plan \"p\"}} {:type :info :process 1 :f :start}",
        );
        let run = |name: &str| Run { run: name.into(), plan: "p".into(), ..Default::default() };
        evidence.last = Some(FinalState { runs: vec![run("a")], ..Default::default() });
        assert_eq!(check(&evidence).valid, Valid::True);
        evidence.last.as_mut().unwrap().runs.push(run("b"));
        assert_eq!(check(&evidence).valid, Valid::False);
    }
}
