//! Finds references to outputs that may be missing, because their step can be skipped, or can fail while the run
//! continues.

use std::collections::{BTreeMap, BTreeSet};

use super::codes::MAYBE_MISSING;
use super::shell::variable;
use super::{Reviewer, Subject};
use crate::expression::Expression;
use crate::plan::{Role, Setting, Step, StepIndex, StepPart};
use crate::reference::{Reference, Template};

type ByName<'a> = BTreeMap<&'a str, &'a Step>;

pub(super) fn review(reviewer: &mut Reviewer<'_>) {
    let is_certain = |step: &Step| step.when.is_none() && step.modes.is_empty() && !step.optional;
    if !matches!(reviewer.subject, Subject::Finally(_)) && reviewer.plan.steps.iter().all(is_certain) {
        return;
    }
    let by_name: ByName<'_> = reviewer.steps().map(|(_, step)| (step.name.as_str(), step)).collect();
    for (index, step) in reviewer.steps() {
        // A reference that a mode shares with the step itself is reported once.
        let (mut said, mut asked_by_condition) = (BTreeSet::new(), BTreeSet::new());
        for part in step.parts() {
            let around = (part.role == Role::Own).then(|| step.outer_texts()).into_iter().flatten();
            for (other, key) in referenced_outputs(part.texts().chain(around)) {
                if let Some(why) = why_outputs_may_be_missing(&part, &other, &by_name, reviewer)
                    && (part.role == Role::Undo || !said.contains(&(other.clone(), key.clone())))
                {
                    report_missing_output(index, &part, &other, &key, why, reviewer);
                    said.insert((other, key));
                }
            }
            let around = (part.role == Role::Own).then(|| step.outer_conditions()).into_iter().flatten();
            let conditions = part.conditions().chain(around).filter(|condition| is_unguarded(condition));
            for other in conditions.flat_map(|condition| condition.references().outputs) {
                if let Some(why) = why_outputs_may_be_missing(&part, &other, &by_name, reviewer)
                    && asked_by_condition.insert(other.clone())
                {
                    let name = &step.name;
                    let message = format!(
                        "a condition of `{name}` uses an output of `{other}`, and `{other}` {why}; then the condition cannot be evaluated"
                    );
                    let help =
                        format!("test first whether it exists: `has(steps[\"{other}\"].outputs.KEY) && …`");
                    reviewer.add_finding(MAYBE_MISSING, Some(index), message, &help);
                }
            }
        }
    }
}

/// Reports a text with a reference to an output that may be missing.
fn report_missing_output(
    index: StepIndex,
    part: &StepPart<'_>,
    other: &str,
    key: &str,
    why: &str,
    reviewer: &mut Reviewer<'_>,
) {
    let name = part.name();
    let message = format!(
        "{name} uses `${{steps.{other}.outputs.{key}}}`, and `{other}` {why}; then there is no such output, and {name} fails"
    );
    let help = match reviewer.subject {
        Subject::Finally(_) => format!("write `${{steps.{other}.outputs.{key}:-none}}`"),
        _ => format!(
            "run both in the same cases; or read it in a shell text with a default, `\"${{BATON_OUTPUT_{}_{}:-none}}\"`, where `{other}` is in `needs`",
            variable(other),
            variable(key)
        ),
    };
    reviewer.add_finding(MAYBE_MISSING, Some(index), message, &help);
}

/// All outputs to which some texts refer, by step and key.
fn referenced_outputs<'a>(texts: impl Iterator<Item = &'a Template>) -> BTreeSet<(String, String)> {
    let outputs = texts.flat_map(Template::references).filter_map(|reference| match reference {
        Reference::Output { step, key } => Some((step.clone(), key.clone())),
        _ => None,
    });
    outputs.collect()
}

/// Whether a condition uses outputs of steps without first checking that they exist.
fn is_unguarded(condition: &Expression) -> bool {
    let tests_status =
        condition.may_read(&["steps", "*", "status"]) || condition.may_read(&["run", "status"]);
    condition.may_read(&["steps"]) && !tests_status && !condition.tests_presence()
}

/// Why another step may have no outputs when this one runs.
fn why_outputs_may_be_missing(
    part: &StepPart<'_>,
    other: &str,
    by_name: &ByName<'_>,
    reviewer: &Reviewer<'_>,
) -> Option<&'static str> {
    let step = part.step;
    if step.when.as_ref().is_some_and(|when| when.may_read(&["steps", other])) {
        return None;
    }
    let Some(other) = by_name.get(other) else {
        return matches!(reviewer.subject, Subject::Finally(_))
            .then_some("may not have been done when the run ended");
    };
    if other.name == step.name {
        return None;
    }
    let modes: Vec<Setting> = part.modes();
    let same_modes = !modes.is_empty() && modes.iter().all(|mode| other.modes.contains(mode));
    let never =
        part.role == Role::Own && !modes.is_empty() && !modes.iter().any(|mode| other.modes.contains(mode));
    let all = [Setting::Graceful, Setting::Ungraceful, Setting::Drill];
    let in_all_modes = other.modes.is_empty() || all.iter().all(|mode| other.modes.contains(mode));
    if other.when.is_some() && other.when != step.when {
        Some("is skipped when its `when` does not hold")
    } else if !in_all_modes && !same_modes && !never {
        Some("is skipped in other `modes` than its own")
    } else if other.optional {
        Some("is `optional`, so the run goes on when it fails")
    } else {
        None
    }
}
