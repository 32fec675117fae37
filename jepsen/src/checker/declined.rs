//! After a person cancels a run that a trigger started for a silent region, the trigger does not ask again until the
//! region has been reachable for ten minutes. No test lasts that long.

use super::{Evidence, Verdict};
use crate::history::pairs;

pub(super) fn check(evidence: &Evidence) -> Verdict {
    let pairs = pairs(&evidence.history);
    let answers = pairs.iter().filter(|pair| pair.invoke.f == "decide").filter_map(|pair| pair.ok());
    let canceled: Vec<_> =
        answers.filter(|op| op.text("decision") == Some("cancel")).filter_map(|op| op.text("run")).collect();
    let silences = evidence.last.iter().flat_map(|last| &last.triggers);
    let silences = silences.filter(|(trigger, _)| trigger.ends_with("-lost"));
    let (mut findings, mut count) = (Vec::new(), 0);
    for (trigger, firings) in silences {
        let runs: Vec<_> = firings.iter().filter_map(|firing| firing.run.as_deref()).collect();
        // Firings are sorted newest first.
        let Some(at) = runs.iter().rposition(|run| canceled.contains(run)) else { continue };
        count += 1;
        if at > 0 {
            findings.push(format!("{trigger} began {} after a person canceled {}", runs[at - 1], runs[at]));
        }
    }
    Verdict::from_findings(format!("{count} triggers were told no"), findings)
}

#[cfg(test)]
mod tests {
    use super::super::Valid;
    use super::super::fixtures::{call, history};
    use super::*;
    use crate::last::{FinalState, Firing};

    #[test]
    fn a_no_is_not_forgotten() {
        let valid = |runs: &[&str]| {
            let cancel = "{:run \"a\" :decision \"cancel\"}";
            let text = call(1, "decide", (0, cancel), (1, cancel));
            let firing = |run: &&str| Firing { run: Some((*run).into()), ..Firing::default() };
            let triggers = [("teams-east-lost".into(), runs.iter().map(firing).collect())].into();
            let last = Some(FinalState { triggers, ..FinalState::default() });
            check(&Evidence { last, ..history(&text) }).valid
        };
        assert_eq!(valid(&["a", "before"]), Valid::True);
        assert_eq!(valid(&["after", "a"]), Valid::False);
    }
}
