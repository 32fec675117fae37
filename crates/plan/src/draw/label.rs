//! The texts for a step in a drawing.

use crate::fault::shortened;
use crate::plan::{Action, Items, Plan, Step};

/// The lines of a node: the step's name, its action and region, and its locks and resources.
pub(super) fn label(step: &Step, plan: &Plan) -> Vec<String> {
    let place = region_label(step);
    let place = if place.is_empty() { place } else { format!(" in {place}") };
    let mut lines = vec![step.name.clone(), format!("{}{place}", action_label(step, plan))];
    lines.extend(Some(holdings_label(step, plan)).filter(|holds| !holds.is_empty()));
    lines
}

/// The step's action and its properties, such as `command, once, optional, ↶`.
pub(super) fn action_label(step: &Step, plan: &Plan) -> String {
    let mut parts = vec![action(step, plan)];
    let mut is = |really: bool, part: &str| parts.extend(really.then(|| part.to_owned()));
    is(!step.work.idempotent, "once");
    is(step.optional, "optional");
    is(step.undo.is_some(), "↶");
    let words = |settings: Vec<&str>| settings.join("/");
    if !step.modes.is_empty() {
        parts.push(format!("only {}", words(step.modes.iter().map(|mode| mode.word()).collect())));
    }
    if !step.variants.is_empty() {
        let settings = step.variants.iter().map(|variant| variant.setting.word()).collect();
        parts.push(format!("otherwise in {}", words(settings)));
    }
    parts.join(", ")
}

fn action(step: &Step, plan: &Plan) -> String {
    let action = match (&step.work.action, &step.uses) {
        (Action::Command(_), Some(uses)) => uses.name.clone(),
        (Action::WaitUntil { .. } | Action::WaitStable { .. }, _) => "wait until".to_owned(),
        (Action::Approval(approval), _) if approval.approvers > 1 => {
            format!("approval of {}", approval.approvers)
        }
        (Action::Barrier(barrier), _) => {
            format!("barrier {} of {}", plan.written_number(barrier.at_least), step.needs.len())
        }
        (Action::Child(child), _) => format!("plan {}", child.plan),
        (action, _) => step.action_word(action).to_owned(),
    };
    match &step.for_each {
        Some(for_each) => format!("{action} ×{}", items(&for_each.items)),
        None => action,
    }
}

/// The number of items, or the text of their reference if only the run knows them.
fn items(items: &Items) -> String {
    match items {
        Items::List(items) => items.len().to_string(),
        Items::Text(text) => match text.as_literal() {
            Some(literal) => crate::params::list::parse_lenient(literal).len().to_string(),
            None => text.to_string(),
        },
    }
}

pub(super) fn region_label(step: &Step) -> String {
    step.region.as_ref().map(ToString::to_string).unwrap_or_default()
}

/// The step's resources and locks.
pub(super) fn holdings_label(step: &Step, plan: &Plan) -> String {
    let draws =
        step.draws.iter().map(|draw| format!("{} {}", plan.written_number(draw.units), draw.resource));
    let locks = step.locks.iter().map(|lock| shortened(&lock.to_string()));
    let lists: [(&str, Vec<_>); 2] = [("draws", draws.collect()), ("locks", locks.collect())];
    let held = lists.into_iter().filter(|(_, names)| !names.is_empty());
    held.map(|(verb, names)| format!("{verb} {}", names.join(", "))).collect::<Vec<_>>().join(", ")
}
