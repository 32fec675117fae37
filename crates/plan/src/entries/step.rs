//! The entries of a step.

use super::work::{ready, work};
use super::{List, json, on_failure};
use crate::duration::format;
use crate::expression::Expression;
use crate::plan::{AgentChoice, ForEach, Items, Step};

pub(super) fn list(step: &Step, list: &mut List<'_>) {
    let plan = list.plan;
    list.add_some("description", step.description.as_ref());
    list.add_some("owner", step.owner.as_ref());
    list.add_words("needs", step.needs.iter().map(|need| &plan.steps[*need].name));
    list.add_some("region", step.region.as_ref());
    let says_elsewhere = step.elsewhere == step.optional || step.moves_on_silence.0;
    list.add_some("elsewhere", says_elsewhere.then_some(step.elsewhere));
    match step.agents.0.as_deref() {
        Some(AgentChoice::Labels(labels)) => list.add_by_name("agents", labels),
        Some(AgentChoice::Name(name)) => list.add("agent", name),
        None => {}
    }
    list.add_some("isolates", step.isolates.0.as_deref());
    list.add_some("uses", step.uses.as_ref().map(|uses| format!("{}@{}", uses.name, uses.version)));
    for binding in &step.with {
        list.add(&format!("with.{} ({})", binding.name, binding.kind.name()), &binding.value);
    }
    work(&step.work, list);
    if let Some(undo) = &step.undo {
        list.within("undo", |list| work(undo, list));
    }
    if let Some(check) = &step.ready.0 {
        ready(check, list);
    }
    list.add_some("when", step.when.as_ref().map(Expression::source));
    list.add_flag("optional", step.optional);
    list.add_some("estimate", step.estimate_ms.map(format));
    list.add_duration("deadline", step.deadline_ms.0);
    list.add_duration("lasts", step.lasts_ms.0);
    list.add("onFailure", on_failure(step.on_failure));
    let draws =
        step.draws.iter().map(|draw| format!("{}: {}", draw.resource, plan.written_number(draw.units)));
    list.add_words("draws", draws);
    list.add_texts("locks", &step.locks);
    if let Some(for_each) = &step.for_each {
        fan_out(for_each, list);
    }
    list.add_words("modes", step.modes.iter().map(|mode| mode.word()));
    for variant in &step.variants {
        list.within(&format!("inMode.{}", variant.setting.word()), |list| {
            work(&variant.work, list);
            list.add_flag("optional", variant.optional);
        });
    }
}

fn fan_out(for_each: &ForEach, list: &mut List<'_>) {
    match &for_each.items {
        Items::List(items) => list.add("forEach.items", json(items)),
        Items::Text(text) => list.add("forEach.items", format!("text {text}")),
    }
    list.add_number("forEach.parallel", for_each.parallel);
    list.add_number("forEach.atLeast", for_each.at_least);
    list.add_some("forEach.when", for_each.when.0.as_ref().map(Expression::source));
}
