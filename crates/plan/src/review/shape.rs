//! Finds problems that only the whole plan shows: a single region, steps that can never run, and unused resources.

use std::collections::BTreeSet;

use super::codes::{NEVER_DRAWN, ONE_REGION, UNREACHABLE, UNSEEN_FAULT};
use super::{Reviewer, is_by_agent};
use crate::expression::{Expression, Facts};
use crate::plan::{Action, Role, Setting, Step, StepIndex, StepPart};
use crate::reference::{Reference, Template};

pub(super) fn review_regions(reviewer: &mut Reviewer<'_>) {
    let by_agent: Vec<_> = reviewer.steps().map(|(_, step)| step).filter(|step| is_by_agent(step)).collect();
    let mut regions = by_agent.iter().map(|step| step.region.as_ref().and_then(|region| region.as_literal()));
    let Some(Some(name)) = regions.next() else { return };
    if by_agent.len() < 2 || regions.any(|other| other != Some(name)) {
        return;
    }
    let message =
        format!("every step is done in region `{name}`; if that region is lost, the plan cannot run");
    let help = "declare a parameter, `to: {type: region}`, and write `region: ${params.to}`";
    reviewer.add_finding(ONE_REGION, None, message, help);
}

pub(super) fn review_unreachable(reviewer: &mut Reviewer<'_>) {
    for (index, step) in reviewer.steps() {
        if step.when.as_ref().is_some_and(is_always_false) {
            let message = format!("`{}` never runs: its condition is always false", step.name);
            reviewer.add_finding(UNREACHABLE, Some(index), message, "remove the step, or correct its `when`");
        }
        let shut = step.parts().find(|part| part.work.action.gate().is_some_and(is_always_false));
        if let Some(part) = shut {
            let message = format!(
                "{} never opens by itself, so the steps that need it wait for an override in every run",
                part.name()
            );
            let help = "correct the condition; if a person should decide each time, write an `approval`";
            reviewer.add_finding(UNREACHABLE, Some(index), message, help);
        }
        review_modes(index, step, reviewer);
    }
}

/// Whether a condition without references is always false.
fn is_always_false(condition: &Expression) -> bool {
    condition.paths().is_empty() && condition.evaluate(&Facts::default()) == Ok(false)
}

/// Reports a step that refers to outputs which are missing in all of its modes.
fn review_modes(index: StepIndex, step: &Step, reviewer: &mut Reviewer<'_>) {
    if step.modes.is_empty() {
        return;
    }
    for asked in referenced_steps(step) {
        let Some(other) = reviewer.plan.steps.iter().find(|other| other.name == asked) else { continue };
        if !other.modes.is_empty() && !step.modes.iter().any(|mode| other.modes.contains(mode)) {
            let words =
                |modes: &[Setting]| modes.iter().map(|mode| mode.word()).collect::<Vec<_>>().join(", ");
            let message = format!(
                "`{}` uses an output of `{asked}`, which runs only in mode {}, but itself runs only in mode {}",
                step.name,
                words(&other.modes),
                words(&step.modes)
            );
            let help =
                format!("give both a common mode, or add a step like `{asked}` for the mode of this one");
            reviewer.add_finding(UNREACHABLE, Some(index), message, &help);
        }
    }
}

/// The steps to whose outputs the step's texts refer, in all modes that have no work of their own.
fn referenced_steps(step: &Step) -> BTreeSet<String> {
    let own = step.parts().filter(|part| !matches!(part.role, Role::InMode(_)));
    let texts = own.flat_map(StepPart::texts).chain(step.outer_texts());
    let outputs = texts.flat_map(Template::references).filter_map(Reference::output);
    outputs.map(|(step, _)| step.to_owned()).collect()
}

pub(super) fn review_resources(reviewer: &mut Reviewer<'_>) {
    let drawn: BTreeSet<&str> =
        reviewer.plan.steps.iter().flat_map(|step| &step.draws).map(|draw| draw.resource.as_str()).collect();
    for resource in reviewer.plan.resources.iter().filter(|resource| !drawn.contains(resource.name.as_str()))
    {
        let message = format!("no step draws on resource `{}`, so it limits nothing", resource.name);
        let help = format!("add `draws: {{{}: 1}}` to the steps that it is for, or remove it", resource.name);
        reviewer.add_finding(NEVER_DRAWN, None, message, &help);
    }
}

/// Reports a fault that checks need only through other steps. Only a direct need keeps it in place.
pub(super) fn review_faults(reviewer: &mut Reviewer<'_>) {
    let steps = &reviewer.plan.steps;
    let is_check = |index: &StepIndex| {
        steps[*index].work.is_check() || matches!(steps[*index].work.action, Action::Child(_))
    };
    for (fault, step) in reviewer.steps().filter(|(_, step)| step.work.is_fault() && !step.work.is_kill()) {
        if reviewer.graph.dependents(fault).iter().any(is_check) {
            continue;
        }
        let checks: Vec<_> = (0..steps.len()).filter(is_check).map(|check| (fault, check)).collect();
        let follows = reviewer.graph.are_upstream(&checks);
        if let Some(((_, first), _)) = checks.iter().zip(follows).find(|(_, follows)| *follows) {
            let (name, check) = (&step.name, &steps[*first].name);
            let message = format!(
                "the fault `{name}` can end before `{check}` has checked anything, because only a direct need keeps it in place"
            );
            let help = format!("add `{name}` to the `needs` of `{check}`");
            reviewer.add_finding(UNSEEN_FAULT, Some(fault), message, &help);
        }
    }
}
