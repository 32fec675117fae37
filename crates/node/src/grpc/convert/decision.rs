//! Reads decisions of people.

use std::collections::BTreeSet;

use baton_engine::command::{Choice, Decision, Mode, Resolution};

/// Reads how the old side should be treated. `Err` has a message about an unknown word.
pub(crate) fn mode(word: &str) -> Result<Mode, String> {
    match word {
        "" | "ungraceful" => Ok(Mode::Ungraceful),
        "graceful" => Ok(Mode::Graceful),
        other => Err(format!("mode `{other}` is neither `graceful` nor `ungraceful`")),
    }
}

/// Every decision about the run, or about `step` if it is not empty, with its name in the protocol.
fn decisions(step: &str) -> Vec<(&'static str, Decision)> {
    let about_step = |choice| Decision::Step { step: step.to_owned(), choice };
    match step {
        "" => vec![
            ("pause", Decision::Pause),
            ("resume", Decision::Resume),
            ("cancel", Decision::Cancel { undo: false }),
            ("cancel_undo", Decision::Cancel { undo: true }),
            ("undo", Decision::Undo),
            ("override", Decision::Override),
            ("retry", Decision::Reopen),
            ("escalate", Decision::Escalate { step: None }),
        ],
        _ => vec![
            ("approve", about_step(Choice::Approve)),
            ("decline", about_step(Choice::Decline)),
            ("finish", about_step(Choice::Finish)),
            ("override", about_step(Choice::Override)),
            ("skip", about_step(Choice::Skip)),
            ("retry", about_step(Choice::Retry)),
            ("resolve_succeeded", about_step(Choice::Resolve(Resolution::Succeeded))),
            ("resolve_failed", about_step(Choice::Resolve(Resolution::Failed))),
            ("resolve_retry", about_step(Choice::Resolve(Resolution::Retry))),
            ("repeat", about_step(Choice::Repeat { despite_effects: false })),
            ("repeat_despite_effects", about_step(Choice::Repeat { despite_effects: true })),
            ("escalate", Decision::Escalate { step: Some(step.to_owned()) }),
        ],
    }
}

/// The names of all decisions.
pub(crate) fn decision_names() -> BTreeSet<&'static str> {
    ["", "any"].into_iter().flat_map(decisions).map(|(name, _)| name).collect()
}

/// Reads a decision about a run, or about `step` if it is not empty.
pub(crate) fn decision(name: &str, step: &str) -> Result<Decision, String> {
    let find = |step| decisions(step).into_iter().find(|known| known.0 == name).map(|known| known.1);
    find(step).ok_or_else(|| match (find(""), find("any")) {
        (Some(_), _) => format!("`{name}` applies to a run, not to a step"),
        (_, Some(_)) => format!("`{name}` applies to a step; name one"),
        _ => format!("`{name}` is not a valid decision"),
    })
}

/// The name of a decision in the protocol.
pub(crate) fn decision_name(decision: &Decision) -> Option<&'static str> {
    let step = match decision {
        Decision::Step { step, .. } | Decision::Escalate { step: Some(step) } => step,
        _ => "",
    };
    decisions(step).into_iter().find(|known| known.1 == *decision).map(|known| known.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decision_is_about_a_run_or_about_a_step() {
        assert_eq!(decision("cancel_undo", ""), Ok(Decision::Cancel { undo: true }));
        assert_eq!(decision("escalate", ""), Ok(Decision::Escalate { step: None }));
        assert_eq!(decision("escalate", "a"), Ok(Decision::Escalate { step: Some("a".into()) }));
        let choice = Choice::Resolve(Resolution::Retry);
        assert_eq!(decision("resolve_retry", "a"), Ok(Decision::Step { step: "a".into(), choice }));
        assert_eq!(decision("retry", ""), Ok(Decision::Reopen));
        assert!(decision("pause", "a").unwrap_err().contains("not to a step"));
        assert!(decision("skip", "").unwrap_err().contains("name one"));
        assert!(decision("dance", "a").unwrap_err().contains("not a valid decision"));
    }
}
