//! An accepted alert leads to one run, a question, or a reason why not, however often it is repeated and by whom. If a
//! run for the same service held it back, it starts nothing for a while, because that run may have solved the problem.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{Evidence, Verdict};
use crate::history::{Op, pairs};

/// How long after a run another one for the same service must wait, if the first held it back.
const MIN_RUN_GAP_NS: u64 = 600_000_000_000;

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let mut runs = BTreeMap::<&str, Vec<&str>>::new();
    for run in evidence.runs() {
        if let Some(alert) = run.params.get("alert") {
            runs.entry(alert).or_default().push(&run.run);
        }
    }
    let often = runs.iter().filter(|(_, runs)| runs.len() > 1);
    let mut findings: Vec<_> =
        often.map(|(alert, runs)| format!("{alert} fired once, and started {}", runs.join(", "))).collect();
    let pairs = pairs(&evidence.history);
    let alerts = pairs.iter().filter(|pair| pair.invoke.f == "alert");
    let accepted: Vec<_> = alerts.filter_map(|pair| Some((pair.ok()?, pair.invoke.time))).collect();
    for (op, since) in &accepted {
        findings.extend(find_unexplained(op));
        if op.time - since < MIN_RUN_GAP_NS {
            findings.extend(find_early_start(evidence, op));
        }
    }
    Verdict::from_findings(format!("{} alerts, {} led to a run", accepted.len(), runs.len()), findings)
}

/// The actions that the trigger reported.
fn reported_actions(op: &Op) -> &[Value] {
    op.value["did"].as_array().map_or(&[], Vec::as_slice)
}

fn find_unexplained(op: &Op) -> Option<String> {
    let explains =
        |did: &Value| did["run"].is_string() || did["reason"].as_str().is_some_and(|why| !why.is_empty());
    let alert = op.text("alert").unwrap_or_default();
    (!reported_actions(op).iter().any(explains)).then(|| format!("{alert} was taken, and nothing came of it"))
}

/// A run that started although the trigger had reported that another run for the same service blocks it.
fn find_early_start(evidence: &Evidence, op: &Op) -> Option<String> {
    let service = |name: &str| evidence.runs().find(|run| run.run == name)?.params.get("service");
    let run = reported_actions(op).iter().find_map(|did| did["run"].as_str())?;
    let own = service(run)?;
    let mut reasons = reported_actions(op).iter().filter_map(|did| did["reason"].as_str());
    let reason = reasons.find(|why| why.split([' ', ',']).any(|word| service(word) == Some(own)))?;
    let alert = op.text("alert").unwrap_or_default();
    Some(format!("{alert} was held back, and started {run} a moment later: {reason}"))
}

#[cfg(test)]
mod tests {
    use super::super::Valid;
    use super::super::fixtures::{call, history};
    use super::*;
    use crate::last::{FinalState, Run};

    /// Checks an alert that fired for `seconds`, with the trigger's actions. Each run is given with its alert and its
    /// service.
    fn valid(seconds: u64, did: &str, runs: &[(&str, &str, &str)]) -> Valid {
        let answer = format!("{{:alert \"Down\" :did [{did}]}}");
        let text = call(1, "alert", (0, "nil"), (seconds * 1_000_000_000, &answer));
        let run = |(name, alert, service): &(&str, &str, &str)| {
            let params =
                [("alert", alert), ("service", service)].map(|(key, value)| (key.into(), (*value).into()));
            Run { run: (*name).into(), params: params.into(), ..Run::default() }
        };
        let last = Some(FinalState { runs: runs.iter().map(run).collect(), ..FinalState::default() });
        check(&Evidence { last, ..history(&text) }).valid
    }

    #[test]
    fn an_alert_leads_to_one_run_or_to_a_reason() {
        let (started, one) = ("{:result \"started\" :run \"a\"}", ("a", "Down", "web"));
        assert_eq!(valid(5, started, &[one]), Valid::True);
        assert_eq!(valid(5, started, &[one, ("b", "Down", "web")]), Valid::False);
        assert_eq!(valid(5, "{:result \"held\" :reason \"too soon\"}", &[]), Valid::True);
        assert_eq!(valid(5, "{:result \"held\"}", &[]), Valid::False);
        assert_eq!(valid(5, "", &[]), Valid::False);
    }

    #[test]
    fn a_run_that_held_an_alert_back_may_have_solved_the_problem() {
        let did =
            "{:result \"started\" :run \"b\"} {:result \"held\" :reason \"it started a less than 3s ago\"}";
        let runs = |service| [("a", "Slow", "web"), ("b", "Down", service)];
        assert_eq!(valid(5, did, &runs("web")), Valid::False);
        assert_eq!(valid(700, did, &runs("web")), Valid::True);
        assert_eq!(valid(5, did, &runs("mail")), Valid::True);
    }
}
