//! Losing coordinators causes no doubt: if no fault affected an agent, no step was ever in doubt.

use super::{Evidence, Verdict};

/// Whether a fault affects only coordinators.
fn spares_agents(card: &str) -> bool {
    let coordinators =
        ["leader", "follower", "majority", "coordinators", "halves", "bridge", "ring", "transfer-leader"];
    let of_agents = ["leaders-region", "leader-alone", "region/"];
    card.split('/').skip(1).any(|word| coordinators.iter().any(|name| word.starts_with(name)))
        && !of_agents.iter().any(|name| card.contains(name))
        || card.starts_with("leader/")
}

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let events = evidence.runs().flat_map(|run| run.events.iter().map(move |event| (run, event)));
    let doubts: Vec<_> = events.filter(|(_, event)| event.kind == "step_in_doubt").collect();
    let touched = evidence.faults().filter(|fault| !spares_agents(&fault.card)).count();
    let note = format!("{} doubts; {touched} faults reached agents", doubts.len());
    if touched > 0 {
        return Verdict::from_findings(note, Vec::new());
    }
    let shown = doubts
        .iter()
        .map(|(run, event)| format!("{}: {}, though only coordinators were hurt", run.run, event.text));
    Verdict::from_findings(note, shown.collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::Valid;
    use super::super::fixtures::{evidence, fault, run};
    use super::*;

    #[test]
    fn a_doubt_needs_an_agent_that_was_hurt() {
        let mut last = run("running", json!([]));
        last["runs"][0]["events"] = json!([{"kind": "step_in_doubt", "text": "a is in doubt"}]);
        let mut evidence = evidence("", last);
        for (card, valid) in [
            ("leader/granted", Valid::False),
            ("pause/follower", Valid::False),
            ("kill/agent/granted", Valid::True),
            ("kill/leaders-region", Valid::True),
            ("region/killed/leader-killed", Valid::True),
        ] {
            evidence.history = fault(card, "").history;
            assert_eq!(check(&evidence).valid, valid, "{card}");
        }
    }
}
